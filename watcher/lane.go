package watcher

import (
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/internal/earlypass"
	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/attention"
	"github.com/bakewatch/bakewatch/watcher/internal/lapse"
)

// Lane is one service in one environment, as its journal describes it. It is a value:
// WithEntryApplied returns a new lane.
type Lane struct {
	ID            rules.LaneID
	LastEntrySeq  uint64 // of the lane's last entry
	LastEntryHash string
	Ledger        Ledger
	OpenWatch     *Watch // nil if nothing is watched
	// RecentlyNotedEvents are events that were noted since the last watch opened or closed, newest last.
	RecentlyNotedEvents []SeenDeploymentEvent
	// DamageReason names a damaged entry since the last watch opened or closed. Empty: there is none.
	DamageReason string
	// WasDamageReported is set if one page has told of it for all lanes.
	WasDamageReported bool
	// SuspendedReason says why this replica doesn't act on the lane. Empty: it does.
	SuspendedReason         string
	BudgetLaneChargeEntries []Entry
	ArmingHistory           ArmingHistory // only in the budget's lane
	// Candidates are the versions that are being prepared, and the live one if it was. The one that changed last is last.
	Candidates []Candidate

	recentNotificationDeliveries []NotificationDelivery // since the last watch opened or closed, newest last
	refusedCandidateVotes        []RefusedVote          // since then, or since people were last asked to approve
	refusedLateOrders            []RefusedVote          // since the last watch closed
	contradictedFields           []string               // of events; people were told of them since the last watch opened or closed
	lateMarks                    []lateMark             // since the last watch opened or closed
}

// Watch observes one deployment. It is the fold of the entries since its `opened` entry.
type Watch struct {
	Seq                  uint64 // of its `opened` entry; people know it as the watch's number
	OpenedAt             time.Time
	Deployment           rules.Deployment
	Change               deployed.Change // from all its events, and from what the pipeline said before
	Plan                 *rules.Plan     // shared with the entry, so never changed
	RollbackTarget       authority.RollbackTarget
	IsRollbackDeployment bool // the deployment is itself a rollback
	WasRolledBackBefore  bool // this version was rolled back here before
	// Candidate is as it was when the watch opened; nil: there was none. Lane.FindCandidate has what came later.
	Candidate *Candidate
	reports   *rules.Reports // nil: no rule reads any

	IsUnannounced   bool          // it was discovered, and no event has joined it
	VersionLabels   VersionLabels // those of the ledger
	controlLabel    string        // of the old version, if only the metrics name it
	LabelInferredAt time.Time     // zero: the version's label follows from a name
	newerVersion    string        // it was discovered beside the watched one
	reopens         *PastWatch    // nil: a deployment opened it

	CompanionEvents []rules.Deployment // about other parts of the rollout, such as sidecars

	SeenDeploymentEvents []SeenDeploymentEvent
	Stage                *RolloutStage // nil: the deployment tool reports no stages
	BakeStartedAt        time.Time     // zero: still rolling out
	BakeExtensionCount   int           // of the bake
	firstExtendedAt      time.Time
	BakeExtendedAt       time.Time // the last extension

	LastJournaledEvaluations   []rules.Evaluation
	LastEvaluationsJournaledAt time.Time
	Ruling                     *authority.Ruling // never nil; shared, so copy it to change it
	LastBreachEndedAt          time.Time         // zero: no breach has ended
	breachFadedAt              time.Time         // since then, the journaled verdicts lack the ruling's breach
	trouble                    pastTrouble
	withheldRollback           objection          // says in shadow mode that a breach would have been rolled back
	harmSeen                   []rules.Evaluation // at the last ruling that had any
	accepted                   watchAcceptances
	Question                   *authority.Question
	PausedQuestion             *authority.Question // closed by disarming; it is asked again after that
	LastAskedAt                time.Time
	QuestionPausedAt           time.Time
	LinkedQuestion             *JoinedQuestionRef // a vote on that question counts on the open one
	pagedQuestionSeq           uint64             // the open question, or an earlier one whose page stands for it
	LastVote                   *authority.Vote
	OpenQuestionRefusedVotes   []RefusedVote // on the open question
	OpenQuestionReminders      []Reminder    // of the open question
	HasRecoveredDuringQuestion bool          // recovered while the question is open
	hasBrokenPromise           bool          // a rollback is overdue that a page had announced
	wasForecastRevoked         bool          // chat was told that an announced rollback is put off
	told                       attention.Told
	leftBefore                 attention.LeftPage
	lapsed                     lapse.Question
	WasQuestionUnanswered      bool
	WasQuestionUndelivered     bool // no notification of the question was delivered

	KeptByVoteAt               time.Time // when a vote kept the version; zero: none did
	EvaluationsWhenVersionKept []rules.Evaluation
	VotesWhenVersionKept       []authority.Vote
	SnoozeDurationAfterKeep    time.Duration // how long after KeptByVoteAt the same breach isn't asked about again

	TotalClockStep time.Duration // how far the times above were moved, because the clock was set

	AreMetricsLost           bool
	HasPagedAboutLostMetrics bool // false if none are lost, or if another watch has paged
	IsRolloutSlow            bool

	ruleOfGraveHarm       string // empty: none is noted
	rulesNotedWithinMax   []string
	wasColdStartNoted     bool
	rulesNotedWithoutData []string
	isUnreadyNoteDue      bool
	wasDiscovered         bool // so its previous version may be only a label, even after an event has joined it

	start                 watchStart
	evaluationsWhenQueued []rules.Evaluation // when the last newer version was announced
	earlyPass             earlypass.Pass
	jobState              *jobState
	mayBeRollbackJob      bool

	rolloutFailedAt time.Time // zero: it hasn't failed, or went on after all
	failureEvent    *rules.Deployment

	LastTrafficNoteTopic NoteTopic // empty: there was no such note
	NoTrafficText        string    // of that note, while the version gets no requests

	RolledBackIn      []string // other environments, as last noted
	ElsewhereText     string   // says so
	wasElsewhereNoted bool

	OwnSigns []ownsigns.Sign   // those that were noted
	Callers  []callers.Finding // likewise

	Controls          control.Runs // that Bakewatch has started
	ControlObstacle   string       // why the next hasn't, in sentences
	owesControlRuling bool         // the last has shown that people must decide, and the ruling doesn't say so yet

	RollbackDecision          *RollbackDecision
	RollbackIntent            *actions.RollbackIntent
	RollbackIntentSeq         uint64
	RollbackIntendedAt        time.Time
	RollbackIntentLeaseHolder LeaseHolder
	RollbackResult            *actions.RollbackResult
	RollbackEndedAt           time.Time
	TargetLiveEventID         string // the event that reported the target live
	hasTargetArrived          bool   // an event has reported at least its start
	hasOpenedPullRequest      bool   // as the rollback itself
	RollbackDelayTopics       []NoteTopic
	RollbackUndoneText        string // empty: the bad version isn't back
	isWorse, wasRangeNoted    bool
	VerificationEntry         *Entry
	WaitingDeploymentEntry    *Entry // the note of a newer deployment that is watched after the rollback
}

// noRuling is that of every watch that has had no breach.
var noRuling = &authority.Ruling{AuthorityIndex: -1}

// LeaseHolder is one replica during one lease.
type LeaseHolder struct {
	ReplicaName string
	LeaseEpoch  uint64
}

// SeenDeploymentEvent identifies a deployment event that a lane has seen.
type SeenDeploymentEvent struct {
	EventID string
	Step    rules.DeploymentStep
	Stage   string
}
