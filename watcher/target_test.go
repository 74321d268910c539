package watcher_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func fixing(version string) func(*rules.Deployment) {
	return func(d *rules.Deployment) { d.Labels = map[string]string{"fixes": version} }
}

// In each case, 1 has passed and 2 is rolled out. The last version is bad.
func TestVersionWithoutAPassIsTargetOnlyIfNothingSpeaksAgainstIt(t *testing.T) {
	t.Parallel()
	type step func(*laneHarness)
	see := func(after time.Duration, e rules.Evaluation) step {
		return func(l *laneHarness) { l.advanceClock(after).submitEvaluations(e) }
	}
	deploy := func(version string, changes ...func(*rules.Deployment)) step {
		return func(l *laneHarness) { l.redeploy(version, rules.DeploymentFinished, changes...) }
	}
	start := func(l *laneHarness) { l.redeploy("3", rules.DeploymentStarted) }
	few := rules.Evaluation{Verdict: rules.VerdictLowTraffic, TotalEvents: 4, Reason: "It is quiet."}
	failing, doubted := few, few
	failing.BadEvents, doubted.Sign = 2, rules.SignDoubt
	serve, bake := see(time.Minute, few), see(time.Hour, few)
	fromCluster := deploy("3", withPreviousVersion("2"), seenHealthy)
	for name, c := range map[string]struct {
		steps []step
		want  string
	}{
		"a few good answers":              {[]step{serve, deploy("3")}, "2"},
		"a few bad answers":               {[]step{see(time.Minute, failing), deploy("3")}, "1"},
		"only the cluster saw it serve":   {[]step{fromCluster}, "2"},
		"a rule doubts the cluster":       {[]step{see(time.Minute, doubted), fromCluster}, "1"},
		"too quiet for a pass":            {[]step{bake, bake, bake, deploy("3")}, "2"},
		"too quiet, and failing":          {[]step{bake, bake, see(time.Hour, failing), deploy("3")}, "1"},
		"fixed":                           {[]step{serve, deploy("3", fixing("2"))}, "1"},
		"fixed, says a later step":        {[]step{serve, start, deploy("3", fixing("2"))}, "1"},
		"fixed by the version after next": {[]step{serve, start, deploy("4", fixing("2"))}, "1"},
		"another version is fixed":        {[]step{serve, deploy("3", fixing("1"))}, "2"},
		"fixed after its pass":            {[]step{see(time.Hour, healthyEvaluationWithoutTest), deploy("3", fixing("2"))}, "2"},
	} {
		l := newLaneHarness(t, watchertest.NewPlan(func(p *rules.Plan) { p.Rules[0].Kind = "error-rate" })).deployAndPass("1")
		deploy("2")(l)
		for _, play := range c.steps {
			play(l)
		}
		l.Lane = watcher.RebuildLane(l.ID, watchertest.SelectEntriesReadOnRestart(l.entries))
		l.submitVerdicts(rules.VerdictBreached)
		assertEntryLabelsOfSteps(t, name, l.OpenWatch.Ruling.Power.String()+" "+l.OpenWatch.Ruling.RollbackTarget.Version, "auto "+c.want)
	}
}

// Each version gets a fate, which alone says whether it was working.
func TestTargetIsTheLastVersionThatWasWorking(t *testing.T) {
	t.Parallel()
	excused := breachedEvaluation
	excused.Reasoning = &rules.Reasoning{Worse: "It fails.", Guards: []string{"dependency"}}
	see := func(l *laneHarness, all ...rules.Evaluation) {
		for _, e := range all {
			l.advanceClock(3 * time.Minute).submitEvaluations(e)
		}
	}
	fates := []struct {
		isWorking bool
		last      rules.Evaluation
		play      func(*laneHarness)
	}{
		{true, healthyEvaluationWithoutTest, func(*laneHarness) {}},
		{true, lowTrafficOnlyAtBakeEndEvaluation, func(*laneHarness) {}},
		{true, excused, func(*laneHarness) {}},
		{true, healthyEvaluationWithoutTest, func(l *laneHarness) { see(l, breachedEvaluation) }},
		{true, breachedEvaluation, func(l *laneHarness) {
			see(l, breachedEvaluation)
			l.castVote("ben", authority.ChoiceKeepVersion)
		}},
		{false, breachedEvaluation, func(*laneHarness) {}},
		{false, blindEvaluation, func(l *laneHarness) { see(l, breachedEvaluation) }},
		{false, healthyEvaluationWithoutTest, func(l *laneHarness) {
			see(l, breachedEvaluation)
			l.castVote("ben", authority.ChoiceRollBack)
			l.endRollback(actions.ResultDone)
		}},
	}
	for seed := range testsize.Seeds(uint64(20)) {
		dice, want := rand.New(rand.NewPCG(seed, 0)), "0"
		l := newLaneHarness(t, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout))).deployAndPass(want)
		for i := range 25 { // more than the ledger keeps
			version, fate := fmt.Sprint(i+1), fates[dice.IntN(len(fates))]
			l.redeploy(version, rules.DeploymentFinished)
			if got := l.OpenWatch.RollbackTarget; got.Version != want || got.DoubtReason != "" {
				t.Fatalf("seed %d: %s would go to %+v, want %s", seed, version, got, want)
			}
			fate.play(l)
			see(l, fate.last)
			for range dice.IntN(4) {
				l.advanceClock(30 * time.Minute).submitEvaluations(fate.last)
			}
			l.Lane = watcher.RebuildLane(l.ID, watchertest.SelectEntriesReadOnRestart(l.entries))
			if fate.isWorking {
				want = version
			}
		}
	}
}

func TestLaneOfAnOlderJournalGoesBackToWhatPeopleKept(t *testing.T) {
	t.Parallel()
	l := newLaneHarness(t, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout))).deployAndPass("1")
	l.redeploy("2", rules.DeploymentFinished)
	l.advanceClock(5 * time.Minute).submitVerdicts(rules.VerdictBreached)
	l.castVote("ben", authority.ChoiceKeepVersion)
	l.advanceClock(26 * time.Minute).submitVerdicts(rules.VerdictBreached)
	dropRecord := func() {
		last := l.entries[len(l.entries)-1]
		rows := last.Ledger.History()
		last.Ledger.LiveVersion, last.Ledger.ReplacedVersion, last.Ledger.HealthyVersions = rows.Expected().Version, rows.Predecessor().Version, rows.List("healthy")
		last.Ledger.PastWatches[1].Record, last.Ledger.Rows = nil, nil
		l.Lane = watcher.RebuildLane(l.ID, l.entries)
	}
	dropRecord()
	l.redeploy("3", rules.DeploymentFinished)
	assertEntryLabelsOfSteps(t, "the next release", l.OpenWatch.RollbackTarget.Version, "2")

	dropRecord()
	assertEntryLabelsOfSteps(t, "the fold of an old watch", l.OpenWatch.RollbackTarget.Version, "1")
	q := watcher.ListTargetQuestions(l.Lane)[0]
	searched := watcher.WatchPreview{Opened: l.Lane}.TargetAmong([]watcher.ServedVersion{{Name: q.Version, Record: &q.Record}})
	assertEntryLabelsOfSteps(t, "after its search", searched.Version, "2")

	l.advanceClock(time.Hour).submitVerdicts(rules.VerdictHealthy)
	assertEntryLabelsOfSteps(t, "a late rollback", l.LastWatched().RollbackTarget.Version, "2")
}
