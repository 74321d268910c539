package watcher

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/acceptance"
)

// An event about a deployment that the lane knows may say something new. That becomes a note of its own, before any
// entry for the event's step. So it counts alike in a step and in a repeat, and never opens, restarts or ends a watch.

// maxAmendedBytes limits a deployment as JSON. Beyond it, later events can only add the mark of irreversibility.
const maxAmendedBytes = 64 << 10

// newEntryForEvent returns the event's amendment first, and then what else the event means.
func (l Lane) newEntryForEvent(in LaneInput) (Entry, bool) {
	if in.DeploymentEvent == nil {
		return Entry{}, false
	}
	d := l.withAnnouncedNames(in.DeploymentEvent.Deployment)
	e, isNews := l.newEntryInResponseToDeploymentEvent(in)
	if !isNews {
		e = Entry{}
	}
	_, isOfJob := l.newJobEventEntry(in)
	switch w := l.OpenWatch; {
	case isOfJob:
		return e, isNews
	case e.IsCompanionEvent, e.RenamedFrom != "", !isNews && w.hasCompanion(d):
		d = onlyMarkOf(d)
		d.Version = w.Deployment.Version
	case l.isKnownCompanion(d):
		return e, isNews
	case l.isLateMark(d, in.Now):
		return l.newAmendmentNote(d, in, false)
	case isNews && !l.isAboutKnownDeployment(e, d):
		return e, true
	}
	isStep := e.Kind == EntryStepReported || e.NoteTopic == NoteTopicNewerDeploymentWaits
	if note, amends := l.newAmendmentNote(d, in, isStep); amends {
		return note, true
	}
	return e, isNews
}

func (w *Watch) hasCompanion(d rules.Deployment) bool {
	return w != nil && slices.ContainsFunc(w.CompanionEvents, func(c rules.Deployment) bool { return c.Version == d.Version })
}

// isAboutKnownDeployment takes the event's own entry. An event that begins a deployment amends none.
func (l Lane) isAboutKnownDeployment(e Entry, d rules.Deployment) bool {
	switch e.NoteTopic {
	case NoteTopicNewerDeploymentWaits:
		return l.OpenWatch.isWaiting(d.Version)
	case NoteTopicOutdatedEvent:
		return true
	default:
		return e.Kind == EntryStepReported || d.Step == rules.DeploymentCancelled
	}
}

func (w *Watch) isWaiting(version string) bool {
	return w != nil && w.WaitingDeploymentEntry != nil && w.WaitingDeploymentEntry.Deployment.Version == version
}

// findDeployment returns the version's, if the lane still has it whole.
func (l Lane) findDeployment(version string) (rules.Deployment, bool) {
	switch w := l.OpenWatch; {
	case w.isWaiting(version):
		return *w.WaitingDeploymentEntry.Deployment, true
	case w != nil && w.Deployment.Version == version:
		return w.Deployment, true
	case l.Ledger.Ended != nil && l.Ledger.Ended.Deployment.Version == version:
		return l.Ledger.Ended.Deployment, true
	}
	return rules.Deployment{}, false
}

// newAmendmentNote returns false if the event adds nothing, or only what its own step will bring.
func (l Lane) newAmendmentNote(event rules.Deployment, in LaneInput, isStep bool) (Entry, bool) {
	d := l.admitAmendment(event, in)
	known, _ := l.findDeployment(d.Version)
	if isStep {
		known = mergeDeploymentStep(known, d)
	}
	var contradictions []string
	for _, c := range l.listUntoldContradictions(d) {
		contradictions = append(contradictions, c.Text)
	}
	var e Entry
	switch {
	case l.addsMark(d):
		e = l.newMarkNote(d, in.Now)
	case len(contradictions) > 0:
		e = newEventNote(deployed.Contradicted, d, "The events about "+d.Version+" differ.")
	case known.Version != "" && !isSameJSON(known, amend(known, d)), !isStep && l.addsEvidence(d, in.Now):
		e = newEventNote(deployed.Amended, d, fmt.Sprintf("Event %s has added details to %s.", d.EventID, d.Version))
	default:
		return Entry{}, false
	}
	e.Text = strings.TrimSpace(e.Text + " " + strings.Join(contradictions, " "))
	e.FixedTarget = l.Ledger.targetFixedBy(d)
	if !isStep && l.addsEvidence(d, in.Now) {
		e.Candidate = l.candidateAfterEvent(d, *l.OpenWatch.Plan, in.Now)
	}
	if l.OpenWatch == nil {
		past, _ := l.Ledger.lastWatchOf(d.Version)
		e.NotedEndedWatchSeq = past.WatchSeq
		e.Plan = in.DeploymentEvent.Plan
	}
	return e, true
}

// admitAmendment leaves out what a later event must not change.
func (l Lane) admitAmendment(d rules.Deployment, in LaneInput) rules.Deployment {
	if d.Step == rules.DeploymentCancelled && !deployed.IsIrreversible(d) {
		d.IsReversible = nil // that is how a mark is taken back, so it contradicts none
	}
	known, isKnown := l.findDeployment(d.Version)
	w := l.OpenWatch
	isOfEarlierAttempt := w != nil && w.isEventOfEarlierDeployment(d) && l.Ledger.hasWatchedVersion(d.Version)
	if !isKnown || isOfEarlierAttempt || exceedsAsJSON(amend(known, d), maxAmendedBytes) {
		return onlyMarkOf(d)
	}
	d.Repairs = nil // what it has garbled takes nothing from what is known
	d.Labels = maps.Clone(d.Labels)
	delete(d.Labels, acceptance.Label) // once the metrics are in, that takes votes
	mayBeBystander := w == nil || strings.HasPrefix(d.DeployedBy, rules.FieldManagerPrefix)
	if mayBeBystander && known.DeployedBy != "" {
		d.DeployedBy = ""
	}
	if w != nil && l.openOrDisarmedQuestion(in) != nil { // who votes, on what terms and by which links is settled
		d.DeployedBy = ""
		d.Authors = nil
		d.Labels = nil
		d.Links = nil
	}
	return d
}

func onlyMarkOf(d rules.Deployment) rules.Deployment {
	return rules.Deployment{
		EventID: d.EventID, Service: d.Service, Environment: d.Environment, Version: d.Version, Step: d.Step, StageName: d.StageName, OccurredAt: d.OccurredAt,
		EventSource: d.EventSource, ProvenSender: d.ProvenSender, IsReversible: d.IsReversible, IsJob: d.IsJob,
	}
}

// amend adds the event's content, and what it knows of the way back.
func amend(known, event rules.Deployment) rules.Deployment {
	d := deployed.Merge(known, event)
	d.Slot = cmp.Or(d.Slot, event.Slot)
	d.IsJob = d.IsJob && event.IsJob
	d.FloatingVersions = listOr(d.FloatingVersions, event.FloatingVersions)
	if event.PreviousVersion != d.Version { // a tool that runs twice finds the version there
		d.PreviousVersion = cmp.Or(d.PreviousVersion, event.PreviousVersion)
	}
	if event.WasPreviousHealthy && event.PreviousVersion == d.PreviousVersion {
		d.WasPreviousHealthy = true
	}
	return d
}

// addsEvidence reports whether the event has the first result of a test of the watched build.
func (l Lane) addsEvidence(d rules.Deployment, now time.Time) bool {
	w := l.OpenWatch
	if len(d.Evidence) == 0 || w == nil || w.Deployment.Version != d.Version {
		return false
	}
	after := l.candidateAfterEvent(d, *w.Plan, now)
	if after == nil {
		return false
	}
	before, _ := l.FindCandidate(after.Deployment.Version)
	return before.IsSameBuild(d) && len(after.TestResults) > len(before.TestResults)
}

func (l Lane) listUntoldContradictions(d rules.Deployment) []deployed.Contradiction {
	known, _ := l.findDeployment(d.Version)
	return slices.DeleteFunc(deployed.FindContradictions(known, d), func(c deployed.Contradiction) bool {
		return slices.Contains(l.contradictedFields, c.Field)
	})
}

func applyAmendment(l *Lane, e Entry) {
	d := *e.Deployment
	for _, c := range l.listUntoldContradictions(d) {
		l.contradictedFields = append(slices.Clip(l.contradictedFields), c.Field)
	}
	if l.OpenWatch.isWaiting(d.Version) {
		newOpenWatchApplier(amendWaitingDeployment)(l, e)
		return
	}
	if l.isLateMark(d, e.At) { // or its next delivery would be a new deployment
		l.RecentlyNotedEvents = appendAndKeepRecent(l.RecentlyNotedEvents, toSeenDeploymentEvent(d))
		l.lateMarks = appendAndKeepRecent(l.lateMarks, lateMark{d.Version, e.At})
	}
	if l.addsMark(d) {
		l.Ledger = l.ledgerWithMark(d, e.At)
	}
	applyFixedTarget(l, e)
	if l.Ledger.Ended != nil {
		ended := *l.Ledger.Ended
		if ended.Deployment.Version == d.Version {
			ended.Deployment = amend(ended.Deployment, d)
		}
		ended.RollbackTarget = l.Ledger.markTargetIfBelowRollbackFloor(ended.RollbackTarget, ended.Deployment)
		l.Ledger.Ended = &ended
	}
	if l.OpenWatch != nil {
		w := *l.OpenWatch
		if w.Deployment.Version == d.Version {
			w.amend(d, l.Ledger)
		}
		w.RollbackTarget = l.Ledger.markTargetIfBelowRollbackFloor(w.RollbackTarget, w.Deployment)
		l.OpenWatch = &w
	}
}

func (w *Watch) amend(event rules.Deployment, ledger Ledger) {
	w.Deployment = amend(w.Deployment, event)
	w.Change = w.Change.With(event)
	if w.RollbackDecision != nil || w.reopens != nil || w.hasOpenOrPausedQuestion() {
		return
	}
	current := w.RollbackTarget
	chosen := ledger.rollbackTarget(w.Deployment, *w.Plan)
	isConfirmed := event.WasPreviousHealthy && chosen.Version == current.Version && chosen.DoubtReason == ""
	if current.Version == "" || isConfirmed || slices.Contains(w.Deployment.FloatingVersions, current.Version) {
		w.RollbackTarget = chosen
	}
}

// amendWaitingDeployment also amends the notes from which it is rebuilt once the rollback's job is known.
func amendWaitingDeployment(w *Watch, e Entry) {
	amended := func(note Entry) Entry {
		if note.Deployment.Version == e.Deployment.Version {
			note.Deployment = new(amend(*note.Deployment, *e.Deployment))
		}
		return note
	}
	state := jobState{job: w.knownJob().job}
	for _, note := range w.knownJob().waitingNotes {
		state.waitingNotes = append(state.waitingNotes, amended(note))
	}
	w.jobState = &state
	w.WaitingDeploymentEntry = new(amended(*w.WaitingDeploymentEntry))
}
