package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/scaffold"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/backtest"
)

// This file puts what init, check and replay have found at the top of one report. It judges nothing itself.

// overview has what a replay's report doesn't have.
type overview struct {
	Plans     []scaffold.Result
	Tried     []rules.Plan
	Checks    []livecheck.LocatedFinding
	Notes     []string
	DataStart time.Time // zero: unknown
	Forecasts []string
	NextSteps []string
}

// AddTo returns the report with an overview, which takes over its notes. A short history shortens its period.
func (f overview) AddTo(r backtest.Report) backtest.Report {
	problems, hints := f.describeChecks()
	unseen := slices.Concat(f.Notes, problems, r.Notes, hints, f.describeGaps(), f.describePlans())
	if f.DataStart.Sub(r.Period.From) > r.Period.To.Sub(r.Period.From)/10 {
		r.Period.From = f.DataStart
	}
	r.Headline, r.Notes = backtest.NewReport(r.Period, r.Deployments, nil).Headline, nil
	r.Overview = slices.DeleteFunc([]backtest.Section{
		describeDeployments(r, backtest.GradeCaught),
		describeDeployments(r, backtest.GradeFalseAlarm),
		describeDeployments(r, backtest.GradeMissed),
		{Title: "What it can't see", Lines: unseen},
		{Title: "What your plans would do now", Lines: f.Forecasts},
		{Title: "Next", Lines: f.NextSteps},
	}, func(s backtest.Section) bool { return len(s.Lines) == 0 })
	return r
}

func describeDeployments(r backtest.Report, grade backtest.Grade) backtest.Section {
	section := backtest.Section{Title: grade.Heading()}
	for _, d := range r.Deployments {
		if d.Grade != grade {
			continue
		}
		line := fmt.Sprintf("%s: %s. %s.", d.Title(), d.DescribeResponse(), rules.FirstSentenceWithoutPeriod(d.Reason))
		if d.Spared != nil {
			line += " " + d.Spared.String()
		}
		section.Lines = append(section.Lines, line)
	}
	return section
}

// describeChecks leaves out the notes that have nothing to mend.
func (f overview) describeChecks() (problems, hints []string) {
	var serious, notes textGroups
	for _, c := range f.Checks {
		if text := strings.TrimSuffix(c.Message+"; "+c.Hint, "; "); c.Level != livecheck.LevelNote {
			serious.add(fmt.Sprintf("%s:%d", c.File, c.Line), text)
		} else if c.Hint != "" {
			notes.add(c.Service, phrase.WithoutMetricName(text))
		}
	}
	return serious.describe(), notes.describe()
}

func (f overview) describePlans() []string {
	var g textGroups
	for _, p := range f.Plans {
		switch details := strings.Join(p.Details, "; "); p.Status {
		case scaffold.StatusSkipped, scaffold.StatusNoPlan:
			g.add(p.Service, "no plan: "+details)
		case scaffold.StatusProposed:
			g.add(p.File, details)
		default:
			for _, text := range p.LeftOut {
				g.add(p.Service, text)
			}
		}
	}
	return g.describe()
}

func (f overview) describeGaps() []string {
	var g textGroups
	for _, p := range f.Tried {
		for _, gap := range scaffold.ListGaps(p) {
			g.add(p.Service, gap)
		}
	}
	return g.describe()
}

// textGroups says each text once, however many services it is about.
type textGroups []textGroup

type textGroup struct {
	text     string
	subjects []string
}

func (g *textGroups) add(subject, text string) {
	if i := slices.IndexFunc(*g, func(o textGroup) bool { return o.text == text }); i < 0 {
		*g = append(*g, textGroup{text, []string{subject}})
	} else if same := &(*g)[i]; !slices.Contains(same.subjects, subject) {
		same.subjects = append(same.subjects, subject)
	}
}

func (g *textGroups) describe() (lines []string) {
	const maxNamed = 5
	for _, o := range *g {
		if more := len(o.subjects) - maxNamed; more > 1 {
			o.subjects = append(o.subjects[:maxNamed:maxNamed], fmt.Sprintf("%d more", more))
		}
		lines = append(lines, rules.JoinAnd(o.subjects)+": "+strings.TrimSuffix(o.text, ".")+".")
	}
	return lines
}
