package ownsigns

import "strings"

// Sign is a counter of failures that has risen more than is ordinary.
type Sign struct {
	Counter  string   `json:"counter"`
	Text     string   `json:"text"`     // one sentence, which names the counter
	Ordinary string   `json:"ordinary"` // one about its past
	Rule     []string `json:"rule"`     // lines of TOML
}

// Report hands the signs of a look to a watch.
type Report struct {
	WatchSeq uint64
	Signs    []Sign
}

const summaryPrefix = "Also seen in its own counters:"

// Summarize returns one line, which is empty without signs.
func Summarize(signs []Sign) string {
	if len(signs) == 0 {
		return ""
	}
	texts := []string{summaryPrefix}
	for _, s := range signs {
		texts = append(texts, s.Text)
	}
	return strings.Join(texts, " ")
}
