package dashboard

import (
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// Routes returns the rule's table of routes.
func (r shownRule) Routes() messages.RouteTable { return messages.NewRouteTable(r.Breakdown) }

// describeSupport follows the symptom. If that is a route's, the sum's comparison would be read as the route's.
func (w *shownWatch) describeSupport(e rules.Evaluation) string {
	if ofRoutes, hasSum := phrase.CutSum(e.Reason); hasSum && e.Breakdown != nil {
		return phrase.AfterFirstSentence(ofRoutes)
	}
	if more := phrase.AfterFirstSentence(e.Summarize()); e.ValueSinceOnset != nil && more != "" { // the comparisons are of the whole window
		return more
	}
	return joinSentences(w.describeComparisons(e), phrase.FindErrorKinds(e.Reason))
}
