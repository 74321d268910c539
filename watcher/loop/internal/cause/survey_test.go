package cause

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
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

type fixedInstances rules.InstanceEventCountsByVersion

func (fixedInstances) InstanceEventCountQueries(rules.Deployment, rules.Duration) []rules.Query {
	return nil
}

func (i fixedInstances) ReadInstanceEventCounts([]rules.QueryResult) (rules.InstanceEventCountsByVersion, error) {
	return rules.InstanceEventCountsByVersion(i), nil
}

func drawBreach(t *rapid.T, h *lanes.State, now time.Time) {
	drawTime := func() time.Time {
		return now.Add(-time.Duration(rapid.IntRange(0, 15).Draw(t, "age")) * 10 * time.Minute)
	}
	instance := rapid.Custom(func(t *rapid.T) rules.InstanceEventCounts {
		return rules.InstanceEventCounts{Name: fmt.Sprint("host", rapid.IntRange(0, 9).Draw(t, "host"), ":80"), BadEvents: float64(rapid.IntRange(0, 1).Draw(t, "bad")), TotalEvents: 10}
	})
	counts := rules.InstanceEventCountsByVersion{NewVersion: rapid.SliceOfN(instance, 0, 2).Draw(t, "instances")}
	plan := &rules.Plan{DependsOn: rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c", "d"}), 0, 1).Draw(t, "depends on")}
	h.Lane = &watcher.Lane{ID: h.ID, OpenWatch: &watcher.Watch{Plan: plan, Ruling: &authority.Ruling{}, Deployment: rules.Deployment{Version: "2", OccurredAt: drawTime()}}}
	rule := &evaluate.Progress{Rule: &evaluate.Rule{Locator: fixedInstances(counts)}, Watch: &evaluate.Watch{}}
	rule.TroubleSince, h.Evaluator = drawTime(), &evaluate.Watch{Rules: []*evaluate.Progress{rule}}
	rule.BeginInstanceQuery(rules.Deployment{}, now, nil)
	rule.AddInstances(now, nil)
}

func TestSurveyLeavesOutOnlyDeploymentsThatChangeNoAttribution(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now, f := time.Unix(1e9, 0), New(Config{Lanes: lanes.NewTable(nil)})
		for _, id := range []rules.LaneID{{Service: "a"}, {Service: "a", FeatureFlag: "x"}, {Service: "b"}, {Service: "c"}, {Service: "c", FeatureFlag: "x"}, {Service: "d"}} {
			if rapid.Bool().Draw(t, "is deployed") {
				drawBreach(t, f.Lanes.Get(id), now)
			}
		}
		for _, h := range f.Lanes.All {
			some := f.gatherAttributionFacts(h, h.Evaluator.Rules[0], rules.Evaluation{EvaluatedInstant: now}, now)
			all := some
			all.OtherDeployments = nil
			for _, other := range f.Lanes.All {
				if other != h {
					all.OtherDeployments = append(all.OtherDeployments, f.describeOtherDeployment(h, some, recentDeployments(other, now)[0]))
				}
			}
			if got, want := suspect.FindLikelyBreachCause(some), suspect.FindLikelyBreachCause(all); got.String() != want.String() {
				t.Fatalf("%s: %s\nfrom all deployments: %s", h.ID, got, want)
			}
		}
	})
}
