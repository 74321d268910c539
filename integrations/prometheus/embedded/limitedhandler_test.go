package embedded

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/storage"
)

func newTestQueryRequest(query string) *http.Request {
	return httptest.NewRequest("GET", apiPathPrefix+"query?query="+url.QueryEscape(query), nil)
}

func TestOtherClientsGetSmallLimits(t *testing.T) {
	handler := openTestServer(t, Config{StoreDir: t.TempDir(), ScrapeTargets: unscrapedTestTargets}).NewLimitedHandler()
	for _, c := range []struct{ query, want string }{
		{`label_replace(max_over_time(rate(up[5m])[7d:1m]), "a", "$1-$2", "b", "(.*):(.*)")`, "success"},
		{`count_over_time((count({__name__=~".+"}) by (__name__,le,code))[30d:1s])`, "use a longer step"},
		{`max_over_time(up[1s:1ms])[1y:1d]`, "use a longer step"},
		{strings.Repeat("label_join(", 5) + "up" + strings.Repeat(`, "a", "", "a", "a")`, 5), "may copy a label"},
		{strings.Repeat("label_replace(", 5) + "up" + strings.Repeat(`, "a", "$0$0", "a", ".*")`, 5), "may copy a label"},
		{strings.Repeat("1+", 5000) + "1", "larger than 16 KiB"},
	} {
		w := httptest.NewRecorder()
		if handler.ServeHTTP(w, newTestQueryRequest(c.query)); !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%.80s: got %s, want %q", c.query, w.Body, c.want)
		}
	}
}

func TestOtherClientsDoNotUseTheSlotsOfRules(t *testing.T) {
	s := openTestServer(t, Config{StoreDir: t.TempDir(), ScrapeTargets: unscrapedTestTargets, MaxConcurrentQueries: 1})
	w := httptest.NewRecorder()
	whileRuleHasTheSlot := storage.QueryableFunc(func(int64, int64) (storage.Querier, error) {
		s.NewLimitedHandler().ServeHTTP(w, newTestQueryRequest("up"))
		return storage.NoopQuerier(), nil
	})
	query, err := s.promQLEngine.NewInstantQuery(t.Context(), whileRuleHasTheSlot, nil, "up", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	defer query.Close()
	if query.Exec(t.Context()); !strings.Contains(w.Body.String(), "success") {
		t.Errorf("got %s", w.Body)
	}
}

func TestRangeOfMillenniaIsRefused(t *testing.T) {
	form := url.Values{"query": {"none"}, "start": {"0"}, "end": {"1e11"}, "step": {"10d"}}
	if status, body := callTestServerAPI(t, openTestServerWithSamples(t), "query_range", form); status != http.StatusBadRequest {
		t.Errorf("got %d: %s", status, body)
	}
}
