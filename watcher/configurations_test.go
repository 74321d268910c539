package watcher_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestConfigurationIsJudgedAsRedeploymentOfItsVersion(t *testing.T) {
	for version, label := range map[string]string{"1.4.0": "1.4.0", "1.5.0": "v1.5.0", "9f3c2ab": "9f3c2ab"} {
		l, name := newLaneHarness(t, watchertest.NewPlan()), rules.NameConfiguration(version, "5d41402a")
		l.submitDeploymentEvent(version, rules.DeploymentFinished)
		l.advanceClock(time.Second).submitDeploymentEvent(name, rules.DeploymentFinished)
		l.advanceClock(time.Minute).showNewLabels(label)
		judged := l.OpenWatch.CurrentlyJudgedDeployment()
		check, _ := l.LiveVersionCheck(l.OpenWatch.OpenedAt)
		assertEntryLabelsOfSteps(t,
			"watched", l.OpenWatch.Deployment.Version, name,
			"queried", judged.Version, label,
			"queried as previous", judged.PreviousVersion, label,
			"the executor knows", check.Subject.KnownConfigurations, name,
			"the first configuration", l.AnnouncedName(version), version)
	}
}

func TestPodsTellConfigurationsApartAndAnAdjustmentOnlyAsks(t *testing.T) {
	for want, isAdjustment := range map[string]bool{"auto": false, "ask": true} {
		l, name := newLaneHarness(t, watchertest.NewPlan(withAutoRollbackElseVoting)), rules.NameConfiguration("1", "5d41402a")
		l.plan.SeriesSelection = rules.SeriesSelection{PodLabel: "pod"}
		l.submitDeploymentEvent(name, rules.DeploymentFinished, withPreviousVersion("1"), seenHealthy, func(d *rules.Deployment) { d.IsAdjustment = isAdjustment })
		judged := l.OpenWatch.CurrentlyJudgedDeployment()
		l.submitVerdicts(rules.VerdictBreached)
		assertEntryLabelsOfSteps(t, "judged", judged.Version, name, "$version", judged.PlaceholderValues()["version"], "1", "power", l.OpenWatch.Ruling.Power.String(), want)
	}
}
