package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/ownjob"
)

// The topics of notes about the pipeline that a rollback has started.
const (
	NoteTopicRollbackJob        NoteTopic = "rollback-job"         // the job, or one of its events
	NoteTopicRollbackJobUnclear NoteTopic = "rollback-job-unclear" // people should check that no release was missed
)

// maxJobEventDelay is how long after a job's end its tool may date an event.
const maxJobEventDelay = time.Minute

// RollbackJobReport is what the executor of a running rollback knows about its job.
type RollbackJobReport struct {
	IdempotencyKey string
	Job            actions.Job
}

// jobState is a watch's knowledge of its job. Events may come before the job is known, so it keeps those that wait.
type jobState struct {
	job          actions.Job
	waitingNotes []Entry
}

func (w *Watch) knownJob() jobState { return *cmp.Or(w.jobState, &jobState{}) }

// jobRun returns nil if the watch can't have started a job.
func (w *Watch) jobRun(now time.Time) *ownjob.Run {
	if w.RollbackIntent == nil || w.Deployment.FeatureFlag != "" {
		return nil
	}
	job, end := w.knownJob().job, w.RollbackEndedAt
	switch result := w.RollbackResult; {
	case result == nil:
		end = now
	case result.Status == actions.ResultFailed && job == actions.Job{}:
		return nil
	case result.Status == actions.ResultUnknown, job.IsDetached:
		end = end.Add(time.Duration(w.RollbackIntent.Timeout))
	}
	return &ownjob.Run{Job: job, From: w.RollbackIntendedAt.Add(-clockTolerance), Until: end.Add(maxJobEventDelay)}
}

func (p PastWatch) matchJob(d rules.Deployment, now time.Time) ownjob.Match {
	if p.RollbackJob == nil || d.Version == p.AttemptedRollbackTarget {
		return ownjob.Unrelated
	}
	match := ownjob.Rollback{Run: *p.RollbackJob, BadVersion: p.Version, BadCommit: p.Commit}.Match(d, now)
	if match != ownjob.Certain && (p.IsFalseAlarm || deployed.IsIrreversible(d) || d.EventID == p.EventID) {
		return ownjob.Unrelated
	}
	return match
}

// findRollbackOfEvent returns the watch whose job fits the event best.
func (l Lane) findRollbackOfEvent(d rules.Deployment, now time.Time) (found PastWatch, best ownjob.Match) {
	for _, p := range append(slices.Clip(l.Ledger.PastWatches), l.newestWatch(now)) {
		if match := p.matchJob(d, now); match >= best {
			found, best = p, match
		}
	}
	return found, best
}

// newJobEventEntry keeps an event of a rollback's job from counting as a release. Its entry has no kind if the
// event needs none.
func (l Lane) newJobEventEntry(in LaneInput) (e Entry, isOfJob bool) {
	d := l.withAnnouncedNames(in.DeploymentEvent.Deployment)
	p, match := l.findRollbackOfEvent(d, in.Now)
	w, target, newest := l.OpenWatch, p.AttemptedRollbackTarget, l.newestDeployedVersion()
	switch {
	case match < ownjob.Likely, match == ownjob.Likely && d.Version == newest && w != nil:
		return Entry{}, false
	case !isFullyLiveStep(d.Step), slices.Contains(l.RecentlyNotedEvents, toSeenDeploymentEvent(d)), l.newestWatch(in.Now).EventID == d.EventID:
		return Entry{}, true
	case match == ownjob.Likely:
		return newEventNote(NoteTopicRollbackJobUnclear, d, describeLikelyJobEvent(d)), true
	case w == nil && target != "" && in.DeploymentEvent.Plan != nil && l.Ledger.isTargetOfLastUnconfirmedRollback(target):
		d.Version, d.Step, d.Commit, d.Artifact, d.PreviousVersion = target, rules.DeploymentRolledBackToVersion, "", "", ""
		return l.newWatchOpenedEntry(d, in.DeploymentEvent.Plan, in), true
	case target != "" && newest != target && newest != p.Version && !l.isOutdatedEvent(d, in.Now):
		return newEventNote(NoteTopicRollbackJobUnclear, d, fmt.Sprintf("The rollback's job may have replaced %s with %s. Check which version is live.", newest, target)), true
	}
	return newEventNote(NoteTopicRollbackJob, d, fmt.Sprintf("The job that rolls back %s announced %s. That is no new deployment.", p.Version, d.Version)), true
}

func (l Lane) wasWatchOpenedByJob() bool {
	w := l.OpenWatch
	_, match := l.findRollbackOfEvent(rules.Deployment{Version: w.Deployment.PreviousVersion, Links: w.Deployment.Links}, w.Deployment.OccurredAt)
	return match == ownjob.Certain
}

func describeLikelyJobEvent(d rules.Deployment) string {
	return fmt.Sprintf("%s isn't watched, because its event seems to come from the rollback's own job. If you did deploy it: bakewatch announce --service %s --environment %s --version %[1]s --retry",
		d.Version, d.Service, d.Environment)
}

// newRollbackJobNote records the job while it runs, so that its events are recognized after a restart too.
func (l Lane) newRollbackJobNote(in LaneInput) (Entry, bool) {
	report := in.RollbackJob
	if report == nil || !l.IsRollbackUnfinished(report.IdempotencyKey) || l.OpenWatch.knownJob().job == report.Job {
		return Entry{}, false
	}
	e := Entry{Kind: EntryNoted, NoteTopic: NoteTopicRollbackJob, At: in.Now, RollbackJob: &report.Job, Text: "The rollback has started a job."}
	if name := cmp.Or(report.Job.Link, report.Job.ID); name != "" {
		e.Text = fmt.Sprintf("The rollback runs as job %s.", name)
	}
	after, waiting := *l.OpenWatch, l.OpenWatch.WaitingDeploymentEntry
	if applyNoteToJob(&after, e); waiting != nil && (after.WaitingDeploymentEntry == nil || after.WaitingDeploymentEntry.Deployment.Version != waiting.Deployment.Version) {
		e.NoteTopic, e.Text = NoteTopicRollbackJobUnclear, describeLikelyJobEvent(*waiting.Deployment)
	}
	return e, true
}

func applyNoteToJob(w *Watch, e Entry) {
	state := w.knownJob()
	switch {
	case e.NoteTopic == NoteTopicNewerDeploymentWaits:
		state.waitingNotes = appendAndKeepRecent(state.waitingNotes, e)
	case e.NoteTopic == NoteTopicNewerDeploymentCancelled:
		state.waitingNotes = nil
	case e.RollbackJob != nil:
		state.job = *e.RollbackJob
		w.jobState, w.WaitingDeploymentEntry = &state, nil
		for _, note := range state.waitingNotes {
			if w.toPastWatch(e.At, "", "").matchJob(*note.Deployment, note.At) < ownjob.Likely {
				storeWaitingDeployment(w, note)
			}
		}
	default:
		return
	}
	w.jobState = &state
}
