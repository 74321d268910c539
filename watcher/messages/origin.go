package messages

import (
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/watcher"
)

// addOriginOfPlan says if the release has changed its own plan, and if a mistake keeps that plan from acting.
func addOriginOfPlan(m *actions.Message, e messageContext) {
	w := e.watchAfter
	if w == nil || m.Title == "" {
		return
	}
	change, mistake := w.Plan.Origin.DescribeChange(w.Deployment.Labels), w.Plan.Origin.DescribeMistake()
	isSaid := slices.ContainsFunc(m.Lines, func(line string) bool { return phrase.Quotes(line, mistake) })
	switch isPage := len(m.PageLines) > 0; {
	case e.Kind == watcher.EntryWatchOpened:
		addChatLines(m, change, mistake)
	case isPage && e.Kind == watcher.EntryRulingChanged && !isSaid:
		addWholeLine(m, mistake)
		addWholeLine(m, change)
	case isPage:
		addWholeLine(m, change)
	case e.Kind == watcher.EntryWatchClosed, e.Kind == watcher.EntryRulingChanged:
		addChatLines(m, change)
	}
}
