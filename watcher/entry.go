package watcher

import (
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/acceptance"
	"github.com/bakewatch/bakewatch/watcher/internal/controlduty"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// EntrySchemaVersion is the version of the entries that this program writes.
const EntrySchemaVersion = 1

// EntryKind says what an entry records.
type EntryKind string

// The kinds of entries.
const (
	EntryWatchOpened               EntryKind = "opened"   // a watch starts; the lane's open watch ends as superseded
	EntryStepReported              EntryKind = "step"     // the deployment tool reported a step
	EntryVerdicts                  EntryKind = "verdicts" // evaluations, for people
	EntryRulingChanged             EntryKind = "ruled"    // power or cause changed; ask and veto open a question
	EntryVoted                     EntryKind = "voted"
	EntryRemindedOrEscalated       EntryKind = "reminded" // voters were reminded, or the question was escalated
	EntryBudgetCharged             EntryKind = "spent"    // in the budget's lane: a rollback is about to be decided
	EntryRollbackDecided           EntryKind = "decided"  // the point of no return; one per watch
	EntryRollbackIntended          EntryKind = "intended" // a rollback is about to be tried
	EntryRollbackEnded             EntryKind = "done"
	EntryRollbackVerification      EntryKind = "verified" // whether the service recovered
	EntryNotificationDeliveryEnded EntryKind = "told"     // a channel delivered a notification or gave up
	EntryNoted                     EntryKind = "noted"    // see NoteTopic
	EntryWatchClosed               EntryKind = "closed"   // the watch ended
	EntryCandidatePrepared         EntryKind = "prepared" // news about a candidate; it belongs to no watch
)

// AllEntryKinds lists every kind of entry.
func AllEntryKinds() []EntryKind {
	return []EntryKind{
		EntryWatchOpened, EntryStepReported, EntryVerdicts, EntryRulingChanged, EntryVoted, EntryRemindedOrEscalated, EntryBudgetCharged, EntryRollbackDecided,
		EntryRollbackIntended, EntryRollbackEnded, EntryRollbackVerification, EntryNotificationDeliveryEnded, EntryNoted, EntryWatchClosed, EntryCandidatePrepared,
	}
}

// Entry is one entry in the journal of a lane. The first fields are set in every entry; the comments
// of the others name the kinds that carry them. Text is full sentences. In an `opened` entry, it is about
// the watch that this entry ends, like Evaluations and Outcome.
type Entry struct {
	SchemaVersion         int          `json:"schema"`
	Lane                  rules.LaneID `json:"lane"`
	Kind                  EntryKind    `json:"kind"`
	At                    time.Time    `json:"at"`
	ReplicaName           string       `json:"owner,omitempty"` // the replica that wrote it
	LeaseEpoch            uint64       `json:"epoch,omitempty"`
	Partition             string       `json:"partition,omitempty"` // of that replica; empty without partitions
	WriteNonce            string       `json:"nonce,omitempty"`     // identifies this write after a timeout
	WatchSeq              uint64       `json:"watch,omitempty"`     // Seq of the watch's `opened` entry; 0 in that entry
	PreviousLaneEntryHash string       `json:"prev,omitempty"`
	// MustBeUnderstood entries change what Bakewatch may do. A replica that doesn't know the kind of
	// such an entry suspends the lane.
	MustBeUnderstood bool `json:"must,omitempty"`

	// ClockStep is set in a note that moves the times of the watch. It may be negative, so it is in nanoseconds.
	ClockStep time.Duration `json:"clock_step,omitempty"`

	// Seq and Hash are assigned by the journal. In an entry to append, Seq is the
	// lane's last sequence known to the writer.
	Seq  uint64 `json:"-"`
	Hash string `json:"-"`
	// UnreadableReason is set by the journal if it can't decode the entry. Then only Lane, Kind, At, Seq and Hash are known.
	UnreadableReason string `json:"-"`

	Deployment           *rules.Deployment       `json:"deployment,omitempty"` // opened, step, noted
	StepReachedAt        time.Time               `json:"reached,omitzero"`     // opened: if later than the start
	Plan                 *rules.Plan             `json:"plan,omitempty"`       // opened
	IsRollbackDeployment bool                    `json:"rollback,omitempty"`   // opened
	Ledger               *Ledger                 `json:"ledger,omitempty"`     // opened, closed, some notes: after this entry
	Evaluations          []rules.Evaluation      `json:"answers,omitempty"`    // verdicts, verified, opened, closed, and see withCurrentFigures
	Ruling               *authority.Ruling       `json:"ruling,omitempty"`     // ruled, decided
	JoinedQuestion       *JoinedQuestionRef      `json:"joins,omitempty"`      // ruled
	Vote                 *authority.Vote         `json:"vote,omitempty"`       // voted; noted: a refused vote or order
	Reminder             *Reminder               `json:"reminder,omitempty"`   // reminded
	BudgetCharge         *RollbackBudgetCharge   `json:"spent,omitempty"`      // spent
	RollbackDecision     *RollbackDecision       `json:"decision,omitempty"`   // decided
	RollbackIntent       *actions.RollbackIntent `json:"intent,omitempty"`     // intended
	RollbackResult       *actions.RollbackResult `json:"done,omitempty"`       // done
	NotificationDelivery *NotificationDelivery   `json:"told,omitempty"`       // told
	NoteTopic            NoteTopic               `json:"topic,omitempty"`      // noted
	NotedEndedWatchSeq   uint64                  `json:"about,omitempty"`      // noted: the ended watch that the note is about
	DeployedText         string                  `json:"deployed,omitempty"`   // noted: who deployed what in that watch, and how it ended
	PagedByWatchSeq      uint64                  `json:"paged_by,omitempty"`   // this or another watch has paged about the same problem
	Text                 string                  `json:"text,omitempty"`       // noted, verified, closed: full sentences; opened: the question that closes; reminded: why the breach isn't seen
	ServiceRecovered     bool                    `json:"ok,omitempty"`         // verified: the target is live and healthy
	Outcome              WatchOutcome            `json:"outcome,omitempty"`    // closed; opened: of the superseded watch

	Candidate       *Candidate  `json:"candidate,omitempty"`  // opened, step, prepared: see NumberedCandidate
	OtherCandidates []Candidate `json:"candidates,omitempty"` // opened, closed: all others that the lane keeps

	Order        *authority.Vote `json:"order,omitempty"`  // closed, decided, noted: the person's order that led to it
	ArmingChange *ArmingChange   `json:"arming,omitempty"` // noted, without a topic

	PagesOwner      bool `json:"pages_owner,omitempty"`   // ruled: the joined question has paged another owner
	OtherWatchCount int  `json:"other_watches,omitempty"` // only in entries of older versions
	IsOnlyForChat   bool `json:"only_chat,omitempty"`     // no one is needed, or not yet
	KeepsQuestion   bool `json:"same_question,omitempty"` // the open one goes on under this ruling
	TellsOfControl  bool `json:"after_control,omitempty"` // ruled: the first since a control has left the rollback to people
	IsLull          bool `json:"lull,omitempty"`          // noted, with a forecast: the trouble has ended
	IsRollbackOff   bool `json:"rollback_off,omitempty"`  // noted, with a forecast: none can follow without people

	Recovery        serving.Result  `json:"recovery,omitempty"`      // verified: why it hasn't recovered; noted: why it hadn't
	IsWorse         bool            `json:"worse,omitempty"`         // verified, noted: than before the rollback
	HasOlderProblem bool            `json:"older_problem,omitempty"` // verified: it has recovered to a target that was bad already
	IsCleared       bool            `json:"cleared,omitempty"`       // verified: the target has had the trouble too
	Totals          *serving.Totals `json:"totals,omitempty"`        // decided, done, verified, closed, opened: of the watch so far; noted: of an ended one
	TimesByHarm     bool            `json:"times_by_harm,omitempty"` // opened: its time degraded ends with the harm. Older watches keep their figure
	Withheld        string          `json:"withheld,omitempty"`      // closed: the end of Text, if shadow mode has kept Bakewatch from acting
	HarmGoesOn      bool            `json:"harm_goes_on,omitempty"`  // closed: under the version that has replaced it
	WasSeenGone     bool            `json:"seen_gone,omitempty"`     // verification: the bad version has no series left
	IsNewerVersion  bool            `json:"newer,omitempty"`         // noted: DiscoveredVersion came after the watched one

	RollbackJob *actions.Job `json:"job,omitempty"` // noted

	DamagedServices []string `json:"damaged_services,omitempty"` // noted: see NoteTopicStoreDamaged

	Elsewhere *ElsewhereNews    `json:"elsewhere,omitempty"` // noted
	Offer     *RollbackOffer    `json:"offer,omitempty"`     // noted, by a follow-up: it names the version
	OwnSigns  []ownsigns.Sign   `json:"own_signs,omitempty"` // noted
	Callers   []callers.Finding `json:"callers,omitempty"`   // noted
	Look      *LookReport       `json:"look,omitempty"`      // noted

	Release         *release.Whole `json:"release,omitempty"`      // noted: see NoteTopicReleaseEnded; opened: a part that has failed already
	ReopensWatchSeq uint64         `json:"reopens,omitempty"`      // opened, closed: nothing was deployed, this watch only takes that ended one's version back
	IsToldByLead    bool           `json:"told_by_lead,omitempty"` // the same people hear it from the watch that decides about the release
	SameImage       []string       `json:"same_image,omitempty"`   // ruled, decided: services that got the image too; verified: those without a breach

	Start *history.Start `json:"start,omitempty"` // noted
	Queue *history.Queue `json:"queue,omitempty"` // noted: after this entry

	Acceptance    *acceptance.Acceptance `json:"acceptance,omitempty"` // noted
	Heritage      *heritage              `json:"heritage,omitempty"`   // noted
	RecalledWatch *EndedWatch            `json:"recalled,omitempty"`   // noted

	FallbackExecutorName string `json:"otherwise,omitempty"` // done: it ran instead of a rollback

	AutoRollbackForecast *authority.AutoRollbackForecast `json:"auto_rollback,omitempty"` // noted: the ruling's new forecast

	Control  *controlduty.Duty `json:"control,omitempty"` // noted: after this entry
	Proposal *proposal.Status  `json:"git,omitempty"`     // noted

	LiveMismatch LiveVersionMismatch       `json:"live_mismatch,omitzero"`  // noted
	FoundTarget  *authority.RollbackTarget `json:"found_target,omitempty"`  // noted
	Records      map[string]target.Record  `json:"records,omitempty"`       // noted, by version
	Predecessor  string                    `json:"predecessor,omitempty"`   // noted: it was found to have served right before the watched version
	FailsRollout bool                      `json:"fails_rollout,omitempty"` // noted: the tool gave up before the rollout finished

	VersionLabels     VersionLabels `json:"version_labels,omitempty"` // noted, step: those that change
	ControlLabel      string        `json:"control_label,omitempty"`  // noted
	IsLabelInferred   bool          `json:"inferred,omitempty"`       // noted, step: only the time links the watched version to its label
	DiscoveredVersion string        `json:"discovered,omitempty"`     // opened, noted: it wasn't announced
	ConfirmsDiscovery bool          `json:"confirms,omitempty"`       // step: the plan's authority applies in full from now on
	RenamedFrom       string        `json:"renamed_from,omitempty"`   // step: the watch takes this event's version instead
	IsCompanionEvent  bool          `json:"companion,omitempty"`      // step: about another part of the watched rollout
	FixedTarget       string        `json:"fixed_target,omitempty"`   // step: the event says that it fixes this version, so that is no rollback target
}

// MissingRequiredField names a field that the entry's kind requires and that isn't set, or returns "".
func (e Entry) MissingRequiredField() string {
	kind := e.Kind
	if e.Kind == EntryNoted && topic.Of(e.NoteTopic).NeedsDeployment {
		kind = EntryStepReported // these notes are about an event
	}
	switch {
	case e.Deployment == nil && (kind == EntryWatchOpened || kind == EntryStepReported):
		return "deployment"
	case e.Plan == nil && (e.Kind == EntryWatchOpened || e.NoteTopic == NoteTopicNewerDeploymentWaits):
		return "plan"
	case e.Ruling == nil && (e.Kind == EntryRulingChanged || e.Kind == EntryRollbackDecided):
		return "ruling"
	case e.RollbackDecision == nil && e.Kind == EntryRollbackDecided:
		return "decision"
	case e.Vote == nil && e.Kind == EntryVoted:
		return "vote"
	case e.RollbackIntent == nil && e.Kind == EntryRollbackIntended:
		return "rollback intent"
	case e.RollbackResult == nil && e.Kind == EntryRollbackEnded:
		return "rollback result"
	case e.NotificationDelivery == nil && e.Kind == EntryNotificationDeliveryEnded:
		return "delivery"
	case e.Reminder == nil && e.Kind == EntryRemindedOrEscalated:
		return "reminder"
	case e.Kind == EntryCandidatePrepared && e.Vote == nil && (e.Candidate == nil || e.Plan == nil):
		return "candidate"
	case e.BudgetCharge == nil && e.Kind == EntryBudgetCharged:
		return "budget charge"
	}
	return ""
}

// JoinedQuestionRef is the question of another deployment of the same release, or in the same outage. A vote
// on it counts here too.
type JoinedQuestionRef struct {
	Lane        rules.LaneID `json:"lane,omitzero"` // zero in entries of older versions
	WatchSeq    uint64       `json:"watch"`
	QuestionSeq uint64       `json:"question"`
}

// Reminder says why voters are reminded of a question.
type Reminder struct {
	QuestionSeq           uint64           `json:"question"` // sequence of the `ruled` entry that asked
	Occasion              ReminderOccasion `json:"of"`
	EscalationLevelBefore int              `json:"level"`        // how often the question was escalated before
	EscalatedToGroup      string           `json:"to,omitempty"` // the group that an escalation adds
}

// ReminderOccasion is the reason for a reminder.
type ReminderOccasion string

// The occasions of a reminder.
const (
	ReminderAtHalfTime   ReminderOccasion = "half-time"
	ReminderInLastMinute ReminderOccasion = "last-minute"
	ReminderOnEscalation ReminderOccasion = "escalated"
	// ReminderWithoutRollback is the first page about a question whose rollback was due within a minute.
	ReminderWithoutRollback ReminderOccasion = "no-rollback-yet"
)

// RollbackBudgetCharge is one rollback that counts against the rollback budgets.
type RollbackBudgetCharge struct {
	Lane               rules.LaneID         `json:"lane"`
	WatchSeq           uint64               `json:"watch"`
	DecisionMethod     string               `json:"by"`                // as in RollbackDecision
	ReleaseKey         string               `json:"release,omitempty"` // see Watch.ReleaseKey
	CommitKey          string               `json:"commit,omitempty"`  // with a ReleaseKey; other images of that commit share it too
	DeployedAt         time.Time            `json:"deployed,omitzero"` // with a ReleaseKey
	OverallBudgetLimit *rules.OverallBudget `json:"budget,omitempty"`
	// HasHelped makes this no charge, but the news that the service has recovered from the watch's rollback.
	HasHelped bool `json:"helped,omitempty"`
}

// RollbackDecision says who decided to roll back.
type RollbackDecision struct {
	DecisionMethod     string               `json:"by"`                   // one of the DecisionMethod constants
	ChargedToWatchSeq  uint64               `json:"charged_to,omitempty"` // another part of the release, which counts for both
	Votes              []authority.Vote     `json:"votes,omitempty"`
	OverallBudgetLimit *rules.OverallBudget `json:"budget,omitempty"`
	// BudgetText says which budget this rollback has used up, in sentences.
	BudgetText string `json:"budget_text,omitempty"`
}

// IsByPeople reports whether people voted for the rollback or ordered it.
func (d RollbackDecision) IsByPeople() bool {
	return d.DecisionMethod == DecidedByVotes || d.DecisionMethod == DecidedByOrder
}

// Values of RollbackDecision.DecisionMethod.
const (
	DecidedAutomatically   = "authority" // power auto
	DecidedByVotes         = "votes"
	DecidedByVoteTimeout   = "silence"   // no vote in time, and the plan says that means yes
	DecidedByVetoCountdown = "countdown" // no objection in time
	DecidedWithRelease     = "release"   // it follows the decision of Ruling.Release.Lead
	DecidedByOrder         = "order"     // of a person, where the plan allows automatic rollbacks
)

// NotificationDelivery records what happened to a notification on one channel.
type NotificationDelivery struct {
	Channel          string           `json:"channel"`
	Audience         actions.Audience `json:"audience"`
	NotifiedEntrySeq uint64           `json:"about"` // sequence of the entry that the notification is about
	Receipt          string           `json:"receipt,omitempty"`
	FailureReason    string           `json:"failed,omitempty"` // empty if it was delivered
	// IsLeftOut is set for a chat that doesn't want to hear that a watch has opened. It has no receipt.
	IsLeftOut bool `json:"left_out,omitempty"`
	// IsAboutCandidate is set for a failure that can wait, like the release that it is about.
	IsAboutCandidate bool `json:"about_candidate,omitempty"`
}

// IsConfirmed reports whether the receiving service acknowledged the notification.
func (d NotificationDelivery) IsConfirmed() bool { return d.FailureReason == "" && d.Receipt != "" }

// isRepeatOf reports whether the same notification was recorded before. After a crash it
// may be sent again and get another receipt.
func (d NotificationDelivery) isRepeatOf(before NotificationDelivery) bool {
	return d.Channel == before.Channel && d.NotifiedEntrySeq == before.NotifiedEntrySeq && (d.FailureReason == "") == (before.FailureReason == "")
}

// WatchPhase is the current state of a watch.
type WatchPhase string

// The phases.
const (
	PhaseRollingOut        WatchPhase = "rolling" // rules are evaluated, but the bake hasn't started
	PhaseBaking            WatchPhase = "baking"
	PhaseAwaitingVotes     WatchPhase = "asking"
	PhaseVetoCountdown     WatchPhase = "vetoing" // rolls back unless someone objects in time
	PhaseRollingBack       WatchPhase = "acting"
	PhaseVerifyingRollback WatchPhase = "verifying" // rolled back; checks that the service recovers
	PhaseClosed            WatchPhase = "closed"
)

// WatchOutcome says how a watch ended.
type WatchOutcome string

// The outcomes.
const (
	OutcomePassed                WatchOutcome = "passed"
	OutcomeRolledBack            WatchOutcome = "rolled-back"
	OutcomeRollbackFailed        WatchOutcome = "rollback-failed"
	OutcomeRollbackResultUnknown WatchOutcome = "unknown"
	OutcomeKeptByVotes           WatchOutcome = "kept"      // by vote, although a rule was breached
	OutcomeBreachedButLeftLive   WatchOutcome = "left"      // the plan or missing votes prevented a rollback
	OutcomeUndecided             WatchOutcome = "undecided" // neither passed nor failed, as with too little data
	OutcomeSuperseded            WatchOutcome = "superseded"
	OutcomeCancelled             WatchOutcome = "cancelled"
)

// AllWatchOutcomes lists every outcome.
func AllWatchOutcomes() []WatchOutcome {
	return []WatchOutcome{
		OutcomePassed, OutcomeRolledBack, OutcomeRollbackFailed, OutcomeRollbackResultUnknown, OutcomeKeptByVotes, OutcomeBreachedButLeftLive,
		OutcomeUndecided, OutcomeSuperseded, OutcomeCancelled,
	}
}

// EffectiveWatchSeq returns the sequence of the watch that the entry belongs to, or 0.
func (e Entry) EffectiveWatchSeq() uint64 {
	if e.Kind == EntryWatchOpened {
		return e.Seq
	}
	return e.WatchSeq
}

// OutdatesEarlierNotifications reports whether earlier notifications about the watch may be outdated now.
func (e Entry) OutdatesEarlierNotifications() bool {
	switch e.Kind {
	case EntryWatchOpened, EntryRulingChanged, EntryRollbackDecided, EntryRollbackEnded, EntryRollbackVerification, EntryWatchClosed:
		return true
	case EntryNoted:
		return topic.Of(e.NoteTopic).OutdatesEarlier
	default:
		return false
	}
}

// SupersededWatchSeq returns the sequence of the watch that this `opened` entry ended, or 0.
func (e Entry) SupersededWatchSeq() uint64 {
	if e.Kind != EntryWatchOpened || e.Outcome == "" || e.Ledger == nil || e.Ledger.lastWatch() == nil {
		return 0
	}
	return e.Ledger.lastWatch().WatchSeq
}
