package report

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Section is a part of a release's record, in plain text.
type Section struct {
	Title string
	Items []Item
}

// Item is a line of a section. Its name and its link may be empty.
type Item struct{ Name, Text, Link string }

const stepTimeLayout = "2 Jan 15:04"

// ListRecordSections returns what the release was meant to do, what was checked and approved, and how its incident went. No section is empty.
func (r *Release) ListRecordSections(zone *time.Location) []Section {
	return append(r.listRecordOfChange(zone), r.listIncidentSections(zone)...)
}

func (r *Release) listRecordOfChange(zone *time.Location) []Section {
	return withoutEmptyParts(slices.Concat(r.listPlanSections(zone), r.listPreparationSections(zone)))
}

func (r *Release) listPlanSections(zone *time.Location) []Section {
	c := r.Change
	planned := ""
	if !c.PlannedAt.IsZero() {
		planned = c.PlannedAt.In(zone).Format("2 January 2006, 15:04 MST")
	}
	return []Section{
		{"Plan", []Item{{Name: "Goal", Text: c.Goal}, {Name: "Owner", Text: c.Owner}, {Name: "Planned for", Text: planned}}},
		{"Changes", toUnnamedItems(c.Changes)},
		{"Risks", toUnnamedItems(c.Risks)},
		{"Instructions", []Item{
			{Name: "Internal", Text: c.InstructionsByAudience[rules.AudienceInternal]},
			{Name: "For users", Text: c.InstructionsByAudience[rules.AudienceUsers]},
		}},
	}
}

func (r *Release) listPreparationSections(zone *time.Location) []Section {
	p := cmp.Or(r.Preparation, &Preparation{})
	format := func(t time.Time) string { return t.In(zone).Format(stepTimeLayout) }
	var evidence, approvals, override, steps []Item
	for _, result := range p.TestResults {
		item := Item{Name: format(result.ReportedAt), Text: strings.TrimSuffix(result.Describe(), ".") + "."}
		if result.ReportedBy != "" {
			item.Text += " Reported by " + result.ReportedBy + "."
		}
		if strings.HasPrefix(result.Link, "https://") || strings.HasPrefix(result.Link, "http://") {
			item.Link = result.Link
		}
		evidence = append(evidence, item)
	}
	listVotes := func(votes []authority.Vote) (items []Item) {
		for _, v := range votes {
			items = append(items, Item{Name: format(v.At), Text: withReason(v.Person+" "+watcher.DescribeVoteChoice(v.Choice), v.Reason)})
		}
		return items
	}
	for _, a := range p.Approvals {
		approvals = slices.Concat(approvals, []Item{{Text: a.DescribeState()}}, listVotes(a.Votes))
	}
	if o := p.Override; o != nil {
		override = append([]Item{{Text: o.DescribeState()}}, listVotes(o.Votes)...)
	}
	for _, step := range p.listSteps() {
		steps = append(steps, Item{Name: format(step.At), Text: step.Text})
	}
	return []Section{
		{"Evidence", evidence}, {"Approvals", approvals}, {"Override", override}, {"Was it ready?", p.listAnswers(format)}, {"Before the release", steps},
	}
}

func (p *Preparation) listSteps() []Decision {
	steps := slices.Clone(p.Steps)
	if !p.StakeholdersToldAt.IsZero() {
		steps = append(steps, Decision{p.StakeholdersToldAt, "Stakeholders were told."})
	}
	slices.SortStableFunc(steps, func(a, b Decision) int { return a.At.Compare(b.At) })
	return steps
}

// listAnswers says what blocked each answer. Of the last, it also has the warnings and what was met.
func (p *Preparation) listAnswers(format func(time.Time) string) (items []Item) {
	for i, a := range p.Answers {
		items = append(items, Item{Name: format(a.AnsweredAt), Text: a.Describe()})
		var met []string
		for _, c := range a.Conditions {
			text := string(c.Condition) + ": " + c.Text
			switch {
			case c.Blocks:
				items = append(items, Item{Name: "Blocked", Text: text})
			case c.IsOverridden:
				items = append(items, Item{Name: "Overridden", Text: text})
			case i < len(p.Answers)-1:
			case c.State == rules.ConditionMet:
				met = append(met, string(c.Condition))
			case c.State == rules.ConditionNotMet:
				items = append(items, Item{Name: "Warning", Text: text})
			default:
				items = append(items, Item{Name: "Can't tell", Text: text})
			}
		}
		items = append(items, Item{Name: "Met", Text: strings.Join(met, ", ")})
	}
	return items
}

func toUnnamedItems(texts []string) (items []Item) {
	for _, text := range texts {
		items = append(items, Item{Text: text})
	}
	return items
}

func withoutEmptyParts(sections []Section) []Section {
	for i, s := range sections {
		sections[i].Items = slices.DeleteFunc(s.Items, func(item Item) bool { return item.Text == "" })
	}
	return slices.DeleteFunc(sections, func(s Section) bool { return len(s.Items) == 0 })
}
