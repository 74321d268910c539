package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	maxProposalsPerLane      = 3 // a newer deployment withdraws the older ones
	proposalReminderInterval = 4 * time.Hour
	// maxProposalOutage outlasts a weekend. It ends the reminders about a server or an executor that is gone for good.
	maxProposalOutage = 72 * time.Hour
	// gitUndoCheckDuration outlasts the usual intervals of image automation.
	gitUndoCheckDuration = 2 * time.Hour
)

// Proposal is the part of a rollback that changes Git. It is in the ledger, because it may outlast its watch.
type Proposal struct {
	WatchSeq  uint64                 `json:"watch"`
	Intent    actions.RollbackIntent `json:"intent"`
	IntentSeq uint64                 `json:"intended"`
	Status    proposal.Status        `json:"status"`
	Since     time.Time              `json:"since"` // of Status
	NotedAt   time.Time              `json:"noted"`
}

// ProposalReport is the result of a proposal's step.
type ProposalReport struct {
	WatchSeq uint64
	Status   proposal.Status // ignored after an error
	Err      error
	Plan     *rules.Plan // names the channels if no watch is open
}

// IsFollowed reports whether Git must still be changed or observed.
func (p Proposal) IsFollowed(now time.Time) bool {
	return p.Status.State.IsUnderWay() || p.Status.State == proposal.Agreed && now.Sub(p.Since) < gitUndoCheckDuration
}

// NextProposalStep returns what one of the lane's proposals may do now.
func (l Lane) NextProposalStep(p Proposal, guards ActiveSafetyGuards) (actions.Grant, proposal.Request) {
	r, target := proposal.Request{Last: p.Status}, p.Intent.Subject.TargetVersion
	last, newest := l.newestWatch(p.Since), l.newestDeployedVersion()
	switch {
	case l.Ledger.wasWatchFalseAlarm(p.WatchSeq):
		r.Withdraw = "the rollback was reported as a false alarm"
	case newest == p.Intent.Subject.FromVersion && p.Status.State.IsUnderWay() && l.Ledger.isBelowRollbackFloor(target):
		r.Withdraw = l.describeLateMark()
	case newest == target, p.Status.State == proposal.Agreed && newest == p.Intent.Subject.FromVersion:
	case newest == p.Intent.Subject.FromVersion && l.isStillOnlyCure(p):
	case last.WatchSeq != p.WatchSeq, newest != p.Intent.Subject.FromVersion:
		r.Withdraw = newest + " was deployed in the meantime"
	}
	switch {
	case guards.DisarmedReason != "":
		r.NeedsPeople = "rollbacks are disarmed"
	case !l.Ledger.RestoredAt.IsZero() && p.IntentSeq < l.Ledger.DamagedEntrySeq:
		r.NeedsPeople = "Bakewatch was restored from a backup"
	case l.Ledger.LastKnownLiveVersion() != target && !l.OpenWatch.awaitsMergeOf(p.WatchSeq):
		r.NeedsPeople = target + " isn't known to be live"
	}
	grant, _ := actions.NewGrant(p.Intent, p.IntentSeq) // the zero grant permits nothing
	return grant, r
}

// newProposalNote tells people what has changed in Git, and reminds them of what waits.
func (l Lane) newProposalNote(in LaneInput) (Entry, bool) {
	if in.Proposal == nil {
		return Entry{}, false
	}
	p, isKnown := l.Ledger.findProposal(in.Proposal.WatchSeq)
	status := p.statusAfter(*in.Proposal, in.Now)
	isReminderDue := status.State.IsUnderWay() && in.Now.Sub(p.NotedAt) >= proposalReminderInterval
	if !isKnown || !p.IsFollowed(in.Now) || status == p.Status && !isReminderDue {
		return Entry{}, false
	}
	e := Entry{Kind: EntryNoted, NoteTopic: NoteTopicGit, Proposal: &status, NotedEndedWatchSeq: p.WatchSeq, Text: describeProposal(status)}
	if l.OpenWatch == nil {
		e.Plan = in.Proposal.Plan
	}
	return e, true
}

// statusAfter keeps the first of several errors, so that people hear of an outage once.
func (p Proposal) statusAfter(r ProposalReport, now time.Time) proposal.Status {
	s := p.Status
	if r.Err == nil {
		return r.Status
	}
	cause := strings.TrimSuffix(actions.TruncateText(actions.ToPrintableSingleLine(r.Err.Error()), 1000), ".")
	switch {
	case !s.State.IsUnderWay():
	case s.State == proposal.Pending && actions.ClassifyError(r.Err) == actions.ErrorClassPermanent, s.Problem != "" && now.Sub(p.Since) >= maxProposalOutage:
		s.State, s.Problem = proposal.Failed, ""
		s.Text = fmt.Sprintf("Bakewatch can't take Git back to %s. Change it yourself. Cause: %s.", p.Intent.Subject.TargetVersion, cause)
	default:
		s.Problem = cmp.Or(s.Problem, cause)
	}
	return s
}

func describeProposal(s proposal.Status) string {
	switch {
	case s.Problem == "":
		return s.Text
	case s.State == proposal.Open:
		return fmt.Sprintf("Bakewatch can't check or close its pull request, and keeps trying. It is at %s and may still be open. Cause: %s.", s.URL, s.Problem)
	}
	return fmt.Sprintf("Git may still name the version that was rolled back. Bakewatch keeps trying. Cause: %s.", s.Problem)
}

// DescribeProposal says where Git stands after the watch's rollback, if it changes Git.
func (l Ledger) DescribeProposal(watchSeq uint64) (text, openPullRequest string) {
	p, _ := l.findProposal(watchSeq)
	if p.Status.State == proposal.Open && l.wasWatchFalseAlarm(watchSeq) {
		p.Status.Text = "Bakewatch is closing " + p.Status.URL
	} else if p.Status.State == proposal.Open {
		openPullRequest = p.Status.URL
	}
	return describeProposal(p.Status), openPullRequest
}

func (l Ledger) findProposal(watchSeq uint64) (Proposal, bool) {
	if i := slices.IndexFunc(l.Proposals, func(p Proposal) bool { return p.WatchSeq == watchSeq }); i >= 0 {
		return l.Proposals[i], true
	}
	return Proposal{}, false
}

// withProposalOf begins the proposal of a watch, unless it has one.
func (l Ledger) withProposalOf(w *Watch, status proposal.Status, at time.Time) Ledger {
	if _, isKnown := l.findProposal(w.Seq); !isKnown {
		l.Proposals = append(slices.Clip(l.Proposals), Proposal{w.Seq, *w.RollbackIntent, w.RollbackIntentSeq, status, at, at})
		l.Proposals = l.Proposals[max(0, len(l.Proposals)-maxProposalsPerLane):]
	}
	return l
}

// applyProposalToLane applies a note about Git, or the end of a rollback.
func applyProposalToLane(l *Lane, e Entry) {
	switch w := l.OpenWatch; {
	case e.NoteTopic == NoteTopicGit && e.Proposal != nil:
		l.Ledger.Proposals = slices.Clone(l.Ledger.Proposals)
		for i := range l.Ledger.Proposals {
			if p := &l.Ledger.Proposals[i]; p.WatchSeq == e.NotedEndedWatchSeq {
				if p.NotedAt = e.At; p.Status != *e.Proposal {
					p.Status, p.Since = *e.Proposal, e.At
				}
			}
		}
	case w == nil || w.RollbackIntent == nil:
	case e.Proposal != nil:
		l.Ledger = l.Ledger.withProposalOf(w, *e.Proposal, e.At)
	case e.RollbackResult == nil:
	case w.RollbackIntent.Then != nil:
		l.Ledger = l.Ledger.withProposalOf(w, proposal.Status{State: proposal.Pending}, e.At)
	case e.RollbackResult.Proposal.State != "":
		l.Ledger = l.Ledger.withProposalOf(w, e.RollbackResult.Proposal, e.At)
		newOpenWatchApplier(l.Ledger.dropWaitingOwnCommit)(l, e)
	}
}

// targetIfOwnCommit lets the deployment of Bakewatch's own commit count as the rollback, for tools that announce commits.
func (l Ledger) targetIfOwnCommit(version string) string {
	for _, p := range l.Proposals {
		if rules.IsSameVersion(version, p.Status.Commit) {
			return p.Intent.Subject.TargetVersion
		}
	}
	return version
}

// dropWaitingOwnCommit is for a tool that has announced the commit before Bakewatch has learned its name.
func (l Ledger) dropWaitingOwnCommit(w *Watch, _ Entry) {
	if e := w.WaitingDeploymentEntry; e != nil && w.isIntendedRollbackTarget(l.targetIfOwnCommit(e.Deployment.Version)) {
		if w.WaitingDeploymentEntry = nil; isFullyLiveStep(e.Deployment.Step) {
			w.TargetLiveEventID = e.Deployment.EventID
		}
	}
}

// isStillOnlyCure reports whether a controller has deployed the bad version again, which it does as long as Git names it.
func (l Lane) isStillOnlyCure(p Proposal) bool {
	last := l.LastWatched()
	hasSuccessor := slices.ContainsFunc(l.Ledger.Proposals, func(other Proposal) bool { return other.WatchSeq > p.WatchSeq })
	return last != nil && isByGitOps(last.Deployment) && !hasSuccessor
}
