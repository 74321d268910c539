package statuses

import (
	"github.com/bakewatch/bakewatch/internal/commitstatus"
	"github.com/bakewatch/bakewatch/watcher"
)

// verdict has a fixed text, because repositories can be public.
type verdict struct {
	state       commitstatus.State
	description string
}

var (
	watching    = verdict{commitstatus.Pending, "Watching the deployment."}
	falseAlarm  = verdict{commitstatus.NoVerdict, "No verdict: the failure was reported as a false alarm."}
	notEnforced = verdict{commitstatus.Success, "Not enforced: the plan is in shadow mode."}
	undecided   = verdict{commitstatus.NoVerdict, "No verdict: Bakewatch can't tell whether it is healthy."}
)

var verdictsByOutcome = map[watcher.WatchOutcome]verdict{
	watcher.OutcomePassed:                {commitstatus.Success, "Passed."},
	watcher.OutcomeKeptByVotes:           {commitstatus.Success, "Kept by vote, although it didn't pass."}, // as in the pipelines' gates
	watcher.OutcomeRolledBack:            {commitstatus.Failure, "Rolled back."},
	watcher.OutcomeRollbackFailed:        {commitstatus.Failure, "The rollback failed."},
	watcher.OutcomeRollbackResultUnknown: {commitstatus.Failure, "The result of the rollback is unknown."},
	watcher.OutcomeBreachedButLeftLive:   {commitstatus.Failure, "Failed, and wasn't rolled back."},
	watcher.OutcomeUndecided:             undecided,
	watcher.OutcomeSuperseded:            {commitstatus.NoVerdict, "No verdict: another deployment replaced it."},
	watcher.OutcomeCancelled:             {commitstatus.NoVerdict, "No verdict: the deployment or its watch was cancelled."},
}
