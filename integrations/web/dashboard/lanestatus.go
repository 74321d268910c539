package dashboard

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

// urgency orders the lanes of a list.
type urgency int

const (
	urgencyAsks urgency = iota
	urgencyBroken
	urgencyDoubtful
	urgencyBaking
	urgencyAtRest
	urgencyNotDeployed
)

// laneStatus is how a lane is doing, in a few words.
type laneStatus struct {
	state
	Detail   string // continues the word
	Place    string // its environment, unless that is the one of the row
	WatchSeq uint64 // 0: no link

	urgency urgency
	isOpen  bool
}

var (
	statusNotDeployed = laneStatus{state: state{"quiet", "Not deployed yet"}, urgency: urgencyNotDeployed}
	statusNotWatched  = laneStatus{state: state{"quiet", "Not watched"}, urgency: urgencyAtRest}
)

// NeedsAttention is false for a release that is rolled back and has recovered.
func (s laneStatus) NeedsAttention() bool { return s.urgency <= urgencyDoubtful }

// IsBroken says that users may be affected now.
func (s laneStatus) IsBroken() bool { return s.urgency <= urgencyBroken }

func (s laneStatus) isNews() bool { return s.urgency < urgencyAtRest }

func (s *serviceList) describeLane(l *report.LaneHistory) laneStatus {
	present, newest := cmp.Or(s.present[l.ID], &watcher.LaneView{}), l.NewestRelease()
	if present.OpenWatch != nil {
		return describeOpenWatch(newShownWatch(*present.OpenWatch, s.now), newest)
	}
	status := describeLastRelease(l, s.now)
	if l.Ledger.History().Expected().IsUnwatched && status.Icon == "passed" {
		status = statusNotWatched
	}
	if _, isLeftBroken := s.problems[l.ID]; isLeftBroken {
		status.urgency = urgencyBroken
	} else if present.SuspendedReason+present.DamageReason+present.LiveMismatch.Text != "" {
		status.state, status.urgency = state{"waits", "In doubt"}, urgencyDoubtful
		status.Detail, status.WatchSeq = "", 0 // the service's page says why
	}
	return status
}

// describeOpenWatch takes the lane's newest release, which may be nil.
func describeOpenWatch(w *shownWatch, newest *report.Release) laneStatus {
	s := laneStatus{state: w.State, WatchSeq: w.WatchSeq, urgency: urgencyBaking, isOpen: true}
	if c := w.Countdown(); c != nil && c.Left > 0 {
		s.Detail = ", " + formatDuration(c.Left) + " left"
	}
	switch {
	case w.State == stateAsking, w.State == stateAwaitsMerge:
		s.Icon, s.urgency = "asked", urgencyAsks
	case w.State == stateBreached, w.State == stateWorse:
		s.Word, s.urgency = strings.TrimSuffix(cmp.Or(describeHarm(w.worstEvaluation()), s.Word), "."), urgencyBroken
		if newest != nil && newest.WatchSeq == w.WatchSeq && !newest.DetectedAt.IsZero() {
			s.Detail = ", for " + formatDuration(w.Now.Sub(newest.DetectedAt))
		}
	case compareWorstFirst(w.State, stateWorse) < 0:
		s.urgency = urgencyBroken
	case w.MayStillBreach():
		s.state = state{"worse", strings.TrimSuffix(cmp.Or(phrase.Symptom(w.Finding()), "Breached"), ".")}
		s.Detail, s.urgency = ", when last measured", urgencyBroken
	case w.State == stateBlind:
		s.urgency = urgencyDoubtful
	}
	return s
}

func describeHarm(e rules.Evaluation) string {
	if e.GraveHarm != nil && e.Verdict != rules.VerdictBreached {
		return phrase.Symptom(e.GraveHarm.Text)
	}
	return phrase.Symptom(phrase.NameQuery(e.Reason, e))
}

// describeLastRelease is also all that a standby knows about an open watch.
func describeLastRelease(l *report.LaneHistory, now time.Time) laneStatus {
	r := l.NewestRelease()
	if r == nil {
		return statusNotWatched
	}
	s := laneStatus{state: state{chooseReleaseIcon(r), r.State().Word}, WatchSeq: r.WatchSeq, urgency: urgencyAtRest, isOpen: r.Outcome == ""}
	switch {
	case !s.isOpen:
		s.Detail = describeAge(l.Ledger, r, now)
	case r.IsAsking():
		s.urgency = urgencyAsks
	case r.IsBreachedNow(), r.HasFailed():
		s.urgency = urgencyBroken
	default:
		s.urgency = urgencyBaking
	}
	return s
}

// describeAge continues the word for a release's outcome. If the time of that isn't known, it says that it gives the deployment's.
func describeAge(ledger watcher.Ledger, r *report.Release, now time.Time) string {
	if at := findOutcomeTime(ledger, r); !at.IsZero() {
		return " " + formatDuration(now.Sub(at)) + " ago"
	}
	return ", deployed " + formatDuration(now.Sub(r.DeployedAt)) + " ago"
}

// findOutcomeTime returns zero for an outcome that isn't the watch's own, such as a false alarm that was reported later.
func findOutcomeTime(ledger watcher.Ledger, r *report.Release) time.Time {
	seq := cmp.Or(r.ReopenedAsWatchSeq, r.WatchSeq)
	i := slices.IndexFunc(ledger.PastWatches, func(p watcher.PastWatch) bool { return p.WatchSeq == seq })
	if i < 0 {
		return time.Time{}
	}
	past := ledger.PastWatches[i]
	atEndOfWatch := report.Release{Outcome: past.Outcome}
	if atEndOfWatch.State() != r.State() {
		return time.Time{}
	}
	// A watch ends some minutes after its rollback, when the recovery has been checked.
	live := ledger.History().Expected()
	isTargetLive := past.Outcome == watcher.OutcomeRolledBack && live.Version == past.AttemptedRollbackTarget
	if isTargetLive && live.From.After(past.OpenedAt) && live.From.Before(past.ClosedAt) {
		return live.From
	}
	return past.ClosedAt
}

// badOutcome says in a word or two what a bad release would lead to.
type badOutcome struct {
	Word, Sentence string
	IsUnprotected  bool // nothing would take it back, not even after a question

	power rules.Power
}

var wordsByPower = map[rules.Power]string{
	rules.PowerNone: "May stay live", rules.PowerNotify: "Only alerts", rules.PowerAsk: "Asks", rules.PowerVeto: "Counts down", rules.PowerAuto: "Rolls back",
}

// newBadOutcome takes nil if there is no forecast, as on a standby.
func newBadOutcome(p *watcher.Protection) badOutcome {
	if p == nil {
		return badOutcome{Word: "Not known"}
	}
	o := badOutcome{Word: wordsByPower[p.Power], Sentence: "A bad release " + p.Outcome + ".", IsUnprotected: p.Power < rules.PowerAsk, power: p.Power}
	if p.DependsOn != "" {
		o.Sentence += " That depends on " + p.DependsOn + "."
	}
	return o
}
