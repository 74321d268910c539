package watcher

import (
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/effect"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/controlduty"
	"github.com/bakewatch/bakewatch/watcher/internal/followup"
)

// LaneInput is what NextEntry decides on. At most one of DeploymentEvent, EvaluationRound, Vote, the
// requests, NotificationDelivery, RollbackResult, SeenVersions, ServedVersions, Discovery and Candidate is set;
// with none, only time has passed.
type LaneInput struct {
	Now                  time.Time
	DeploymentEvent      *DeploymentEventWithPlan
	EvaluationRound      *EvaluationRound
	Vote                 *authority.Vote
	KnownVoteRefusal     error // the vote doesn't count for this reason, whatever the question says
	CancelRequest        *PersonRequest
	RollbackRequest      *PersonRequest
	FalseAlarmReport     *PersonRequest
	Acceptance           *AcceptanceVote
	NotificationDelivery *NotificationDelivery
	RollbackJob          *RollbackJobReport
	RollbackResult       *actions.RollbackResult
	SeenVersions         []rules.SeenVersion // of the open watch's service, oldest first
	ServedVersions       []ServedVersion     // before the open watch's, the latest first
	Proposal             *ProposalReport
	Control              controlduty.Report
	Discovery            *Discovery
	Elsewhere            *ElsewhereNews
	Findings             *Findings
	Look                 *LookReport
	FollowUp             *followup.Report
	Candidate            *CandidateInput
	DamageClearance      *authority.Vote // a person has checked the lane after damage

	RollbackDelay actions.RollbackDelay   // of the running rollback; 0: none
	RollbackStall string                  // with actions.DelayStuck: why, in sentences
	LiveVersion   *LiveVersionObservation // alone, or with a round that verifies a rollback or judges a failed rollout
	// CurrentVersions are in the metrics now. They come with LiveVersion if that differs from a failed rollout's.
	CurrentVersions []rules.SeenVersion

	// IsLiveVersionAssumed is for a simulation, whose executor only repeats what was announced.
	IsLiveVersionAssumed bool

	ActiveSafetyGuards  ActiveSafetyGuards
	ClockStep           *ClockStep // nil: the clock never stepped
	OnCall              OnCallPeople
	LastEvaluations     []rules.Evaluation // of the open watch; nil before the first round
	Serving             serving.Now        // as of those
	HeldEvaluations     []rules.Evaluation // of a round that waits; only their grave harm counts
	JoinableQuestions   []JoinableQuestion // may be joined instead of asking again; the oldest first
	JoinedQuestionState JoinedQuestionState
	IsPageDue           bool // the page that the ruling joined is over, so it is made again; unset it after that
	IsGraveHarmPageDue  bool // likewise
	IsJournalBusy       bool // entries that no decision depends on can wait
	// SkipsRepeatedVerdicts leaves the room in the journal to verdicts that have changed.
	SkipsRepeatedVerdicts bool

	Release    *authority.ReleaseInput // with whatever can lead to a ruling; nil: it was released alone
	Follow     *release.Follow
	ReleaseEnd *release.End
	// PlanToReopen lets RollbackRequest or Follow take back the version of a watch that has ended.
	PlanToReopen *rules.Plan
	FormerName   *FormerName
	// RecalledWatch is put back into the ledger: see NoteTopicWatchRecalled.
	RecalledWatch *EndedWatch
}

// ExpectsReply reports whether a person or tool waits for the result of this input.
func (in LaneInput) ExpectsReply() bool {
	return in.DeploymentEvent != nil || in.Vote != nil || in.CancelRequest != nil || in.RollbackRequest != nil || in.FalseAlarmReport != nil || in.RollbackResult != nil || in.Candidate != nil ||
		in.Acceptance != nil
}

// DeploymentEventWithPlan is a deployment event with the plan that covers it, if any.
type DeploymentEventWithPlan struct {
	Deployment rules.Deployment
	Plan       *rules.Plan
	// PlanSuggestion says, without a plan, which one may be meant.
	PlanSuggestion string
	// NewName is set if the event goes to a former name of its service, where a watch is still open.
	NewName string
}

// EvaluationRound is the current evaluation of every rule of the open watch.
type EvaluationRound struct {
	WatchSeq                     uint64
	VerifiesRollback             bool // the rollback's target was evaluated, not the watched version
	Evaluations                  []rules.Evaluation
	HasEvaluationOfPreviousRound bool          // a query is still running, so one evaluation is from the round before
	CatchingUp                   bool          // an enforced rule still reads its baseline or evaluations that were missed
	Lateness                     time.Duration // how much longer than settle the rules wait for samples
	ConsecutiveHealthyRounds     int           // consecutive rounds without a breach
	MetricsLostSince             time.Time     // zero: Prometheus returns usable data
	MetricsLossPagedByWatchSeq   uint64        // a watch that has paged the same people about it; 0: none has
	WhyNoPass                    string        // a sentence, if the version must not pass whatever its rules say
	IsReleaseInQuestion          bool          // the release that has added the workload may yet go back, so its pass waits
	// RulesWantingControl is nil unless the loop could start one. ControlObstacle says why it has no room for that.
	RulesWantingControl []string
	ControlObstacle     string
	// ReportEffects is asked when the watch ends. It may be nil, and may return nil.
	ReportEffects func() *effect.Report
}

// JoinableQuestion is an open question about another deployment of the same release, or in the same outage.
type JoinableQuestion struct {
	Lane     rules.LaneID
	WatchSeq uint64
	Question *authority.Question
}

// PersonRequest is what a person asks for.
type PersonRequest struct {
	RequestedBy        string
	Proof              authority.IdentityProof
	Reason             string
	FalseAlarmWatchSeq uint64 // of a false alarm report: the watch that was wrong

	// A request to roll back is refused unless it finds this Version; empty: any. See authority.PersonRollbackRequest for the rest.
	Version                     string
	IsForRelease, IsByBakewatch bool
	After                       release.Ref

	// IsConfirmed means that the person has named Version and Target, and perhaps a watch by its number.
	IsConfirmed   bool
	Target        string
	NamedWatchSeq uint64
	// ChoosesTarget asks for Target even if Bakewatch would go back to another version.
	ChoosesTarget bool

	Scope release.Scope
}

// ActiveSafetyGuards are conditions outside the lane that limit what Bakewatch may do. Each
// holds a reason, or is empty.
type ActiveSafetyGuards struct {
	DisarmedReason    string // nothing may be rolled back
	ClockSkewReason   string // clocks can't be trusted
	BudgetSpentReason string // nothing may be rolled back without votes
}
