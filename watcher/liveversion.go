package watcher

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// How long the executor must give the same answer before people are told. A rollout may end a moment after its
// announcement, and a pipeline may run its smoke tests before it announces.
const (
	lateRolloutGracePeriod      = 30 * time.Second
	lateAnnouncementGracePeriod = 2 * time.Minute
	minSameLiveVersionAnswers   = 3 // one answer may come from a cache, or from the last old instance
)

// LiveVersionCheck says what to ask a lane's executor, and what it should answer. An answer counts only as long as
// the lane's check stays the same.
type LiveVersionCheck struct {
	Subject         actions.RollbackSubject
	ExpectedVersion string
	LooksForUndo    bool // Subject.FromVersion was rolled back recently
}

// LiveVersionObservation is what the executor has answered to the lane's LiveVersionCheck.
type LiveVersionObservation struct {
	Plan            *rules.Plan   // names the executor, and the channels to tell
	Version         string        // of the last answer; empty: there was none
	IsFresh         bool          // false: the last query failed, so Version is older
	WasExpectedLive bool          // by an earlier answer, so another name is another version
	SameAnswerCount int           // in a row; failed queries don't count and don't interrupt
	SameAnswerFor   time.Duration // since the first of those
}

func (o *LiveVersionObservation) isSteadyFor(d time.Duration) bool {
	return o.IsFresh && o.SameAnswerCount >= minSameLiveVersionAnswers && o.SameAnswerFor >= d
}

// followsVersionOf reports whether the answer has replaced that watch's version for so long. It takes nil for both.
// One that is older than the watch was given while another version was expected.
func (o *LiveVersionObservation) followsVersionOf(w *Watch, d time.Duration, now time.Time) bool {
	return o != nil && w != nil && o.WasExpectedLive && o.isSteadyFor(d) && o.SameAnswerFor <= now.Sub(w.OpenedAt)
}

// LiveVersionMismatch says that another version is live than was announced.
type LiveVersionMismatch struct {
	LiveVersion     string `json:"live"`
	Text            string `json:"text"`    // full sentences
	AnnounceCommand string `json:"command"` // announces LiveVersion
}

// LiveVersionCheck returns false if no single version should be live now, as during a rollout or a rollback. Feature
// flags are switched as a matter of course, so they are checked only after a rollback.
func (l Lane) LiveVersionCheck(now time.Time) (LiveVersionCheck, bool) {
	w := l.OpenWatch
	if l.SuspendedReason != "" || l.Ledger.expectedVersion() == "" || w != nil && !w.expectsOneLiveVersion() && !w.HasRolloutFailed() {
		return LiveVersionCheck{}, false
	}
	last := l.newestWatch(now)
	check := LiveVersionCheck{ExpectedVersion: l.Ledger.expectedVersion(), LooksForUndo: l.looksForUndo(last, now), Subject: actions.RollbackSubject{
		Service: l.ID.Service, Environment: l.ID.Environment, FeatureFlag: l.ID.FeatureFlag, DeploymentStrategy: string(last.Strategy), Slot: last.Slot,
		FromVersion: last.Version, TargetVersion: l.Ledger.expectedVersion(), WatchID: fmt.Sprint(last.WatchSeq), KnownConfigurations: l.knownConfigurations(),
	}}
	return check, check.LooksForUndo || l.ID.FeatureFlag == ""
}

func (w *Watch) expectsOneLiveVersion() bool {
	if w.RollbackDecision != nil {
		return w.outcomeIfSupersededNow() == OutcomeRolledBack
	}
	// A canary that is announced without stages runs next to the old version while it bakes. A discovered version may be one.
	return !w.IsUnannounced && !w.onlyAsks() && !w.BakeStartedAt.IsZero() && (w.Deployment.Strategy != rules.StrategyCanary || w.Stage != nil)
}

// newestWatch returns the open watch as if it ended now, or the last one that ended, or the zero value.
func (l Lane) newestWatch(now time.Time) PastWatch {
	if w := l.OpenWatch; w != nil {
		return w.toPastWatch(now, w.outcomeIfSupersededNow(), "")
	}
	if last := l.Ledger.lastWatch(); last != nil {
		return *last
	}
	return PastWatch{}
}

// isEarlierVersionLiveInstead reports whether the rules may be judging the version that should have been replaced.
func (l Ledger) isEarlierVersionLiveInstead() bool {
	live := l.History().Disputed().Version
	return live != "" && (live == l.predecessor() || l.hasWatchedVersion(live))
}

// newLiveVersionNote tells people once when the executor's answer has changed for good.
func (l Lane) newLiveVersionNote(in LaneInput) (Entry, bool) {
	seen := in.LiveVersion
	if seen == nil || seen.Version == l.Ledger.LastKnownLiveVersion() || l.OpenWatch.HasRolloutFailed() || mayYetArrive(l, seen.Version, in.Now) {
		return Entry{}, false
	}
	check, isChecked := l.LiveVersionCheck(in.Now)
	last, gracePeriod := l.newestWatch(in.Now), lateRolloutGracePeriod
	e := Entry{Kind: EntryNoted, NoteTopic: NoteTopicLiveVersionDiffers}
	switch {
	case check.LooksForUndo && seen.Version == last.Version:
		e.NoteTopic, e.Text, gracePeriod = NoteTopicRollbackUndone, describeUndo(last, in.Now.Add(-seen.SameAnswerFor)), undoGracePeriod(seen.Plan)
	case l.ID.FeatureFlag != "":
		return Entry{}, false
	case seen.Version == check.ExpectedVersion:
		e.NoteTopic, e.Text = NoteTopicLiveVersionMatches, seen.Version+" is live now, as announced."
	case l.OpenWatch == nil && l.Ledger.isTargetOfLastUnconfirmedRollback(seen.Version):
		e.Text = seen.Version + " is live now, as the rollback intended. It isn't watched until you announce it."
	case l.OpenWatch == nil && l.DamageReason != "":
		e.Text, gracePeriod = seen.Version+" is live, but isn't watched. Its announcement may be in the damaged journal entry.", lateAnnouncementGracePeriod
	case seen.Version == l.Ledger.predecessor(), l.OpenWatch != nil && l.Ledger.predecessor() == "" && !check.LooksForUndo:
		e.Text = fmt.Sprintf("%s was announced, but %s is live. Check the rollout.", check.ExpectedVersion, seen.Version)
		if seen.Version != l.Ledger.predecessor() && !rules.LookLikeDifferentReleases(seen.Version, check.ExpectedVersion) {
			gracePeriod = lateAnnouncementGracePeriod // the metrics may still show that they are the same
		}
	default:
		e.Text, gracePeriod = l.Ledger.describeUnannouncedVersion(seen.Version), lateAnnouncementGracePeriod
	}
	if e.NoteTopic == NoteTopicLiveVersionDiffers {
		if last.Outcome == OutcomeRollbackFailed || last.Outcome == OutcomeRollbackResultUnknown {
			gracePeriod = 0 // people were asked to find out what is live
		}
		e.LiveMismatch = LiveVersionMismatch{LiveVersion: seen.Version, Text: e.Text, AnnounceCommand: AnnounceCommand(l.ID, seen.Version)}
		if l.Ledger.wasDiscovered(seen.Version) && !l.Ledger.hasWatchedVersion(seen.Version) {
			e.Text = "" // people were told
		}
	}
	if l.OpenWatch == nil {
		e.Plan, e.NotedEndedWatchSeq = seen.Plan, last.WatchSeq
	}
	return e, isChecked && seen.isSteadyFor(gracePeriod)
}

// AnnounceCommand returns the command line that announces a version.
func AnnounceCommand(lane rules.LaneID, version string) string {
	return fmt.Sprintf("bakewatch announce --service %s --environment %s --version %s", lane.Service, lane.Environment, version)
}

func (l Ledger) describeUnannouncedVersion(version string) string {
	switch {
	case slices.Contains(l.QuarantinedVersions, version):
		return version + " is live again, but that was never announced. It was rolled back here before, and isn't watched now."
	case l.hasWatchedVersion(version):
		return version + " is live again, but that was never announced. It isn't watched."
	}
	return version + " is live, but was never announced. It isn't watched."
}

// applyLiveVersionNoteToLane applies what a note says about the live version.
func applyLiveVersionNoteToLane(l *Lane, e Entry) {
	switch e.NoteTopic {
	case NoteTopicLiveVersionDiffers, NoteTopicLiveVersionMatches:
		l.Ledger = l.Ledger.withDispute(e.LiveMismatch, history.Executor, e.At)
	case NoteTopicTargetFound:
		applyFoundTarget(l, e)
	case NoteTopicControlFound:
		newOpenWatchApplier(applyFoundControl)(l, e)
	case NoteTopicVersionMatched:
		applyVersionMatch(l, e)
	case NoteTopicVersionDiscovered:
		l.Ledger = l.Ledger.withDiscovery(e.DiscoveredVersion, e.At)
	case NoteTopicRollbackUndone:
		l.Ledger = l.Ledger.withRollbackUndone(l.newestWatch(e.At), e.Text, e.At)
	default:
	}
}
