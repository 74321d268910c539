package cli

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher/backtest"
)

// Each version serves 600 requests a minute, so 10.2% fails 60 more than usual.
func TestReplayCountsTheFailedRequestsThatARollbackWouldHaveSpared(t *testing.T) {
	skipSlowReplay(t)
	t.Parallel()
	const usual, bad, notifiesOnly = 0.002, 0.102, "authority = [{ decide = 'notify' }]\n"
	for name, c := range map[string]struct {
		versions            []pastVersion
		plan                string
		end, missingMinutes int
		says                string
	}{
		"rolled back":            {versions: []pastVersion{{"1.1", 120, 160, bad}, {"1.0", 160, 200, usual}}, end: 160, says: "About "},
		"fixed forward":          {versions: []pastVersion{{"1.1", 120, 160, bad}, {"1.2", 160, 200, usual}}, end: 160, says: "About "},
		"no minute counts twice": {versions: []pastVersion{{"1.1", 120, 150, bad}, {"1.2", 150, 180, 0.5}, {"1.0", 180, 200, usual}}, end: 150, says: "About "},
		"it only notifies":       {versions: []pastVersion{{"1.1", 120, 160, bad}, {"1.0", 160, 200, usual}}, plan: notifiesOnly, end: 160, says: "Up to "},
		"a gap in the metrics": {
			versions: []pastVersion{{"1.1", 120, 140, bad}, {"1.1", 150, 160, bad}, {"1.0", 160, 200, usual}}, end: 160, missingMinutes: 10, says: "At least ",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReplayTest(t, "http://127.0.0.1:1")
			testkit.WriteFile(t, filepath.Join(r.folder, "plans/shop.toml"), c.plan+replayedShopPlan)
			got := r.replayAfterGoodHours(c.versions, 200)
			if got.Spared == nil || got.Spared.FailedRequests == nil {
				t.Fatal(r.stdout.String())
			}
			s, end := got.Spared, pastStart.Add(time.Duration(c.end)*time.Minute)
			acted := got.RollbackDecidedAt
			if s.NeedsPerson {
				acted = got.NotifiedAt
			}
			want := 60 * (end.Sub(acted).Minutes() - 2 - float64(c.missingMinutes))
			if failed := *s.FailedRequests; failed < want-130 || failed > want+60 || s.To.Sub(end).Abs() > time.Minute || !strings.HasPrefix(s.Title(), c.says) {
				t.Errorf("want %s%g until %s, got %s: %g from %s to %s", c.says, want, end, s.Title(), failed, s.From, s.To)
			}
		})
	}
}

func TestReplayPageHasCatchesThenFalseAlarmsThenServicesAndTellsAShortHistoryOnce(t *testing.T) {
	skipSlowReplay(t)
	r := newReplayTest(t, "http://127.0.0.1:1")
	testkit.WriteFile(t, filepath.Join(r.folder, "plans/idle.toml"), strings.Replace(replayedShopPlan, `"shop"`, `"idle"`, 1))
	r.replayFile("--enforce", "--since", "2d", "--format", "html")
	_, page, _ := strings.Cut(r.stdout.String(), "<main")
	rest := page
	if count := strings.Count(rest, "2026-03-01 10:0"); count != 1 {
		t.Errorf("the start of the history is told %d times", count)
	}
	for _, text := range []string{
		"failed requests spared", backtest.GradeCaught.Heading(), ">1.2<", "failed requests spared", `class="over"`, ">you rolled back<", ">13:30<",
		backtest.GradeFalseAlarm.Heading(), ">1.6<", `class="plot`, "Services", ">shop<", "1 caught, 2 false alarms, 2 healthy", ">idle<", "No deployment was found",
	} {
		var isFound bool
		if _, rest, isFound = strings.Cut(rest, text); !isFound {
			t.Fatalf("%q is missing, or comes too early:\n%s", text, page)
		}
	}
}
