package messages

import (
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/controlduty"
)

// newControlMessage pages only if one can't be stopped. That is an incident of its own, or the watch's recovery would resolve it.
// What a control means for the release is in the next ruling.
func newControlMessage(entries []watcher.Entry, e watcher.Entry) (actions.Message, []actions.Audience) {
	m := newMessageWithCommonFields(nil, e)
	m.Version, m.Watch = e.Control.Subject.FromVersion, e.Control.Subject.WatchID
	if plan := PlanFromEntries(entries); plan != nil {
		m.Owner = plan.Owner
	}
	headline, rest := SplitFirstSentence(e.Text)
	m.Title = formatTitleWithDeployment(&m, ": %s", headline)
	addEssentialLines(&m, rest...)
	switch {
	case !e.Control.IsWorthTelling():
		return m, nil
	case e.NoteTopic == controlduty.Serves, e.NoteTopic == controlduty.Ends:
		m.Rank = paging.Progress
		return m, chatAudienceOnly
	case !e.Control.IsStuck:
		return m, nil
	}
	m.Watch, m.ProblemID = "", "control-"+e.Control.Key
	m.Level, m.IncidentState = actions.LevelUrgent, actions.AttentionNeeded
	if e.NoteTopic == controlduty.Stopped {
		m.Level, m.IncidentState = actions.LevelGood, actions.AttentionResolved
		m.ProblemTopic = string(controlduty.Stuck)
	}
	return m, pageAndChatAudiences
}

// mentionControl is for a page about a breach: one runs, or none may.
func mentionControl(w *watcher.Watch) string {
	switch {
	case w.Controls.IsRunning() && !w.Ruling.BreachAttribution().BeganLater: // the version may have broken both
		return w.Controls.Last().String() + " Its result isn't final yet."
	case w.Controls.IsRunning():
		return w.Controls.Last().String() + " Its result isn't final yet. If it is fine, a rollback can come sooner. If it is as bad, none comes by itself."
	case w.Ruling.ExpectedAutoRollback.IsPossible && w.ControlObstacle != "": // or the page gives the same reason for the rollback
		return w.ControlObstacle
	}
	return ""
}

// leadWithOutage puts what a control has shown before the symptom.
func leadWithOutage(w *watcher.Watch, symptom string) string {
	deciding := w.Ruling.DecidingEvaluation()
	if w.Controls.Last().Result != control.AsBad || !guard.IsHeldByControl(deciding) || guard.HasEnded(deciding.Reasoning) {
		return symptom
	}
	return "This is probably an outage, because " + w.Controls.Last().Version + " has it too. " + symptom
}

// describeFineControl says what the last control has shown, and why that is no rollback yet. It is "" unless it was fine.
func describeFineControl(w *watcher.Watch, evaluations []rules.Evaluation) string {
	if len(w.Controls) == 0 || w.Controls.Last().Result != control.Fine {
		return ""
	}
	text := "A control of " + w.Controls.Last().Version + " was fine in the same minutes, so this deployment is the likely cause."
	if slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool { return e.Sign == rules.SignColdStart }) {
		text += " It may still be a cold start, so a rollback waits for the warm-up."
	}
	return text
}
