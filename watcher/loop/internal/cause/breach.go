package cause

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// evaluationsToRecover is how many good evaluations a statistical test needs to be calm again.
const evaluationsToRecover = 20

// measuresOfKinds is for claims that name no measure, and for those in the journal.
var measuresOfKinds = map[string]picture.Measure{
	"error-rate": picture.Errors, "latency": picture.MeanDuration, "traffic": picture.MissingRequests, rules.KindWork: picture.MissingRequests,
	"crash": picture.Crashes, "up": picture.InstancesDown, rules.KindInstances: picture.InstancesDown, rules.KindPods: picture.InstancesDown,
}

// breach has a copy of its rule's Case, so that thousands of watches don't each keep their neighbors.
type breach struct {
	guard.Case
	lane *lanes.State
	rule *evaluate.Progress
	spec rules.RuleSpec
	// powerByCause is what the guards allow without other services, and ruled what the standing ruling says of this rule.
	powerByCause rules.Power
	ruled        rules.BreachAttribution
}

func newBreach(h *lanes.State, rule *evaluate.Progress, e *rules.Evaluation) *breach {
	b := &breach{Case: *rule.Case, lane: h, rule: rule, powerByCause: e.MaxPowerByCause()}
	b.spec, _ = b.plan().FindRule(rule.Name)
	b.Since, b.Neighbors = cmp.Or(b.Since, b.At), slices.Clone(b.Neighbors)
	for _, ruled := range h.OpenWatch.Ruling.Evaluations {
		if a := ruled.Attribution; ruled.RuleName == rule.Name && (a.SharedOutage != nil || a.SuspectName != "") {
			b.ruled, b.Environment.RuledSince = a, a.BeganAt
		}
	}
	b.Environment.Symptoms = b.listSymptoms()
	if !b.HasCourse() && !b.spec.WatchesLife() && !b.spec.IsSideRule() {
		b.Environment.Lag = time.Duration(b.spec.Window)
		if e.SequentialTest != nil {
			b.Environment.Lag += evaluationsToRecover * rule.Watch.Interval
		}
	}
	return b
}

func (b *breach) plan() *rules.Plan { return b.lane.OpenWatch.Plan }

// needsOthers is false if other services can't change what follows. A note about a leak must not join the page of an outage.
func (b *breach) needsOthers() bool {
	if b.IsOfImage {
		return false
	}
	isSideNote := b.spec.IsSideRule() && b.spec.Severity == rules.SeverityInfo
	return !b.rule.IsShadow && !isSideNote && !b.IsOnlyOfVersion() && b.powerByCause >= rules.PowerAsk
}

// needsDependencies is for trouble from before the deployment. It stops being an excuse when its cause is over.
func (b *breach) needsDependencies() bool {
	return !b.rule.IsShadow && len(b.plan().DependsOn) > 0 && b.IsExcusedByBefore()
}

// listSymptoms lets one outage excuse all that follows from it: lost instances fail requests, and failing requests are often slow.
func (b *breach) listSymptoms() []picture.Measure {
	own := cmp.Or(b.Measure, measuresOfKinds[b.spec.Kind])
	if b.spec.Kind == guard.KindBlackbox { // a probe fails with whatever is on its way
		return []picture.Measure{picture.Errors, picture.MissingRequests, picture.InstancesDown}
	}
	if own == picture.Unnamed || b.spec.Kind == rules.KindResources { // a query may be about anything, and any outage piles up work
		return []picture.Measure{picture.Errors, picture.MeanDuration, picture.InstancesDown}
	}
	all := []picture.Measure{own}
	if own == picture.MissingRequests {
		all = append(all, picture.InstancesDown)
	}
	if b.Loss.AreRefusals {
		all = append(all, picture.Rejections)
	}
	for _, rule := range b.lane.Evaluator.Rules {
		c := rule.Case
		if c == nil || c.Since.Sub(b.Since).Abs() > b.Release.Minute || !c.Course.EndedAt.IsZero() && b.Course.EndedAt.IsZero() {
			continue
		}
		if c.Measure.IsOfInstances() || c.Measure == picture.Errors && !own.IsOfInstances() {
			all = append(all, c.Measure)
		}
	}
	return all
}
