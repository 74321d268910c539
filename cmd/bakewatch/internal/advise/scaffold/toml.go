package scaffold

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"
)

// setting is one line of TOML. Its value is already quoted.
type setting struct{ key, value, comment string }

func (s setting) String() string { return s.key + " = " + s.value }

// formatSettings aligns the equals signs, and the comments of short values.
func formatSettings(settings []setting) string {
	var text strings.Builder
	width := len(slices.MaxFunc(settings, func(a, b setting) int { return len(a.key) - len(b.key) }).key)
	for _, s := range settings {
		if s.comment == "" {
			fmt.Fprintf(&text, "%-*s = %s\n", width, s.key, s.value)
		} else {
			fmt.Fprintf(&text, "%-*s = %-18s # %s\n", width, s.key, s.value, s.comment)
		}
	}
	return text.String()
}

var (
	// readableAsLiteralPattern matches printable ASCII with a double quote but no single one, such as a selector.
	readableAsLiteralPattern = regexp.MustCompile(`^[ -&(-~]*"[ -&(-~]*$`)
	bareKeyPattern           = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)
)

func quoteTOML(text string) string {
	if readableAsLiteralPattern.MatchString(text) {
		return "'" + text + "'"
	}
	line, _ := toml.Marshal(map[string]string{"k": text}) // any string can be encoded
	return strings.TrimSuffix(strings.TrimPrefix(string(line), "k = "), "\n")
}

func formatList(values []string) string {
	quoted := make([]string, len(values))
	for i, value := range values {
		quoted[i] = quoteTOML(value)
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

func formatInlineTable(table map[string]string) string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(table)) {
		pair := setting{key: key, value: quoteTOML(table[key])}
		if !bareKeyPattern.MatchString(key) {
			pair.key = quoteTOML(key)
		}
		pairs = append(pairs, pair.String())
	}
	return "{ " + strings.Join(pairs, ", ") + " }"
}
