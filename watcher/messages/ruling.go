package messages

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns/guessed"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/release/describe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/attention"
)

func renderRuling(m *actions.Message, e messageContext) []actions.Audience {
	r := e.Ruling
	switch {
	case r.DecidingRuleName == "" && e.watchBefore.Question != nil:
		m.Level, m.Title = actions.LevelGood, formatTitleWithDeployment(m, ": %s. The question is withdrawn", r.DescribeRecovery())
		if e.watchBefore.LinkedQuestion != nil {
			return chatAudienceOnly // no one was paged for it
		}
		return pageAndChatAudiences
	case r.DecidingRuleName == "":
		m.Level, m.Title = actions.LevelGood, formatTitleWithDeployment(m, ": %s", r.DescribeRecovery())
		return chatAudienceOnly
	case r.Power == rules.PowerAsk, r.Power == rules.PowerVeto:
		return renderQuestion(m, e)
	}
	w := e.watchAfter
	symptom := addSituation(m, w, w.JournaledEvaluationsToShow(), explainWaiting(*r))
	if r.Power == rules.PowerNone {
		m.Title = formatTitleWithDeployment(m, ": %s", symptom)
		if spec, _ := w.Plan.FindRule(r.DecidingRuleName); spec.Origin == rules.OriginShape {
			guess, _ := guessed.Find(*w.Plan)
			addChatLines(m, guess.Explain()...)
			return chatAudienceOnly
		}
		addChatLines(m, explainWaiting(*r), fmt.Sprintf("If rule %q were enforced, Bakewatch would %s.", phrase.Rule(w.Plan, r.DecidingRuleName), actionTextByPower[powerIfEnforced(e)]))
		return chatAudienceOnly
	}
	m.Level, m.Title = actions.LevelWarning, formatTitleWithDeployment(m, ": %s. %s", leadWithOutage(w, symptom), describeCourse(w, e.At))
	if isLeftToTool(r) {
		addPageLines(m, attention.DescribeForecast(w.Ruling.ExpectedAutoRollback, e.At))
	}
	addWholeLine(m, explainWaiting(*r))
	addPageLines(m, mentionControl(w))
	addCommands(m, w)
	if attention.RulingNeedsPerson(r, w.Plan, &w.Deployment) {
		m.Level = actions.LevelUrgent
		return pageAndChatAudiences // otherwise nothing happens
	}
	if len(e.watchAfter.Plan.NotificationChannels.ChatChannels) == 0 {
		return pageAndChatAudiences
	}
	return chatAudienceOnly
}

// powerIfEnforced is notify instead of a question that would have no voters.
func powerIfEnforced(e messageContext) rules.Power {
	power, w := e.Ruling.PowerIfEnforced(), e.watchAfter
	if power < rules.PowerAuto && len(authority.ListPossibleQuorums(authority.RulingInput{Plan: *w.Plan, Deployment: w.Deployment, Now: e.At})) == 0 {
		return min(power, rules.PowerNotify)
	}
	return power
}

// DescribeRollbackCommand says what `bakewatch rollback` is for after this ruling.
func DescribeRollbackCommand(r *authority.Ruling) string {
	if r.PowerOnRequest == rules.PowerAuto {
		return "To roll back to " + r.RollbackTarget.Version + describe.Company(r.Release)
	}
	return "To ask for a rollback"
}

// replaceByHandText is for versions that Bakewatch won't roll back. It names no version, because an older
// one may not be safe.
func replaceByHandText(m *actions.Message) string {
	if m.Flag != "" {
		return "To undo it, switch the flag back yourself."
	}
	return "To replace it, deploy another version yourself."
}

// CanPeopleRequestRollback reports whether people can ask for a rollback now. The safety guards apply to
// that too, except for the cause of the breach.
func CanPeopleRequestRollback(r *authority.Ruling) bool {
	if r.PowerOnRequest != rules.PowerNone {
		return r.PowerOnRequest >= rules.PowerAsk
	}
	return !slices.ContainsFunc(r.PowerLimits, func(l authority.PowerLimit) bool {
		return l.IsSafetyGuard && l.MaxPower < rules.PowerAsk && !l.IsForCause()
	})
}

// DescribePowerLimit says what the limit reduces the reaction to, and why.
func DescribePowerLimit(limit authority.PowerLimit) string {
	return effectTextByMaxPower[limit.MaxPower] + ": " + limit.Reason
}

var effectTextByMaxPower = map[rules.Power]string{
	rules.PowerNone: "No action is taken", rules.PowerNotify: "Not rolling back now", rules.PowerAsk: "Asking first", rules.PowerVeto: "Waiting for objections first",
}

// actionTextByPower continues "Bakewatch would".
var actionTextByPower = map[rules.Power]string{
	rules.PowerNone: "do nothing", rules.PowerNotify: "notify you", rules.PowerAsk: "ask whether to roll back",
	rules.PowerVeto: "roll back unless someone objects", rules.PowerAuto: "roll back",
}

// withoutEndedCalendars is for a ruling that has outlasted one of its reasons. The watch may be nil.
func withoutEndedCalendars(w *watcher.Watch, now time.Time) *watcher.Watch {
	if w == nil || w.Ruling == nil {
		return w
	}
	hasEnded := func(limit authority.PowerLimit) bool { return attention.HasCalendarEnded(limit, w.Plan, now) }
	if !slices.ContainsFunc(w.Ruling.PowerLimits, hasEnded) {
		return w
	}
	shown := *w
	shown.Ruling = new(*w.Ruling)
	shown.Ruling.PowerLimits = slices.DeleteFunc(slices.Clone(w.Ruling.PowerLimits), hasEnded)
	return &shown
}
