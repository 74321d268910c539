package messages

import (
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// ReasoningLine is one of the three questions about a breach, with its answer.
type ReasoningLine struct{ Question, Answer string }

// String returns text such as "Who suffers: All users."
func (l ReasoningLine) String() string { return l.Question + ": " + l.Answer }

// ListReasoning returns three lines, or none for nil.
func ListReasoning(why *rules.Reasoning) []ReasoningLine {
	if why == nil {
		return nil
	}
	return []ReasoningLine{{"What is worse", why.Worse}, {"Who suffers", why.Harm}, {"What is to blame", why.Blame}}
}

// BesideReasoning returns the view for texts that are shown with its three lines, and shouldn't repeat them.
func BesideReasoning(w watcher.WatchView) watcher.WatchView {
	if w.Ruling != nil && w.Reasoning != nil {
		w.Ruling = new(w.Ruling.WithoutReasoning())
	}
	return w
}
