package loop

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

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

func (noopMetricsRecorder) ObserveTimeToDecision(time.Duration) {}

func (noopMetricsRecorder) ObserveTimeToFirstVerdict(time.Duration) {}

func (noopMetricsRecorder) CountEntry(watcher.Entry) {}

func (noopMetricsRecorder) CountFailedAppend(watcher.EntryKind) {}

func (noopMetricsRecorder) SetOpenWatches(int) {}

func (noopMetricsRecorder) ObserveTickAndMissedEvaluations(time.Duration, int) {}
