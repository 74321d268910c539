package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/derive"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// notesAndProblems returns the problems of the files first. Live findings are in the order of their lines.
func (f configCheckResult) notesAndProblems() (notes, problems []livecheck.LocatedFinding) {
	for _, problem := range f.problems {
		problems = append(problems, livecheck.LocateProblem(problem))
	}
	live := slices.Concat(f.liveFindings, f.noteSurprises())
	slices.SortStableFunc(live, func(a, b livecheck.LocatedFinding) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line))
	})
	for _, finding := range slices.Compact(live) { // all plans find the same about a server that is away
		if finding.Level == livecheck.LevelNote {
			notes = append(notes, finding)
		} else {
			problems = append(problems, finding)
		}
	}
	return notes, problems
}

func countByLevel(findings []livecheck.LocatedFinding) map[livecheck.Level]int {
	counts := map[livecheck.Level]int{}
	for _, finding := range findings {
		counts[finding.Level]++
	}
	return counts
}

func exitCodeOfProblems(problems []livecheck.LocatedFinding, isStrict bool) int {
	switch counts := countByLevel(problems); {
	case counts[livecheck.LevelError] > 0, isStrict && counts[livecheck.LevelWarning] > 0:
		return exitCodeFailed
	case counts[livecheck.LevelUnknown] > 0:
		return exitCodeCannotTell
	}
	return 0
}

func (p *Program) printConfigCheckResultAndReturnFailure(found configCheckResult, c configCheckOptions) (err error) {
	notes, problems := found.notesAndProblems()
	switch c.format {
	case "json":
		err = p.printJSON(found.toJSONReport(c))
	case "sarif": // without notes, each of which would be an alert
		err = p.printJSON(livecheck.NewSARIFLog(problems, readBuildInfo().Version))
	case "github":
		for _, finding := range slices.Concat(problems, notes) {
			fmt.Fprintln(p.stdout, toPrintableLine(finding.GitHubAnnotation()))
		}
	default:
		p.printConfigCheckResultAsText(found, c)
	}
	if code := exitCodeOfProblems(problems, c.failOnWarnings); err == nil && code != 0 {
		return &exitError{exitCode: code}
	}
	return err
}

func (p *Program) printConfigCheckResultAsText(found configCheckResult, c configCheckOptions) {
	out := p.newTerminalPrinter()
	notes, problems := found.notesAndProblems()
	shown := foldedNotes{unfolded: notes}
	if c.isLive && !c.showsAllNotes {
		shown = found.foldNotesByService(notes, problems)
	}
	for _, line := range shown.serviceLines {
		out.printLine(noStyle, "%s", line)
	}
	styles := map[livecheck.Level]terminalStyle{livecheck.LevelError: redStyle, livecheck.LevelWarning: yellowStyle, livecheck.LevelUnknown: yellowStyle}
	for _, finding := range slices.Concat(shown.unfolded, problems) { // what matters stays on the screen
		first, source, _ := strings.Cut(finding.String(), "\n")
		out.printLine(styles[finding.Level], "%s", first)
		for line := range strings.Lines(source) {
			out.printLine(noStyle, "%s", strings.TrimSuffix(line, "\n"))
		}
	}
	if c.explainPlans {
		for _, plan := range found.validPlans {
			fmt.Fprint(p.stdout, NewComponentCatalog().ExplainPlan(plan))
		}
	}
	for _, w := range found.unprotected {
		out.printLine(yellowStyle, "%s is not protected: %s", w.Workload, w.Reason)
	}
	counts := countByLevel(problems)
	if counts[livecheck.LevelError] == 0 {
		printOutcomes(out, found.validPlans)
		printProtection(out, found.protection)
	}
	if leftOut := len(notes) - len(shown.unfolded); leftOut > 0 {
		fmt.Fprintf(p.stderr, "notes left out: %d (to see them, add --notes)\n", leftOut)
	}
	if c.isLive { // a plan that loads may still not be good
		fmt.Fprintf(p.stderr, "plans: %d, errors: %d, warnings: %d, can't tell: %d\n", len(found.validPlans), counts[livecheck.LevelError], counts[livecheck.LevelWarning], counts[livecheck.LevelUnknown])
		return
	}
	fmt.Fprintf(p.stderr, "good plans: %d, errors: %d, warnings: %d\n", len(found.validPlans), counts[livecheck.LevelError], counts[livecheck.LevelWarning])
}

// maxOutcomes fill about a screen.
const maxOutcomes = 20

// printOutcomes names the services together whose rules do the same.
func printOutcomes(out terminalPrinter, plans []rules.Plan) {
	var outcomes []planorigin.Outcome
	services := map[planorigin.Outcome][]string{}
	for _, plan := range plans {
		for _, o := range planorigin.OutcomesOf(plan.Origin) {
			if services[o] == nil {
				outcomes = append(outcomes, o)
			}
			services[o] = append(services[o], plan.Service)
		}
	}
	for _, o := range outcomes[:min(len(outcomes), maxOutcomes)] {
		out.printLine(noStyle, "%s, rule %q: %s", joinFewServices(services[o]), o.Rule, o.Text)
	}
	if more := len(outcomes) - maxOutcomes; more > 0 {
		out.printLine(noStyle, "To see what the other %d rules do, name their plans, or add --format json.", more)
	}
}

func joinFewServices(names []string) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if more := len(names) - maxLanesNamedTogether; more > 0 {
		names = append(names[:maxLanesNamedTogether], fmt.Sprintf("%d more", more))
	}
	return rules.JoinAnd(names)
}

// configCheckJSONReport is what check prints as JSON.
type configCheckJSONReport struct {
	HasPassed  bool                      `json:"ok"`
	ValidPlans []checkedPlanJSONReport   `json:"plans"`
	Problems   []configProblemJSONReport `json:"problems"`
	Notes      []configProblemJSONReport `json:"notes,omitempty"`

	Unprotected []derive.Unprotected `json:"unprotected,omitempty"`
	Protection  []watcher.LaneView   `json:"lanes,omitempty"`
}

type checkedPlanJSONReport struct {
	Service              string               `json:"service"`
	File                 string               `json:"file"`
	QuorumsForCI         []string             `json:"ci_quorums,omitempty"`
	Outcomes             []planorigin.Outcome `json:"rules,omitempty"`
	ResolvedPlan         *rules.Plan          `json:"plan,omitempty"`    // with --explain: with all defaults applied
	AuthorityExplanation []string             `json:"calls,omitempty"`   // with --explain
	Sources              []planorigin.Source  `json:"sources,omitempty"` // with --explain
}

type configProblemJSONReport struct {
	File        string          `json:"file"`
	Line        int             `json:"line,omitempty"`
	Column      int             `json:"column,omitempty"`
	SectionName string          `json:"where,omitempty"`
	Message     string          `json:"what"`
	Hint        string          `json:"hint,omitempty"`
	IsWarning   bool            `json:"warning,omitempty"`
	Level       livecheck.Level `json:"level"`
	CheckName   string          `json:"check"`
	Service     string          `json:"service,omitempty"`
}

func (f configCheckResult) toJSONReport(c configCheckOptions) configCheckJSONReport {
	notes, problems := f.notesAndProblems()
	report := configCheckJSONReport{
		HasPassed: exitCodeOfProblems(problems, c.failOnWarnings) == 0, ValidPlans: []checkedPlanJSONReport{},
		Problems: toProblemJSONReports(problems), Notes: toProblemJSONReports(notes), Unprotected: f.unprotected, Protection: f.protection,
	}
	for _, plan := range f.validPlans {
		one := checkedPlanJSONReport{Service: plan.Service, File: plan.File, QuorumsForCI: configs.ExplainQuorumsForCI(plan), Outcomes: planorigin.OutcomesOf(plan.Origin)}
		if c.explainPlans {
			one.ResolvedPlan, one.AuthorityExplanation = &plan, configs.ExplainPlanAuthorities(plan)
			one.Sources = plan.Origin.Sources
		}
		report.ValidPlans = append(report.ValidPlans, one)
	}
	return report
}

func toProblemJSONReports(findings []livecheck.LocatedFinding) []configProblemJSONReport {
	reports := []configProblemJSONReport{}
	for _, f := range findings {
		reports = append(reports, configProblemJSONReport{
			File: f.File, Line: f.Line, Column: f.Column, SectionName: f.SectionName, Message: f.Message, Hint: f.Hint, IsWarning: f.IsWarning,
			Level: f.Level, CheckName: f.CheckName, Service: f.Service,
		})
	}
	return reports
}

func (f configCheckResult) noteSurprises() (notes []livecheck.LocatedFinding) {
	for daemon, plans := range f.plansByDaemonConfig {
		if daemon != nil && !f.problems.HasErrors() {
			notes = append(notes, toOutdatedNotes(daemon.NoteOutdatedKeys(), "")...)
			notes = append(notes, noteAnswersFromPhone(daemon, plans)...)
		}
		for _, plan := range plans {
			config := cmp.Or(daemon, &configs.DaemonConfig{})
			notes = append(notes, toOutdatedNotes(config.NoteOutdatedKeysOfPlan(plan), plan.Service)...)
			found := livecheck.NoteSurprises(plan)
			if daemon != nil {
				found = append(found, livecheck.NoteRouting(daemon, plan)...)
			}
			for _, note := range found {
				notes = append(notes, note.Locate(config, plan))
			}
		}
	}
	return notes
}

func toOutdatedNotes(lines configs.Problems, service string) (notes []livecheck.LocatedFinding) {
	for _, line := range lines {
		notes = append(notes, livecheck.LocatedFinding{Problem: line, Level: livecheck.LevelNote, CheckName: "outdated", Service: service})
	}
	return notes
}
