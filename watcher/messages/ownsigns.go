package messages

import (
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/watcher"
)

// renderOwnSigns spells out the rule of the strongest.
func renderOwnSigns(m *actions.Message, e messageContext) []actions.Audience {
	first := e.OwnSigns[0]
	m.Level, m.Title = actions.LevelWarning, formatTitleWithDeployment(m, ": %s", strings.TrimSuffix(first.Text, "."))
	m.Lines = slices.Concat([]string{first.Ordinary, "Bakewatch doesn't act on this counter. To make it a rule, add to the plan:"}, first.Rule)
	if others := e.OwnSigns[1:]; len(others) > 0 {
		m.Lines = append(m.Lines, ownsigns.Summarize(others))
	}
	return chatAudienceOnly
}

// addOwnSigns names them and the callers with a pass, which doesn't rest on them. Beside a breach, they are part of the harm.
func addOwnSigns(m *actions.Message, e messageContext) {
	if w := e.watchAfter; w != nil && e.Kind == watcher.EntryWatchClosed && e.Outcome == watcher.OutcomePassed {
		addChatLines(m, ownsigns.Summarize(w.OwnSigns), callers.Describe(w.Callers))
	}
}
