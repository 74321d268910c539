package messages

import (
	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/plot"
)

// plotOfBreachedRule returns the plot for a new or escalated question and for a decision to roll back, or nil.
func plotOfBreachedRule(m actions.Message, e messageContext) (image *actions.Image) {
	defer panics.Recover(func(err error) { // the channel logs the error, and sends the message without a plot
		image = actions.NewImage("", func() ([]byte, error) { return nil, err })
	})
	asksNewPeople := m.Question != nil && (e.Kind == watcher.EntryRulingChanged || e.Reminder != nil && e.Reminder.Occasion == watcher.ReminderOnEscalation)
	if !asksNewPeople && e.Kind != watcher.EntryRollbackDecided {
		return nil
	}
	view := e.watchAfter.ToView(e.Lane)
	view.Evaluations = view.Ruling.Evaluations
	if e.Reminder != nil && e.Text != "" {
		return nil // it would show a breach and a countdown that aren't current
	}
	for i, p := range plot.OfWatch(view, e.At.UTC()) {
		if view.Evaluations[i].RuleName == view.BreachedRuleName && p.HasCurve() {
			return actions.NewImage(p.Description(), p.PNG)
		}
	}
	return nil
}
