package watcher_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestLabelFromBeforeTheStartIsNotTheDeployments(t *testing.T) {
	l := newLaneWithDiscovery(t)
	seen := l.versionsWithNewLabels("1.4.0")
	l.advanceClock(5*time.Minute).submitDeploymentEvent(someDigest, rules.DeploymentStarted)
	assertEntryLabelsOfSteps(t, "older label", l.advanceClock(time.Minute).submitInput(watcher.LaneInput{SeenVersions: seen}), "")
}

func TestChartVersionMatchesIfThePreviousOneIsNoLabelEither(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan())
	l.submitDeploymentEvent("1.8.2", rules.DeploymentFinished, func(d *rules.Deployment) { d.PreviousVersion = "1.8.1" })
	l.advanceClock(time.Minute).showNewLabels("1.4.0")
	assertEntryLabelsOfSteps(t, "label", l.OpenWatch.CurrentlyJudgedDeployment().Version, "1.4.0")
}

func TestUnfinishedRolloutTellsOnceOfLabelsThatDoNotMatch(t *testing.T) {
	l := newLaneWithDiscovery(t)
	l.submitDeploymentEvent("1.4", rules.DeploymentStarted)
	assertEntryLabelsOfSteps(t,
		"no new instances yet", l.advanceClock(time.Minute).showNewLabels(), "",
		"another label", l.showNewLabels("1.40"), string(watcher.NoteTopicTrafficOnOtherVersions),
		"again", l.showNewLabels("1.40"), "",
		"its own", l.showNewLabels("1.40", "1.4"), string(watcher.NoteTopicTrafficArrived))
}
