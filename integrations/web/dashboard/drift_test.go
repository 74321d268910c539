package dashboard

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/effect"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestReleasesStandSideBySideWithTheNewestFirst(t *testing.T) {
	var past []watcher.PastWatch
	for i, figures := range [][]effect.Figure{
		{{Measure: effect.Latency, After: 0.1}, {Measure: effect.Errors}},
		nil,
		{{Measure: effect.Latency, Before: new(0.1), After: 0.2, IsChange: true}},
	} {
		past = append(past, watcher.PastWatch{OpenedAt: time.Unix(int64(i), 0), Changes: &effect.Report{Figures: figures}})
	}
	var cells [][]driftCell
	for _, row := range newDriftTable(past, time.Unix(9, 0)).Rows {
		cells = append(cells, row.Cells)
	}
	if got := fmt.Sprint(cells); got != "[[{–  0} {200ms +100% 100}] [{0%  0} {100ms  50}]]" {
		t.Error(got)
	}
}

func TestAnUntroubledWatchIsOneLine(t *testing.T) {
	f := newFixture()
	f.addService("accounts").measure(rules.VerdictHealthy, 0.003)

	f.addService("search").measure(rules.VerdictBlind, 0)
	_, lines, _ := strings.Cut(f.fetchHTML("/", "ben"), `class="line"`)
	if !strings.Contains(lines, "accounts 2.4.0") || strings.Contains(lines, "search 2.4.0") {
		t.Errorf("the lines are: %s", lines)
	}
}
