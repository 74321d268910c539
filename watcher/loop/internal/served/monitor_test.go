package served

import (
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/followup"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

func TestDailyPeakIsNoHarm(t *testing.T) {
	plan := &rules.Plan{Service: "shop", EvaluationInterval: rules.Duration(15 * time.Second), Rules: []rules.RuleSpec{
		{Kind: "latency", Options: []byte(`{"histogram": "duration_seconds"}`)},
	}}
	night := time.Date(2026, time.March, 4, 2, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		slowMornings []int // days of the month
		isHarm       bool
	}{
		"every day":             {[]int{2, 3, 4}, false},
		"only today":            {[]int{4}, true},
		"an incident yesterday": {[]int{3, 4}, true},
	} {
		query := func(from, to time.Time, step time.Duration, _ []rules.Query) [][]rules.QueryResult {
			var seconds, requests []rules.QueryResult
			for at := from; !at.After(to); at = at.Add(step) {
				mean := 0.06
				if at.Hour() == 9 && slices.Contains(c.slowMornings, at.Day()) {
					mean = 0.2
				}
				seconds = append(seconds, rules.QueryResult{Samples: []rules.Sample{{Value: mean * step.Seconds()}}})
				requests = append(requests, rules.QueryResult{Samples: []rules.Sample{{Value: step.Seconds()}}})
			}
			return [][]rules.QueryResult{seconds, requests}
		}
		report := &followup.Report{At: night.Add(7*time.Hour + 30*time.Minute)}
		err := NewMonitor(plan, "production", target.Question{From: night, UsualUntil: night}).Read(query, report)
		if err != nil || (report.DescribeHarm() != "") != c.isHarm {
			t.Errorf("%s: %q, %v", name, report.DescribeHarm(), err)
		}
	}
}

func TestRefusalsOnTopOfTheUsualAnswersHarmNoOne(t *testing.T) {
	c := serving.Course{Symptom: serving.Refusals, Usual: picture.Level{Count: 100}}
	yesterday := serving.History{SameHours: serving.Rows{{Level: picture.Level{Count: lastRows * 100}}}}
	for row, want := range map[picture.Level]bool{{Sum: 900, Count: 1000}: true, {Sum: 90, Count: 100}: false} {
		if isOnTop(c, row, yesterday) != want || isOnTop(c, row, serving.History{}) {
			t.Errorf("%+v: want %v, and false without an earlier day", row, want)
		}
	}
}

func TestEndOfTroubleIsSeenAfterAQuickResult(t *testing.T) {
	plan := &rules.Plan{Service: "shop", EvaluationInterval: rules.Duration(15 * time.Second), Rules: []rules.RuleSpec{
		{Name: "latency", Kind: "latency", Options: []byte(`{"histogram": "duration_seconds"}`)},
	}}
	began := time.Date(2026, time.March, 4, 2, 0, 0, 0, time.UTC)
	rolledBack, closed, ended := began.Add(5*time.Minute), began.Add(6*time.Minute), began.Add(20*time.Minute)
	query := func(from, to time.Time, step time.Duration, _ []rules.Query) [][]rules.QueryResult {
		var seconds, requests []rules.QueryResult
		for at := from; !at.After(to); at = at.Add(step) {
			mean := 0.06
			if at.After(began) && at.Before(ended) {
				mean = 0.6
			}
			seconds = append(seconds, rules.QueryResult{Samples: []rules.Sample{{Value: mean * step.Seconds()}}})
			requests = append(requests, rules.QueryResult{Samples: []rules.Sample{{Value: step.Seconds()}}})
		}
		return [][]rules.QueryResult{seconds, requests}
	}
	monitor := NewMonitor(plan, "production", target.Question{Record: target.Record{DeployedAt: rolledBack, At: closed}, From: closed, UsualUntil: began})
	for _, at := range []time.Time{ended.Add(-time.Minute), ended.Add(15 * time.Minute)} {
		report := &followup.Report{Plan: plan, At: at}
		err := monitor.Read(query, report)
		if end := report.DescribeEnd(serving.Unchanged, "latency", ""); err != nil || (end != "") != at.After(ended) {
			t.Errorf("at %s: %q, %v", at, end, err)
		}
	}
}
