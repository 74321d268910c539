package manifests

import (
	"bytes"
	"io"
	"strings"
)

// valuesPerPart is the size after which a List is cut, because the parser holds a whole document in memory. That is 10 MB.
const valuesPerPart = 50_000

// cut ends a List before an item, and begins another in a new document. Anchors stay known there.
type cut struct {
	offset       int
	line, column int // the column counts from 0
	inserted     string
}

// newCut is for the item that begins at the scanner's position.
func (s *scanner) newCut() cut {
	const inBlock = "kind: List\n---\nkind: List\nitems:" // kubectl writes the kind after the items
	switch {
	case s.levels[0].isFlow:
		return cut{s.offset, s.line, s.column(), "], kind: List}\n--- {kind: List, items: [\n"}
	case s.top().isFlow:
		return cut{s.offset, s.line, s.column(), "]\n" + inBlock + " [\n"}
	}
	return cut{s.lineStart, s.line, 0, inBlock + "\n"}
}

func applyCuts(text []byte, cuts []cut) io.Reader {
	var pieces []io.Reader
	start := 0
	for _, c := range cuts {
		pieces = append(pieces, bytes.NewReader(text[start:c.offset]), strings.NewReader(c.inserted))
		start = c.offset
	}
	return io.MultiReader(append(pieces, bytes.NewReader(text[start:]))...)
}

// findOriginalPosition takes a position in the text of applyCuts.
func findOriginalPosition(cuts []cut, line, column int) (originalLine, originalColumn int) {
	shift := 0
	for _, c := range cuts {
		if line <= c.line {
			break
		}
		line = max(line-strings.Count(c.inserted, "\n"), c.line)
		if line == c.line {
			shift = c.column
		}
	}
	return line, column + shift
}
