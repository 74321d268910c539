package watcher

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/followup"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// The topics of notes about what was open when a watch ended.
const (
	NoteTopicTroubleOver NoteTopic = "trouble-over" // that a rollback hadn't ended
	NoteTopicTrafficHarm NoteTopic = "fails-with-traffic"
	noteTopicServedWell  NoteTopic = "served-well"
)

// FindMatterToFollowUp returns what is open about the lane's last watch.
func FindMatterToFollowUp(l *Lane, now time.Time) followup.Matter {
	last := l.Ledger.lastWatch()
	if l.OpenWatch != nil || last == nil || l.ID.FeatureFlag != "" || l.SuspendedReason != "" {
		return followup.None
	}
	age := now.Sub(last.ClosedAt)
	isBack := last.Outcome == OutcomeRolledBack && last.AttemptedRollbackTarget == l.Ledger.expectedVersion()
	wasUnjudged := last.Outcome == OutcomeUndecided && last.BreachedRuleName == "" && !last.Record.IsUnhealthy()
	switch {
	case age > followup.MaxAge:
	case isBack && last.Recovery != "" && !last.IsFollowedUp:
		return followup.Trouble
	case isBack && age < picture.Day: // discovery sees later returns
		return followup.Quarantine
	case (wasUnjudged || last.WasQuiet) && !last.IsFollowedUp && l.Ledger.Ended != nil && last.Version == l.Ledger.LastKnownLiveVersion():
		return followup.Traffic
	}
	return followup.None
}

// NewFollowUpQuestion says which times are healthy, and which had the trouble.
func NewFollowUpQuestion(l *Lane, plan *rules.Plan) target.Question {
	past := l.Ledger.PastWatches
	last := l.Ledger.lastWatch()
	deployedAt := past[slices.IndexFunc(past, last.continues)].startedAt()
	q := target.Question{
		Record:     target.Record{DeployedAt: cmp.Or(last.RolledBackAt, last.ClosedAt), At: last.ClosedAt},
		From:       last.ClosedAt,
		UsualUntil: rules.PeriodAroundDeployment(deployedAt).From,
		Accepted:   l.Ledger.acceptedLevels(rules.Deployment{Version: l.Ledger.expectedVersion(), OccurredAt: last.ClosedAt}, plan),
	}
	if restored, _ := l.Ledger.recordOf(tenure{version: last.AttemptedRollbackTarget}); restored.Last.IsOpen() {
		q.UsualUntil = restored.Last.From
	}
	return q
}

func newFollowUpNote(l Lane, in LaneInput) (Entry, bool) {
	r := in.FollowUp
	if r == nil || l.newestWatch(in.Now).WatchSeq != r.WatchSeq {
		return Entry{}, false
	}
	last, matter := l.newestWatch(in.Now), FindMatterToFollowUp(&l, in.Now)
	end, harm := r.DescribeEnd(last.Recovery, last.BreachedRuleName, l.Ledger.VersionLabels.labelOf(last.Version)), r.DescribeHarm()
	e := Entry{Kind: EntryNoted, NotedEndedWatchSeq: last.WatchSeq, Offer: &RollbackOffer{WatchSeq: last.WatchSeq, From: last.Version}}
	switch {
	case matter == followup.Trouble && end != "":
		e.NoteTopic, e.Text = NoteTopicTroubleOver, "The trouble has ended. "+end
		if l.Ledger.isSuspect(last.Version) && !last.IsCleared {
			e.Recovery = last.Recovery.UnlessWorse(last.IsWorse)
		}
	case matter == followup.Traffic && harm != "":
		in.PlanToReopen = r.Plan
		e.NoteTopic, e.Text, e.Offer = NoteTopicTrafficHarm, harm, new(l.OfferRollback(last, in))
	case matter == followup.Traffic && r.HasServedWell():
		return Entry{Kind: EntryNoted, NoteTopic: noteTopicServedWell, NotedEndedWatchSeq: last.WatchSeq, Text: last.Version + " has served its usual traffic without plain harm."}, true
	default:
		return Entry{}, false
	}
	e.Plan = planForJournal(*r.Plan, rules.Deployment{})
	return e, true
}

func applyFollowUp(l *Lane, e Entry) {
	if e.NoteTopic == NoteTopicTroubleOver || e.NoteTopic == NoteTopicTrafficHarm || e.NoteTopic == noteTopicServedWell {
		l.Ledger = l.Ledger.withLastWatch(func(p *PastWatch) { p.IsFollowedUp = true })
	}
}
