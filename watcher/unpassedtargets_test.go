package watcher_test

import (
	"testing"
	"time"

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
