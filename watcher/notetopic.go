package watcher

// NoteTopic says what a `noted` entry is about. Each has a row in watcher/internal/topic.
type NoteTopic string

// The topics of notes.
const (
	NoteTopicNoPlan                   NoteTopic = "no-plan"         // a version went live without a plan
	NoteTopicOutdatedEvent            NoteTopic = "older-event"     // an event is older than the live version
	NoteTopicNewerDeploymentWaits     NoteTopic = "newer-waits"     // a version was deployed during a rollback
	NoteTopicNewerDeploymentCancelled NoteTopic = "newer-cancelled" // that version was cancelled during the rollback
	NoteTopicDeploymentFailed         NoteTopic = "deploy-failed"   // a tool reports a failure, but the watch goes on
	NoteTopicRollbackFloorLifted      NoteTopic = "floor-lifted"    // a cancelled version made no irreversible change
	NoteTopicMetricsLost              NoteTopic = "blind"           // no usable data for the plan's blind_for
	NoteTopicMetricsBack              NoteTopic = "sees-again"
	NoteTopicRolloutSlow              NoteTopic = "still-rolling"   // not finished after the plan's roll_out
	NoteTopicTrafficOnOtherVersions   NoteTopic = "no-traffic"      // the version gets no requests after its rollout
	NoteTopicTrafficStopped           NoteTopic = "traffic-stopped" // no version gets requests
	NoteTopicGraveHarm                NoteTopic = "grave-harm"      // see rules.GraveHarm
	NoteTopicGraveHarmOver            NoteTopic = "grave-harm-over"
	NoteTopicColdStart                NoteTopic = "cold-start"   // far more bad requests than usual are tolerated for now
	NoteTopicCannotJudge              NoteTopic = "cannot-judge" // a rule has no data that it can count
	NoteTopicTrafficArrived           NoteTopic = "traffic-arrived"
	NoteTopicClockStepped             NoteTopic = "clock-set"
	NoteTopicBakeExtended             NoteTopic = "extended"
	NoteTopicStagePassed              NoteTopic = "stage-passed"
	NoteTopicStageHeld                NoteTopic = "stage-held" // the stage's bake ended without a pass
	NoteTopicVersionKeptByVotes       NoteTopic = "kept"
	NoteTopicQuestionUnanswered       NoteTopic = "silence"
	NoteTopicQuestionUndelivered      NoteTopic = "unheard"   // no notification of the question was delivered
	NoteTopicLaneSuspendedAfterPanics NoteTopic = "set-aside" // after repeated panics
	NoteTopicVoteRefused              NoteTopic = "refused"
	NoteTopicBreachOverDuringQuestion NoteTopic = "healed"      // no rule is breached any more, but the question stays open
	NoteTopicAutoRollbackRescheduled  NoteTopic = "rescheduled" // the forecast of the current ruling has changed
	NoteTopicFalseAlarm               NoteTopic = "wrong"
)

// The topics of notes about what is live. Outside a watch, they carry the plan whose channels are told.
const (
	NoteTopicLiveVersionDiffers  NoteTopic = "live-differs"     // from the announced one
	NoteTopicLiveVersionMatches  NoteTopic = "live-matches"     // again
	NoteTopicVersionMatched      NoteTopic = "version-matched"  // to a label in the metrics
	NoteTopicVersionDiscovered   NoteTopic = "discovered"       // in the metrics, and not watched
	NoteTopicControlFound        NoteTopic = "control-found"    // in the metrics
	NoteTopicTargetFound         NoteTopic = "target-found"     // in the metrics, or by the executor
	NoteTopicRollbackUndone      NoteTopic = "rollback-undone"  // the bad version is back
	NoteTopicRollbackInterrupted NoteTopic = "still-running"    // after a restart or takeover
	NoteTopicRollbackStalled     NoteTopic = "rollback-stalled" // the target should be live by now
	NoteTopicRollbackStuck       NoteTopic = "rollback-stuck"   // the rollback, or the target's instances, can't start
	NoteTopicRollbackWaits       NoteTopic = "rollback-waits"   // for its pull request
	NoteTopicGit                 NoteTopic = "git"              // news of a Proposal
	NoteTopicRollbackLate        NoteTopic = "rollback-late"    // a call returned after another replica had ended the rollback
)

// The topics of notes in the lane that has decided about a release. They carry the plan whose channels are told.
const (
	NoteTopicReleaseEnded NoteTopic = "release-ended" // each part that went together has a result
	NoteTopicReleaseRest  NoteTopic = "release-rest"  // people were asked about the rest, or Text says why not
	NoteTopicRestUnknown  NoteTopic = "rest-unknown"  // the release's tool hasn't said what is left
)
