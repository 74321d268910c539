package watcher

import (
	"context"
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/internal/earlypass"
	"github.com/bakewatch/bakewatch/internal/judge/effect"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/acceptance"
)

// Errors of a Desk. They are wrapped with what to do.
var (
	ErrNotFound = errors.New("not found")
	ErrRefused  = errors.New("refused") // understood, but not allowed or not possible now
)

// Desk is what people and tools may ask of a running Bakewatch. The HTTP API, the NATS
// API and the command line all use it.
type Desk interface {
	// ListLanes returns all lanes, sorted by environment, service and feature flag. Disarmed
	// services without a lane come first and have no environment.
	ListLanes(ctx context.Context) ([]LaneView, error)
	// ShowWatch returns an open or past watch, or a candidate.
	ShowWatch(ctx context.Context, ref WatchRef) (WatchView, error)
	// RecordVote records a vote on a watch's open question, or about a finding, an early pass or a candidate. The vote's proof says who
	// voted; Person is ignored.
	RecordVote(ctx context.Context, ref WatchRef, vote authority.Vote) (WatchView, error)
	// CancelWatch ends an open watch. During a question, the person's vote to keep must be enough to end that.
	CancelWatch(ctx context.Context, ref WatchRef, by authority.IdentityProof, reason string) (WatchView, error)
	// OpenRollbackQuestion opens a question whether to roll back. If the requester may vote, the
	// request counts as the first vote. After the watch has ended, ref must name both versions.
	OpenRollbackQuestion(ctx context.Context, ref WatchRef, by authority.IdentityProof, reason string) (WatchView, error)
	// ReportFalseAlarm marks a past watch as a false alarm and ends its version's quarantine.
	ReportFalseAlarm(ctx context.Context, ref WatchRef, by authority.IdentityProof, reason string) (WatchView, error)
	// DisarmRollbacks forbids rollbacks, and ArmRollbacks allows them again. Both refuse an
	// unknown service unless AllowsUnknownService is set.
	DisarmRollbacks(ctx context.Context, order RollbackArmingOrder) error
	ArmRollbacks(ctx context.Context, order RollbackArmingOrder) error
}

// MaxPersonReasonLength is the maximum length of a person's reason, in characters. It keeps a
// decision with all its votes small enough for the journal.
const MaxPersonReasonLength = 1000

// RollbackArmingOrder forbids or allows rollbacks.
type RollbackArmingOrder struct {
	Service              string                  `json:"service,omitempty"` // empty: every service; "team NAME": those of that owner
	RequesterProof       authority.IdentityProof `json:"by"`
	DisarmedReason       string                  `json:"reason,omitempty"`
	AllowsUnknownService bool                    `json:"force,omitempty"` // accept an unknown service
	DisarmDuration       rules.Duration          `json:"for,omitempty"`   // 0: authority.EmergencyDisarmDuration
	// ClearsDamage makes arming also end the doubt about lanes that may have lost an entry.
	ClearsDamage bool `json:"after_damage,omitempty"`
}

// AllServicesWildcard stands for every service. No service has this name.
const AllServicesWildcard = "*"

// ArmableServiceLister is an optional interface of a RollbackSwitch. With it, misspelled services are
// refused, and disarmed services are listed even if they were never deployed.
type ArmableServiceLister interface {
	DisarmReasonsByService() map[string]string // keys are services, "team NAME" or AllServicesWildcard
	PlannedServices() []string                 // services that have a plan
}

// WatchRef identifies a watch by its number, its event's ID, or its service (the open watch
// or the last one).
type WatchRef struct {
	NumberEventIDOrService string `json:"name"`
	Environment            string `json:"environment,omitempty"` // needed only if the field above is ambiguous
	SkipsFeatureFlagLanes  bool   `json:"unflagged,omitempty"`   // skip the lanes of feature flags
	// WholeRelease makes a request to roll back one for all that is left of the watch's release, even if the watch has ended.
	WholeRelease bool `json:"release,omitempty"`
	// FromVersion and ToVersion confirm a request to roll back. With them, it also undoes the live version after its
	// watch has ended. It is refused unless FromVersion is live and would go back to ToVersion.
	FromVersion string `json:"from,omitempty"`
	ToVersion   string `json:"to,omitempty"`
	// ChoosesTarget goes back to ToVersion even if Bakewatch would choose another one.
	ChoosesTarget bool `json:"choose,omitempty"`
	// WithServices are parts of other owners that WholeRelease takes too, separated by commas.
	WithServices string `json:"with,omitempty"`
	// CandidateVersion, or AnyCandidate, asks for a candidate of the service instead. A candidate's number needs neither.
	CandidateVersion string `json:"candidate,omitempty"`
	// SearchesJournal also shows a watch that is no longer among its lane's last ones. Never set it to wait for a new watch.
	SearchesJournal bool `json:"old,omitempty"`
}

// LaneView is a lane as people see it.
type LaneView struct {
	Lane                     rules.LaneID      `json:"lane"`
	Owner                    string            `json:"owner,omitempty"` // of its plan; empty: it has none
	LiveVersion              string            `json:"live,omitempty"`
	IsLiveVersionUnwatched   bool              `json:"unwatched,omitempty"`   // it had no plan, or a failed rollback left it unclear what is live
	IsLiveVersionUnannounced bool              `json:"unannounced,omitempty"` // it was discovered
	QuarantinedVersions      []string          `json:"quarantined,omitempty"`
	ClearedVersions          []string          `json:"cleared,omitempty"` // rolled back, and their targets had the problem too
	OpenWatch                *WatchView        `json:"watch,omitempty"`
	PastWatches              []PastWatch       `json:"past,omitempty"`
	PendingApprovals         []PendingApproval `json:"approvals,omitempty"`
	DisarmedReason           string            `json:"disarmed,omitempty"`
	SuspendedReason          string            `json:"set_aside,omitempty"`
	DamageReason             string            `json:"damaged,omitempty"`
	Hold                     release.Hold      `json:"hold,omitzero"`
	// RenamedTo is the name that the service has by now.
	RenamedTo string `json:"renamed_to,omitempty"`
	// ArmGroups may allow rollbacks again. It is empty while they are armed, and if anyone may.
	ArmGroups []string `json:"arm_groups,omitempty"`
	// LiveMismatch is set while the executor names another version than LiveVersion.
	LiveMismatch LiveVersionMismatch `json:"live_mismatch,omitzero"`
	LiveSince    time.Time           `json:"-"`
	Candidates   []Candidate         `json:"-"`
	Proposals    []Proposal          `json:"-"`
	LastEntrySeq uint64              `json:"-"`
	// Protection is only set on request.
	Protection *Protection `json:"protection,omitempty"`
}

// Protection says what would happen to a bad release now.
type Protection struct {
	Power    rules.Power `json:"power"`
	Outcome  string      `json:"outcome"`        // continues "A bad release"
	Reason   string      `json:"why,omitempty"`  // sentences
	NextStep string      `json:"next,omitempty"` // says where Line goes
	Line     string      `json:"line,omitempty"`
	// Target is the version that a rollback would go to, if that is known.
	Target string `json:"target,omitempty"`
	// DependsOn names what couldn't be found out. It continues "That depends on".
	DependsOn string `json:"depends_on,omitempty"`
}

// WatchView is a watch as people see it. In lists, and once the journal has dropped the
// entries of a past watch, only what the ledger keeps is filled in.
type WatchView struct {
	EventID              string                  `json:"id"`
	WatchSeq             uint64                  `json:"watch"`
	Lane                 rules.LaneID            `json:"lane"`
	Version              string                  `json:"version"`
	RollbackTarget       string                  `json:"target,omitempty"`
	Phase                WatchPhase              `json:"phase"`
	DisarmedReason       string                  `json:"disarmed,omitempty"`
	LaneSuspendedReason  string                  `json:"set_aside,omitempty"`
	Outcome              WatchOutcome            `json:"outcome,omitempty"`
	OpenedAt             time.Time               `json:"opened"`
	Stage                *RolloutStageView       `json:"stage,omitempty"`
	BakeEndsAt           time.Time               `json:"bake_ends,omitzero"`
	VerificationEndsAt   time.Time               `json:"verify_ends,omitzero"` // the service must recover by then
	ClosedAt             time.Time               `json:"closed,omitzero"`
	BreachedRuleName     string                  `json:"rule,omitempty"`
	Reason               string                  `json:"reason,omitempty"` // full sentences
	IsFalseAlarm         bool                    `json:"wrong,omitempty"`
	IsCleared            bool                    `json:"cleared,omitempty"` // the rollback's target had the problem too
	Evaluations          []rules.Evaluation      `json:"answers,omitempty"`
	Ruling               *authority.Ruling       `json:"ruling,omitempty"`
	RollbackDecision     *RollbackDecision       `json:"decision,omitempty"`
	RollbackResult       *actions.RollbackResult `json:"done,omitempty"`
	VerificationText     string                  `json:"verified,omitempty"`         // full sentences
	Recovery             serving.Result          `json:"recovery,omitempty"`         // why the service hadn't recovered
	IsWorse              bool                    `json:"worse,omitempty"`            // than before the rollback
	HasFailedInShadow    bool                    `json:"failed_in_shadow,omitempty"` // it passed only because its plan is in shadow mode
	Question             *QuestionView           `json:"question,omitempty"`
	VotesWhenVersionKept []authority.Vote        `json:"kept_by,omitempty"` // of the last question that ended with keep
	Deployment           *rules.Deployment       `json:"deployment,omitempty"`
	Plan                 *rules.Plan             `json:"plan,omitempty"`

	// Reasoning is that of the deciding rule or, without one, of a wait, grave harm or a remark; nil: nothing is worse.
	Reasoning *rules.Reasoning `json:"reasoning,omitempty"`
	// PreparedCandidate is set if this is the view of a candidate, and not of a watch.
	PreparedCandidate *Candidate `json:"candidate,omitempty"`
	// AutoRollbackExpectedAt is when Bakewatch rolls back without votes if the breach goes on; zero: it doesn't, or
	// that isn't known.
	AutoRollbackExpectedAt time.Time `json:"rolls_back_at,omitzero"`
	// FallbackExecutorName is set once it is decided to run that instead of a rollback. Phase and outcome are about it then.
	FallbackExecutorName string `json:"otherwise,omitempty"`
	// LastAskedAt is when the last question was asked, even if it is closed.
	LastAskedAt time.Time `json:"last_asked,omitzero"`
	// RollbackStartedAt is when the executor was called.
	RollbackStartedAt time.Time `json:"rollback_started,omitzero"`
	// NoTrafficText says that the version gets no requests, and which versions do, in full sentences.
	NoTrafficText string `json:"no_traffic,omitempty"`
	// RolloutFailureText says that the tool gave up. Unless the rollout goes on, the watch ends at FailedRolloutEndsAt.
	RolloutFailureText  string    `json:"rollout_failure,omitempty"`
	FailedRolloutEndsAt time.Time `json:"failed_rollout_ends,omitzero"`
	// Change also has what other events than the first have said.
	Change deployed.Change `json:"change,omitzero"`
	// VersionText says how the version was matched to the metrics or discovered there, in full sentences.
	VersionText string `json:"version_match,omitempty"`
	// QueuedEventID announces a newer version that hasn't appeared yet, and QueuedText says so. The view of that event has no WatchSeq.
	QueuedEventID string `json:"queued_id,omitempty"`
	QueuedText    string `json:"queued,omitempty"`
	// EarlyPass has the votes to pass it before the end of its bake. PassedEarlyAt is set while they count.
	EarlyPass     earlypass.Pass `json:"early_pass,omitzero"`
	PassedEarlyAt time.Time      `json:"passed_early,omitzero"`
	// GitText says where Git stands after the rollback, in full sentences.
	GitText string `json:"git,omitempty"`
	// AwaitedPullRequest is the address of the rollback's pull request, while that is open.
	AwaitedPullRequest string `json:"pull_request,omitempty"`
	// ElsewhereText says in which other environments the version was rolled back, in full sentences.
	ElsewhereText string `json:"elsewhere,omitempty"`
	// Release has all parts as they stand now, this one first. Lists leave it out.
	Release *release.Whole `json:"release,omitempty"`
	// Hold is that of the lane now. Lists have it in the lane.
	Hold release.Hold `json:"hold,omitzero"`
	// Acceptances are those of the version, also from its other watches.
	Acceptances []acceptance.Acceptance `json:"acceptances,omitempty"`
	// Changes is what the release has changed, and ChangesText the same in full sentences.
	Changes     *effect.Report `json:"changes,omitempty"`
	ChangesText string         `json:"changes_text,omitempty"`
	// Controls are the old instances that Bakewatch has started, oldest first.
	Controls control.Runs `json:"controls,omitempty"`
	// OwnSignsText names the service's own counters of failures that have risen.
	OwnSignsText string `json:"own_signs,omitempty"`
	// CallersText names the callers that got worse with the release.
	CallersText string `json:"callers,omitempty"`
	// RollbackOffer is about the lane's live version. It is set if this is its ended watch, or if the service was named.
	RollbackOffer *RollbackOffer `json:"rollback_offer,omitempty"`
	// ReopenedAsWatchSeq is the later watch in which a rollback of this ended one's version was decided.
	ReopenedAsWatchSeq uint64 `json:"reopened_as,omitempty"`
	// RenamedTo is the name that the service has by now. Lists have it in the lane.
	RenamedTo string `json:"renamed_to,omitempty"`
	// LiveMismatch is that of the lane, if this is its newest watch.
	LiveMismatch LiveVersionMismatch `json:"live_mismatch,omitzero"`
}

// RolloutStageView is the rollout stage that is being watched.
type RolloutStageView struct {
	Name            string    `json:"name"`
	StartedAt       time.Time `json:"since"`
	BakeEndsAt      time.Time `json:"ends"`
	PromotableSince time.Time `json:"passed,omitzero"` // zero: it may not be promoted yet
	// HoldReason is set if it has passed here, but other environments hold it.
	HoldReason string `json:"held,omitempty"`
}

// QuestionView is the open question of a watch.
type QuestionView struct {
	QuestionSeq             uint64                  `json:"question"`
	AskedAt                 time.Time               `json:"asked"`
	CurrentLevelDeliveredAt time.Time               `json:"heard,omitzero"` // the deadline counts from here
	CurrentLevelDeadline    time.Time               `json:"deadline,omitzero"`
	IsVetoCountdown         bool                    `json:"veto,omitempty"`  // one vote to keep stops the rollback
	EscalationLevel         int                     `json:"level,omitempty"` // how often it was escalated
	RequiredVotesByGroup    map[string]int          `json:"needs"`
	VotesToKeep             map[string]int          `json:"needs_to_keep,omitempty"` // if they are more
	AlternativeQuorums      []map[string]int        `json:"else,omitempty"`          // also sufficient, since an escalation
	Votes                   []authority.Vote        `json:"votes,omitempty"`
	VoteTimeoutAction       rules.VoteTimeoutAction `json:"silence"`

	// These don't leave the daemon.
	State *authority.Question `json:"-"` // says who may vote
	// HasMoreTime means that someone has answered looking, which works once.
	HasMoreTime bool               `json:"extended,omitempty"`
	Joined      *JoinedQuestionRef `json:"-"` // votes on that question count here too
}

// ErrNotActive means that this replica is a standby or has been stopped.
var ErrNotActive = errors.New("this replica is not active")
