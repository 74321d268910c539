package cli

import (
	"fmt"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// printWorseRoutes prints the tables of the rules that have a worse route.
func printWorseRoutes(out terminalPrinter, evaluations []rules.Evaluation) {
	for _, e := range evaluations {
		if messages.NewRouteTable(e.Breakdown).HasWorseRow() {
			printRoutes(out, e)
		}
	}
}

func printRoutes(out terminalPrinter, e rules.Evaluation) {
	table := messages.NewRouteTable(e.Breakdown)
	if len(table.Rows) == 0 {
		return
	}
	rows := make([]tableRow, len(table.Rows))
	for i, r := range table.Rows {
		rows[i].cells = []string{r.Name, r.OldShare + " (" + r.OldCounts + ")", r.NewShare + " (" + r.NewCounts + ")"}
		if r.IsWorse {
			rows[i].style = redStyle
			rows[i].cells[2] += ", worse"
		}
	}
	out.printSection(fmt.Sprintf("Rule %q by %s, old and new", e.RuleName, strings.ToLower(table.Subject)), nil)
	if out.printTable("  ", []string{strings.ToUpper(table.Subject), "OLD", "NEW"}, rows); table.Note != "" {
		out.printLine(faintStyle, "  %s", table.Note)
	}
}
