package pagers

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// News is a message, and what it means for one pager.
type News struct {
	Message actions.Message
	// Key is the same for each try to deliver it.
	Key string
	// Seq is that of its entry; 0: it goes past the journal.
	Seq uint64
	// IsAddressed says that the pager is in its audience, and IsListed that the pager is one of its watch.
	IsAddressed, IsListed bool

	// problems name what it tells of, the main one first. Without any, it only goes on about an earlier one.
	problems    []string
	namespace   string
	isCandidate bool
	isOutage    bool // a rollback begins during a major one
	endsWatch   bool
	isAllWell   bool // a version has passed, or the service has recovered
}

// ReadNews takes the entries of a watch, and the message about the last one as the channel would get it.
func ReadNews(history []watcher.Entry, m actions.Message) News {
	e := history[len(history)-1]
	return News{
		Message: m, Seq: e.Seq, problems: listProblems(history, m), namespace: findNamespace(history),
		isCandidate: e.Kind == watcher.EntryCandidatePrepared,
		isOutage:    e.Kind == watcher.EntryRollbackDecided && isMajorOutage(history),
		endsWatch:   e.Kind == watcher.EntryWatchClosed,
		isAllWell:   m.Level == actions.LevelGood && (e.ServiceRecovered || e.Outcome == watcher.OutcomePassed),
	}
}

// ReadEarlierNews returns what a channel has confirmed about a watch, and all that ends something. It stands in for the
// book that an earlier release didn't keep.
func ReadEarlierNews(entries []watcher.Entry, channel string) (all []News) {
	audiences := map[uint64]actions.Audience{}
	for _, e := range entries {
		if d := e.NotificationDelivery; d != nil && d.Channel == channel && d.IsConfirmed() {
			audiences[d.NotifiedEntrySeq] = d.Audience
		}
	}
	if len(audiences) == 0 {
		return nil
	}
	for i, e := range entries {
		if e.Kind == watcher.EntryVerdicts {
			continue
		}
		if m, to := messages.BuildMessageAboutLastEntry(entries[:i+1]); len(to) > 0 {
			n := ReadNews(entries[:i+1], messages.AdaptToAudience(m, audiences[e.Seq], e))
			n.Key, n.IsAddressed = fmt.Sprintf("%d-%s", e.Seq, channel), slices.Contains(to, audiences[e.Seq])
			all = append(all, n)
		}
	}
	return all
}

// subject names the incident. Watches of a lane share one, so that a fix that passes can end what its predecessor left open.
func (n News) subject() string {
	switch m := n.Message; {
	case n.Seq == 0, m.Watch == "":
		return "problem " + cmp.Or(m.ProblemID, n.Key)
	case n.isCandidate:
		return "candidate " + m.Watch
	default:
		return "lane " + rules.LaneID{Service: m.Service, Environment: m.Environment, FeatureFlag: m.Flag}.String()
	}
}

func (n News) severity() paging.Severity {
	switch n.Message.Level {
	case actions.LevelUrgent:
		return paging.Critical
	case actions.LevelGood, actions.LevelInfo:
		return paging.Info
	default:
		return paging.Warning
	}
}

// The problems that several topics tell of.
const (
	slowRollback   = "the rollback is held up"
	failedRollback = "the rollback has failed"
)

// problemsByTopic has the notes that aren't a problem of their own. An empty one only goes on about the question.
var problemsByTopic = map[watcher.NoteTopic]string{
	watcher.NoteTopicQuestionUnanswered:       "",
	watcher.NoteTopicQuestionUndelivered:      "",
	watcher.NoteTopicBreachOverDuringQuestion: "",
	watcher.NoteTopicRollbackStalled:          slowRollback,
	watcher.NoteTopicRollbackStuck:            slowRollback,
	watcher.NoteTopicRollbackLate:             slowRollback,
	watcher.NoteTopicReleaseEnded:             failedRollback,
}

func hasChat(history []watcher.Entry) bool {
	plan := messages.PlanFromEntries(history)
	return plan != nil && len(plan.NotificationChannels.ChatChannels) > 0
}

// listProblems trusts that a page is news if the plan has a chat, which gets all else.
func listProblems(history []watcher.Entry, m actions.Message) []string {
	e := history[len(history)-1]
	problem, isListed := problemsByTopic[e.NoteTopic]
	isBreach := e.Kind == watcher.EntryRulingChanged && e.Ruling.DecidingRuleName != ""
	isNews := hasChat(history) && m.Audience == actions.AudiencePage && m.Level != actions.LevelInfo
	switch {
	case e.TellsOfControl && didControlFailToo(history): // it says more about the open page's problem
		problem = ""
	case isBreach && isComing(e.Ruling):
		problem = describeComingRollback(e.Ruling.DecidingRuleName)
	case isNews && (isBreach || e.Kind == watcher.EntryWatchClosed):
		problem = fmt.Sprint("entry ", e.Seq)
	case isBreach:
		problem = describeTask(e.Ruling)
	case e.NoteTopic == watcher.NoteTopicGraveHarm && len(e.Evaluations) > 0:
		return []string{m.Topic, describeComingRollback(e.Evaluations[0].RuleName)}
	case e.Reminder != nil && e.Reminder.Occasion == watcher.ReminderOnEscalation:
		problem = "ask " + e.Reminder.EscalatedToGroup
	case e.Kind == watcher.EntryRollbackEnded && m.Level == actions.LevelUrgent:
		problem = failedRollback
	case e.Kind == watcher.EntryWatchClosed:
		problem = ""
	case !isListed && e.Reminder == nil && m.Level != actions.LevelGood && m.Level != actions.LevelInfo:
		problem = m.Topic
	}
	if problem == "" {
		return nil
	}
	return []string{problem}
}

func didControlFailToo(history []watcher.Entry) bool {
	for _, e := range slices.Backward(history) {
		if e.Control != nil {
			return e.Control.Result == control.AsBad
		}
	}
	return false
}

// describeTask says what a ruling wants of people. Figures and reasons are no part of that.
func describeTask(r *authority.Ruling) string {
	switch {
	case hasCountdown(r):
		return "object about " + r.DecidingRuleName
	case r.Power == rules.PowerAsk:
		return "vote about " + r.DecidingRuleName
	}
	return "end the breach of " + r.DecidingRuleName
}

func hasCountdown(r *authority.Ruling) bool {
	return r.Power == rules.PowerVeto || r.Power == rules.PowerAsk && r.AnnouncedTimeoutAction() == rules.RollBackOnVoteTimeout
}

func isComing(r *authority.Ruling) bool {
	return !r.ExpectedAutoRollback.ExpectedAt.IsZero() && !hasCountdown(r)
}

// describeComingRollback needs no one. So the page about a major outage stands for it too.
func describeComingRollback(rule string) string { return "await the rollback for " + rule }

// isMajorOutage takes the entries up to a decision.
func isMajorOutage(history []watcher.Entry) bool {
	decision := history[len(history)-1]
	evaluations := decision.Evaluations // only after votes, whose ruling is older
	if len(evaluations) == 0 {
		evaluations = decision.Ruling.Evaluations
	}
	before := watcher.RebuildLane(decision.Lane, history[:len(history)-1]).OpenWatch
	wasTold := before != nil && before.HasGraveHarm()
	return wasTold || slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool { return e.GraveHarm != nil })
}

// findNamespace prefers the plan's label, so that an event can't route the alert to another team.
func findNamespace(history []watcher.Entry) string {
	var ofPlan, ofEvents string
	for _, e := range history {
		if e.Plan != nil {
			ofPlan = cmp.Or(ofPlan, e.Plan.Labels["namespace"])
		}
		if e.Deployment != nil {
			ofEvents = cmp.Or(ofEvents, e.Deployment.Labels["namespace"])
		}
	}
	return cmp.Or(ofPlan, ofEvents)
}
