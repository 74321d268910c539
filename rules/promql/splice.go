package promql

import (
	"cmp"
	"slices"
	"strings"
)

// Edit replaces the bytes of a query from Start up to End.
type Edit struct {
	Start, End int
	Text       string
}

// ApplyEdits takes them in any order, as a walk of the syntax tree finds them. It skips one that overlaps an earlier one.
func ApplyEdits(text string, edits []Edit) string {
	var out strings.Builder
	end := 0
	for _, e := range slices.SortedFunc(slices.Values(edits), func(a, b Edit) int { return cmp.Compare(a.Start, b.Start) }) {
		if e.Start >= end {
			out.WriteString(text[end:e.Start] + e.Text)
			end = e.End
		}
	}
	return out.String() + text[end:]
}
