package manifests

import (
	"bytes"
	"strings"
)

// tokenizer finds the end of each YAML token, as scannerc.go of go.yaml.in/yaml/v3 does. It copies and checks nothing.
type tokenizer struct {
	text      []byte
	offset    int
	line      int // from 1
	lineStart int
}

func (t *tokenizer) isDone() bool { return t.offset >= len(t.text) }

// column counts bytes from 0. Indentation has no characters of several bytes.
func (t *tokenizer) column() int { return t.offset - t.lineStart }

// peek returns 0 after the end.
func (t *tokenizer) peek(ahead int) byte {
	if t.offset+ahead >= len(t.text) {
		return 0
	}
	return t.text[t.offset+ahead]
}

func (t *tokenizer) hasPrefix(ahead int, prefix string) bool {
	return bytes.HasPrefix(t.text[t.offset+ahead:], []byte(prefix))
}

// breakLength returns the bytes of a line break, or 0.
func (t *tokenizer) breakLength(ahead int) int {
	switch c := t.peek(ahead); {
	case c == '\r' && t.peek(ahead+1) == '\n', c == 0xc2 && t.hasPrefix(ahead, "\u0085"):
		return 2
	case c == '\n', c == '\r':
		return 1
	case c == 0xe2 && t.hasPrefix(ahead, "\u2028"), c == 0xe2 && t.hasPrefix(ahead, "\u2029"):
		return 3
	}
	return 0
}

// isSpace includes line breaks and the end.
func (t *tokenizer) isSpace(ahead int) bool {
	c := t.peek(ahead)
	return c == ' ' || c == '\t' || t.offset+ahead >= len(t.text) || t.breakLength(ahead) > 0
}

func (t *tokenizer) isDocumentMarker() bool {
	if t.column() > 0 {
		return false
	}
	isMarker := t.hasPrefix(0, "---") || t.hasPrefix(0, "...")
	return isMarker && t.isSpace(3)
}

// advance skips a byte or a line break.
func (t *tokenizer) advance() {
	length := t.breakLength(0)
	t.offset = min(t.offset+max(length, 1), len(t.text))
	if length > 0 {
		t.line++
		t.lineStart = t.offset
	}
}

func (t *tokenizer) skipSpace() {
	for !t.isDone() && t.isSpace(0) {
		t.advance()
	}
}

func (t *tokenizer) skipWord() {
	for !t.isSpace(0) {
		t.offset++
	}
}

func (t *tokenizer) skipRestOfLine() {
	for !t.isDone() && t.breakLength(0) == 0 {
		t.offset++
	}
}

const anchorCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

// readAnchorName starts at the & or *.
func (t *tokenizer) readAnchorName() string {
	t.offset++
	start := t.offset
	for strings.IndexByte(anchorCharacters, t.peek(0)) >= 0 {
		t.offset++
	}
	return string(t.text[start:t.offset])
}

// readQuoted returns what is between the quotes.
func (t *tokenizer) readQuoted() []byte {
	quote := t.peek(0)
	t.offset++
	start := t.offset
	for !t.isDone() {
		c := t.peek(0)
		switch {
		case quote == '"' && c == '\\', quote == '\'' && t.hasPrefix(0, "''"):
			t.offset++
		case c == quote:
			t.offset++
			return t.text[start : t.offset-1]
		}
		t.advance()
	}
	return nil
}

// readPlain reads a scalar without quotes. Outside brackets, it goes on in lines that are indented beyond its parent.
func (t *tokenizer) readPlain(parentColumn int, isFlow bool) []byte {
	start := t.offset
	t.offset++
	for {
		for !t.isSpace(0) && !t.endsPlain(isFlow) {
			t.offset++
		}
		end := t.offset
		t.skipSpace()
		isOutdented := !isFlow && t.column() <= parentColumn
		if isOutdented || t.isDone() || t.endsPlain(isFlow) || t.peek(0) == '#' || t.isDocumentMarker() {
			return t.text[start:end]
		}
	}
}

func (t *tokenizer) endsPlain(isFlow bool) bool {
	switch t.peek(0) {
	case ':':
		return t.isSpace(1)
	case ',', '?', '[', ']', '{', '}':
		return isFlow
	}
	return false
}

// skipBlockScalar starts at the | or >.
func (t *tokenizer) skipBlockScalar(parentColumn int) {
	indent := 0 // until a digit or the first line with text sets it
	for t.offset++; strings.IndexByte("+-123456789", t.peek(0)) >= 0; t.offset++ {
		if c := t.peek(0); c >= '1' {
			indent = max(parentColumn, 0) + int(c-'0')
		}
	}
	leastIndent := max(parentColumn+1, 1)
	for t.skipRestOfLine(); !t.isDone(); t.skipRestOfLine() {
		t.advance()
		for t.peek(0) == ' ' {
			t.offset++
		}
		leastIndent = max(leastIndent, t.column())
		if t.breakLength(0) > 0 {
			continue
		}
		if indent == 0 {
			indent = leastIndent
		}
		if t.column() < indent {
			return
		}
	}
}
