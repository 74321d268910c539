package loop

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/suspect"
	"github.com/bakewatch/bakewatch/watcher"
)

func drawBreachedLane(t *rapid.T, id rules.LaneID, now time.Time) *laneState {
	drawTime := func() time.Time {
		return now.Add(-time.Duration(rapid.IntRange(0, 15).Draw(t, "age")) * 10 * time.Minute)
	}
	instance := rapid.Custom(func(t *rapid.T) rules.InstanceEventCounts {
		return rules.InstanceEventCounts{Name: fmt.Sprint("host", rapid.IntRange(0, 9).Draw(t, "host"), ":80"), BadEvents: float64(rapid.IntRange(0, 1).Draw(t, "bad")), TotalEvents: 10}
	})
	counts := rules.InstanceEventCountsByVersion{NewVersion: rapid.SliceOfN(instance, 0, 2).Draw(t, "instances")}
	plan := &rules.Plan{DependsOn: rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c", "d"}), 0, 1).Draw(t, "depends on")}
	return &laneState{
		Lane:           &watcher.Lane{ID: id, OpenWatch: &watcher.Watch{Plan: plan, Ruling: &authority.Ruling{}, Deployment: rules.Deployment{Version: "2", OccurredAt: drawTime()}}},
		watchEvaluator: &watchEvaluator{ruleStates: []*ruleState{{Rule: &evaluate.Rule{}, breachTracker: breachTracker{troubleStartedAt: drawTime(), lastInstanceQuery: &instanceCountQueryState{lastKnownEventCounts: counts}}}}},
	}
}

func TestSurveyLeavesOutOnlyDeploymentsThatChangeNoAttribution(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now, o := time.Unix(1e9, 0), &Owner{laneStatesByID: map[rules.LaneID]*laneState{}, surveysByEnvironment: map[string]*environmentSurvey{}}
		for _, id := range []rules.LaneID{{Service: "a"}, {Service: "a", FeatureFlag: "x"}, {Service: "b"}, {Service: "c"}, {Service: "c", FeatureFlag: "x"}, {Service: "d"}} {
			if rapid.Bool().Draw(t, "is deployed") {
				o.laneStatesByID[id] = drawBreachedLane(t, id, now)
				o.laneStates = append(o.laneStates, o.laneStatesByID[id])
			}
		}
		for _, h := range o.laneStates {
			some := o.gatherAttributionFacts(h, h.watchEvaluator.ruleStates[0], rules.Evaluation{EvaluatedInstant: now}, now)
			all := some
			all.OtherDeployments = nil
			for _, other := range o.laneStates {
				if other != h {
					all.OtherDeployments = append(all.OtherDeployments, o.describeOtherDeployment(h, some, other.recentDeployments(now)[0]))
				}
			}
			if got, want := suspect.FindLikelyBreachCause(some), suspect.FindLikelyBreachCause(all); got.String() != want.String() {
				t.Fatalf("%s: %s\nfrom all deployments: %s", h.ID, got, want)
			}
		}
	})
}
