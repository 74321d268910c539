package watcher

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Entries that open and close watches carry all candidates of the lane, so these limits keep them small.
const (
	maxCandidatesPerLane = 8
	// maxCandidateDescriptionBytes is for all that senders control: the description, the evidence and the names.
	maxCandidateDescriptionBytes = 32 << 10
	// maxOtherCandidatesBytes is for all that an entry carries along. Beyond it, the oldest are dropped.
	maxOtherCandidatesBytes = 256 << 10
	// maxCandidateIdleTime is how long a candidate is carried after its last change.
	maxCandidateIdleTime = 30 * 24 * time.Hour
)

// FindCandidate returns the candidate with exactly this version.
func (l Lane) FindCandidate(version string) (Candidate, bool) {
	return findFirst(l.Candidates, func(c Candidate) bool { return c.Deployment.Version == version })
}

// CandidateName returns the spelling under which the version is prepared. If several candidates fit, a rejected one
// comes first, and otherwise the name stays as it is.
func (l Lane) CandidateName(version string) string {
	var names []string
	for _, c := range l.Candidates {
		switch {
		case l.ID.FeatureFlag != "" || !rules.IsSameVersion(c.Deployment.Version, version):
		case len(c.listRejectionsForNextBuild()) > 0:
			return c.Deployment.Version
		default:
			names = append(names, c.Deployment.Version)
		}
	}
	if len(names) != 1 {
		return version
	}
	return names[0]
}

func (c Candidate) listTestResults() (results []rules.TestResult) {
	for _, r := range c.TestResults {
		results = append(results, r.TestResult)
	}
	return results
}

func (c Candidate) isTooLarge() bool {
	return exceedsAsJSON([]any{c.Deployment, c.TestResults, c.BarredVoters}, maxCandidateDescriptionBytes)
}

func exceedsAsJSON(value any, maxBytes int) bool {
	text, err := json.Marshal(value)
	return err != nil || len(text) > maxBytes
}

// isSameJSON compares values as the journal has them.
func isSameJSON(a, b any) bool {
	x, errX := json.Marshal(a)
	y, errY := json.Marshal(b)
	return errX == nil && errY == nil && bytes.Equal(x, y)
}

// NumberedCandidate returns the entry's candidate, or nil. What the entry starts has the entry's own sequence as its
// number, which wasn't known when it was written.
func (e Entry) NumberedCandidate() *Candidate {
	if e.Candidate == nil {
		return nil
	}
	c := *e.Candidate
	if e.Kind == EntryCandidatePrepared { // an `opened` entry's sequence is the number of its watch
		c.Seq = cmp.Or(c.Seq, e.Seq)
	}
	c.Approvals, c.Answers = slices.Clone(c.Approvals), slices.Clone(c.Answers)
	for i := range c.Approvals {
		c.Approvals[i].QuestionSeq = cmp.Or(c.Approvals[i].QuestionSeq, e.Seq)
	}
	for i := range c.Answers {
		c.Answers[i].Seq = cmp.Or(c.Answers[i].Seq, e.Seq)
	}
	if e.NoteTopic == NoteTopicReleasePlanned {
		c.StakeholderNotice = &StakeholderNotice{Seq: e.Seq}
	}
	return &c
}

// applyCandidatesOfEntry is called for entries of every kind, after their own applier.
func (l *Lane) applyCandidatesOfEntry(e Entry) {
	if e.Kind == EntryWatchOpened || e.Kind == EntryWatchClosed {
		l.Candidates, l.refusedCandidateVotes = e.OtherCandidates, nil
	}
	if c := e.NumberedCandidate(); c != nil {
		l.storeCandidate(*c)
		if e.Kind == EntryWatchOpened || e.RenamedFrom != "" {
			newOpenWatchApplier(func(w *Watch, _ Entry) { w.Candidate = c })(l, e)
		}
	}
	if d := e.NotificationDelivery; d != nil {
		l.applyStakeholderNoticeDelivery(*d, e.At)
	}
}

// storeCandidate puts the candidate last. If there are too many, it drops the oldest that no one was asked about or
// has voted on, or else the oldest.
func (l *Lane) storeCandidate(c Candidate) {
	others := slices.DeleteFunc(slices.Clone(l.Candidates), func(old Candidate) bool { return old.Deployment.Version == c.Deployment.Version })
	if len(others) >= maxCandidatesPerLane {
		i := max(0, slices.IndexFunc(others, func(old Candidate) bool { return len(old.Approvals) == 0 && old.Override == nil }))
		others = slices.Delete(others, i, i+1)
	}
	l.Candidates = append(others, c)
}

func (l *Lane) applyStakeholderNoticeDelivery(d NotificationDelivery, at time.Time) {
	i := slices.IndexFunc(l.Candidates, func(c Candidate) bool {
		return c.StakeholderNotice != nil && c.StakeholderNotice.Seq == d.NotifiedEntrySeq && c.StakeholdersToldAt.IsZero()
	})
	if i < 0 {
		return
	}
	l.Candidates = slices.Clone(l.Candidates)
	if d.IsConfirmed() {
		l.Candidates[i].StakeholdersToldAt = at
	} else {
		l.Candidates[i].StakeholderNotice = &StakeholderNotice{Seq: d.NotifiedEntrySeq, FailedAt: at}
	}
}

// withCandidates adds the deployed version's candidate to an entry about its event. An entry from which the lane
// can be rebuilt gets the others too.
func (l Lane) withCandidates(e Entry) Entry {
	w := l.OpenWatch
	switch {
	case e.Kind == EntryWatchOpened:
		e.Candidate = l.candidateAfterEvent(*e.Deployment, *e.Plan, e.At)
		if c := e.Candidate; c != nil {
			e.Plan, e.Ledger = e.Plan.WithReportedLoadTest(c.listTestResults()), new(e.Ledger.withReportsOf(*c))
		}
	case e.Kind == EntryStepReported && w != nil && (e.RenamedFrom != "" || e.Deployment.Version == w.Deployment.Version && len(e.Deployment.Evidence) > 0):
		e.Candidate = l.candidateAfterEvent(*e.Deployment, *w.Plan, e.At)
		return e
	case e.Kind != EntryWatchClosed:
		return e
	}
	for _, c := range l.Candidates {
		isInEntry := e.Candidate != nil && e.Candidate.Deployment.Version == c.Deployment.Version
		isReplaced := e.Kind == EntryWatchOpened && rules.IsSameVersion(c.Deployment.Version, l.Ledger.expectedVersion())
		isRolledBack := w != nil && w.RollbackDecision != nil && rules.IsSameVersion(c.Deployment.Version, w.Deployment.Version)
		if !isInEntry && !isReplaced && !isRolledBack && e.At.Sub(c.ChangedAt) < maxCandidateIdleTime {
			e.OtherCandidates = append(e.OtherCandidates, c)
		}
	}
	for len(e.OtherCandidates) > 0 && exceedsAsJSON(e.OtherCandidates, maxOtherCandidatesBytes) {
		e.OtherCandidates = e.OtherCandidates[1:]
	}
	return e
}

// candidateAfterEvent returns nil if the version wasn't prepared and the event has no evidence. A deployment tool may spell
// the version differently. An event can't be refused, so what doesn't fit is left out: the entry has it anyway.
func (l Lane) candidateAfterEvent(d rules.Deployment, plan rules.Plan, now time.Time) *Candidate {
	known, isKnown := l.FindCandidate(l.CandidateName(d.Version))
	if !isKnown {
		known, isKnown = findFirst(l.Candidates, func(c Candidate) bool { return rules.IsSameVersion(c.Deployment.Version, d.Version) })
	}
	d.Evidence = slices.DeleteFunc(slices.Clone(d.Evidence), func(r rules.TestResult) bool { return l.checkResultIsNew(known, d, r) != nil })
	if !isKnown && len(d.Evidence) == 0 {
		return nil
	}
	p := Preparation{Deployment: d, SenderName: cmp.Or(d.ProvenSender, d.EventSource, d.DeployedBy)}
	c := known.WithPreparation(p, plan, now)
	if c.isTooLarge() {
		p.Deployment = rules.Deployment{
			Service: d.Service, Environment: d.Environment, Version: d.Version, Strategy: d.Strategy, FeatureFlag: d.FeatureFlag,
			Commit: d.Commit, Artifact: d.Artifact, DeployedBy: d.DeployedBy, Authors: d.Authors, Evidence: d.Evidence,
		}
		c = known.WithPreparation(p, plan, now)
	}
	if c.isTooLarge() { // leaving out a failure or a name would keep approvals that are void
		p.Deployment.Authors, p.Deployment.Evidence = nil, nil
		c = Candidate{Seq: known.Seq, Deployment: rules.Deployment{Version: known.Deployment.Version}}.WithPreparation(p, plan, now)
	}
	c.ChangedAt = now
	return &c
}
