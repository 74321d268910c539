package logsource

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/logsource/memstore"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/internal/logpattern"
	"github.com/bakewatch/bakewatch/internal/logselector"
	"github.com/bakewatch/bakewatch/rules"
)

const patience = time.Minute

type storedLine struct {
	app, version string
	at           time.Time
	fields       map[string]string
}

func openStore(t *testing.T, kind configs.LogSourceKind, url string, timeout time.Duration) *Store {
	t.Helper()
	selector, _ := logselector.Parse(`{app="$service", version="$version"}`)
	store, err := NewStore(&configs.LogSource{Kind: kind, URL: url, Selector: selector, Past: rules.Duration(24 * time.Hour), Timeout: rules.Duration(timeout)})
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func serve(t *testing.T, h http.Handler) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

func startLokiStandIn(t *testing.T, lines []storedLine) *Store {
	var store memstore.Store
	for _, l := range lines {
		text, _ := json.Marshal(l.fields)
		store.Add(map[string]string{"app": l.app, "version": l.version}, l.at, string(text))
	}
	return openStore(t, configs.LogsInLoki, serve(t, &store), patience)
}

func startVictoriaLogs(t *testing.T, lines []storedLine) *Store {
	if _, err := exec.LookPath("victoria-logs"); err != nil {
		t.Skip("victoria-logs isn't on the PATH")
	}
	address, err := freeport.Reserve(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	server := exec.CommandContext(t.Context(), "victoria-logs", "-httpListenAddr="+address.String(), "-storageDataPath="+t.TempDir(), "-memory.allowedBytes=200MB")
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Wait() })
	var body bytes.Buffer
	for _, l := range lines {
		json.NewEncoder(&body).Encode(map[string]string{
			"app": l.app, "version": l.version, "_time": l.at.Format(time.RFC3339Nano), "_msg": l.fields["msg"], "level": l.fields["level"], "err": l.fields["err"],
		})
	}
	url := "http://" + address.String()
	postUntil := func(path string, body []byte, want string) {
		for deadline := time.After(patience); ; {
			if response, err := http.Post(url+path, "application/stream+json", bytes.NewReader(body)); err == nil {
				if answer, _ := io.ReadAll(response.Body); strings.Contains(string(answer), want) {
					return
				}
			}
			select {
			case <-deadline:
				t.Fatalf("%s never answered %q", path, want)
			case <-time.After(50 * time.Millisecond):
			}
		}
	}
	postUntil("/insert/jsonline?_stream_fields=app,version", body.Bytes(), "")
	postUntil(`/select/logsql/query?query={app!=""}|count()`, nil, fmt.Sprintf(`"%d"`, len(lines)))
	return openStore(t, configs.LogsInVictoriaLogs, url, patience)
}

func describeSample(s *logpattern.Sample, err error) string {
	if err != nil {
		return err.Error()
	}
	text := fmt.Sprintf("lines %v, cut %v", s.HasLines, s.IsCut)
	for _, g := range s.Groups() {
		text += fmt.Sprintf(", %d %s", g.Count, g.Pattern)
	}
	return text
}

func TestStoresGiveTheNewestErrorsAndFindOlderOnes(t *testing.T) {
	now := time.Now()
	deployedAt := now.Add(-time.Minute)
	var lines []storedLine
	add := func(n int, app, version string, ago time.Duration, level, cause string) {
		for i := range n {
			at := now.Add(-ago + time.Duration(i)*time.Millisecond)
			lines = append(lines, storedLine{app, version, at, map[string]string{"level": level, "msg": "failed", "err": cause}})
		}
	}
	add(2, "shop", "1.0", 5*time.Hour, "error", "deadlock in order 7")
	add(1, "quiet", "1.0", time.Hour, "info", "")
	add(sampleLines, "shop", "1.0", 2*time.Minute, "error", "timeout")
	add(3, "shop", "1.0", 40*time.Second, "error", "timeout")
	add(4, "shop", "2.0", 30*time.Second, "50", "no column")
	add(5, "shop", "2.0", 20*time.Second, "info", "")
	add(6, "pay", "2.0", 10*time.Second, "error", "of another team")
	target := func(service, version string) Target {
		return Target{Lane: rules.LaneID{Service: service}, Label: version, DeployedAt: deployedAt}
	}
	for name, start := range map[string]func(*testing.T, []storedLine) *Store{"Loki": startLokiStandIn, "VictoriaLogs": startVictoriaLogs} {
		t.Run(name, func(t *testing.T) {
			store, ctx, shop := start(t, lines), t.Context(), target("shop", "2.0")
			for _, c := range []struct{ got, want string }{
				{describeSample(store.ReadVersion(ctx, shop, now)), "lines true, cut false, 4 failed: no column"},
				{describeSample(store.ReadOthers(ctx, shop, now)), "lines true, cut false, 3 failed: timeout"},
				{describeSample(store.ReadPast(ctx, shop)), "lines true, cut true, 1000 failed: timeout"},
				{describeSample(store.SearchPast(ctx, shop, []string{"failed", "deadlock"})), "lines true, cut false, 2 failed: deadlock in order <*>"},
				{describeSample(store.SearchPast(ctx, shop, []string{"failed", "column"})), "lines false, cut false"},
				{describeSample(store.ReadPast(ctx, target("quiet", "2.0"))), "lines true, cut false"},
				{describeSample(store.ReadPast(ctx, target("unknown", "2.0"))), "lines false, cut false"},
				{describeSample(store.ReadVersion(ctx, target("shop", `2.0"} or {app="pay`), now)), "lines false, cut false"},
				{describeSample(store.ReadOthers(ctx, target(`.*`, "3.0"), now)), "lines false, cut false"},
			} {
				if c.got != c.want {
					t.Errorf("got %q, want %q", c.got, c.want)
				}
			}
		})
	}
}

func TestBadAnswersAreBoundedAndNotRepeated(t *testing.T) {
	const record = `{"_time":"2026-03-02T02:00:00Z","level":"error","_msg":"no stock","body":"%s"}` + "\n"
	for want, c := range map[string]struct {
		timeout time.Duration
		handler http.HandlerFunc
	}{
		"VictoriaLogs: no answer within 10ms":                        {10 * time.Millisecond, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }},
		"VictoriaLogs: status 502 Bad Gateway":                       {patience, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "secret", http.StatusBadGateway) }},
		"the answer is not that of VictoriaLogs, maybe a login page": {patience, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "<html>secret") }},
		"lines true, cut false, 1 no stock":                          {patience, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, record, strings.Repeat("x", 10<<20)) }},
		"VictoriaLogs: the answer has more than 16 MiB": {patience, func(w http.ResponseWriter, r *http.Request) {
			for lines := strings.Repeat(fmt.Sprintf(record, ""), 1000); r.Context().Err() == nil; {
				io.WriteString(w, lines)
			}
		}},
	} {
		store := openStore(t, configs.LogsInVictoriaLogs, serve(t, c.handler), c.timeout)
		if got := describeSample(store.ReadVersion(t.Context(), Target{}, time.Now())); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
