package backtest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher/report"
)

const timeLayout = "2006-01-02 15:04"

// describeTally writes "Of 212 deployments in 90 days, Bakewatch would have stopped 6 of the 7 that you rolled back,
// 11m sooner, and flagged none of the others."
func (r Report) describeTally() string {
	period := phrase.Duration(r.Period.To.Sub(r.Period.From))
	if days := r.Period.To.Sub(r.Period.From).Hours() / 24; days >= 2 {
		period = fmt.Sprintf("%.0f days", days)
	}
	if len(r.Deployments) == 0 {
		return fmt.Sprintf("No deployment was found in %s.", period)
	}
	text := fmt.Sprintf("Of %s in %s, ", quantity.FormatCountWithNoun(float64(len(r.Deployments)), "deployments"), period)
	blamed := "none"
	if r.FalseAlarms > 0 {
		blamed = fmt.Sprint(r.FalseAlarms)
	}
	unclearBad := len(slices.DeleteFunc(slices.Clone(r.Deployments), func(d Result) bool { return !d.IsBad || d.Grade != GradeUnclear }))
	if r.Caught+r.Missed+unclearBad == 0 {
		known := "you rolled back none"
		if slices.ContainsFunc(r.Deployments, func(d Result) bool { return d.deployment.isFromRestarts }) {
			known = "none is known to be bad"
		}
		text += fmt.Sprintf("%s, and Bakewatch would have flagged %s.", known, blamed)
	} else {
		text += fmt.Sprintf("Bakewatch would have %s, and flagged %s of the others.", r.describeBadDeployments(r.Caught+r.Missed+unclearBad), blamed)
	}
	text += r.describeCatches()
	if r.Unclear > 0 {
		text += fmt.Sprintf(" It can't tell for %d.", r.Unclear)
	}
	if unclearBad > 0 {
		text = fmt.Sprintf("%s, including %d bad.", strings.TrimSuffix(text, "."), unclearBad)
	}
	return text
}

// describeBadDeployments says "stopped" only if all that were caught would have been rolled back without anyone's help.
func (r Report) describeBadDeployments(count int) string {
	verb, which := "stopped", "that you rolled back"
	var leads []time.Duration
	for _, d := range r.Deployments {
		if d.Grade == GradeCaught && d.RollbackDecidedAt.IsZero() || r.Caught == 0 {
			verb = "caught"
		}
		if d.IsBad && d.RolledBackAt.IsZero() {
			which = "bad ones"
		} else if d.Grade == GradeCaught {
			leads = append(leads, d.RolledBackAt.Sub(cmp.Or(d.RollbackDecidedAt, d.NotifiedAt)))
		}
	}
	text := fmt.Sprintf("%s %d of the %d %s", verb, r.Caught, count, which)
	if lead := median(leads); lead >= time.Minute {
		text += fmt.Sprintf(", %s sooner", phrase.Duration(lead.Round(time.Minute)))
	}
	return text
}

// describeCatches says what "caught" leaves open.
func (r Report) describeCatches() (text string) {
	rollbacks := countResults(r.Deployments, func(d Result) bool { return d.Grade == GradeCaught && !d.RollbackDecidedAt.IsZero() })
	if rollbacks < r.Caught {
		text = fmt.Sprintf(" It would have rolled back %d of the %d that it caught.", rollbacks, r.Caught)
	}
	if fixed := countResults(r.Deployments, func(d Result) bool { return d.fix != nil }); fixed > 0 {
		text += fmt.Sprintf(" It counts %d as bad because a later release ended the regression.", fixed)
	}
	return text
}

// Noteworthy returns the deployments that weren't simply healthy.
func (r Report) Noteworthy() []Result {
	return slices.DeleteFunc(slices.Clone(r.Deployments), func(d Result) bool { return d.Grade == GradeHealthy && len(d.Rulings) == 0 })
}

// Title returns "checkout 2.4.0, 2026-01-07 02:30 UTC".
func (r Result) Title() string {
	return fmt.Sprintf("%s %s, %s UTC", r.Service, r.Version, r.DeployedAt.UTC().Format(timeLayout))
}

// DescribeResponse returns "asked after 45s, rolled back after 5m30s", or the watch's outcome.
func (r Result) DescribeResponse() string {
	var steps []string
	add := func(what string, at time.Time) {
		if !at.IsZero() {
			steps = append(steps, what+" after "+phrase.Duration(at.Sub(r.DeployedAt)))
		}
	}
	if first := cmp.Or(r.AskedAt, r.RollbackDecidedAt); first.IsZero() || r.NotifiedAt.Before(first) {
		add("notified", r.NotifiedAt)
	}
	add("asked", r.AskedAt)
	add("rolled back", r.RollbackDecidedAt)
	return cmp.Or(strings.Join(steps, ", "), string(r.Outcome), "no result")
}

// Explain returns what would have happened when and why, where data is missing, and what people did.
func (r Result) Explain() (lines []string) {
	for _, ruling := range r.Rulings {
		what := fmt.Sprintf("%s, by %s. %s", ruling.Power, phrase.Rule(r.plan, ruling.Rule), strings.Join(ruling.Reasons, " "))
		if ruling.Rule == "" {
			what = "no rule is breached any more."
		}
		lines = append(lines, fmt.Sprintf("After %s: %s", phrase.Duration(ruling.At.Sub(r.DeployedAt)), what))
	}
	if r.closeReason != "" && r.NotifiedAt.IsZero() && len(r.Doubts) == 0 {
		lines = append(lines, r.closeReason)
	}
	if r.Grade == GradeMissed && r.Watch != nil {
		for _, e := range r.Watch.Evaluations {
			lines = append(lines, fmt.Sprintf("%s at the end: %s", phrase.Rule(r.plan, e.RuleName), e.Reason))
		}
	}
	if d := r.deployment; r.Grade == GradeFalseAlarm && d.isFromRestarts && d.MarkedBad == nil {
		lines = append(lines, "Restarts don't show whether you rolled it back. If it was bad, say so with replay --bad.")
	}
	lines = append(lines, r.Doubts...)
	if end := r.DescribeRealEnd(); end != "" {
		lines = append(lines, end)
	}
	if r.Spared != nil {
		lines = append(lines, r.Spared.String())
	}
	return lines
}

// DescribeRealEnd says how people ended the trouble, or returns "".
func (r Result) DescribeRealEnd() string {
	switch {
	case r.fix != nil:
		return fmt.Sprintf("The regression ended when you deployed %s, after %s.", r.fix.version, phrase.Duration(r.fix.at.Sub(r.DeployedAt)))
	case !r.RolledBackAt.IsZero():
		return fmt.Sprintf("You rolled it back after %s.", phrase.Duration(r.RolledBackAt.Sub(r.DeployedAt)))
	}
	return ""
}

// Heading is the title of a section with the deployments that were caught, missed or blamed wrongly.
func (g Grade) Heading() string {
	if g == GradeFalseAlarm {
		return "What it would have flagged, perhaps wrongly"
	}
	return "What it would have " + string(g)
}

// Describe returns the rule's figures and the proposal.
func (t RuleTally) Describe() string {
	text := fmt.Sprintf("found %d, missed %d, false %d", t.Found, t.Missed, t.FalseAlarms)
	if t.Found > 0 {
		text += ", time to detect " + phrase.Duration(time.Duration(t.MedianDetectionTime))
	}
	return text + ". " + t.Proposal
}

// Section is a part of the report as text.
type Section struct {
	Title string   `json:"title"`
	Lines []string `json:"lines"`
}

// DeploymentSections has one section for each deployment.
func DeploymentSections(results []Result) (sections []Section) {
	for _, d := range results {
		sections = append(sections, Section{fmt.Sprintf("%s: %s (%s)", d.Title(), d.Grade, d.DescribeResponse()), d.Explain()})
	}
	return sections
}

// SummarySections has the rules, the alternative and the notes, if there are any.
func (r Report) SummarySections() []Section {
	describeRules := func(all []RuleTally) (lines []string) {
		var names []string
		for _, t := range all {
			names = append(names, t.Name)
		}
		for _, t := range all {
			lines = append(lines, phrase.RuleAmongNames(names, t.Name)+": "+t.Describe())
		}
		return lines
	}
	sections := []Section{{"On call", r.describePagesAndRollbacks()}, {"Rules", describeRules(r.Rules)}, {"Pretended deployments", r.describeOwnRates()}, {"Notes", r.Notes}}
	if a := r.Alternative; a != nil {
		changes := a.Changes
		if len(changes) == 0 {
			changes = []string{"No deployment would have been handled differently."}
		}
		sections = append(sections, Section{"With " + rules.JoinAnd(a.Settings), slices.Concat([]string{a.Headline}, changes, a.describePagesAndRollbacks(), describeRules(a.Rules), a.describeOwnRates())})
	}
	return slices.DeleteFunc(slices.Concat(r.Overview, sections), func(s Section) bool { return len(s.Lines) == 0 })
}

// Markdown returns the report as GitHub Flavored Markdown, with sections for these deployments.
func (r Report) Markdown(listed []Result) string {
	var m report.MarkdownWriter
	m.WriteLine("# Replay\n\n%s", r.Headline)
	for _, s := range slices.Concat(r.SummarySections(), DeploymentSections(listed)) {
		m.WriteLine("\n## %s\n", s.Title)
		for _, line := range s.Lines {
			m.WriteLine("- %s", line)
		}
	}
	return m.String()
}

func describePeriod(r rules.TimeRange) string {
	from, to := r.From.UTC().Format(timeLayout), r.To.UTC().Format(timeLayout)
	if from == to {
		return "at " + from
	}
	return "from " + from + " to " + strings.TrimPrefix(to, from[:len(time.DateOnly)+1])
}
