package dashboard

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/phrase"
)

// SummarizeControls returns a sentence for each one.
func (w *shownWatch) SummarizeControls() (sentences []string) {
	for _, run := range w.Controls {
		sentences = append(sentences, shortenHashes(run.Summarize(w.Now.Location())))
	}
	return sentences
}

// describeEndOfControl leaves out an answer that the page quotes further up.
func (w *shownWatch) describeEndOfControl(run control.Run) string {
	var above []string
	if w.Question != nil {
		above = w.ExplainPowerLimits()
	}
	if w.Reasoning != nil {
		above = append(above, w.Reasoning.Blame)
	}
	if slices.ContainsFunc(above, func(text string) bool { return phrase.Quotes(text, run.Text) }) {
		return "The control has answered: " + run.Label() + "."
	}
	return run.Text
}
