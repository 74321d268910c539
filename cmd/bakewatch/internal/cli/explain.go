package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

func newExplainRulingCommand(p *Program) *cobra.Command {
	return p.setUpWatchPrintingCommand(&cobra.Command{
		Use:   "explain SERVICE|ID",
		Short: "Explain a decision: who decides, the evidence, and the queries",
		Long: `Explain why Bakewatch acts, asks or waits: the part of the plan that decides, what limits it,
and for each rule the figures, the likely cause and the query to paste into Prometheus.`,
		Example: `  bakewatch explain checkout
  bakewatch explain 17 --output json`,
	}, p.printRulingExplanation)
}

// rulingExplanation is what explain prints as JSON.
type rulingExplanation struct {
	EventID      string               `json:"id"`
	WatchSeq     uint64               `json:"watch"`
	Lane         rules.LaneID         `json:"lane"`
	Version      string               `json:"version"`
	WatchPhase   watcher.WatchPhase   `json:"phase"`
	WatchOutcome watcher.WatchOutcome `json:"outcome,omitempty"`
	Reasoning    *rules.Reasoning     `json:"reasoning,omitempty"`
	Release      *release.Whole       `json:"release,omitempty"`
	// RuleExplanations are those of the ruling. Without a breach, they are the latest.
	RuleExplanations  []ruleExplanation `json:"rules"`
	RulingPower       rules.Power       `json:"power"`
	DecidingRuleName  string            `json:"rule,omitempty"` // empty: no rule is breached
	BreachedRuleNames []string          `json:"blamed,omitempty"`
	// MatchedAuthorityClauseNumber counts the plan's [[authority]] clauses from 1; 0: none matches.
	MatchedAuthorityClauseNumber int                       `json:"authority,omitempty"`
	MatchedAuthorityClause       *rules.AuthorityClause    `json:"clause,omitempty"`
	BreachAttribution            rules.BreachAttribution   `json:"attribution,omitzero"`
	PowerLimits                  []authority.PowerLimit    `json:"ceilings,omitempty"`
	RollbackTarget               *authority.RollbackTarget `json:"target,omitempty"`
	Question                     *watcher.QuestionView     `json:"question,omitempty"`
	RollbackDecision             *watcher.RollbackDecision `json:"decision,omitempty"`

	AutoRollback authority.AutoRollbackForecast `json:"auto_rollback,omitzero"`
}

// ruleExplanation is an evaluation with the rule's settings.
type ruleExplanation struct {
	RuleKind            string                `json:"kind,omitempty"`
	Severity            rules.Severity        `json:"severity"`
	EnforcementMode     rules.EnforcementMode `json:"mode"`
	RequiredImprovement rules.Margin          `json:"better_by,omitzero"`
	Evaluation          rules.Evaluation      `json:"answer"`
}

func newRulingExplanation(w watcher.WatchView) rulingExplanation {
	e := rulingExplanation{
		EventID: w.EventID, WatchSeq: w.WatchSeq, Lane: w.Lane, Version: w.Version, WatchPhase: w.Phase, WatchOutcome: w.Outcome,
		RuleExplanations: []ruleExplanation{}, Question: w.Question, RollbackDecision: w.RollbackDecision, Reasoning: w.Reasoning, Release: w.Release,
	}
	evaluations := w.Evaluations
	if r := w.Ruling; r != nil && r.DecidingRuleName != "" {
		evaluations = r.Evaluations
		e.RulingPower, e.DecidingRuleName, e.BreachedRuleNames, e.BreachAttribution = r.Power, r.DecidingRuleName, r.BreachedRuleNames, r.BreachAttribution()
		e.MatchedAuthorityClauseNumber, e.MatchedAuthorityClause, e.PowerLimits, e.RollbackTarget = r.AuthorityIndex+1, &r.MatchedAuthority, r.PowerLimits, &r.RollbackTarget
		e.AutoRollback = r.ExpectedAutoRollback
	}
	for _, evaluation := range evaluations {
		rule := ruleExplanation{Evaluation: evaluation}
		if w.Plan != nil {
			spec, _ := w.Plan.FindRule(evaluation.RuleName)
			rule.RuleKind, rule.Severity, rule.EnforcementMode, rule.RequiredImprovement = spec.Kind, spec.Severity, spec.EnforcementMode, spec.RequiredImprovement
		}
		e.RuleExplanations = append(e.RuleExplanations, rule)
	}
	return e
}

func (p *Program) printRulingExplanation(w watcher.WatchView, reference string) error {
	explanation := newRulingExplanation(w)
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(explanation)
	}
	out := p.newTerminalPrinter()
	out.printLine(styleForPhaseOrOutcome(w), "%s", watchSummarizer{WatchStatus: newWatchStatus(w, p.now()), watchRefArguments: reference}.summarizeWatch().headline)
	if w.VersionText != "" && w.VersionText != watcher.PlainVersionText {
		out.printSection("Version", []string{w.VersionText})
	}
	printRelease(out, w.Release)
	printReasoning(out, w.Reasoning)
	out.printSection("Decision", decisionExplanationLines(messages.BesideReasoning(w), p.now()))
	if len(explanation.RuleExplanations) == 0 {
		out.printSection("Rules", []string{"What they saw isn't stored anymore."})
	}
	for _, rule := range explanation.RuleExplanations {
		title := fmt.Sprintf("Rule %q: %s", phrase.Rule(w.Plan, rule.Evaluation.RuleName), rule.Evaluation.Verdict)
		if at := rule.Evaluation.EvaluatedInstant; !at.IsZero() {
			title += " at " + formatTime(at, p.now())
		}
		if w.Reasoning != nil && rule.Evaluation.RuleName == explanation.DecidingRuleName {
			rule.Evaluation.Attribution = rules.BreachAttribution{} // the reasoning has it
		}
		out.printSection(title, rule.formatEvidenceAndSettings())
		printRoutes(out, rule.Evaluation)
	}
	return nil
}

// decisionExplanationLines says what the plan says to do, what limits it, and what was decided.
func decisionExplanationLines(w watcher.WatchView, now time.Time) (lines []string) {
	r := w.Ruling
	if r == nil || r.DecidingRuleName == "" {
		return []string{cmp.Or(w.Reason, messages.WatchStatus{WatchView: w}.DescribeBlindness(), "No rule is breached.")}
	}
	if d := w.RollbackDecision; d != nil && d.DecisionMethod == watcher.DecidedWithRelease && r.Release != nil {
		return append(slices.Clone(r.Reasons), fmt.Sprint("The rollback was decided for the whole release: bakewatch explain ", r.Release.Lead.WatchSeq), w.VerificationText)
	}
	because := fmt.Sprintf("Rule %q is breached.", phrase.Rule(w.Plan, r.DecidingRuleName))
	if r.IsForMissingData {
		because = fmt.Sprintf("Rule %q has no data.", phrase.Rule(w.Plan, r.DecidingRuleName))
	}
	clause := "No [[authority]] in the plan matches, so Bakewatch only notifies."
	if r.AuthorityIndex >= 0 {
		effective := r.MatchedAuthority
		effective.Power, effective.OnVoteTimeout = r.Power, r.AnnouncedTimeoutAction()
		clause = fmt.Sprintf("The plan's [[authority]] no. %d applies. %s", r.AuthorityIndex+1, configs.DescribeAuthorityAction(effective))
	}
	lines = append(lines, because+" "+clause)
	for _, group := range slices.Sorted(maps.Keys(r.AskedPeopleByGroup)) {
		lines = append(lines, fmt.Sprintf("%s: %s.", group, rules.JoinAnd(r.AskedPeopleByGroup[group])))
	}
	for _, limit := range r.PowerLimits {
		limit.MaxPower = min(limit.MaxPower, max(r.Power, rules.PowerNotify)) // "asking first" only if someone is asked
		lines = append(lines, messages.DescribePowerLimit(limit))
	}
	if w.Outcome == "" {
		lines = append(lines, newWatchStatus(w, now).DescribeAutoRollbackForecast())
	}
	if w.RollbackDecision != nil {
		lines = append(lines, messages.DescribeWhoDecidedRollback(*w.RollbackDecision)...)
	}
	return append(slices.Compact(lines), w.VerificationText)
}

// formatEvidenceAndSettings returns the evidence of one rule.
func (r ruleExplanation) formatEvidenceAndSettings() []string {
	e := r.Evaluation
	lines := phrase.SplitWithOdds(e)
	for _, o := range e.ReferenceObservations {
		if o.NotComparedReason != "" {
			continue // the reason has it
		}
		text := fmt.Sprintf("%s: %s (%s of %s). Usual: %s.", o.Service, quantity.Format(o.BadRatio(), quantity.UnitRatio),
			quantity.FormatNumber(o.BadEvents), quantity.FormatNumber(o.TotalEvents), quantity.Format(o.UsualBadShare, quantity.UnitRatio))
		if o.IncreaseAboveNormal > 0 {
			text += " This increase doesn't count against the deployment."
		}
		lines = append(lines, text)
	}
	lines = append(lines, e.Attribution.String())
	if r.RuleKind != "" {
		lines = append(lines, fmt.Sprintf("Kind: %s, severity: %s, mode: %s, counted over: %s.", phrase.Kind(r.RuleKind), r.Severity, r.EnforcementMode, e.Window))
	}
	return append(lines, prefixNonEmpty("Query: ", e.PromQL.String()))
}
