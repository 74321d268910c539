package configs

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/percentile"
	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// outcome has the clauses of the sentence about a rule.
type outcome struct {
	trigger string // completes "Rolls back …"
	// unproven and doubt complete "pages without a rollback if …". The first is about what is less than the trigger.
	unproven, doubt string
	spared          string // completes "leaves alone …"
}

// limitOptions are what the sentence needs of a rule's options.
type limitOptions struct {
	Max, Min    quantity.Quantity
	Quantile    float64
	MinRequests int      `json:"min_requests"`
	Severities  []string `json:"severities"`
}

func limitOptionsOf(s rules.RuleSpec) (o limitOptions) {
	_ = json.Unmarshal(s.Options, &o) // the loader has encoded them
	return o
}

// listOutcomes has one for each rule that the plan or its template writes.
func (l *planLoader) listOutcomes() (outcomes []planorigin.Outcome) {
	if !l.componentCatalog.KeepsSources || l.rootTable.FileErrorCount() > 0 {
		return nil
	}
	p := l.daemonConfig.plansWithShadowModeIfSet([]rules.Plan{l.resolvedPlan})[0]
	for _, s := range p.Rules {
		if s.Origin == "" {
			outcomes = append(outcomes, planorigin.Outcome{Rule: s.Name, Text: l.findOutcome(p, s).describe(findPowerLeft(p, s))})
		}
	}
	return outcomes
}

var verbsByPower = map[rules.Power]string{
	rules.PowerNone:   "Only records it",
	rules.PowerNotify: "Tells the chat",
	rules.PowerAsk:    "Pages and asks whether to roll back",
	rules.PowerVeto:   "Pages, and rolls back unless someone objects,",
	rules.PowerAuto:   "Rolls back",
}

func (o outcome) describe(left powerLeft) string {
	text := verbsByPower[left.most] + " " + o.trigger
	if left.most <= rules.PowerAsk && o.unproven != "" {
		text += ", or if " + o.unproven
	}
	text += left.reason + left.exceptions
	doubts := slices.DeleteFunc([]string{o.unproven, o.doubt}, func(clause string) bool { return clause == "" })
	switch {
	case left.most == rules.PowerNotify:
		text += "; never rolls back, and pages if that outlasts the bake"
	case left.most > rules.PowerAsk && len(doubts) > 0:
		text += "; pages without a rollback if " + strings.Join(doubts, ", or if ")
	}
	if o.spared != "" {
		text += "; leaves alone " + o.spared
	}
	return text + "."
}

const otherCause = "something else may be the cause"

func (l *planLoader) findOutcome(p rules.Plan, s rules.RuleSpec) outcome {
	o, traits := limitOptionsOf(s), l.componentCatalog.traitsOfRule(s)
	switch {
	case s.Kind == rules.KindSecurityScan:
		return findOutcomeOfScan(s, o)
	case s.WatchesLife():
		return outcome{trigger: "once " + describeLifeCondition(p, s), doubt: otherCause, spared: "a shorter problem"}
	case (s.Kind == "error-rate" || s.Kind == "latency") && !o.Max.IsZero():
		return findOutcomeOfMax(p, s, o)
	case s.EvaluationMethod == "" || describeOwnCondition(p, s) != "":
		trigger := cmp.Or(describeOwnCondition(p, s), describeBreachCondition(p.SeriesSelection, s, traits))
		return outcome{trigger: trigger, doubt: otherCause, spared: "smaller or shorter changes"}
	}
	result := outcome{trigger: describeBreachCondition(p.SeriesSelection, s, traits), doubt: otherCause, spared: "what is within the limit" + describeIgnoredStart(s)}
	if !o.Max.IsZero() {
		result.trigger += " (max = " + o.Max.String() + ")"
	}
	if !o.Min.IsZero() {
		result.trigger += " (min = " + o.Min.String() + ")"
	}
	return result
}

func describeIgnoredStart(s rules.RuleSpec) string {
	if s.WarmUpDuration == 0 {
		return ""
	}
	return ", and the version's first " + s.WarmUpDuration.String()
}

func findOutcomeOfMax(p rules.Plan, s rules.RuleSpec, o limitOptions) outcome {
	above := describeAboveMax(s, o)
	if s.EvaluationMethod != "" {
		return outcome{
			trigger: "as soon as " + above + ", without proof", spared: "what is below " + o.Max.String() + describeIgnoredStart(s),
			doubt: "the old version was above it too or " + otherCause,
		}
	}
	const windowsWithoutProof = 1.5 // as in package compare
	stay := max(s.MaxFor, rules.Duration(windowsWithoutProof*float64(time.Duration(s.Window))))
	result := outcome{
		trigger: "once it is proven that " + above, spared: describeSparedByTime(p, s) + " and what is below " + o.Max.String(),
		unproven: fmt.Sprintf("that lasts %s without proof", stay), doubt: "the old version was as bad or " + otherCause,
	}
	switch {
	case comparesWithNothing(s):
	case isMaxSoleTrigger(s):
		result.trigger += ", overall or on a route that got worse"
		result.spared += ", but tells the chat of a clear rise"
	default:
		result.trigger += ", or, also below that, once the version is proven " + describeComparison(p.SeriesSelection, s)
		result.spared = describeSparedByTime(p, s) + " and smaller changes"
	}
	return result
}

func describeSparedByTime(p rules.Plan, s rules.RuleSpec) string {
	wait := findLateWait(p)
	if s.HasOwnClock() || wait == 0 {
		return "cold starts that end within the warm-up"
	}
	return fmt.Sprintf("cold starts, late outages of under %s", wait)
}

// describeAboveMax returns a clause such as "over 2% of requests fail in 5m".
func describeAboveMax(s rules.RuleSpec, o limitOptions) string {
	text := "over " + o.Max.String() + " of requests fail"
	if s.Kind == "latency" {
		text = percentile.Name(o.Quantile) + " is over " + o.Max.String()
	}
	if s.IsLimitOverWindow || s.EvaluationMethod != "" {
		text += " in the last " + s.Window.String()
	}
	if lasting := cmp.Or(s.MaxFor, s.MinBreachDuration); lasting > 0 {
		text += ", for " + lasting.String()
	}
	if least := cmp.Or(s.MaxMinRequests, o.MinRequests); least > 0 {
		text += fmt.Sprintf(", among at least %d requests", least)
	}
	return text
}

func findOutcomeOfScan(s rules.RuleSpec, o limitOptions) outcome {
	findings := "findings"
	if len(o.Severities) > 0 {
		findings = rules.JoinOr(o.Severities) + " findings"
	}
	if o.Max.Value() > 0 {
		findings = "over " + o.Max.String() + " " + findings
	}
	const unscanned = ", but lets no version pass without a scan"
	if s.CountsOnlyNewFindings() {
		return outcome{
			trigger: "if the version adds " + findings, unproven: "it has " + findings + " and the previous version has no scan",
			spared: "findings that the previous version has too" + unscanned,
		}
	}
	return outcome{trigger: "if the version has " + findings, doubt: "the previous version has them too", spared: "other findings" + unscanned}
}
