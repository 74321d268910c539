package cli

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/internal/release/describe"
)

// addRelease says what a rollback includes until it is decided, and what runs where afterwards.
func (s watchSummarizer) addRelease(summary *watchSummary) {
	var lines []string
	var commands []describe.Command
	switch ruled := s.RulingOrEmpty().Release; {
	case s.Release != nil && s.Question == nil && describe.IsSplit(s.Release):
		lines = append([]string{"Not all of " + describe.Title(s.Release) + " is back."}, describe.RunsWhere(s.Release)...)
		commands = describe.Commands(s.Release, describe.Left(s.Release), s.WatchSeq)
	case ruled != nil && s.Outcome == "":
		lines = describe.Scope(ruled)
		if ruled.Lead.WatchSeq == 0 {
			commands = describe.Commands(ruled, describe.Staying(ruled), s.WatchSeq)
		}
	case s.RollbackDecision != nil && s.Release != nil:
		lines = describe.RunsWhere(s.Release)
	}
	summary.details = append(summary.details, describe.Unsaid(summary.details, lines)...)
	for _, c := range commands {
		summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{c.Purpose, c.Line})
	}
}

// printRelease leaves nothing out, because messages refer to it.
func printRelease(out terminalPrinter, whole *release.Whole) {
	if whole == nil {
		return
	}
	var rows []tableRow
	for _, p := range whole.Parts {
		row := tableRow{cells: []string{describe.Name(p), describe.Standing(p)}}
		if p.WatchSeq != 0 {
			row.cells = append(row.cells, fmt.Sprint("watch ", p.WatchSeq))
		}
		if p.Why != "" {
			row.cells = append(row.cells, p.Why)
		}
		if p.State == release.Failed {
			row.style = redStyle
		}
		rows = append(rows, row)
	}
	out.printSection("Parts of "+describe.Title(whole), nil)
	out.printTable("  ", nil, rows)
	for _, line := range slices.Concat(describe.Effects(whole), whole.Risks) {
		out.printLine(noStyle, "  %s", line)
	}
}
