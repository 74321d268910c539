package cause

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// trouble is what a service's own watch sees.
type trouble struct {
	guard.Neighbor
	// isMeasured says that its onset and end are known. Otherwise it lasts as long as its rule is breached.
	isMeasured bool
}

// listOwnTroubles includes breaches that no round has reported yet: services that break together must see each other
// before the first ruling. A version that is being rolled back counts until its watch ends.
func listOwnTroubles(h *lanes.State) (all []trouble) {
	w := h.OpenWatch
	add := func(ruleName string, t trouble) {
		spec, _ := w.Plan.FindRule(ruleName)
		if t.Measure == picture.Unnamed {
			t.Measure = measuresOfKinds[spec.Kind]
			if t.Measure != picture.Errors { // the events of other kinds aren't their measure's
				t.Level = picture.Level{}
			}
		}
		t.Name = h.ID.Service
		if !t.Since.IsZero() && spec.EnforcementMode != rules.ModeShadow && !spec.IsSideRule() && spec.Kind != "security-scan" {
			all = append(all, t)
		}
	}
	if w.RollbackDecision != nil || h.Current() == nil {
		for _, e := range w.Ruling.Evaluations {
			if e.Verdict == rules.VerdictBreached {
				t := troubleOf(e, e.Attribution.BeganAt)
				t.HasBadRelease = t.HasBadRelease || wasBadFromItsStart(w, e.Attribution)
				add(e.RuleName, t)
			}
		}
		return all
	}
	for _, rule := range h.Evaluator.Rules {
		if rule.Case == nil && rule.Last.Verdict != rules.VerdictBreached && !isBeyondPlainLimit(rule, w.Plan) {
			continue
		}
		if c := rule.CaseSoFar(); c != nil {
			n := c.AsNeighbor()
			n.Since = cmp.Or(n.Since, rule.Onset())
			add(rule.Name, trouble{n, c.HasCourse()})
		} else {
			add(rule.Name, troubleOf(rule.Last, rule.Onset()))
		}
	}
	return all
}

// listAccepted leaves out a rule that has found more than its ceilings.
func listAccepted(h *lanes.State) (measures []picture.Measure) {
	w := h.OpenWatch
	for name := range watcher.AcceptedCeilings(w) {
		isBreach := func(e rules.Evaluation) bool { return e.RuleName == name && e.Verdict == rules.VerdictBreached }
		if slices.ContainsFunc(w.Ruling.Evaluations, isBreach) || h.Current() != nil && slices.ContainsFunc(h.Evaluator.Evaluations, isBreach) {
			continue
		}
		spec, _ := w.Plan.FindRule(name)
		measures = append(measures, measuresOfKinds[spec.Kind])
		if spec.Kind == "latency" {
			measures = append(measures, picture.SlowRequests)
		}
	}
	return measures
}

func wasBadFromItsStart(w *watcher.Watch, ruled rules.BreachAttribution) bool {
	release := course.ReleaseOf(w.Plan, w.Deployment)
	return ruled.Cause == rules.CauseThisDeployment && ruled.BeganAt.Sub(release.DeployedAt) <= release.Minute/2
}

func troubleOf(e rules.Evaluation, since time.Time) trouble {
	return trouble{Neighbor: guard.Neighbor{Level: picture.Level{Sum: e.BadEvents, Count: e.TotalEvents}, Since: since, HasBadRelease: e.Attribution.HasHealthyControl}}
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

// hasRecovered reports whether a watch shows that a service is fine again, after trouble since some time.
func hasRecovered(h *lanes.State, since time.Time) bool {
	if h == nil {
		return false
	}
	w := h.OpenWatch
	var evaluations []rules.Evaluation
	switch {
	case w == nil:
		return slices.ContainsFunc(h.Ledger.PastWatches, func(p watcher.PastWatch) bool {
			return p.ClosedAt.After(since) && p.Outcome == watcher.OutcomePassed && !p.Record.PassedOnlyInShadow()
		})
	case w.RollbackDecision != nil:
	case h.IsForeign && !w.IsBreached() && !w.AreMetricsLost:
		evaluations = w.LastJournaledEvaluations
	case h.Current() != nil:
		evaluations = h.Evaluator.Evaluations
	}
	breached, unjudged := w.OneBreachedAndOneUnjudgedReason(evaluations)
	return len(evaluations) > 0 && breached == "" && unjudged == ""
}
