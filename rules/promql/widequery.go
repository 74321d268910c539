package promql

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// WideQuery is several queries of one shape as one.
type WideQuery struct {
	PromQL  string
	shape   *Shape
	members [][]string // the values of each query
}

// GroupMergeable divides the values of distinct queries, which must be sorted, into groups of indexes. Any part of a
// group can be widened.
func (s *Shape) GroupMergeable(count int, valuesAt func(int) []string) (groups [][]int) {
	keysEnd := s.fixedCount + s.keyCount
	first, layer := 0, 0 // queries with the same keys and different joined versions are in different layers
	for i := range count {
		switch {
		case i == 0:
		case !slices.Equal(valuesAt(i)[:s.fixedCount], valuesAt(i - 1)[:s.fixedCount]):
			first, layer = len(groups), 0
		case slices.Equal(valuesAt(i)[:keysEnd], valuesAt(i - 1)[:keysEnd]):
			layer++
		default:
			layer = 0
		}
		switch {
		case i == 0:
			groups = [][]int{make([]int, 0, count)} // usually it gets all
		case first+layer == len(groups):
			groups = append(groups, nil)
		}
		groups[first+layer] = append(groups[first+layer], i)
	}
	return groups
}

// EstimateAddedBytes returns at most how much longer a wide query gets by a member with these values, unless
// they have characters that don't print.
func (s *Shape) EstimateAddedBytes(values []string) (bytes int) {
	for _, part := range s.wideText {
		switch {
		case part.isPairs:
			for _, key := range values[s.fixedCount : s.fixedCount+s.keyCount] {
				bytes += estimateEscapedBytes(key) + len(`\x1f`)
			}
			fallthrough
		case part.slot >= s.fixedCount:
			bytes += estimateEscapedBytes(values[part.slot]) + len("|")
		}
	}
	return bytes
}

func estimateEscapedBytes(value string) int {
	bytes := len(value)
	for i := range len(value) {
		if c := value[i]; c != '-' && c != '_' && (c < '0' || c > '9') && (c|0x20 < 'a' || c|0x20 > 'z') && c < 0x80 {
			bytes += 3
		}
	}
	return bytes
}

// EmptyBytes returns the length of a wide query without its values.
func (s *Shape) EmptyBytes() (bytes int) {
	for _, part := range s.wideText {
		bytes += len(part.text) + len(`""`)
	}
	return bytes
}

// Widen merges queries of one group: see GroupMergeable.
func (s *Shape) Widen(members [][]string) *WideQuery {
	w := &WideQuery{shape: s, members: members}
	quoted := make([]string, len(s.slots))
	var texts []string
	for _, part := range s.wideText {
		if texts = append(texts, part.text); part.slot < 0 {
			break
		}
		if quoted[part.slot] == "" {
			quoted[part.slot] = escapeUnicodeReplacementChars(strconv.Quote(w.formatValues(part)))
		}
		texts = append(texts, quoted[part.slot])
	}
	w.PromQL = strings.Join(texts, "")
	return w
}

// formatValues returns a fixed value, or a regular expression of literals, which servers look up in their index.
func (w *WideQuery) formatValues(part widePart) string {
	s := w.shape
	if part.slot < s.fixedCount {
		return w.members[0][part.slot]
	}
	literals := make([]string, len(w.members))
	for i, values := range w.members {
		literal := values[part.slot]
		if part.isPairs {
			literal = strings.Join(values[s.fixedCount:s.fixedCount+s.keyCount], valueSeparator) + valueSeparator + literal
		}
		literals[i] = regexp.QuoteMeta(literal)
	}
	slices.Sort(literals)
	return strings.Join(slices.Compact(literals), "|")
}
