package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/release/describe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/attention"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// This file turns entries into news for package attention, and writes its decisions into them.

// incidentMemory is how long a page about a version that stayed live stands for the same trouble in the next release.
const incidentMemory = 12 * time.Hour

// newsOf takes the watch before the entry.
func newsOf(w *Watch, e Entry) attention.News {
	r := cmp.Or(e.Ruling, w.Ruling)
	n := attention.News{
		Seq: e.Seq, At: e.At, HasChat: len(w.Plan.NotificationChannels.ChatChannels) > 0, RollbackAt: r.ExpectedAutoRollback.ExpectedAt, MayRollBack: true,
		HarmGoesOn: true, MissesWork: slices.ContainsFunc(r.Evaluations, func(e rules.Evaluation) bool { return e.Sign.MeansNoWork() }),
		PagesOnce: w.Plan.Paging.Once,
	}
	switch {
	case e.Kind == EntryRollbackDecided:
		n.Kind, n.IsKnownRollback = attention.Settled, e.RollbackDecision.IsByPeople() || hasPagedAbout(w, r)
	case e.Kind == EntryRulingChanged && r.DecidingRuleName == "", settlesIncident(w, e):
		n.Kind = attention.Settled
	case e.Kind == EntryRulingChanged:
		n.Kind, n.NeedsPerson, n.Question = attention.Ruling, attention.RulingNeedsPerson(r, w.Plan, &w.Deployment), describeTerms(r)
		n.HasFindings, n.IsOver = isAboutFindings(r, w.Plan), isOver(r, r.Evaluations)
		n.ChangesTask = n.NeedsPerson && (needsNewVotes(w, r) || e.TellsOfControl) || callsQuestionOff(w, r)
		n.MayRollBack, n.HarmGoesOn = mayYetRollBack(w, r, e.At), goesOn(r.Evaluations)
	case e.Kind == EntryRemindedOrEscalated:
		n.Kind, n.Question, n.IsOver = attention.Reminder, describeTerms(r), isOver(r, e.Evaluations)
	case e.NoteTopic == NoteTopicQuestionUnanswered:
		n.IsOver = isOver(r, e.Evaluations)
	case e.NoteTopic == NoteTopicAutoRollbackRescheduled && e.AutoRollbackForecast != nil:
		n.Kind, n.RollbackAt = attention.Forecast, e.AutoRollbackForecast.ExpectedAt
		n.MayRollBack, n.HarmGoesOn = !e.IsRollbackOff, !e.IsLull
	case e.NoteTopic == NoteTopicGraveHarm:
		n.Kind, n.MissesWork = attention.GraveHarm, true // nothing is worse
	case e.EndsUnconfirmedJob():
	case e.Kind == EntryWatchClosed && (e.Outcome == OutcomeUndecided || e.Outcome == OutcomeBreachedButLeftLive) && w.RollbackDecision == nil:
		n.Kind, n.RollbackAt, n.MayRollBack, n.HarmGoesOn = attention.End, time.Time{}, false, goesOn(e.Evaluations)
		n.NeedsPerson = attention.EndNeedsPerson(r, w.Plan, e.Evaluations) || w.WasQuestionUnanswered || w.WasQuestionUndelivered
	case e.HarmGoesOn:
		n.Kind, n.NeedsPerson, n.ChangesTask = attention.End, true, w.Question != nil
		n.RollbackAt, n.MayRollBack = time.Time{}, false
	case e.endsOwnOrSupersededWatch() && w.Question != nil: // whoever has replaced or cancelled it is at work
		n.Kind, n.HarmGoesOn = attention.End, false
	}
	isAboutRuling := slices.Contains([]attention.Kind{attention.Ruling, attention.Reminder, attention.End}, n.Kind) || e.NoteTopic == NoteTopicQuestionUnanswered
	if isAboutRuling && isAllInherited(r, w.Plan) {
		n.Inherited = strings.Join(r.BreachedRuleNames, ", ")
	}
	return n
}

// hasPagedAbout is false if the last page was about a scan, or about less than a major outage.
func hasPagedAbout(w *Watch, r *authority.Ruling) bool {
	isNewOutage := !w.HasGraveHarm() && slices.ContainsFunc(r.Evaluations, func(e rules.Evaluation) bool { return e.GraveHarm.MustPage() })
	wasOnlyFindings := w.told.HasFindings && !w.HasGraveHarm() && !isAboutFindings(r, w.Plan)
	return w.told.PageSeq != 0 && !isNewOutage && !wasOnlyFindings
}

// hasComeToNeedPerson is for a breach whose cause or harm has become clear, while Bakewatch still only notifies.
func hasComeToNeedPerson(w *Watch, r authority.Ruling) bool {
	return w.Plan.Paging.OnHarm && attention.RulingNeedsPerson(&r, w.Plan, &w.Deployment) && !attention.RulingNeedsPerson(w.Ruling, w.Plan, &w.Deployment)
}

func isAllInherited(r *authority.Ruling, plan *rules.Plan) bool {
	isOwn := func(rule string) bool {
		e := evaluationOfRule(rule, r.Evaluations)
		return e.Sign != guard.SignOldFindings && !isOfOldLimit(e, plan)
	}
	return !slices.ContainsFunc(r.BreachedRuleNames, isOwn)
}

// isOfOldLimit is true for a limit of errors or latency that was exceeded before the deployment too.
func isOfOldLimit(e rules.Evaluation, plan *rules.Plan) bool {
	spec, _ := plan.FindRule(e.RuleName)
	return e.Limit != nil && target.JudgesRequests(spec) && guard.IsInherited(e)
}

// isAboutFindings is false if the previous version is no better.
func isAboutFindings(r *authority.Ruling, plan *rules.Plan) bool {
	spec, _ := plan.FindRule(r.DecidingRuleName)
	return spec.Kind == "security-scan" && !r.IsForMissingData && r.DecidingEvaluation().MaxPower == rules.PowerAuto
}

func settlesIncident(w *Watch, e Entry) bool {
	switch e.NoteTopic {
	case NoteTopicVersionKeptByVotes, NoteTopicBreachOverDuringQuestion:
		return true
	case NoteTopicAccepted:
		return e.Acceptance != nil && e.Acceptance.Rule == w.Ruling.DecidingRuleName
	case NoteTopicGraveHarmOver:
		return !w.IsBreached()
	default:
		return false
	}
}

func describeTerms(r *authority.Ruling) string {
	if r.Power < rules.PowerAsk {
		return ""
	}
	return fmt.Sprint(attention.TermsOf(r), r.RollbackTarget.Version, describe.Company(r.Release), r.IsForMissingData)
}

// needsNewVotes is also true if arming or disarming has changed whether votes count.
func needsNewVotes(w *Watch, r *authority.Ruling) bool {
	beginsCountdown := attention.RollsBackOnSilence(r) && (w.Question == nil || slices.Equal(r.BreachedRuleNames, w.Ruling.BreachedRuleNames))
	isAskedAnew := r.Power >= rules.PowerAsk && w.told.Question != ""
	if isAskedAnew && (w.Question == nil && addsRule(w, r) || w.Question != nil && !r.IsCoveredBy(*w.Ruling)) {
		return true
	}
	return beginsCountdown || r.PersonRollbackRequest != nil || len(votesOnQuestion(w.Question)) > 0 || isLimitedByDisarming(*r) != isLimitedByDisarming(*w.Ruling)
}

func addsRule(w *Watch, r *authority.Ruling) bool {
	return slices.ContainsFunc(r.BreachedRuleNames, func(name string) bool { return !slices.Contains(w.Ruling.BreachedRuleNames, name) })
}

// callsQuestionOff reports whether people who count on silence, or on their votes, must now act by themselves.
func callsQuestionOff(w *Watch, r *authority.Ruling) bool {
	isDropped := w.Question != nil && r.Power < rules.PowerAsk && goesOn(r.Evaluations)
	return isDropped && (attention.RollsBackOnSilence(w.Ruling) || r.IsNotifyOnlyDueToSafetyGuards())
}

// keepsQuestion is for a ruling that doesn't page again, so that the page's commands, links and deadline hold.
func keepsQuestion(w *Watch, e Entry) bool {
	isOwnQuestion := e.Kind == EntryRulingChanged && w.Question != nil && w.LinkedQuestion == nil && e.JoinedQuestion == nil
	return isOwnQuestion && describeTerms(e.Ruling) == describeTerms(w.Ruling) && !addsRule(w, e.Ruling)
}

func mayYetRollBack(w *Watch, r *authority.Ruling, now time.Time) bool {
	return r.MayYetActAlone(authority.RulingInput{Plan: *w.Plan, Deployment: w.Deployment, RollbackTarget: w.RollbackTarget, Now: now})
}

func goesOn(evaluations []rules.Evaluation) bool {
	return slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool {
		return e.Verdict == rules.VerdictBreached && !guard.HasEnded(e.Reasoning)
	})
}

// isOver reports whether each trouble of a ruling was measured to have ended. That is no pause of trouble that keeps coming back.
func isOver(r *authority.Ruling, evaluations []rules.Evaluation) bool {
	mayGoOn := func(rule string) bool {
		e := evaluationOfRule(rule, evaluations)
		if e.Verdict == rules.VerdictInconclusive { // its evidence fades for longer than the guards follow the trouble
			e.Reasoning = cmp.Or(e.Reasoning, evaluationOfRule(rule, r.Evaluations).Reasoning)
		}
		hasEnded := guard.HasEnded(e.Reasoning) && !e.Reasoning.ComesBack
		return !hasEnded && e.Verdict != rules.VerdictHealthy
	}
	return len(r.BreachedRuleNames) > 0 && !slices.ContainsFunc(r.BreachedRuleNames, mayGoOn)
}

// withRoute writes down who is told. The watch may be nil.
func withRoute(w *Watch, e Entry) Entry {
	if w == nil {
		return e
	}
	news := newsOf(w, e)
	switch attention.Decide(news, toldAbout(w, e)) {
	case attention.Chat:
		e.IsOnlyForChat = true
	case attention.Repeat:
		e.PagedByWatchSeq = cmp.Or(e.PagedByWatchSeq, w.Seq)
		e.KeepsQuestion = keepsQuestion(w, e)
		if w.told.PageSeq == 0 && news.Question == "" {
			e.PagedByWatchSeq = w.leftBefore.Watch
		}
	case attention.Page:
		e.KeepsQuestion = e.TellsOfControl && keepsQuestion(w, e) // so that its votes and its deadline hold
	}
	return e
}

// findPageToLeave returns what the pager has got about a version that stays live, or zero.
func findPageToLeave(w *Watch, closedAt time.Time) attention.LeftPage {
	pagedAt := w.told.DeliveredAt
	pagesAtEnd := w.Plan.Paging.OnHarm && w.leftBefore.Watch == 0 && attention.EndNeedsPerson(w.Ruling, w.Plan, w.Ruling.Evaluations)
	switch {
	case w.told.PageSeq != 0:
	case pagesAtEnd:
		pagedAt = closedAt
	default:
		return w.leftBefore
	}
	level, isKnown := badnessOfRule(w.Ruling.DecidingRuleName, w.Ruling.Evaluations)
	if !isKnown || level.lowerIsWorse || pagedAt.IsZero() {
		return attention.LeftPage{}
	}
	return attention.LeftPage{
		Watch: w.Seq, At: pagedAt, Rule: w.Ruling.DecidingRuleName, Level: level.value, IsOfOldLimit: isOfOldLimit(w.Ruling.DecidingEvaluation(), w.Plan),
	}
}

func findLeftTrouble(l Ledger, now time.Time) attention.LeftPage {
	word := l.findLastWord(l.predecessor())
	p := word.watch
	if word.Record == nil || !l.DidWatchEndBadly(p) {
		return attention.LeftPage{}
	}
	page := p.Page
	if word.Record.Harm != "" && now.Sub(page.At) <= incidentMemory {
		page.IsOfOldLimit = false // it stands for any breach of its rule
		return page
	}
	if page.IsOfOldLimit {
		return page
	}
	return attention.LeftPage{}
}

// toldAbout counts the page of an earlier release, if only the same rule is breached, and not clearly worse.
func toldAbout(w *Watch, e Entry) attention.Told {
	told, r, left := w.told, cmp.Or(e.Ruling, w.Ruling), w.leftBefore
	if told.PageSeq != 0 || !slices.Equal(r.BreachedRuleNames, []string{left.Rule}) {
		return told
	}
	replacesPageAtEnd := e.Kind == EntryRulingChanged && attention.PagesOnlyForHarm(r, w.Plan, &w.Deployment) // each version gets that
	if (left.IsOfOldLimit || replacesPageAtEnd) && !isOfOldLimit(r.DecidingEvaluation(), w.Plan) {
		return told
	}
	level, isKnown := badnessOfRule(left.Rule, slices.Concat(e.Evaluations, r.Evaluations))
	if isKnown && level.value <= worseningFactorToAskAgain*left.Level {
		told.PageSeq = left.Watch
	}
	return told
}

// applyNews is called after the entry's own applier. before is the watch without it, or nil.
func applyNews(before *Watch, l *Lane, e Entry) {
	if before == nil || l.OpenWatch == nil || l.OpenWatch.Seq != before.Seq || e.Kind == EntryVerdicts {
		return
	}
	news, route := newsOf(before, e), attention.Page
	switch {
	case e.PagedByWatchSeq != 0, e.IsToldByLead, e.JoinedQuestion != nil && !e.PagesOwner:
		route = attention.Repeat
	case e.IsOnlyForChat, news.Kind == attention.Ruling && !news.NeedsPerson && !news.ChangesTask, news.Kind == attention.Forecast && e.Text == "":
		route = attention.Chat
	}
	w := *l.OpenWatch
	w.told = w.told.After(news, route)
	switch d := e.NotificationDelivery; {
	case d == nil, d.Audience != actions.AudiencePage:
	case d.IsConfirmed():
		w.told = w.told.AfterDelivery(d.NotifiedEntrySeq, e.At)
	case d.FailureReason != "":
		w.told = w.told.AfterFailure(d.NotifiedEntrySeq)
	}
	if news.Kind == attention.Ruling && w.Question != nil && e.PagedByWatchSeq == w.Seq && w.told.IsQuestionDelivered { // its voters have the page
		w.Question = new(*w.Question)
		w.Question.WasDeliveredAtAnyLevel = true
	}
	l.OpenWatch = &w
}

// newHeldPageEntry sends the page that has waited in vain for a rollback, or whose trouble is back.
func newHeldPageEntry(l Lane, in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	switch {
	case w == nil || !w.told.IsHeldPageDue(in.Now):
		return Entry{}, false
	case w.told.IsHeldForTrouble && (!goesOn(l.currentEvaluations(in)) || isOver(w.Ruling, l.currentEvaluations(in))):
		return Entry{}, false
	case w.Question != nil:
		return l.newReminderOrEscalationEntry(in, ReminderWithoutRollback, ""), true
	case w.told.IsHeldForTrouble: // see mustRuleAgain
		return Entry{}, false
	case w.Ruling.Power >= rules.PowerAsk: // its time was over first, which has paged
		return Entry{}, false
	}
	return Entry{Kind: EntryRulingChanged, Ruling: w.Ruling}, true
}

// IsPageOfEarlierRelease reports whether the watch that paged is the one whose trouble this one has inherited.
func IsPageOfEarlierRelease(w *Watch, pagedBy uint64) bool { return pagedBy == w.leftBefore.Watch }
