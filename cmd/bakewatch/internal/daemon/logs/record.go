package logs

import (
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/logsource"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/logpattern"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	// troubleSpan is how long reading goes on after the last sign, because stores show lines late.
	troubleSpan = time.Minute
	// The pause between reads doubles from minPause to maxPause.
	minPause = 2 * time.Second
	maxPause = 2 * time.Minute
	// maxEarlyReads of old pods allow for a cluster that isn't listed yet.
	maxEarlyReads = 3
)

// record is what is known about one watch. The job's lock guards it.
type record struct {
	watch   uint64
	plan    *rules.Plan
	source  *configs.LogSource
	target  logsource.Target
	endedAt time.Time // zero while the watch is open

	schedule
	past       past
	finding    logpattern.Finding
	linesSince time.Time // when the oldest of its whole lines was read
	channels   map[string]*channelState
}

// schedule says when a watch's logs are read.
type schedule struct {
	troubleUntil, dueAt time.Time
	pause               time.Duration
	earlyReadsLeft      int
	isReading           bool
	isBreached          bool
	hasCrashed          bool
}

func newRecord(w *watcher.Watch, source *configs.LogSource) *record {
	target := logsource.Target{Lane: w.Deployment.LaneID(), Version: w.Deployment.Version, Label: labelOf(w), DeployedAt: w.OpenedAt}
	if at := w.Deployment.OccurredAt; !at.IsZero() && at.Before(w.OpenedAt) {
		target.DeployedAt = at
	}
	r := &record{watch: w.Seq, plan: w.Plan, source: source, target: target, schedule: schedule{pause: minPause}, channels: map[string]*channelState{}}
	if source.Kind == configs.LogsOfPods {
		r.earlyReadsLeft = maxEarlyReads
	}
	return r
}

func labelOf(w *watcher.Watch) string {
	label, _ := rules.SplitConfiguration(w.CurrentlyJudgedDeployment().Version)
	return label
}

func (s *schedule) noteTrouble(now time.Time) { s.troubleUntil = now.Add(troubleSpan) }

func (s *schedule) noteBreach(now time.Time) {
	s.isBreached = true
	s.hurry(now)
}

func (s *schedule) noteCrash(now time.Time) {
	s.hasCrashed = true
	s.hurry(now)
}

func (s *schedule) hurry(now time.Time) {
	s.noteTrouble(now)
	s.dueAt, s.pause = now, minPause
}

func (s *schedule) isInTrouble(now time.Time) bool { return now.Before(s.troubleUntil) }

func (s *schedule) isDue(now time.Time) bool {
	return !s.isReading && !now.Before(s.dueAt) && (s.isInTrouble(now) || s.earlyReadsLeft > 0)
}

// rank is lowest for what would be lost or missed first.
func (r *record) rank(now time.Time) int {
	switch {
	case r.hasCrashed && len(r.finding.Crashes) == 0:
		return 0
	case r.isBreached && r.finding.ReadAt.IsZero():
		return 1
	case !r.isInTrouble(now): // old pods
		return 2
	}
	return 3
}

func (r *record) awaitsCrash() bool {
	return r.source.Kind == configs.LogsOfPods && r.endedAt.IsZero() && !r.hasCrashed
}

func (r *record) startRead(now time.Time) *reading {
	r.isReading, r.dueAt = true, now.Add(r.pause)
	r.earlyReadsLeft = max(0, r.earlyReadsLeft-1)
	read := &reading{source: r.source, target: r.target, now: now, past: r.past, isOnlyPast: !r.isInTrouble(now), crashes: r.finding.Crashes}
	if !read.isOnlyPast {
		r.pause = min(2*r.pause, maxPause)
	}
	return read
}

// finishRead keeps errors that a later read no longer finds: the rollback may have deleted the pods.
func (r *record) finishRead(read *reading, now time.Time) {
	r.isReading, r.past = false, read.past
	if r.past.isKnown() {
		r.earlyReadsLeft = 0
	}
	if read.isOnlyPast {
		return
	}
	if len(r.finding.Crashes) == 0 && (len(read.crashes) > 0 || len(read.finding.Errors) > 0) {
		r.linesSince = now
	}
	if len(read.finding.Errors) > 0 || len(r.finding.Errors) == 0 {
		r.finding = read.finding
	}
	r.finding.Crashes = read.crashes
}

func (r *record) dropExpired(now time.Time) {
	if now.Sub(r.linesSince) >= time.Duration(r.source.KeepFor) && r.finding.HasWholeLines() {
		r.finding = r.finding.WithoutWholeLines()
	}
	if !r.endedAt.IsZero() && !r.isInTrouble(now) {
		r.past, r.earlyReadsLeft = past{}, 0
	}
}

// minTimeToKeep lets people see the patterns on the next morning, however soon whole lines expire.
const minTimeToKeep = 24 * time.Hour

func (r *record) isObsolete(now time.Time) bool {
	if r.endedAt.IsZero() || r.isInTrouble(now) {
		return false
	}
	return !r.isBreached && !r.hasCrashed || now.Sub(r.endedAt) >= max(minTimeToKeep, time.Duration(r.source.KeepFor))
}
