package metrics

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestEventsCannotFloodOrBreakTheMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New()
		count := func(kind watcher.EntryKind, version string) {
			m.CountEntry(watcher.Entry{Kind: kind, Deployment: &rules.Deployment{Version: version}})
		}
		expectSeries := func(after string, want int) {
			t.Helper()
			if got, err := testutil.GatherAndCount(m.Registry, "bakewatch_deployment_timestamp_seconds"); got != want || err != nil {
				t.Errorf("after %s: %d series, want %d; error: %v", after, got, want, err)
			}
		}
		count(watcher.EntryNoted, "1")
		expectSeries("a deployment without a plan", 0)
		for _, version := range []string{"1", "1", "\xff", "\"}\n"} {
			count(watcher.EntryWatchOpened, version)
		}
		expectSeries("repeated and odd versions", 2)
		for i := range 2 * maxAnnotationSeries {
			count(watcher.EntryWatchOpened, strconv.Itoa(i))
		}
		expectSeries("a flood", maxAnnotationSeries)
		<-time.After(maxAnnotationAge)
		expectSeries("a quiet hour", 0)
	})
}
