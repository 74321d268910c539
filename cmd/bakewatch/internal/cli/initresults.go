package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/scaffold"
)

var terminalStyleByInitStatus = map[scaffold.Status]terminalStyle{scaffold.StatusProposed: yellowStyle, scaffold.StatusSkipped: redStyle}

// printInitResults fails if a service was skipped.
func (p *Program) printInitResults(results []scaffold.Result) (err error) {
	if p.outputFormat == outputFormatJSON {
		err = p.printJSON(results)
	} else if p.printInitTable(results); hasInitStatus(results, scaffold.StatusCreated) {
		fmt.Fprintln(p.stderr, "Next: bakewatch try to check and replay them, or bakewatch run to start watching")
	}
	if err == nil && hasInitStatus(results, scaffold.StatusSkipped) {
		return &exitError{exitCode: exitCodeFailed}
	}
	return err
}

func hasInitStatus(results []scaffold.Result, status scaffold.Status) bool {
	return slices.ContainsFunc(results, func(r scaffold.Result) bool { return r.Status == status })
}

func (p *Program) printInitTable(results []scaffold.Result) {
	var rows []tableRow
	counts := map[scaffold.Status]int{}
	for _, r := range results {
		counts[r.Status]++
		cells := []string{string(r.Status), cmp.Or(r.File, r.Service)}
		if len(r.Details) == 0 {
			rows = append(rows, tableRow{cells: append(cells, "")})
		}
		for _, detail := range r.Details {
			rows = append(rows, tableRow{terminalStyleByInitStatus[r.Status], []string{cells[0], cells[1], detail}})
		}
	}
	p.newTerminalPrinter().printTable("", nil, rows)
	fmt.Fprintf(p.stderr, "%s.\n", formatInitCounts(counts))
}

func formatInitCounts(counts map[scaffold.Status]int) string {
	var parts []string
	for _, status := range []scaffold.Status{scaffold.StatusCreated, scaffold.StatusUpToDate, scaffold.StatusProposed, scaffold.StatusNotCompared, scaffold.StatusSkipped} {
		if counts[status] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", counts[status], status))
		}
	}
	text := "Plans: " + cmp.Or(strings.Join(parts, ", "), "none")
	if jobs := counts[scaffold.StatusNoPlan]; jobs > 0 {
		text += fmt.Sprintf(". Without a plan: %d", jobs)
	}
	return text
}
