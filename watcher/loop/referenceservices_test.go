package loop_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// simulateOutageBadPerThousand returns how many of 1,000 requests fail. There is an outage of ten
// minutes, 1h20m after the start of the test. The service quiet isn't affected.
func simulateOutageBadPerThousand(service string, at time.Time) float64 {
	since := at.Sub(time.Date(2000, 1, 1, 1, 20, 0, 0, time.UTC))
	if since > 0 && since <= 10*time.Minute && service != "quiet" {
		return 200
	}
	return 10
}

// deployBeforeSharedOutage lets 2.3.9 pass, then deploys 2.4.0 ten minutes before the outage.
func (s *ownerHarness) deployBeforeSharedOutage() (mark string) {
	s.t.Helper()
	s.deployAndPass("2.3.9")
	s.advanceFakeTime(39 * time.Minute)
	mark = s.journal.summary()
	s.deployAndAnnounce("2.4.0")
	return mark
}

func TestSharedOutageCausesNoRollbackWithAffectedReferenceService(t *testing.T) {
	for name, test := range testsize.Cases(map[string]struct {
		borrows []string
		want    string
	}{
		"no reference service":    {nil, "opened ruled decided intended done verified rolled-back"},
		"one that is affected":    {[]string{"search"}, "opened passed"},
		"one that isn't affected": {[]string{"quiet"}, "opened ruled decided intended done verified rolled-back"},
		"two that are affected":   {[]string{"search", "mail"}, "opened passed"},
	}) {
		t.Run(name, func(t *testing.T) {
			runTestWithReferenceServices(t, newSimulatedRequestCountSampler(simulateOutageBadPerThousand), newPlanWithReferenceServices(test.borrows...), func(s *ownerHarness) {
				mark := s.deployBeforeSharedOutage()
				s.advanceFakeTime(2 * time.Hour)
				s.expectJournalSince(mark, test.want)
			})
		})
	}
}

func TestUnavailableReferenceServiceDoesNotMakeRuleBlind(t *testing.T) {
	begun := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, test := range map[string]struct {
		fails func(q rules.Query, at time.Time) bool
		want  string
	}{
		"every query":                {func(rules.Query, time.Time) bool { return true }, "Not compared with search. Its history was not read."},
		"the whole baseline":         {func(_ rules.Query, at time.Time) bool { return !at.After(begun) }, "Not compared with search. Its history was not read."},
		"the baseline by the minute": {func(q rules.Query, _ time.Time) bool { return strings.Contains(q.PromQLTemplate, ":1m0s") }, "Not compared with search. Its history was not read."},
		"evaluations":                {func(_ rules.Query, at time.Time) bool { return at.After(begun) }, "Not compared with search. Prometheus gives no usable answer: too slow."},
		"one count": {func(q rules.Query, at time.Time) bool {
			return at.After(begun) && strings.HasPrefix(q.PromQLTemplate, "errors")
		}, "Not compared with search. Prometheus gives no usable answer: too slow."},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSimulatedRequestCountSampler(func(service string, at time.Time) float64 {
				return min(0.5, simulateOutageBadPerThousand(service, at)) // so few that the baseline is needed
			})
			w.queryErrorFunc = func(q rules.Query, at time.Time) error {
				if q.PlaceholderValues["service"] == "search" && test.fails(q, at) {
					return rules.NewQueryError(rules.QueryTimedOut, "too slow")
				}
				return nil
			}
			runTestWithReferenceServices(t, w, newPlanWithReferenceServices("search"), func(s *ownerHarness) {
				s.deployAndAnnounce("2.3.9")
				s.advanceFakeTime(10 * time.Minute)
				said := s.evaluationsJSON()
				if !strings.Contains(said, `"at_end":"healthy"`) || !strings.Contains(said, test.want) {
					t.Errorf("%s", said)
				}
				s.advanceFakeTime(21 * time.Minute)
				if got := s.journal.summary(); !strings.HasSuffix(got, "passed") {
					t.Errorf("journal: %s", got)
				}
			})
		})
	}
}

func TestReferenceServiceIsIgnoredDuringItsOwnDeployment(t *testing.T) {
	for name, toggle := range map[string]bool{"of a version": false, "of a feature flag": true} {
		t.Run(name, func(t *testing.T) {
			runTestWithReferenceServices(t, newSimulatedRequestCountSampler(simulateOutageBadPerThousand), newPlanWithReferenceServices("search"), func(s *ownerHarness) {
				mark := s.deployBeforeSharedOutage()
				s.advanceFakeTime(7 * time.Minute)
				s.deployAndAnnounce("7.0.0", func(d *rules.Deployment) {
					if d.Service = "search"; toggle {
						d.Strategy, d.FeatureFlag = rules.StrategyFeatureToggle, "fast"
					}
				})
				s.advanceFakeTime(2 * time.Minute)
				if said := s.evaluationsJSON(); !strings.Contains(said, "Not compared with search. Its last deployment has not passed.") {
					t.Errorf("%s", said)
				}
				s.advanceFakeTime(time.Hour)
				if got := s.journalSummarySinceEarlierOne(mark); !strings.Contains(got, "ruled") || strings.Contains(got, "decided") { // both are breached: a shared outage
					t.Errorf("journal: %s", got)
				}
			})
		})
	}
}

func TestWatchedPeriodsEndWhenVersionPassesOrIsReplaced(t *testing.T) {
	at := func(minute int) time.Time { return time.Date(2026, 3, 1, 12, minute, 0, 0, time.UTC) }
	past := func(version string, from, to int, outcome watcher.WatchOutcome, rule string) watcher.PastWatch {
		return watcher.PastWatch{Version: version, OpenedAt: at(from), ClosedAt: at(to), Outcome: outcome, BreachedRuleName: rule}
	}
	open := &watcher.Watch{OpenedAt: at(50)}
	for name, test := range map[string]struct {
		lane watcher.Lane
		want string // a character per 5 minutes: x within a period
	}{
		"no watch":                             {watcher.Lane{}, "............"},
		"passed":                               {watcher.Lane{Ledger: watcher.Ledger{LiveVersion: "2", PastWatches: []watcher.PastWatch{past("2", 10, 20, watcher.OutcomePassed, "")}}}, "..xx........"},
		"open":                                 {watcher.Lane{OpenWatch: open}, "..........xx"},
		"rolled back":                          {watcher.Lane{Ledger: watcher.Ledger{LiveVersion: "1", PastWatches: []watcher.PastWatch{past("2", 10, 20, watcher.OutcomeRolledBack, "errors")}}}, "..xx........"},
		"left live":                            {watcher.Lane{Ledger: watcher.Ledger{LiveVersion: "2", PastWatches: []watcher.PastWatch{past("2", 10, 20, watcher.OutcomeBreachedButLeftLive, "errors")}}}, "..xxxxxxxxxx"},
		"left live, then replaced":             {watcher.Lane{Ledger: watcher.Ledger{LiveVersion: "3", PastWatches: []watcher.PastWatch{past("2", 10, 20, watcher.OutcomeBreachedButLeftLive, "errors"), past("3", 30, 40, watcher.OutcomePassed, "")}}}, "..xxxxxx...."},
		"unknown rollback, now being replaced": {watcher.Lane{OpenWatch: open, Ledger: watcher.Ledger{LiveVersion: "3", PastWatches: []watcher.PastWatch{past("2", 10, 20, watcher.OutcomeRollbackResultUnknown, "errors")}}}, "..xxxxxxxxxx"},
		"left live, then replaced without a watch": {watcher.Lane{Ledger: watcher.Ledger{LiveVersion: "3", IsLiveVersionUnwatched: true, PastWatches: []watcher.PastWatch{past("2", 10, 20, watcher.OutcomeBreachedButLeftLive, "errors")}}}, "..xx........"},
		"kept by vote":               {watcher.Lane{Ledger: watcher.Ledger{LiveVersion: "2", PastWatches: []watcher.PastWatch{past("2", 10, 20, watcher.OutcomeKeptByVotes, "errors")}}}, "..xxxxxxxxxx"},
		"undecided without a breach": {watcher.Lane{Ledger: watcher.Ledger{LiveVersion: "2", PastWatches: []watcher.PastWatch{past("2", 10, 20, watcher.OutcomeUndecided, "")}}}, "..xx........"},
		"cancelled, then open":       {watcher.Lane{OpenWatch: open, Ledger: watcher.Ledger{LiveVersion: "1", PastWatches: []watcher.PastWatch{past("2", 10, 20, watcher.OutcomeCancelled, "errors")}}}, "..xx......xx"},
	} {
		var got strings.Builder
		for minute := 0; minute < 60; minute += 5 {
			state := "."
			for _, span := range test.lane.PeriodsAffectedByOwnDeployments(at(120)) {
				if span.Contains(at(minute)) {
					state = "x"
				}
			}
			got.WriteString(state)
		}
		if got.String() != test.want {
			t.Errorf("%s: %s, want %s", name, got.String(), test.want)
		}
	}
}

func TestThresholdBreachSharedByReferenceServiceIsNotRolledBack(t *testing.T) {
	p := newPlanWithReferenceServices("search")
	p.Rules[0].Options = []byte("0.05")
	runTestWithReferenceServices(t, newSimulatedRequestCountSampler(simulateOutageBadPerThousand), p, func(s *ownerHarness) {
		mark := s.deployBeforeSharedOutage()
		s.advanceFakeTime(15 * time.Minute)
		if said := s.evaluationsJSON(); !strings.Contains(said, `"verdict":"breached"`) || !strings.Contains(said, "ambient") || !strings.Contains(said, "search is affected as well") {
			t.Errorf("%s", said)
		}
		if got := s.journalSummarySinceEarlierOne(mark); strings.Contains(got, "decided") {
			t.Errorf("journal: %s", got)
		}
	})
}

func TestBreachMessageMentionsReferenceServices(t *testing.T) {
	w := newSimulatedRequestCountSampler(func(service string, at time.Time) float64 {
		if bad := simulateOutageBadPerThousand(service, at); bad < 100 || service == "search" {
			return bad
		}
		return 700
	})
	runTestWithReferenceServices(t, w, newPlanWithReferenceServices("search"), func(s *ownerHarness) {
		s.deployBeforeSharedOutage()
		s.advanceFakeTime(time.Hour)
		for i, e := range s.journal.entries {
			if e.Kind != watcher.EntryRulingChanged {
				continue
			}
			m, _ := messages.BuildMessageAboutLastEntry(s.journal.entries[:i+1])
			if text := strings.Join(m.Lines, "\n"); !strings.Contains(text, "search by ") {
				t.Errorf("message: %s", text)
			}
			return
		}
		t.Errorf("no ruling: %s", s.journal.summary())
	})
}
