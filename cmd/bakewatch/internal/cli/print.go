package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"golang.org/x/term"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/printable"
)

// terminalStyle is an escape sequence that sets a color. Each color only repeats what a word says.
type terminalStyle string

const (
	noStyle     terminalStyle = ""
	redStyle    terminalStyle = "\x1b[31m"
	greenStyle  terminalStyle = "\x1b[32m"
	yellowStyle terminalStyle = "\x1b[33m"
	boldStyle   terminalStyle = "\x1b[1m"
	faintStyle  terminalStyle = "\x1b[2m"

	resetStyle = "\x1b[0m"
)

// terminalPrinter prints colors and aligned tables on a terminal, and plain lines with tabs into a pipe.
// It replaces control characters.
type terminalPrinter struct {
	writer     io.Writer
	isTerminal bool
	usesStyles bool
}

func (p *Program) newTerminalPrinter() terminalPrinter {
	terminal := isTerminal(p.stdout)
	return terminalPrinter{writer: printable.Unwrap(p.stdout), isTerminal: terminal, usesStyles: terminal && p.Getenv("NO_COLOR") == ""}
}

func isTerminal(w io.Writer) bool {
	file, ok := printable.Unwrap(w).(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

func (p terminalPrinter) printLine(color terminalStyle, format string, args ...any) {
	fmt.Fprintln(p.writer, p.applyStyle(color, toPrintableLine(fmt.Sprintf(format, args...))))
}

// printSection prints a title after an empty line, and the lines that aren't empty.
func (p terminalPrinter) printSection(title string, lines []string) {
	fmt.Fprintln(p.writer)
	p.printLine(boldStyle, "%s", title)
	for _, line := range lines {
		if line != "" {
			p.printLine(noStyle, "  %s", strings.TrimSpace(line))
		}
	}
}

func (p terminalPrinter) applyStyle(color terminalStyle, s string) string {
	if !p.usesStyles || color == noStyle || s == "" {
		return s
	}
	return string(color) + s + resetStyle
}

type tableRow struct {
	style terminalStyle
	cells []string
}

// printTable prints the header only on a terminal.
func (p terminalPrinter) printTable(indent string, header []string, rows []tableRow) {
	if !p.isTerminal {
		for _, r := range rows {
			fmt.Fprintln(p.writer, indent+strings.Join(sanitizeTableCells(r.cells), "\t"))
		}
		return
	}
	var aligned bytes.Buffer
	tabs := tabwriter.NewWriter(&aligned, 0, 0, 2, ' ', 0)
	colors := []terminalStyle{}
	if header != nil {
		fmt.Fprintln(tabs, indent+strings.Join(header, "\t"))
		colors = append(colors, faintStyle)
	}
	for _, r := range rows {
		fmt.Fprintln(tabs, indent+strings.Join(sanitizeTableCells(r.cells), "\t"))
		colors = append(colors, r.style)
	}
	tabs.Flush()
	lines := strings.Split(strings.TrimSuffix(aligned.String(), "\n"), "\n")
	for i, color := range colors {
		fmt.Fprintln(p.writer, p.applyStyle(color, strings.TrimRight(lines[i], " ")))
	}
}

func (p *Program) printJSON(value any) error {
	encoder := json.NewEncoder(p.stdout)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	return encoder.Encode(value)
}

// replaceUnprintable replaces control characters, which a terminal could execute, and characters that
// reverse text. Line breaks stay.
func replaceUnprintable(s string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' || unicode.IsPrint(r) {
			return r
		}
		if r == '\t' {
			return ' '
		}
		return unicode.ReplacementChar
	}, s)
}

func toPrintableLine(s string) string { return strings.ReplaceAll(replaceUnprintable(s), "\n", " ") }

func sanitizeTableCells(cells []string) []string {
	clean := make([]string, len(cells))
	for i, cell := range cells {
		clean[i] = toPrintableLine(cell)
	}
	return clean
}

// formatTime returns "10:30" in the time zone of now, with the date if that isn't today.
func formatTime(t, now time.Time) string {
	t = t.In(now.Location())
	if t.Format(time.DateOnly) == now.Format(time.DateOnly) {
		return t.Format("15:04")
	}
	return t.Format("2006-01-02 15:04")
}

// formatDeadline returns "10:30 (in 4m)".
func formatDeadline(t, now time.Time) string {
	if d := t.Sub(now).Round(time.Second); d > 0 {
		return fmt.Sprintf("%s (in %s)", formatTime(t, now), phrase.Duration(d))
	}
	return formatTime(t, now) + " (overdue)"
}

// formatTimeWithAge returns "10:30 (4m ago)".
func formatTimeWithAge(t, now time.Time) string {
	if d := now.Sub(t).Round(time.Second); d > 0 {
		return fmt.Sprintf("%s (%s ago)", formatTime(t, now), phrase.Duration(d))
	}
	return formatTime(t, now) + " (just now)"
}

// joinNonEmpty joins the parts that aren't empty.
func joinNonEmpty(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}

// prefixNonEmpty returns "" for an empty text.
func prefixNonEmpty(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}
