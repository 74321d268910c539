package served

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

func TestJournalHasTheLastWordIfAnyQueryFails(t *testing.T) {
	plan := &rules.Plan{Service: "shop", EvaluationInterval: rules.Duration(15 * time.Second), Rules: []rules.RuleSpec{
		{Kind: "error-rate", Options: []byte(`{"errors": "failed_total", "requests": "requests_total"}`)},
	}}
	start := time.Date(2026, time.March, 2, 9, 0, 0, 0, time.UTC)
	record := target.Record{DeployedAt: start, At: start.Add(time.Hour), Harm: "It fails.", IsGuess: true}
	search := Search{Watch: &watcher.Watch{Plan: plan}, Questions: []target.Question{
		{Version: "2", Record: record, From: start, Until: start.Add(3 * time.Hour), UsualUntil: start},
	}}
	const never = 0
	for _, failsAt := range []int{never, 1, 3, 7} {
		calls := 0
		found, err := search.Run(func(from, to time.Time, step time.Duration, _ []rules.Query) [][]rules.QueryResult {
			calls++
			instants := int(to.Sub(from)/step) + 1
			failed := make([]rules.QueryResult, instants)
			if calls == failsAt {
				failed[0].Err = errors.New("down")
			}
			return [][]rules.QueryResult{failed, slices.Repeat([]rules.QueryResult{{Samples: []rules.Sample{{Value: step.Seconds()}}}}, instants)}
		})
		isCleared := found[0].Record.Harm == ""
		if isCleared != (failsAt == never) || (err == nil) != isCleared || err != nil && calls != failsAt {
			t.Errorf("query %d fails: got %+v and %v after %d queries", failsAt, found[0].Record, err, calls)
		}
	}
}
