package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// listComparisons returns what the version is compared with, in the order of the plan.
func (e *evidence) listComparisons(f eprocess.Finding) (all []rules.ComparisonResult) {
	unit := ""
	if e.Rate != nil {
		unit = string(e.Rate.Unit)
	}
	all = make([]rules.ComparisonResult, 0, len(e.comparisons)+1)
	for _, with := range e.comparisons {
		c, counts := rules.ComparisonResult{ControlKind: with.kind, Unit: unit, MissingReason: with.missingReason}, with.baselineCounts
		for i := range e.controls {
			if e.controls[i].kind == with.kind {
				counts = e.windowCountsOfArm(firstControlArmIndex + i)
				c.IsControlAffected, c.MissingReason = f.Controls[i].IsAffected, e.describeUnusableControl(&e.controls[i], f.Controls[i], counts.BadShare())
			}
		}
		c.ControlBadEvents, c.ControlTotalEvents, c.ControlLevelOrLimit = counts.Bad, counts.Total, counts.BadShare()
		all = append(all, c)
	}
	if e.Limit != nil {
		all = append(all, rules.ComparisonResult{ControlLevelOrLimit: *e.Limit, Unit: unit})
	}
	return all
}

func (e *evidence) describeUnusableControl(control *queriedControl, f eprocess.ControlFinding, share float64) string {
	switch kind := control.kind; {
	case control.isBad:
		return e.controlName(kind) + " was degraded itself."
	case f.IsUsable:
		return ""
	case e.hadControlStarted && kind == rules.ControlPreviousVersion:
		return "The control is compared separately."
	case f.Counts.Total == 0:
		return e.controlName(kind) + " has no data for the same minutes."
	case f.IsImpossibleToImproveOn:
		return e.describeUntestableImprovement(eprocess.ImprovementImpossible, share)
	case f.HasTooLittleTraffic:
		return e.controlName(kind) + " has too little traffic."
	}
	return e.controlName(control.kind) + " has no recent data."
}

func (e *evidence) controlName(kind rules.ControlGroupKind) string {
	switch kind {
	case rules.ControlPreviousVersion:
		return cmp.Or(e.previousVersion, "The other slot")
	case rules.ControlToggleOff:
		return "The group without the feature"
	default:
		return "Last week"
	}
}

// buildReason returns such as "7.4% of requests fail (11 of 149). 1.1.0, same minutes: 0% (0 of 300). Usual: 0%. Limit: 3%."
func (e *evidence) buildReason(result guard.Finding, f eprocess.Finding) string {
	sentences := e.describeFigures(result)
	switch {
	case e.requiresImprovement():
		sentences = append(sentences, e.describeImprovement(result, f))
	case result.IsProvenHealthy && e.FewerIsWorse:
		sentences = append(sentences, "Proven to stay above "+e.formatLevel(f.RuledOutShare)+".")
	case result.IsProvenHealthy:
		sentences = append(sentences, "Proven to stay below "+e.formatLevel(f.RuledOutShare)+".")
	}
	return strings.Join(appendMissingComparisons(append(sentences, e.listCaveats(result, f)...), result), " ")
}

// describeSymptom returns such as "7.4% of requests fail".
func (c *Config) describeSymptom(share, cutoff float64) string {
	verb := c.SymptomVerb
	if c.LearnedCutoff.DescribeSymptom != nil {
		verb = c.LearnedCutoff.DescribeSymptom(cutoff)
	}
	if verb == "" {
		return strings.ToUpper(c.CountedEventsNoun[:1]) + c.CountedEventsNoun[1:] + ": " + c.formatLevel(share)
	}
	return c.formatLevel(share) + " of " + c.TotalEventsNoun + " " + verb
}

func (c *Config) formatLevel(shareOrRate float64) string {
	return quantity.Format(shareOrRate, c.unit())
}

// formatCounts returns such as " (41 of 1,000)".
func (c *Config) formatCounts(bad, total float64) string {
	return " (" + quantity.FormatNumber(bad) + " " + counting.FormatTotalWithPreposition(total, c.unit()) + ")"
}

func (e *evidence) describeComparison(c rules.ComparisonResult) string {
	level := e.formatLevel(c.ControlLevelOrLimit)
	switch c.ControlKind {
	case rules.ControlBeforeDeployment:
		return "Usual: " + level
	case rules.ControlLoadTest:
		return "Load test: " + level
	case rules.ControlPreviousVersion:
		return e.controlName(c.ControlKind) + ", same minutes: " + level + e.formatCounts(c.ControlBadEvents, c.ControlTotalEvents)
	case rules.ControlToggleOff, rules.ControlLastWeek:
		return e.controlName(c.ControlKind) + ": " + level + e.formatCounts(c.ControlBadEvents, c.ControlTotalEvents)
	}
	if e.FewerIsWorse {
		return "Goal: " + level
	}
	return cmp.Or(e.LimitLabel, "Limit:") + " " + level
}

func appendMissingComparisons(sentences []string, result guard.Finding) []string {
	for _, c := range result.Comparisons {
		if c.MissingReason != "" {
			sentences = append(sentences, c.MissingReason)
		}
	}
	for _, o := range result.ReferenceObservations {
		if o.NotComparedReason != "" {
			sentences = append(sentences, "Not compared with "+o.Service+".", o.NotComparedReason)
		}
	}
	return sentences
}

func (e *evidence) listCaveats(result guard.Finding, f eprocess.Finding) (caveats []string) {
	var increases []string
	for _, o := range result.ReferenceObservations {
		if o.IncreaseAboveNormal > 0 {
			increases = append(increases, fmt.Sprintf("%s by %s points", o.Service, quantity.FormatNumber(100*o.IncreaseAboveNormal)))
		}
	}
	if f.IsOnHold {
		caveats = append(caveats, e.describeHold(f, len(increases) > 0))
	}
	if len(increases) > 0 {
		caveats = append(caveats, "Other services got worse in the same minutes: "+strings.Join(increases, ", ")+". That part doesn't count against this version.")
	}
	if !f.HasNoUsableControl && !e.judge.Config().HasHistory && e.Limit == nil && f.IsSuspicious(e.requiredEValue()) {
		caveats = append(caveats, "Without a history, it is unknown if the control group got worse as well.")
	}
	if f.MayBeBlip {
		caveats = append(caveats, "Not counted as a breach yet: this service has recovered from such spikes before.")
	}
	isWorseNow := e.FewerIsWorse || e.windowCountsOfArm(versionArmIndex).BadShare() > e.judge.Config().History.UsualShare
	if isWorseNow && result.BeganBefore && e.Source == nil { // with a picture, the guards say when it began
		caveats = append(caveats, guard.BeganBeforeReason)
	}

	// Beside a proven breach, the average would only contradict the symptom.
	isProvenWorse := e.testsForHigherBadShare() && f.EValue >= e.requiredEValue()
	if !isProvenWorse && !e.Settings.IsLimitOverWindow && e.isLimitBrokenOnAverage() {
		caveats = append(caveats, e.describeAverage())
	}
	if note := e.versionReader.note; note != "" {
		caveats = append(caveats, note)
	}
	return caveats
}

func (e *evidence) describeAverage() string {
	since := "Since the deployment: "
	if e.Settings.WarmUpDuration > 0 {
		since = "Since the warm-up: "
	}
	return since + e.formatLevel(e.shareSinceWarmUp()) + "."
}

func (e *evidence) describeHold(f eprocess.Finding, didOthersGetWorse bool) string {
	effect := "Not counted as a breach: "
	if e.Limit != nil {
		effect = "Only the limit counts: "
	}
	switch {
	case f.IsExplainedByReferenceServices && didOthersGetWorse:
		return effect + "other services got worse as well."
	case f.IsExplainedByReferenceServices:
		return effect + "it is not yet certain that other services are fine."
	case slices.ContainsFunc(f.Controls, func(c eprocess.ControlFinding) bool { return c.IsUsable && c.IsAffected }):
		return effect + "the control group got worse as well."
	}
	return effect + "it is not yet certain that the control group is fine."
}

func (e *evidence) describeImprovement(result guard.Finding, f eprocess.Finding) string {
	goal := "It must be " + e.Settings.RequiredImprovement.String() + " better"
	switch {
	case result.BakeEndVerdictIfInconclusive == rules.VerdictHealthy:
		return goal + ", and is so far."
	case f.MissesImprovement && (f.HasEnoughTraffic || f.IsSuspicious(e.requiredEValue())):
		return goal + ", but is not. " + e.describeAverage()
	case !f.HasEnoughTraffic:
		return goal + ". There are too few " + e.TotalEventsNoun + " yet to tell."
	}
	return goal + "."
}

func (e *evidence) describeUntestableImprovement(t eprocess.ImprovementTestability, share float64) string {
	if t == eprocess.ImprovementImpossible {
		return fmt.Sprintf("Nothing can be %s better than %s.", e.Settings.RequiredImprovement, e.formatLevel(share))
	}
	return fmt.Sprintf("There is too little data, or it varies too much, to tell if the version is %s better.", e.Settings.RequiredImprovement)
}
