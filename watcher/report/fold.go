package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/release/describe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
	"github.com/bakewatch/bakewatch/watcher/internal/undo"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

func (l *LaneHistory) addEntry(e watcher.Entry) {
	before := *l.Lane
	l.applyToLane(e)
	l.lastEntryAt = e.At
	last := l.NewestRelease()
	if w := before.OpenWatch; w != nil && last != nil && last.WatchSeq != w.Seq {
		last = cmp.Or(l.findReopenedAs(w.Seq), last)
	}
	if last != nil && before.OpenWatch != nil {
		if e.RenamedFrom != "" && e.Deployment != nil {
			last.Version, last.EventID = e.Deployment.Version, e.Deployment.EventID
			last.Change.Artifact = cmp.Or(e.Deployment.Artifact, last.Change.Artifact) // the first may have been a sidecar's
		}
		last.applyEntry(e, before.OpenWatch)
		if p := before.OpenWatch.Plan; len(p.NotificationChannels.PagingChannels)+len(p.PagingChannelsByGroup) > 0 && messages.IsPage(before, e) {
			last.PageMessages++
		}
		wasHealthy := e.Outcome == watcher.OutcomeSuperseded && !last.HadTrouble() && l.Ledger.History().IsHealthy(last.Version) &&
			!slices.ContainsFunc(l.Ledger.PastWatches, func(p watcher.PastWatch) bool { return p.WatchSeq == before.OpenWatch.Seq && p.IsUnproven })
		switch {
		case e.Outcome == watcher.OutcomePassed && !last.hasFailedInShadow(), wasHealthy:
			l.recordRecovery(last.LiveAt)
		case e.ServiceRecovered:
			l.recordRecovery(e.At)
		}
	}
	isAmendment := deployed.IsAmendment(e.NoteTopic) && e.Deployment != nil
	if isAmendment {
		l.amendRelease(*e.Deployment)
	}
	back := l.returns.AddEntry(e)
	l.recordReturn(back, e.Deployment)
	reopened := l.findReleaseReopenedBy(e)
	switch w := l.OpenWatch; {
	case e.ReopensWatchSeq != 0 && e.Kind == watcher.EntryWatchClosed:
	case reopened != nil: // nothing was deployed
		reopened.ReopenedAsWatchSeq = e.Seq
	case w != nil && w.Seq == e.Seq:
		l.recordReplacement(last, w.Deployment)
		l.Releases = append(l.Releases, newRelease(w, before))
		l.NewestRelease().timesByHarm = e.TimesByHarm
	case e.NoteTopic == watcher.NoteTopicNoPlan && e.Deployment != nil && e.Deployment.Version != before.Ledger.History().Expected().Version:
		d := *e.Deployment
		d.OccurredAt = e.At
		if last != nil && last.Version == before.Ledger.History().Expected().Version {
			l.recordReplacement(last, d)
		}
	case (e.Kind == watcher.EntryStepReported || isAmendment) && w != nil && e.Deployment.Version == w.Deployment.Version && len(l.Releases) > 1:
		d := *e.Deployment // only a later step may say that it is a fix
		d.OccurredAt = last.DeployedAt
		l.recordReplacement(l.Releases[len(l.Releases)-2], d)
	case e.NoteTopic == watcher.NoteTopicRollbackUndone && last != nil:
		last.Outcome, last.RecoveredAt, last.MayBeDegradedLonger = watcher.OutcomeRollbackFailed, time.Time{}, true
		last.addDecision(e.At, e.Text)
	case e.NoteTopic == watcher.NoteTopicTroubleOver:
		l.recordRecovery(e.At)
	case e.NoteTopic == watcher.NoteTopicFalseAlarm:
		if r := cmp.Or(findByWatchSeq(l.Releases, e.NotedEndedWatchSeq), l.findReopenedAs(e.NotedEndedWatchSeq)); r != nil {
			r.WasMissed = false
			r.IsFalseAlarm, r.DegradedFor, r.MayBeDegradedLonger = true, 0, false
			r.addDecision(e.At, e.Text)
		}
	}
	l.applyLaterNote(e)
	if e.Candidate != nil {
		l.addCandidateEntry(e)
	}
	if r, w := l.NewestRelease(), l.OpenWatch; r != nil && w != nil && r.WatchSeq == w.Seq {
		r.Phase, r.DeployedAt, r.LiveAt, r.IsRollback = w.Phase(), cmp.Or(w.Deployment.OccurredAt, w.OpenedAt), w.BakeStartedAt, r.IsRollback || back.ID == w.Seq
		r.Change.DeployedBy, r.Change.Authors, r.Change.ReleaseName = w.Deployment.DeployedBy, w.Deployment.Authors, w.Deployment.Release
		r.PreviousVersion = w.Deployment.PreviousVersion
		r.Change.Commit = w.Change.Commit // as in its pages
		r.Change.SentBy = w.Deployment.ProvenSender
		if c := w.Candidate; c != nil {
			r.Change.Authors, r.Change.ReleaseName = listOr(r.Change.Authors, c.Deployment.Authors), cmp.Or(r.Change.ReleaseName, c.Deployment.Release)
		}
	}
}

// applyToLane keeps neither candidates nor evaluations, because reports read both from the entries.
func (l *LaneHistory) applyToLane(e watcher.Entry) {
	e.Evaluations = nil
	l.Lane = new(l.WithEntryApplied(e))
	l.Candidates = nil
}

func (l *LaneHistory) amendRelease(d rules.Deployment) {
	if r := findNewest(l.Releases, func(r *Release) bool { return r.Version == d.Version }); r != nil {
		r.Change.amend(d)
	}
}

// findReleaseReopenedBy returns nil if the entry reopens no watch, or one that the history has lost.
func (l *LaneHistory) findReleaseReopenedBy(e watcher.Entry) *Release {
	if e.Kind != watcher.EntryWatchOpened || e.ReopensWatchSeq == 0 {
		return nil
	}
	return findNewest(l.Releases, func(r *Release) bool { return r.Version == e.Deployment.Version })
}

func (l *LaneHistory) findReopenedAs(watch uint64) *Release {
	return findNewest(l.Releases, func(r *Release) bool { return watch != 0 && r.ReopenedAsWatchSeq == watch })
}

func newRelease(w *watcher.Watch, before watcher.Lane) *Release {
	d := w.Deployment
	r := &Release{
		WatchSeq: w.Seq, EventID: d.EventID, Lane: before.ID, Version: d.Version, PreviousVersion: d.PreviousVersion,
		Owner: w.Plan.Owner, Objective: w.Plan.Objective, IsRepeat: d.Version == before.Ledger.History().Expected().Version && !before.Ledger.History().Expected().IsUnwatched,
	}
	r.Change.addEvent(d)
	return r
}

// applyEntry applies an entry to the release of the watch that was open before it.
func (r *Release) applyEntry(e watcher.Entry, w *watcher.Watch) {
	for _, t := range []*time.Time{&r.DetectedAt, &r.DecidedAt, &r.degradedUntil} {
		if !t.IsZero() {
			*t = t.Add(e.ClockStep)
		}
	}
	r.countDegradedTime(e.At)
	if w.RollbackDecision == nil { // afterwards, rules evaluate the target
		r.applyEvaluations(e, *serving.AsIfEnforced(w.Plan))
	}
	r.applyToIncident(e, w)
	r.addDecision(e.At, describeDecision(e, w))
	if e.Kind == watcher.EntryRollbackDecided && w.Seq != r.WatchSeq {
		r.reopen(*e.Ruling)
	}
	switch {
	case e.Kind == watcher.EntryStepReported && e.Deployment.Version == r.Version:
		r.Change.addEvent(*e.Deployment)
	case e.Kind == watcher.EntryRollbackDecided && e.Ruling.FallbackExecutorName != "":
		r.setRemedy(RemedyFallback, "", e.At)
	case e.Kind == watcher.EntryRollbackDecided && r.Remedy == "" && e.Ruling.Release != nil && e.Ruling.Release.IsHealthy:
		r.WentBackWith = describe.Title(e.Ruling.Release)
	case e.Kind == watcher.EntryRollbackDecided:
		r.setRemedy(RemedyRollback, e.Ruling.RollbackTarget.Version, e.At)
	case e.NoteTopic == watcher.NoteTopicVersionKeptByVotes:
		r.KeptBy, r.DecidedAt = describeKeepVote(w.LastVote), cmp.Or(r.DecidedAt, e.At)
	case e.ServiceRecovered:
		r.dropTimeToConfirm(w.RollbackEndedAt, e.Evaluations)
		r.endBreach()
	case e.Kind == watcher.EntryRollbackVerification && e.Recovery == "" && r.doCountersShowEnd(e.Evaluations):
		r.endBreach()
	case e.Recovery.UnlessWorse(e.IsWorse) == serving.Unchanged:
		r.IsBlameInDoubt = !e.IsCleared
	case w.Seq != r.WatchSeq && w.RollbackDecision == nil: // it was reopened in vain, so its outcome stands
	case e.Kind == watcher.EntryWatchClosed, e.Kind == watcher.EntryWatchOpened:
		r.Phase, r.Outcome = watcher.PhaseClosed, cmp.Or(e.Outcome, watcher.OutcomeSuperseded)
	}
	if e.IsCleared {
		r.IsCleared, r.isDegraded = true, false
		r.DegradedFor, r.MayBeDegradedLonger = 0, false
	}
	r.correctDegradedTime()
}

// reopen is for a rollback that is decided after the release's watch has ended.
func (r *Release) reopen(ruling authority.Ruling) {
	isHealthyPart := ruling.Release != nil && ruling.Release.IsHealthy
	r.WasMissed = r.WasMissed || !r.HadTrouble() && !isHealthyPart
	r.Phase, r.Outcome = watcher.PhaseRollingBack, ""
}

func (r *Release) setRemedy(remedy Remedy, version string, at time.Time) {
	r.Remedy, r.RemedyVersion, r.DecidedAt = remedy, version, at
}

// recordReturn marks the releases that people rolled back. There is no event if the deployment tool gave up.
func (l *LaneHistory) recordReturn(back undo.Return, d *rules.Deployment) {
	for i, seq := range back.RolledBack {
		r := findByWatchSeq(l.Releases, seq)
		if r == nil || back.ByBakewatch || r.WentBackWith != "" || r.Remedy != "" && r.Remedy != RemedyFix {
			continue
		}
		if d != nil {
			r.addReplacement(back.At, d.DeployedBy, " went back to "+back.To+".")
		}
		if r.Remedy == "" { // otherwise people had decided when they tried a fix
			r.DecidedAt = back.At
		}
		r.Remedy, r.RemedyVersion, r.repeatsFailure = RemedyRevert, back.To, r.IsRepeat && i < len(back.RolledBack)-1
	}
}

// recordReplacement records which earlier releases a deployment fixes. The replaced one may be nil.
func (l *LaneHistory) recordReplacement(replaced *Release, d rules.Deployment) {
	fix := func(r *Release, text string) {
		if r != nil && r.Version != d.Version && r.Remedy == "" {
			r.setRemedy(RemedyFix, d.Version, d.OccurredAt)
			r.addReplacement(d.OccurredAt, d.DeployedBy, text)
		}
	}
	if version := d.Labels[target.FixesLabel]; version != "" {
		fix(findNewest(l.Releases, func(r *Release) bool { return r.Version == version }), " deployed "+d.Version+" to fix it.")
	}
	if replaced != nil && replaced.breachedRule != "" && replaced.KeptBy == "" && !replaced.IsFalseAlarm && replaced.Outcome != watcher.OutcomeCancelled {
		fix(replaced, " replaced it with "+d.Version+".")
	}
}

func (r *Release) addReplacement(at time.Time, by, text string) {
	r.MayBeDegradedLonger = r.MayBeDegradedLonger || r.Symptom == ""
	r.addDecision(at, cmp.Or(by, "The deployment tool")+text)
}

// recordRecovery ends the failures before a time at which the service is known to be healthy.
func (l *LaneHistory) recordRecovery(at time.Time) {
	const maxReleasesUntilRecovery = 100
	for _, r := range l.Releases[max(0, len(l.Releases)-maxReleasesUntilRecovery):] {
		// These versions were gone long before, so the next release says nothing about when the service recovered.
		wasRemoved := r.Outcome == watcher.OutcomeRolledBack || r.Outcome == watcher.OutcomeCancelled
		if r.HasFailed() && r.RecoveredAt.IsZero() && !wasRemoved {
			r.RecoveredAt = at
		}
	}
}
