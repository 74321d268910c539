package ownsigns

import (
	"slices"
	"strings"
)

// Kind is that of the rule which claims signs. No plan lists it.
const Kind = "error-counters"

// Sign is a counter of failures that has risen more than is ordinary.
type Sign struct {
	Counter  string   `json:"counter"`
	Text     string   `json:"text"`     // one sentence, which names the counter
	Ordinary string   `json:"ordinary"` // one about its past
	Rule     []string `json:"rule"`     // lines of TOML
	// IsClaim is set while it is raised, and no rule sees the service's errors. HasFallen follows that.
	IsClaim   bool `json:"claim,omitempty"`
	HasFallen bool `json:"fallen,omitempty"`
}

// HasSameCounter reports whether both are about one.
func (s Sign) HasSameCounter(other Sign) bool { return s.Counter == other.Counter }

// ListClaims returns those that keep a version from passing.
func ListClaims(all []Sign) []Sign {
	return slices.DeleteFunc(slices.Clone(all), func(s Sign) bool { return !s.IsClaim })
}

// Merge returns a new list, in which later signs replace those of the same counter.
func Merge(known, later []Sign) []Sign {
	isReplaced := func(s Sign) bool { return slices.ContainsFunc(later, s.HasSameCounter) }
	return append(slices.DeleteFunc(slices.Clone(known), isReplaced), later...)
}

const summaryPrefix = "Also seen in its own counters:"

// Summarize returns one line, which may be empty. It leaves out the claims, which their rule tells.
func Summarize(signs []Sign) string {
	texts := []string{summaryPrefix}
	for _, s := range signs {
		if !s.IsClaim {
			texts = append(texts, s.Text)
		}
	}
	if len(texts) == 1 {
		return ""
	}
	return strings.Join(texts, " ")
}
