// Package logs finds out which error is new when a watch is in trouble. It runs beside the loop: the loop tells it what
// happens and never waits for it, and what it finds stays in memory, out of the journal. Start reading at Job.Run.
package logs

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/logsource"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	tickInterval = time.Second
	// maxReadsPerSource at a time spare a store in a mass breach, and one that hangs holds up no other.
	maxReadsPerSource = 4
	// maxEndedWatches keep their findings.
	maxEndedWatches = 1000
	// suspiciousEValue is reached by at most one healthy version in ten, and well before a breach.
	suspiciousEValue = 10
)

// Job is safe for concurrent use. No method but Run waits for anything.
type Job struct {
	// Config returns the daemon's file that is in force, so that a reload can take back what it allowed.
	Config         func() *configs.DaemonConfig
	ListContainers func(rules.LaneID) []cluster.Container
	// FollowUp sends errors to a channel whose message about the breach had to go without them.
	FollowUp func(ctx context.Context, lane rules.LaneID, watch uint64, channel string, m actions.Message)
	Now      func() time.Time
	Log      *slog.Logger

	mu      sync.Mutex
	records map[uint64]*record // by watch
	open    map[rules.LaneID]*record
	reads   map[string]int // running, by source
	wake    chan struct{}  // nil unless it runs
}

// ObserveEntry is for loop.Config.OnEntry.
func (j *Job) ObserveEntry(lane *watcher.Lane, e watcher.Entry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	w := lane.OpenWatch
	if r := j.open[lane.ID]; r != nil && (w == nil || w.Seq != r.watch) {
		r.endedAt = j.Now()
		delete(j.open, lane.ID)
	}
	if r := j.track(w); r != nil && w.IsBreached() && ReportsBreach(e) {
		r.noteBreach(j.Now())
		j.wakeUp()
	}
}

// ObserveRound is for loop.Config.OnRound.
func (j *Job) ObserveRound(w *watcher.Watch, evaluations []rules.Evaluation) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if r := j.track(w); r != nil && slices.ContainsFunc(evaluations, isSuspicious) {
		r.noteTrouble(j.Now())
		r.isBreached = r.isBreached || w.IsBreached() // after a restart, no entry says so
		j.wakeUp()
	}
}

// ReportsBreach says whether the message about an entry is one that errors belong in.
func ReportsBreach(e watcher.Entry) bool {
	isBreach := e.Ruling != nil && e.Ruling.DecidingRuleName != "" && !e.Ruling.IsForMissingData
	return isBreach && (e.Kind == watcher.EntryRulingChanged || e.Kind == watcher.EntryRollbackDecided) ||
		e.Kind == watcher.EntryRemindedOrEscalated || e.NoteTopic == watcher.NoteTopicGraveHarm
}

func isSuspicious(e rules.Evaluation) bool {
	isRising := e.SequentialTest != nil && e.SequentialTest.EValue >= suspiciousEValue
	isOverLimit := e.BadEvents > 0 && e.MeasuredValue != nil && e.Limit != nil && *e.MeasuredValue > *e.Limit
	return e.Verdict == rules.VerdictBreached || isRising || isOverLimit
}

// track returns nil if the watch's logs aren't read. After a rollback its rules judge another version, and a flag has no
// logs of its own.
func (j *Job) track(w *watcher.Watch) *record {
	if w == nil || w.Plan == nil || w.RollbackResult != nil || w.Deployment.LaneID().FeatureFlag != "" {
		return nil
	}
	if r := j.records[w.Seq]; r != nil {
		r.target.Label = labelOf(w) // the metrics may tell it late
		return r
	}
	source := j.Config().FindLogSource(*w.Plan, w.Deployment.Environment)
	if source == nil {
		return nil
	}
	if j.records == nil {
		j.records, j.open = map[uint64]*record{}, map[rules.LaneID]*record{}
	}
	r := newRecord(w, source)
	j.records[w.Seq], j.open[r.target.Lane] = r, r
	j.wakeUp()
	return r
}

func (j *Job) wakeUp() {
	select {
	case j.wake <- struct{}{}:
	default:
	}
}

// Run reads logs and sends follow-ups until ctx ends. It then forgets everything.
func (j *Job) Run(ctx context.Context) error {
	wake := make(chan struct{}, 1)
	j.mu.Lock()
	j.wake, j.reads = wake, map[string]int{}
	j.mu.Unlock()
	var tasks sync.WaitGroup
	defer j.forgetAll()
	defer tasks.Wait()
	for ticks := time.Tick(tickInterval); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
			j.forgetExpired()
			j.lookForCrashes()
		case <-wake:
		}
		j.startDueTasks(ctx, &tasks)
	}
}

func (j *Job) forgetAll() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.records, j.open, j.wake = nil, nil, nil
}

func (j *Job) listRecords() []*record {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.SortedFunc(maps.Values(j.records), func(a, b *record) int { return cmp.Compare(b.watch, a.watch) })
}

// forgetExpired also applies a reload. It takes the lock for one watch at a time, because the loop needs it too.
func (j *Job) forgetExpired() {
	config, now, ended := j.Config(), j.Now(), 0
	for _, r := range j.listRecords() {
		j.mu.Lock()
		source := config.FindLogSource(*r.plan, r.target.Lane.Environment)
		if !r.endedAt.IsZero() {
			ended++
		}
		isSurplus := !r.endedAt.IsZero() && ended > maxEndedWatches
		if source == nil || source.Name != r.source.Name || isSurplus || r.isObsolete(now) {
			delete(j.records, r.watch)
			if j.open[r.target.Lane] == r {
				delete(j.open, r.target.Lane)
			}
		} else {
			r.source = source
			r.dropExpired(now)
		}
		j.mu.Unlock()
	}
}

// lookForCrashes doesn't wait for a rule to notice them, because the rollback that follows deletes the pods.
func (j *Job) lookForCrashes() {
	for _, r := range j.listRecords() {
		j.mu.Lock()
		isWanted, source, target := r.awaitsCrash(), r.source, r.target
		j.mu.Unlock()
		if !isWanted {
			continue
		}
		if _, hasCrashed := j.newPods(source).FindCrashed(target); hasCrashed {
			j.mu.Lock()
			r.noteCrash(j.Now())
			j.mu.Unlock()
		}
	}
}

func (j *Job) newPods(source *configs.LogSource) logsource.Pods {
	return logsource.Pods{Config: source, ListContainers: func(t logsource.Target) []cluster.Container { return j.ListContainers(t.Lane) }}
}

func (j *Job) startDueTasks(ctx context.Context, tasks *sync.WaitGroup) {
	j.mu.Lock()
	defer j.mu.Unlock()
	now := j.Now()
	var due []*record
	for _, r := range j.records {
		if r.isDue(now) {
			due = append(due, r)
		}
		lane := r.target.Lane
		for channel, m := range r.takeFollowUps(now) {
			tasks.Go(func() { j.FollowUp(ctx, lane, r.watch, channel, m) })
		}
	}
	slices.SortFunc(due, func(a, b *record) int { return cmp.Or(cmp.Compare(a.rank(now), b.rank(now)), a.dueAt.Compare(b.dueAt)) })
	for _, r := range due {
		if name := r.source.Name; j.reads[name] < maxReadsPerSource {
			j.reads[name]++
			read := r.startRead(now)
			tasks.Go(func() { j.runRead(ctx, r, read) })
		}
	}
}

func (j *Job) runRead(ctx context.Context, r *record, read *reading) {
	err := read.run(ctx, j.newPods(read.source))
	_, hasNoLog := errors.AsType[logsource.NotStartedError](err)
	if err != nil && !hasNoLog && ctx.Err() == nil {
		j.Log.Warn("reading logs failed", "logs", read.source.Name, "watch", r.watch, "err", err)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.reads[read.source.Name]--
	r.finishRead(read, j.Now())
	j.wakeUp()
}
