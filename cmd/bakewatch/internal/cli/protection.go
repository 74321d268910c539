package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/protection"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const maxLanesNamedTogether = 10

// maxForecastTime is enough to ask Prometheus and executors about thousands of plans.
const maxForecastTime = 5 * time.Minute

// forecastPlans asks whatever the checker can ask.
func forecastPlans(ctx context.Context, d *configs.DaemonConfig, plans []rules.Plan, checker *livecheck.Checker, obstacles map[rules.LaneID]string) (lanes []watcher.LaneView) {
	var subjects []protection.Subject
	for i, plan := range plans {
		for _, id := range protection.ListLanes(plan, d) {
			subjects = append(subjects, protection.Subject{Lane: id, Plan: &plans[i], Obstacle: obstacles[id]})
		}
	}
	forecaster := protection.Forecaster{Daemon: d, Checker: checker}
	for i, p := range forecaster.ForecastAll(ctx, subjects, maxForecastTime) {
		lanes = append(lanes, watcher.LaneView{Lane: subjects[i].Lane, Protection: &p})
	}
	return lanes
}

// assessProtection returns the forecasts of --live, or else those that the files allow.
func (f configCheckResult) assessProtection(ctx context.Context, now func() time.Time) []watcher.LaneView {
	lanes := f.protection
	for d, plans := range f.plansByDaemonConfig {
		if d != nil && f.protection == nil { // without the daemon's file, voters and policies are unknown
			lanes = append(lanes, forecastPlans(ctx, d, plans, &livecheck.Checker{Now: now}, f.obstacles)...)
		}
	}
	slices.SortFunc(lanes, func(a, b watcher.LaneView) int { return cmp.Compare(a.Lane.String(), b.Lane.String()) })
	return lanes
}

func fetchProtection(ctx context.Context, desk watcher.Desk) ([]watcher.LaneView, error) {
	if client, ok := desk.(interface{ WithProtection() watcher.Desk }); ok {
		desk = client.WithProtection()
	}
	ctx, cancel := context.WithTimeout(ctx, maxForecastTime)
	defer cancel()
	lanes, err := desk.ListLanes(ctx)
	if slices.ContainsFunc(lanes, func(l watcher.LaneView) bool { return l.Protection == nil }) {
		return nil, errors.New("the daemon doesn't say what happens to a bad release: upgrade it, or run bakewatch check")
	}
	return append([]watcher.LaneView{}, lanes...), err
}

func (p *Program) listProtection(ctx context.Context, desk watcher.Desk, owner string) error {
	lanes, err := fetchProtection(ctx, desk)
	if err != nil {
		return err
	}
	owners := laneOwners{}
	owners.addLanes(lanes)
	if err := owners.check(owner, "no plan has"); err != nil {
		return err
	}
	lanes = keepLanesOf(owner, lanes)
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(lanes)
	}
	rows := make([]tableRow, len(lanes))
	for i, l := range lanes {
		next := strings.TrimPrefix(l.Protection.NextStep+": "+l.Protection.Line, ": ")
		rows[i].cells = []string{l.Lane.String(), l.Protection.Outcome, cmp.Or(next, "-"), cmp.Or(describeDetails(l.Protection), "-")}
	}
	p.newTerminalPrinter().printTable("", []string{"SERVICE", "A BAD RELEASE", "NEXT STEP", "DETAILS"}, rows)
	return nil
}

func describeDetails(p *watcher.Protection) string {
	text := p.Reason
	if p.Target != "" {
		text = strings.TrimSpace("It would be rolled back to " + p.Target + ". " + text)
	}
	if p.DependsOn != "" {
		text += " That depends on " + p.DependsOn + "."
	}
	return strings.TrimSpace(text)
}

func printProtection(out terminalPrinter, lanes []watcher.LaneView) {
	for _, paragraph := range describeProtection(lanes) {
		indent := ""
		for _, line := range paragraph {
			out.printLine(noStyle, "%s%s", indent, line)
			indent = "  "
		}
	}
}

// describeProtection names lanes together that differ only in their target, and in where their line goes.
func describeProtection(lanes []watcher.LaneView) (paragraphs [][]string) {
	var firsts []*watcher.Protection
	names := map[string][]string{}
	keyOf := func(p *watcher.Protection) string { return p.Outcome + p.Reason + p.DependsOn + p.Line }
	for _, l := range lanes {
		key := keyOf(l.Protection)
		if names[key] = append(names[key], l.Lane.String()); len(names[key]) == 1 {
			firsts = append(firsts, l.Protection)
		}
	}
	for _, p := range firsts {
		group, next := names[keyOf(p)], "Next"
		if len(group) > 1 {
			next += ", for " + group[0]
		}
		if more := len(group) - maxLanesNamedTogether; more > 0 {
			group = append(group[:maxLanesNamedTogether], fmt.Sprintf("%d more", more))
		}
		lines := []string{rules.JoinAnd(group) + ": A bad release " + strings.TrimSpace(p.Outcome+". "+p.Reason)}
		if p.DependsOn != "" {
			lines = append(lines, "That depends on "+p.DependsOn+".")
		}
		if p.Line != "" {
			lines = append(lines, next+": "+p.NextStep+": "+p.Line)
		}
		paragraphs = append(paragraphs, lines)
	}
	return paragraphs
}
