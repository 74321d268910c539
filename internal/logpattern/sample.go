package logpattern

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/printable"
)

const (
	// maxPatterns bounds the memory of a sample. Services have a few dozen kinds of errors.
	maxPatterns = 300
	// maxExampleBytes holds a message and the top of its stack trace.
	maxExampleBytes = 4 << 10
	// minVariants of one word make it a value, such as a user's name. A few may be different faults.
	minVariants = 5
)

// Group is the errors with one pattern.
type Group struct {
	Pattern string
	Count   int
	Example string // a whole line, not masked
}

// Sample groups the errors among some lines. The zero Sample is empty.
type Sample struct {
	// IsCut means that a limit has left lines out, so a pattern that is missing may still have been logged.
	IsCut bool
	// HasLines means that there were lines, even if none was an error.
	HasLines bool
	// Oldest is the time of the oldest line.
	Oldest time.Time

	groups    map[string]*Group
	continued *Group // its example is the last line that was added
}

// Add takes the lines of one stream in their order.
func (s *Sample) Add(line Line) {
	if !s.HasLines || line.At.Before(s.Oldest) {
		s.HasLines, s.Oldest = true, line.At
	}
	e := line.parse()
	if !e.isError {
		s.continueExample(line.Text)
		return
	}
	pattern := cmp.Or(Mask(e.message), Wildcard)
	s.continued = nil
	switch g := s.groups[pattern]; {
	case g != nil:
		g.Count++
	case len(s.groups) == maxPatterns:
		s.IsCut = true
	default:
		if s.groups == nil {
			s.groups = map[string]*Group{}
		}
		s.continued = &Group{Pattern: pattern, Count: 1, Example: Excerpt(line.Text)}
		s.groups[pattern] = s.continued
	}
}

// continueExample keeps the frames that follow an error.
func (s *Sample) continueExample(text string) {
	isFrame := strings.HasPrefix(text, " ") || strings.HasPrefix(text, "\t") || strings.HasPrefix(text, "Traceback ")
	if s.continued == nil || !isFrame || len(s.continued.Example) >= maxExampleBytes {
		s.continued = nil
		return
	}
	s.continued.Example = Excerpt(s.continued.Example + "\n" + text)
}

// Excerpt returns the beginning of a line, safe to print but not masked. It refers to no part of text.
func Excerpt(text string) string {
	if len(text) > maxExampleBytes {
		text = text[:maxExampleBytes] + "…"
	}
	return strings.Clone(printable.Text(stripEscapes(text)))
}

// DropExamples leaves only patterns and counts.
func (s *Sample) DropExamples() {
	for _, g := range s.groups {
		g.Example = ""
	}
}

// Groups returns the most frequent first. Patterns that differ in only one word are merged if there are many.
func (s *Sample) Groups() []Group {
	variants := map[string]int{}
	for pattern := range s.groups {
		for _, general := range generalize(pattern) {
			variants[general]++
		}
	}
	var all []Group
	for _, g := range s.groups {
		all = append(all, *g)
	}
	slices.SortFunc(all, compareGroups)
	var merged []Group
	for _, g := range all {
		generals := generalize(g.Pattern)
		if i := slices.IndexFunc(generals, func(general string) bool { return variants[general] >= minVariants }); i >= 0 {
			g.Pattern = generals[i]
		}
		if i := slices.IndexFunc(merged, func(other Group) bool { return other.Pattern == g.Pattern }); i >= 0 {
			merged[i].Count += g.Count
		} else {
			merged = append(merged, g)
		}
	}
	slices.SortFunc(merged, compareGroups)
	return merged
}

// compareGroups prefers the longer of two equally frequent patterns: an exception says more than the line before it.
func compareGroups(a, b Group) int {
	return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(len(b.Pattern), len(a.Pattern)), cmp.Compare(a.Pattern, b.Pattern))
}

// generalize returns the pattern with a wildcard for each of its words in turn. A short one would have nothing left.
func generalize(pattern string) (generals []string) {
	const minWords = 3
	words := strings.Fields(pattern)
	if len(words) < minWords {
		return nil
	}
	for i := range words {
		general := slices.Clone(words)
		general[i] = Wildcard
		generals = append(generals, strings.Join(general, " "))
	}
	return generals
}

// count includes the lines that differ from the pattern only in their values.
func (s *Sample) count(pattern string) (n int) {
	words := strings.Fields(pattern)
	for _, g := range s.groups {
		if slices.EqualFunc(words, strings.Fields(g.Pattern), func(a, b string) bool { return a == b || a == Wildcard || b == Wildcard }) {
			n += g.Count
		}
	}
	return n
}

// SearchWords returns a few words that each line with this pattern contains. They have only letters.
func (g Group) SearchWords() []string {
	const maxWords, minLetters = 6, 3
	words := letters.FindAllString(g.Pattern, -1)
	words = slices.DeleteFunc(words, func(word string) bool { return len(word) < minLetters || !strings.Contains(g.Example, word) })
	slices.SortFunc(words, func(a, b string) int { return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b)) })
	words = slices.Compact(words)
	return words[:min(len(words), maxWords)]
}
