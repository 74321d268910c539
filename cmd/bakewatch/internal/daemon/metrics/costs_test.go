package metrics

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/prometheus/common/expfmt"
)

func TestOnlyTheCostliestRecentServicesAreExported(t *testing.T) {
	t.Parallel()
	now := time.Unix(0, 0)
	c := newCosts(prometheus.NewRegistry(), func() time.Time { return now })
	c.CountPastRead("ended", "production", 1, 1e9)
	now = now.Add(2 * time.Hour)
	for i := range 10_000 {
		c.CountPresentRead(fmt.Sprint("s", i), "production", 5, i)
	}
	c.CountPastRead("s7", "production", 30, 50_000)
	if count := testutil.CollectAndCount(c); count != 400 {
		t.Errorf("%d series, want 400", count)
	}
	text, err := testutil.CollectAndFormat(c, expfmt.TypeTextPlain, "bakewatch_service_samples_total")
	for line, want := range map[string]bool{`"past",service="s7"} 50000`: true, `"present",service="s7"} 7`: true, `"s9901"`: true, `"s9900"`: false, "ended": false} {
		if strings.Contains(string(text), line) != want {
			t.Errorf("has %s: want %t (%v)", line, want, err)
		}
	}
}
