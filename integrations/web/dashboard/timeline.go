package dashboard

import (
	"cmp"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

type timelineItem struct {
	Clock, Text, Authority string
	Tense                  string // "present", "ahead", or empty for the past
}

// buildTimeline tells what happened and, while the watch is open, what comes next.
func (w *shownWatch) buildTimeline(entries []watcher.Entry) (items []timelineItem) {
	for _, e := range entries {
		if text := w.describeEntry(e, entries); text != "" {
			items = append(items, timelineItem{Clock: e.At.In(w.Now.Location()).Format("15:04"), Text: shortenHashes(text), Authority: w.describeAuthority(e)})
		}
	}
	if c := w.Countdown(); c != nil && items != nil {
		items = append(items, timelineItem{Clock: w.FormatDeadline(w.Now), Text: "Now", Tense: "present"})
		if c.Left > 0 {
			items = append(items, timelineItem{Clock: w.FormatDeadline(c.EndsAt), Text: w.NextStep(), Tense: "ahead"})
		}
	}
	return items
}

// describeEntry returns "" for routine, and for what belongs to other watches.
func (w *shownWatch) describeEntry(e watcher.Entry, entries []watcher.Entry) string {
	switch delivery := e.NotificationDelivery; {
	case e.Seq == w.WatchSeq && e.ReopensWatchSeq != 0:
	case e.Seq == w.WatchSeq && e.Deployment != nil:
		return e.Deployment.Repairs.AppendTo(cmp.Or(e.Deployment.DeployedBy, "Someone") + " deployed " + w.Version + ".")
	case !slices.Contains([]uint64{e.WatchSeq, e.NotedEndedWatchSeq, e.SupersededWatchSeq()}, w.WatchSeq), e.Kind == watcher.EntryVerdicts:
		return ""
	case delivery != nil && delivery.FailureReason != "":
		return "A notification to " + delivery.Channel + " failed."
	case delivery != nil && delivery.Audience == actions.AudiencePage:
		return describeDeliveryToPager(*delivery, entries)
	case delivery != nil, e.NoteTopic == watcher.NoteTopicAutoRollbackRescheduled && e.Text == "":
		return ""
	case e.Control != nil && e.Text == e.Control.Text:
		return w.describeEndOfControl(e.Control.Run)
	case e.RollbackResult != nil && w.RulingOrEmpty().FallbackExecutorName != "":
		e.FallbackExecutorName = w.Ruling.FallbackExecutorName // entries of older versions lack it
	case e.RollbackDecision != nil && e.RollbackDecision.DecisionMethod == watcher.DecidedByVotes:
		return "The votes were enough to " + w.DescribeProposedAction() + "." // they are listed above it
	}
	return messages.DescribeEntry(e)
}

// describeDeliveryToPager doesn't call it a page if the message only ends what a pager may have open.
func describeDeliveryToPager(d watcher.NotificationDelivery, entries []watcher.Entry) string {
	i, isKnown := slices.BinarySearchFunc(entries, d.NotifiedEntrySeq, func(e watcher.Entry, seq uint64) int { return cmp.Compare(e.Seq, seq) })
	if isKnown && isAllClear(entries[i]) {
		return "An all-clear went to " + d.Channel + "."
	}
	return "People were paged through " + d.Channel + "."
}

func isAllClear(e watcher.Entry) bool {
	isOver := e.Kind == watcher.EntryRulingChanged && e.Ruling.DecidingRuleName == ""
	isSettled := slices.Contains([]watcher.WatchOutcome{watcher.OutcomePassed, watcher.OutcomeKeptByVotes, watcher.OutcomeSuperseded, watcher.OutcomeCancelled}, e.Outcome)
	return !e.HarmGoesOn && (isOver || isSettled || e.ServiceRecovered)
}

var identityTextsByMethod = map[authority.AuthMethod]string{
	authority.AuthClaimedLocalName: "name, on a trusted connection", authority.AuthSignature: "signature", authority.AuthBasic: "password",
	authority.AuthOIDC: "login", authority.AuthSignedLink: "personal link", authority.AuthSlack: "Slack", authority.AuthPagerDuty: "PagerDuty",
}

// describeAuthority says what gave Bakewatch or a person the right to it.
func (w *shownWatch) describeAuthority(e watcher.Entry) string {
	if e.Kind == watcher.EntryVoted && e.Vote != nil {
		return "Identified by " + cmp.Or(identityTextsByMethod[e.Vote.Proof.Method], string(e.Vote.Proof.Method)) + "."
	}
	if e.RollbackDecision != nil && e.RollbackDecision.DecisionMethod == watcher.DecidedWithRelease {
		return ""
	}
	if e.Ruling == nil || e.Ruling.DecidingRuleName == "" || e.Ruling.AuthorityIndex < 0 || w.Plan == nil {
		return ""
	}
	clause := e.Ruling.MatchedAuthority
	switch clause.Power {
	case rules.PowerAuto:
		return "The plan allows an automatic rollback."
	case rules.PowerVeto:
		return "The plan allows a rollback unless " + rules.JoinOr(slices.Sorted(maps.Keys(clause.RequiredVotesByGroup))) + " objects."
	case rules.PowerAsk:
		votes := messages.DescribeRequiredVotes(watcher.QuestionView{RequiredVotesByGroup: clause.RequiredVotesByGroup})
		return "The plan requires " + votes + "."
	default:
		return "The plan allows only a notification."
	}
}

// listReasoning has only the cause for a watch of an older version of Bakewatch.
func (w *shownWatch) listReasoning() []messages.ReasoningLine {
	why := cmp.Or(w.Reasoning, &rules.Reasoning{Blame: w.RulingOrEmpty().BreachAttribution().String()})
	return slices.DeleteFunc(messages.ListReasoning(why), func(l messages.ReasoningLine) bool { return l.Answer == "" })
}
