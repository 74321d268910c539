package compare

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
)

// subject is the test that an evaluation rests on.
type subject struct {
	*evidence                    // of the sum, whose figures it shows
	isShiftShown bool            // the middle or the mean
	leader       *routes.Finding // nil: all requests
}

func (e *judge) proofOf(f guard.Finding) guard.Proof {
	if f.SequentialTest == nil {
		return guard.Proof{Finding: f}
	}
	return guard.Proof{Finding: f, Evidence: f.SequentialTest.EValue / e.requiredEValue()}
}

// OtherBreaches implements guard.Claimant.
func (e *judge) OtherBreaches(first rules.Evaluation) iter.Seq[guard.Breach] {
	breach := guard.Finding{Evaluation: first, BeganBefore: first.Attribution.Cause == rules.CauseAffectsAllVersions}
	return func(yield func(guard.Breach) bool) {
		if breach.SequentialTest == nil || !e.atPlanCutoff.lastStatus.IsCounted {
			return
		}
		for _, f := range e.listBreachesOfSum(breach) {
			if !yield(f) {
				return
			}
		}
		for _, part := range e.listWorseParts(breach) {
			if !yield(e.breachOfPart(part, breach)) {
				return
			}
		}
	}
}

func (e *judge) listBreachesOfSum(breach guard.Finding) (all []guard.Breach) {
	add := func(s subject, own guard.Finding) {
		if s != e.subject {
			e.allowForUntimedRoutes(&own)
			all = append(all, e.about(s).newBreach(own, breach))
		}
	}
	for _, t := range e.tests() {
		if !t.lastStatus.IsCounted {
			continue
		}
		if tail := t.evaluateFinding(t.judge.Finding()); e.proofOf(tail).IsSure() {
			add(subject{evidence: t}, tail)
		}
	}
	if e.shift != nil && e.shift.isCounted && e.shift.Leader().IsSlow {
		add(subject{evidence: e.evidence, isShiftShown: true}, e.evaluateShift(breach))
	}
	return all
}

// listWorseParts puts the slowest first, because a harmless shift can only have moved the fast ones.
func (e *judge) listWorseParts(breach guard.Finding) (all []routes.Finding) {
	context := e.newContext(breach)
	for _, s := range e.splits {
		context.IsExcused = s.Label == "" // only routes have a course, by which a guard could excuse them too
		for _, f := range s.Findings(context) {
			if f.EValue >= e.requiredEValue() || f.IsInDoubt && s.Label == "" {
				all = append(all, f)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b routes.Finding) int { return cmp.Compare(b.Focus().Edge, a.Focus().Edge) })
	return all
}

func (e *judge) breachOfPart(part routes.Finding, breach guard.Finding) guard.Breach {
	view := e.about(subject{evidence: e.evidence, leader: &part})
	if part.IsLikeProbe() {
		view.loneProbe = part.Name()
	}
	own := e.evaluatePart(part, &breach)
	if !phrase.BeginsWith(own.Reason, part.Name()+" ") {
		own.Reason = strings.TrimSpace(routes.Describe([]routes.Finding{part}, true) + " " + own.Reason)
	}
	own.Figures = routes.Figures([]routes.Finding{part})
	f := view.newBreach(own, breach)
	f.IsUnproven = part.EValue < e.requiredEValue()
	return f
}

// about returns the judge as if its last evaluation had rested on this test.
func (e *judge) about(s subject) *judge {
	view := *e
	view.subject = s
	return &view
}

func (e *judge) newBreach(own, breach guard.Finding) guard.Breach {
	withholdPass(&own)
	own.Verdict, own.SequentialTest = rules.VerdictBreached, breach.SequentialTest
	own.Breakdown, own.Startup, own.PromQL = breach.Breakdown, breach.Startup, breach.PromQL
	f := guard.Breach{Evaluation: own.Limited(), Focus: e.Focus(), Witness: e}
	f.Part, f.Counts = e.LeadingPart(f.Evaluation)
	if since, isKnown := e.Onset(); isKnown {
		f.Since = since
	}
	return f
}
