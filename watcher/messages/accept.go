package messages

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/percentile"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher"
)

// DescribeAcceptance begins the line with the command, or returns "" if the ruling has nothing to accept. It may be nil.
func DescribeAcceptance(r *authority.Ruling) string {
	change := watcher.AcceptableChange(r)
	if len(change) == 0 {
		return ""
	}
	offer := fmt.Sprintf("If the change is intended, accept %q %s", phrase.RuleAmong(r.Evaluations, r.DecidingRuleName), change)
	isOfMean := !slices.ContainsFunc(change, func(c ceiling.Ceiling) bool { return c.Unit != quantity.UnitSeconds })
	if isOfMean && r.DecidingEvaluation().Latency != "" { // or it would read as a ceiling of that percentile
		offer += " (mean latency)"
	}
	return offer
}

// MayBeMeant reports whether to propose accepting: someone may intend all that is breached, and nothing else is its likely cause.
// People can give the answer either way.
func MayBeMeant(r *authority.Ruling, plan *rules.Plan) bool {
	if plan == nil || len(watcher.AcceptableChange(r)) == 0 || guard.PointsElsewhere(r.DecidingEvaluation()) {
		return false
	}
	for _, e := range r.Evaluations {
		spec, _ := plan.FindRule(e.RuleName)
		isOnlyReported := spec.EnforcementMode == rules.ModeShadow || spec.Severity == rules.SeverityInfo
		counts := e.RuleName == r.DecidingRuleName || e.Verdict == rules.VerdictBreached && !isOnlyReported
		if counts && !mayBeIntended(e, spec.Kind) {
			return false
		}
	}
	return true
}

// mayBeIntended is false for server errors, for what no one can accept, and for a service that has lost all that the rule counts.
func mayBeIntended(e rules.Evaluation, kind string) bool {
	isTotalLoss := slices.ContainsFunc(e.Acceptable, func(c ceiling.Ceiling) bool {
		return kind == rules.KindWork && c.Route == "" || c.IsFloor && c.Value == 0
	})
	return kind != "error-rate" && len(e.Acceptable) > 0 && !isTotalLoss
}

// offerAcceptance is for each message about a finding, and for what people answer when they may mean to accept it.
func offerAcceptance(m *actions.Message, e messageContext) {
	w := e.watchAfter
	if m.Question != nil && w != nil && isOnlyAboveLatencyLimit(w.Ruling) {
		addPageLines(m, "If the slowdown is intended, answer keep, and raise the rule's max in the plan.")
	}
	if w == nil || !isAboutFinding(m, e) || !MayBeMeant(w.Ruling, w.Plan) {
		return
	}
	if w.VerificationEntry != nil && (w.VerificationEntry.Recovery == serving.Unchanged || w.VerificationEntry.IsCleared) {
		return
	}
	offer, command := DescribeAcceptance(w.Ruling), "bakewatch answer "+w.ID()+" accept"
	if e.Kind == watcher.EntryRollbackDecided {
		offer += " after the rollback"
	}
	addWholeLine(m, offer+": "+command+" --reason …")
	if q := m.Question; q != nil && w.LinkedQuestion == nil {
		q.Answers = append(q.Answers, actions.AnswerOption{Choice: string(authority.ChoiceAccept), Command: fmt.Sprint(command, " --question ", q.QuestionSeq)})
	}
}

// isOnlyAboveLatencyLimit is true for a slowdown that no one can accept.
func isOnlyAboveLatencyLimit(r *authority.Ruling) bool {
	e := r.DecidingEvaluation()
	isAbove := strings.Contains(e.Latency, percentile.AboveLimit) && len(e.Acceptable) == 0
	return isAbove && len(r.Reasons) == 1 && e.Attribution.Cause == rules.CauseThisDeployment
}

func isAboutFinding(m *actions.Message, e messageContext) bool {
	switch e.Kind {
	case watcher.EntryRulingChanged, watcher.EntryRollbackDecided:
		return true
	case watcher.EntryWatchClosed:
		return e.Outcome == watcher.OutcomeRolledBack || e.Outcome == watcher.OutcomeBreachedButLeftLive
	case watcher.EntryNoted:
		return e.NoteTopic == watcher.NoteTopicVersionKeptByVotes || e.NoteTopic == watcher.NoteTopicQuestionUnanswered
	default:
		return m.Question != nil
	}
}
