package scorecard

import (
	"fmt"
	"slices"
	"strings"
)

// Card has lines by their names.
type Card map[string]Line

// Parse reads what Format wrote.
func Parse(text string) (Card, error) {
	card := Card{}
	for i, row := range strings.Split(text, "\n") {
		if row == "" {
			continue
		}
		line, err := parseLine(row)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		card[line.Name] = line
	}
	return card, nil
}

// Format writes the lines with these names.
func (c Card) Format(names []string) string {
	var text strings.Builder
	for _, name := range names {
		if line, exists := c[name]; exists {
			text.WriteString(line.String() + separator + line.Hashes + "\n")
		}
	}
	return text.String()
}

// Compare returns the lines that differ from the card, followed by the totals of the same seeds before and after.
// A line has turned wrong if it has a mistake more often than before, whatever else got better.
func (c Card) Compare(after []Line) (report string, turnedWrong []string) {
	var text strings.Builder
	var before []Line
	for _, is := range after {
		was, wasRecorded := c[is.Name]
		if !wasRecorded {
			continue
		}
		before = append(before, was)
		if was.String() != is.String() {
			fmt.Fprintf(&text, "- %s\n+ %s\n", was, is)
		}
		if slices.ContainsFunc(is.Mistakes, func(m Mistake) bool { return is.count(m) > was.count(m) }) {
			turnedWrong = append(turnedWrong, is.Name)
		}
	}
	fmt.Fprintf(&text, "%-34s %10s %10s\n", "", "before", "after")
	return text.String() + FormatTotals(before, after), turnedWrong
}

// FormatTotals has a column for each run.
func FormatTotals(runs ...[]Line) string {
	var text strings.Builder
	writeTotal := func(name string, count func(Line) int) {
		fmt.Fprintf(&text, "%-34s", name)
		for _, lines := range runs {
			fmt.Fprintf(&text, " %10d", sum(lines, count))
		}
		text.WriteString("\n")
	}
	writeTotal("seeds", func(Line) int { return 1 })
	for _, m := range allMistakes {
		writeTotal(string(m), func(l Line) int { return l.count(m) })
	}
	writeTotal("failed requests until the rollback", func(l Line) int { return l.FailedRequests })
	return text.String()
}

func sum(lines []Line, count func(Line) int) (total int) {
	for _, l := range lines {
		total += count(l)
	}
	return total
}
