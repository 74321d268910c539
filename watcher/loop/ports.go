package loop

import (
	"context"
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// ErrJournalConflict means that another replica wrote to the lane first: read it again and retry.
var ErrJournalConflict = errors.New("journal: another replica wrote to this lane first")

// Journal is the append-only record of all lanes.
type Journal interface {
	// AppendIfLaneUnchanged writes the entry if e.Seq is still the lane's last sequence (0: the lane is
	// empty), and returns it with its own Seq and Hash. If it isn't, it returns ErrJournalConflict.
	// After any other error the entry may or may not be written. Before it reports a timeout, it reads
	// the lane to find out whether its write arrived.
	AppendIfLaneUnchanged(ctx context.Context, e watcher.Entry) (watcher.Entry, error)
	// ReadEntriesToRebuildLane returns a lane's entries in order, starting at its last `opened` or `closed`,
	// because both carry everything that the lane remembers. Without either it returns all.
	ReadEntriesToRebuildLane(ctx context.Context, lane rules.LaneID) ([]watcher.Entry, error)
	// LoadEntriesToRebuildEachLane calls fold for every lane, with the entries that ReadEntriesToRebuildLane returns.
	LoadEntriesToRebuildEachLane(ctx context.Context, fold func(rules.LaneID, []watcher.Entry) error) error
}

// WatchHistoryReader is optional for a Journal. With it, ShowWatch returns as many details of an ended
// watch as of an open one.
type WatchHistoryReader interface {
	// ReadWatch returns the entries of one watch, from its `opened` up to the sequence upTo.
	ReadWatch(ctx context.Context, lane rules.LaneID, watch, upTo uint64) ([]watcher.Entry, error)
}

// Sampler queries Prometheus. It returns a result or a *rules.QueryError for each query.
// Implementations insert placeholder values into the parsed query, never into its text.
type Sampler interface {
	// QueryInstant evaluates all queries at one instant, and returns the results in order.
	QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult
	// QueryRange evaluates all queries at from, from+step, … up to and including to:
	// result[i][j] is query i at the j-th instant.
	QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult
}

// RollbackRunner executes grants. Package actions implements it.
type RollbackRunner interface {
	// Run executes a grant whose intent this process has just written.
	Run(ctx context.Context, g actions.Grant) actions.RollbackResult
	// Resume finishes a grant that another process, or this one before a restart, may have
	// started.
	Resume(ctx context.Context, g actions.Grant) actions.RollbackResult
	// QueryLiveVersion asks the executor of a plan's rollback what is live.
	QueryLiveVersion(ctx context.Context, rollback rules.RollbackSpec, subject actions.RollbackSubject) (string, error)
}

// RollbackSwitch stores whether rollbacks are disarmed. An empty service means all services.
type RollbackSwitch interface {
	// DisarmServiceOrAll never shortens an earlier order, because that would be a way to arm.
	DisarmServiceOrAll(ctx context.Context, service, by, reason string, duration time.Duration) error
	ArmServiceOrAll(ctx context.Context, service, by string) error
}

// MetricsRecorder receives what the loop does, to count it.
type MetricsRecorder interface {
	CountEntry(e watcher.Entry)
	CountFailedAppend(kind watcher.EntryKind)
	// ObserveTimeToDecision is called for every decision, with the time since the deployment.
	ObserveTimeToDecision(after time.Duration)
	// ObserveTimeToFirstVerdict is called when any rule of a new watch is up to date, with the time since it opened.
	ObserveTimeToFirstVerdict(after time.Duration)
	// SetOpenWatches is called at every tick.
	SetOpenWatches(open int)
	// ObserveTickAndMissedEvaluations is called after every tick that evaluated rules. took is the loop's own time,
	// without queries. missed is 1 if any rule is late for a new instant: see MissedTicks.
	ObserveTickAndMissedEvaluations(took time.Duration, missed int)
}

type noopMetricsRecorder struct{}

func (noopMetricsRecorder) ObserveTimeToDecision(time.Duration)                {}
func (noopMetricsRecorder) ObserveTimeToFirstVerdict(time.Duration)            {}
func (noopMetricsRecorder) CountEntry(watcher.Entry)                           {}
func (noopMetricsRecorder) CountFailedAppend(watcher.EntryKind)                {}
func (noopMetricsRecorder) SetOpenWatches(int)                                 {}
func (noopMetricsRecorder) ObserveTickAndMissedEvaluations(time.Duration, int) {}
