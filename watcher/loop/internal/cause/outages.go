package cause

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/suspect"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
)

// awaitedCheck is what a rule's breach is held back for. Later instants keep the first check, so they don't restart the wait.
type awaitedCheck struct {
	check *environmentCheck
	retry evaluate.SecondTry
}

// CheckOtherServices looks for a shared outage before a breach can lead to a rollback without a control group. It waits
// until the other services' metrics are known and the other watches are evaluated. No check takes more than an interval.
//
// If they can't be queried, only other watches count. A total failure must not stay live because another
// query fails, and once one service is rolled back, the others of the same minutes need votes.
func (f *Finder) CheckOtherServices(_ context.Context, r rounds.Round) (waits []rounds.Wait) {
	awaited := f.awaited.OfEvaluator(r.Lane)
	if *awaited == nil {
		*awaited = make([]awaitedCheck, len(r.Evaluations))
	}
	for i, rule := range r.Lane.Evaluator.Rules {
		if a := &r.Evaluations[i]; !r.VerifiesRollback && a.Verdict == rules.VerdictBreached && !rule.IsShadow && !isSideNote(r.Lane, rule) {
			waits = append(waits, f.checkBreach(r.Lane, rule, a, &(*awaited)[i])...)
		}
	}
	if waits == nil {
		for i := range *awaited {
			(*awaited)[i].check = nil
		}
	}
	return waits
}

// isSideNote reports whether a rule only tells chat of something like a leak. That must not join the page of an outage.
func isSideNote(h *lanes.State, rule *evaluate.Progress) bool {
	spec, _ := h.OpenWatch.Plan.FindRule(rule.Name)
	return spec.IsSideRule() && spec.Severity == rules.SeverityInfo
}

func (f *Finder) checkBreach(h *lanes.State, rule *evaluate.Progress, a *rules.Evaluation, awaited *awaitedCheck) []rounds.Wait {
	a.Attribution.BeganAt = cmp.Or(rule.Onset(), a.EvaluatedInstant)
	if !suspect.CanBeSharedOutage(a.Attribution) {
		return nil
	}
	if awaited.check == nil {
		awaited.check = f.findOrStartEnvironmentCheck(h, rule, *a)
	}
	check := awaited.check
	switch isComplete := func() bool { return check.updateAndCheckIfComplete(f.Loop.Now()) }; {
	case !isComplete():
		return []rounds.Wait{{For: "other services", IsOver: isComplete}}
	case rule.JudgesPods(): // it has compared the pods of other workloads itself, and needs no Prometheus
		others := suspect.OtherServices{GotWorse: f.findOtherServicesInTrouble(h, check, *a).GotWorse}
		a.Attribution = others.RecognizeSharedOutage(h.ID.Service, check.troubleSince, a.Attribution)
		return nil
	case awaited.retry.Holds(check.evaluationInstant, check.wasServerAway):
		awaited.check = nil
		return []rounds.Wait{{For: "a second look at other services"}}
	case a.Sign == rules.SignWorkStopped:
		if failover, is := check.recognizeFailover(h, f.Lanes.Find); is {
			a.Attribution = failover
			return nil
		}
	}
	a.Attribution = f.findOtherServicesInTrouble(h, check, *a).RecognizeSharedOutage(h.ID.Service, check.troubleSince, a.Attribution)
	rule.KeepOutage(a, h.OpenWatch.Ruling.BreachAttribution())
	return nil
}

// findOtherServicesInTrouble returns the services that got worse since the same minutes. It leaves out those that
// depend on the deployed one: they suffer from it.
//
// The search begins at the watch's own lane, and ends when it has enough. So all searches of a round together pass
// each lane at most rules.MaxOutageServices times.
func (f *Finder) findOtherServicesInTrouble(h *lanes.State, c *environmentCheck, a rules.Evaluation) (others suspect.OtherServices) {
	errorShare := 0.0
	if a.TotalEvents > 0 {
		errorShare = a.BadEvents / a.TotalEvents
	}
	suffering := c.servicesDependingOn(h.ID.Service)
	neighbors := c.neighborsOf(h.ID.Service)
	others.GotWorse = findWitnesses(neighbors, func(c picture.Change) bool { return c.GotWorse(errorShare) })
	others.Breached = servicesThatLostInstances(h, neighbors)
	for other := range f.Lanes.Everywhere(h.Index) {
		id := other.ID
		if id.Environment != h.ID.Environment || id.Service == h.ID.Service || suffering[id.Service] {
			continue
		}
		if began, is := unexplainedBreachBeganAt(other); is && began.Sub(c.troubleSince).Abs() <= sameTroubleTolerance ||
			mayBeBreachedInOtherPartition(other) && slices.Contains(others.GotWorse, id.Service) {
			if others.Breached = append(others.Breached, id.Service); len(others.Breached) >= rules.MaxOutageServices {
				return others
			}
		}
	}
	if outage := h.OpenWatch.Ruling.BreachAttribution().SharedOutage; outage != nil {
		for _, service := range outage.Services {
			if service != h.ID.Service && !f.hasRecoveredFromOutage(rules.LaneID{Environment: h.ID.Environment, Service: service}, neighbors, errorShare) {
				others.Breached = append(others.Breached, service)
			}
		}
	}
	return others
}

// hasRecoveredFromOutage reports whether a service of a recorded outage is seen to be fine. Missing metrics and a watch
// that ended prove nothing.
func (f *Finder) hasRecoveredFromOutage(service rules.LaneID, neighbors []picture.Neighbor, errorShare float64) bool {
	isKnown := false
	for _, n := range neighbors {
		if n.Name == service.Service && n.IsKnown() {
			if n.GotWorse(errorShare) {
				return false
			}
			isKnown = true
		}
	}
	h := f.Lanes.Find(service)
	if !isKnown && h != nil && h.IsForeign {
		return hasRecoveredAccordingToJournal(h)
	}
	if isKnown || h == nil || h.OpenWatch == nil || h.OpenWatch.RollbackDecision != nil || h.Current() == nil {
		return isKnown
	}
	breached, unjudged := h.OpenWatch.OneBreachedAndOneUnjudgedReason(h.Evaluator.Evaluations)
	return breached == "" && unjudged == ""
}

// unexplainedBreachBeganAt returns since when a rule is breached, unless a control group shows that only the
// new version is affected. A version that is being rolled back counts until its service has recovered.
func unexplainedBreachBeganAt(h *lanes.State) (began time.Time, is bool) {
	w := h.OpenWatch
	switch {
	case w == nil:
		return time.Time{}, false
	case w.RollbackDecision == nil && h.Current() != nil:
		return unreportedBreachBeganAt(h.Evaluator, w.Plan)
	}
	for _, a := range w.Ruling.Evaluations {
		spec, _ := w.Plan.FindRule(a.RuleName)
		if a.Verdict == rules.VerdictBreached && spec.EnforcementMode != rules.ModeShadow && mayShowOutage(spec) && !a.Attribution.HasHealthyControl {
			return a.Attribution.BeganAt, !a.Attribution.BeganAt.IsZero()
		}
	}
	return time.Time{}, false
}

// unreportedBreachBeganAt includes breaches of this moment that no round has reported yet: services that break
// together must see each other before the first ruling.
func unreportedBreachBeganAt(s *evaluate.Watch, plan *rules.Plan) (began time.Time, is bool) {
	for i, rule := range s.Rules {
		last := &rules.Evaluation{}
		if i < len(s.Evaluations) {
			last = &s.Evaluations[i]
		}
		isBreached := last.Verdict == rules.VerdictBreached || rule.Last.Verdict == rules.VerdictBreached || isBeyondPlainLimit(rule, plan)
		if !isBreached || rule.IsShadow || last.Attribution.HasHealthyControl {
			continue
		}
		spec, _ := plan.FindRule(rule.Name)
		if onset := rule.Onset(); !onset.IsZero() && mayShowOutage(spec) {
			return onset, true
		}
	}
	return time.Time{}, false
}

// mayShowOutage is false for a leak, and for pods: a wrong tag or a lack of room elsewhere explains no errors here.
func mayShowOutage(spec rules.RuleSpec) bool {
	return spec.Kind != rules.KindResources && spec.Kind != rules.KindPods
}

// isBeyondPlainLimit reports whether a limit is broken, even if not yet for long enough. It leaves out the kinds of
// rules whose limits a healthy rollout breaks for a while, such as up.
func isBeyondPlainLimit(rule *evaluate.Progress, plan *rules.Plan) bool {
	if !rule.IsInTrouble() || rule.Last.SequentialTest != nil {
		return false
	}
	spec, _ := plan.FindRule(rule.Name)
	return spec.MinBreachDuration > 0 && slices.Contains([]string{"error-rate", "latency", "query"}, spec.Kind)
}

// mayBeBreachedInOtherPartition is true for a watch of which the journal shows no breach yet. Partitions rule at the same
// time, so if its service got worse, it counts as breached: otherwise each would roll back before it hears of the other.
func mayBeBreachedInOtherPartition(h *lanes.State) bool {
	return h.IsForeign && h.OpenWatch != nil && !h.OpenWatch.IsBreached() && h.OpenWatch.RollbackDecision == nil
}

// hasRecoveredAccordingToJournal is for the lanes of other partitions, whose rules aren't evaluated here.
func hasRecoveredAccordingToJournal(h *lanes.State) bool {
	w := h.OpenWatch
	if w == nil || w.RollbackDecision != nil || w.IsBreached() || w.AreMetricsLost {
		return false
	}
	evaluations := w.LastJournaledEvaluations.Unpack()
	breached, unjudged := w.OneBreachedAndOneUnjudgedReason(evaluations)
	return len(evaluations) > 0 && breached == "" && unjudged == ""
}
