package loop_test

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// evaluationsInEntriesOfKinds returns the evaluations in entries of these kinds.
func (s *ownerHarness) evaluationsInEntriesOfKinds(kinds ...watcher.EntryKind) (answers [][]rules.Evaluation) {
	for _, e := range s.journal.entries {
		if e.Ruling != nil {
			e.Evaluations = e.Ruling.Evaluations
		}
		if slices.Contains(kinds, e.Kind) {
			answers = append(answers, e.Evaluations)
		}
	}
	return answers
}

func newMeasuringRule(name string, measure func(value float64) float64) scriptedRule {
	return scriptedRule{name: name, callLog: &evidenceCallLog{}, evaluate: func(_ time.Time, value float64) rules.Evaluation {
		e := rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, MeasuredValue: new(measure(value)), Limit: new(0.01)}
		if *e.MeasuredValue > *e.Limit {
			e.Verdict = rules.VerdictBreached
		}
		return e
	}}
}

func newMeasuringHarness(authorities ...rules.AuthorityClause) *ownerHarness {
	return &ownerHarness{
		fakeServiceAndPrometheus:   &fakeServiceAndPrometheus{badVersions: []string{"1.2.0", "2.4.0"}},
		plan:                       watchertest.NewPlan(func(p *rules.Plan) { p.Authorities = authorities }),
		modifyConfigOfEveryReplica: withRulesInsteadOfPlan(newMeasuringRule("errors", math.Abs)),
	}
}

func (s *ownerHarness) journaledCurve(watch uint64) *rules.Curve {
	return watcher.EvaluationsWithJournaledCurves([]rules.Evaluation{{RuleName: "errors"}}, watch, s.journal.entries)[0].Curve
}

func TestCurveShowsTheRecoveryEvenAfterARestart(t *testing.T) {
	runHarnessTest(t, newMeasuringHarness(rules.AuthorityClause{Power: rules.PowerAuto}), func(s *ownerHarness) {
		s.deployAndPass("1.1.0")
		s.deployBadVersionUntil("done")
		s.restartLastReplica()
		s.advanceFakeTime(10 * time.Minute)
		c := s.journaledCurve(s.ledgerOfCheckout().PastWatches[1].WatchSeq)
		if c == nil || c.Points.Unpack()[0].Value <= 0.01 || c.LastValue > 0.01 || c.TargetFrom.IsZero() {
			t.Errorf("curve %+v of journal %s", c, s.journal.summary())
		}
	})
}

func TestHealthyWatchJournalsItsCurveOnlyAtItsEnd(t *testing.T) {
	runHarnessTest(t, newMeasuringHarness(), func(s *ownerHarness) {
		s.deployAndPass("2.3.7")
		for _, version := range []string{"2.3.8", "2.3.9"} {
			s.deployAndAnnounce(version)
			s.advanceFakeTime(3 * time.Minute)
		}
		for _, past := range s.ledgerOfCheckout().PastWatches[:2] {
			if c := s.journaledCurve(past.WatchSeq); c.EndsAt().Sub(past.ClosedAt).Abs() > time.Minute {
				t.Errorf("%s at %s: %+v", past.Outcome, past.ClosedAt, c)
			}
		}
		for _, evaluations := range s.evaluationsInEntriesOfKinds(watcher.EntryVerdicts) {
			if evaluations[0].Curve != nil {
				t.Fatal("verdicts have a curve")
			}
		}
	})
}

func TestShowAndFinalEntryHaveTheBoundQueryAndListOmitsIt(t *testing.T) {
	h := newMeasuringHarness()
	h.modifyConfigOfEveryReplica = withRulesInsteadOfPlan(scriptedRule{name: `errors{v="$version"}`, callLog: &evidenceCallLog{}, evaluate: func(time.Time, float64) rules.Evaluation {
		return rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, ShownQueryNumber: 1}
	}})
	runHarnessTest(t, h, func(s *ownerHarness) {
		const want = `errors{v="2.3.8"}`
		s.deployAndAnnounce("2.3.8")
		s.advanceFakeTime(time.Minute)
		if got := s.watchViewOfCheckout().Evaluations[0].PromQL.String(); got != want {
			t.Errorf("view: %q", got)
		}
		if list, err := s.replicas[0].ListLanes(s.t.Context()); err != nil || list[0].OpenWatch.Evaluations[0].PromQL.String() != "" {
			t.Errorf("list: %+v, %v", list, err)
		}
		s.advanceFakeTime(time.Hour)
		var journaled []rules.Evaluation
		text, err := json.Marshal(s.evaluationsInEntriesOfKinds(watcher.EntryWatchClosed)[0])
		if err != nil || json.Unmarshal(text, &journaled) != nil || journaled[0].PromQL.String() != want {
			t.Errorf("entry: %s, %v", text, err)
		}
	})
}

func TestListOmitsPlotDataAndShowIncludesIt(t *testing.T) {
	runHarnessTest(t, newMeasuringHarness(), func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(5 * time.Minute)
		view := s.watchViewOfCheckout()
		if view.Evaluations[0].Curve == nil || view.Ruling.Evaluations[0].Curve == nil {
			t.Errorf("view: %+v", view.Evaluations)
		}
		list, err := s.replicas[0].ListLanes(s.t.Context())
		if err != nil || list[0].OpenWatch.Evaluations[0].Curve != nil || list[0].OpenWatch.Ruling.Evaluations[0].Curve != nil {
			t.Errorf("list: %+v, %v", list[0].OpenWatch.Evaluations, err)
		}
	})
}

func TestBreachedRuleKeepsItsCurveIfNotAllFit(t *testing.T) {
	names, built := []string{"errors"}, []rules.Rule{newMeasuringRule("errors", math.Abs)}
	for i := range 200 {
		names = append(names, strconv.Itoa(i))
		built = append(built, newMeasuringRule(strconv.Itoa(i), func(float64) float64 { return 0 }))
	}
	s := newMeasuringHarness()
	watchertest.WithRules(names...)(s.plan)
	s.modifyConfigOfEveryReplica = withRulesInsteadOfPlan(built...)
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(2 * time.Minute)
		ruled := s.evaluationsInEntriesOfKinds(watcher.EntryRulingChanged)[0]
		if size := watcher.JSONSize(ruled); size > 32<<10 || ruled[0].Curve == nil || ruled[1].Curve != nil {
			t.Errorf("%d bytes: %+v", size, ruled[:2])
		}
	})
}
