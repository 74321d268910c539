package messages

import (
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// ReasoningLine is one of the three questions about a breach, with its answer.
type ReasoningLine struct{ Question, Answer string }

// String returns text such as "Impact: All users."
func (l ReasoningLine) String() string { return l.Question + ": " + l.Answer }

// ListReasoning returns three lines, or none for nil.
func ListReasoning(why *rules.Reasoning) []ReasoningLine {
	if why == nil {
		return nil
	}
	return []ReasoningLine{{"Symptom", why.Worse}, {"Impact", why.Harm}, {"Cause", why.Blame}}
}

// BesideReasoning returns the view for texts that are shown with its three lines. They don't repeat those, and have the same figures.
func BesideReasoning(w watcher.WatchView) watcher.WatchView {
	if w.Ruling == nil || w.Reasoning == nil {
		return w
	}
	w.Ruling = new(w.Ruling.WithoutReasoning())
	if w.IsFalseAlarm {
		w.Reasoning = new(*w.Reasoning)
		w.Reasoning.Blame = "Bakewatch suspected this deployment, but people have cleared it."
	}
	if status := (WatchStatus{WatchView: w}); phrase.HasOtherFigures(w.Reasoning.Worse, status.Finding()) && !status.IsBreachOutOfSight() {
		w.Reasoning = new(*w.Reasoning)
		w.Reasoning.Worse = rules.FirstSentenceWithoutPeriod(status.Finding()) + "."
	}
	return w
}
