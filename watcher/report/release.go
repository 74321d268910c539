package report

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Release is the summary of one watch, and of what happened to its version afterwards. A time is zero if that didn't
// happen. Texts come from events and people: escape them.
type Release struct {
	WatchSeq        uint64          `json:"watch"`
	EventID         string          `json:"id"`
	Lane            rules.LaneID    `json:"lane"`
	Version         string          `json:"version"`
	PreviousVersion string          `json:"previous,omitempty"`
	Owner           string          `json:"owner"`
	Objective       rules.Objective `json:"objective,omitempty"`
	Change          Change          `json:"change"`
	Preparation     *Preparation    `json:"preparation,omitempty"` // nil without evidence and without a `ready` request

	Phase        watcher.WatchPhase   `json:"phase"`
	Outcome      watcher.WatchOutcome `json:"outcome,omitempty"`
	IsRollback   bool                 `json:"rollback,omitempty"` // people went back to this version
	IsRepeat     bool                 `json:"repeat,omitempty"`   // the version was live already
	IsFalseAlarm bool                 `json:"wrong,omitempty"`
	// IsBlameInDoubt means that its rollback didn't help.
	IsBlameInDoubt bool `json:"blame_in_doubt,omitempty"`
	// IsCleared means that the target had the problem too. That is no failure of the release.
	IsCleared bool `json:"cleared,omitempty"`
	// IsWorse means that the service was worse off after its rollback than before.
	IsWorse bool `json:"worse,omitempty"`
	// WasMissed means that no rule found a problem, and people rolled it back after its watch had ended.
	WasMissed bool `json:"missed,omitempty"`
	// ReopenedAsWatchSeq is the last watch that was opened to roll it back after its own had ended.
	ReopenedAsWatchSeq uint64 `json:"reopened_as,omitempty"`

	DeployedAt  time.Time `json:"deployed"`
	LiveAt      time.Time `json:"live,omitzero"`     // the rollout finished
	DetectedAt  time.Time `json:"detected,omitzero"` // the first breach that the version may have caused
	DecidedAt   time.Time `json:"decided,omitzero"`  // to keep or to remove it
	RecoveredAt time.Time `json:"recovered,omitzero"`

	// Symptom is the reason of the last ruling on such a breach.
	Symptom string `json:"symptom,omitempty"`
	// UncountedBreach describes a breach that the figures leave out, and says why they do.
	UncountedBreach string `json:"uncounted_breach,omitempty"`
	KeptBy          string `json:"kept_by,omitempty"` // the last vote, with its reason
	Remedy          Remedy `json:"remedy,omitempty"`
	// RemedyVersion took the release's place, or was meant to.
	RemedyVersion string `json:"remedy_version,omitempty"`
	// WentBackWith names the release for whose sake this healthy part was rolled back. That is no failure of the part.
	WentBackWith string `json:"went_back_with,omitempty"`
	// DegradedFor is how long rules saw the service degraded. If MayBeDegradedLonger, they didn't see the end of it.
	DegradedFor         rules.Duration `json:"degraded,omitempty"`
	MayBeDegradedLonger bool           `json:"degraded_longer,omitempty"`

	// Totals are nil if they weren't counted.
	Totals *serving.Totals `json:"totals,omitempty"`
	// PageMessages went to the plan's page channels, reminders and updates included.
	PageMessages int `json:"page_messages,omitempty"`

	Decisions    []Decision    `json:"decisions,omitempty"`
	Measurements []Measurement `json:"measurements,omitempty"`

	incident
	breachedRule         string // empty while none is
	repeatsFailure       bool   // an earlier watch of the version was rolled back with it
	isDegraded           bool
	timesByHarm          bool
	degradedUntil        time.Time // DegradedFor is counted up to here
	degradedBeforeBreach rules.Duration
	countedBytes         int
}

// Change is what the events say about a release.
type Change struct {
	ReleaseName string            `json:"release,omitempty"`
	Commit      string            `json:"commit,omitempty"`
	Artifact    string            `json:"artifact,omitempty"`
	DeployedBy  string            `json:"by,omitempty"`
	SentBy      string            `json:"proven_sender,omitempty"`
	Authors     []string          `json:"authors,omitempty"`
	Notes       string            `json:"notes,omitempty"`
	Links       map[string]string `json:"links,omitempty"`
	KnownIssues []string          `json:"known_issues,omitempty"`
	PlannedAt   time.Time         `json:"planned_at,omitzero"`
	CommittedAt time.Time         `json:"committed_at,omitzero"`

	Goal                   string            `json:"goal,omitempty"`
	Owner                  string            `json:"owner,omitempty"` // of the release; Release.Owner owns the plan
	Risks                  []string          `json:"risks,omitempty"`
	Changes                []string          `json:"changes,omitempty"`
	InstructionsByAudience map[string]string `json:"instructions,omitempty"`
}

// maxTexts limits the links and instructions that the steps of one release can pile up.
const maxTexts = 64

// addEvent lets any step of a deployment supply a field, and reword the texts.
func (c *Change) addEvent(d rules.Deployment) {
	known := c.asDeployment()
	if len(known.Links)+len(known.InstructionsByAudience) > maxTexts {
		known.Links = nil
		known.InstructionsByAudience = nil
	}
	facts := rules.Deployment{Commit: c.Commit, Artifact: c.Artifact, PlannedAt: c.PlannedAt, CommittedAt: c.CommittedAt}
	c.set(deployed.Merge(deployed.Merge(facts, d), known))
}

// amend only adds.
func (c *Change) amend(d rules.Deployment) { c.set(deployed.Merge(c.asDeployment(), d)) }

func (c *Change) asDeployment() rules.Deployment {
	return rules.Deployment{
		Release: c.ReleaseName, Commit: c.Commit, Artifact: c.Artifact, DeployedBy: c.DeployedBy, Authors: c.Authors,
		Notes: c.Notes, Links: c.Links, KnownIssues: c.KnownIssues, PlannedAt: c.PlannedAt, CommittedAt: c.CommittedAt,
		Goal: c.Goal, ReleaseOwner: c.Owner, Risks: c.Risks, Changes: c.Changes, InstructionsByAudience: c.InstructionsByAudience,
	}
}

func (c *Change) set(d rules.Deployment) {
	*c = Change{
		ReleaseName: d.Release, Commit: d.Commit, Artifact: d.Artifact, DeployedBy: d.DeployedBy, SentBy: c.SentBy, Authors: d.Authors,
		Notes: d.Notes, Links: d.Links, KnownIssues: d.KnownIssues, PlannedAt: d.PlannedAt, CommittedAt: d.CommittedAt,
		Goal: d.Goal, Owner: d.ReleaseOwner, Risks: d.Risks, Changes: d.Changes, InstructionsByAudience: d.InstructionsByAudience,
	}
}

func listOr(list, otherwise []string) []string {
	if len(list) == 0 {
		return otherwise
	}
	return list
}

// Remedy is what was done about a bad release.
type Remedy string

// The remedies.
const (
	RemedyRollback Remedy = "rollback" // by Bakewatch, whether it worked or not
	RemedyFallback Remedy = "fallback" // Bakewatch ran something else, because it couldn't roll back
	RemedyRevert   Remedy = "revert"   // people or their tools went back
	RemedyFix      Remedy = "fix"      // a newer version
)

// Measurement is the last evaluation of a rule for adoption or feedback.
type Measurement struct {
	RuleName string        `json:"rule"`
	RuleKind string        `json:"kind"`
	Verdict  rules.Verdict `json:"verdict"`
	Text     string        `json:"text"`
}

// isExcused reports whether people, or its own rollback, have shown that it wasn't the cause.
func (r *Release) isExcused() bool { return r.IsFalseAlarm || r.IsCleared }

// HasFailed reports whether the release needed a remedy, or was left live with a breach that people didn't accept.
func (r *Release) HasFailed() bool {
	wasLeftLive := r.Outcome == watcher.OutcomeBreachedButLeftLive && r.breachedRule != ""
	return !r.isExcused() && (r.Remedy != "" || wasLeftLive || r.hasFailedInShadow())
}

// hasFailedInShadow relies on rules on trial beside enforced ones not counting as a breach.
func (r *Release) hasFailedInShadow() bool {
	return r.Outcome == watcher.OutcomePassed && r.withheld != "" && (r.breachedRule != "" || r.wasPassWithheld)
}

// HadTrouble reports whether the release had a breach or a remedy, even by a false alarm.
func (r *Release) HadTrouble() bool { return r.Symptom != "" || r.Remedy != "" }

// HasPassed reports whether the release passed its watch and needed no remedy later.
func (r *Release) HasPassed() bool { return r.Outcome == watcher.OutcomePassed && !r.HasFailed() }

// isChange reports whether the release brought something new to users.
func (r *Release) isChange() bool {
	wasCalledOff := r.Outcome == watcher.OutcomeCancelled && r.LiveAt.IsZero()
	return !r.IsRollback && !r.repeatsFailure && (r.HasFailed() || !r.IsRepeat && !wasCalledOff)
}

func (r *Release) hasResult() bool { return r.Outcome != "" || r.HasFailed() }

// TimeToDetect returns the time from the deployment to the first breach.
func (r *Release) TimeToDetect() (time.Duration, bool) {
	return r.timeInTrouble(r.DeployedAt, r.DetectedAt)
}

// TimeFromDetectionToRecovery returns how long it took to decide and to recover.
func (r *Release) TimeFromDetectionToRecovery() (time.Duration, bool) {
	return r.timeInTrouble(r.DetectedAt, r.RecoveredAt)
}

func (r *Release) timeToDecide() (time.Duration, bool) {
	return r.timeInTrouble(r.DetectedAt, r.DecidedAt)
}

func (r *Release) timeToRecover() (time.Duration, bool) {
	d, known := r.timeInTrouble(r.DecidedAt, r.RecoveredAt)
	return d, known && d > 0 // a deployment that is announced only at its end seems to take no time
}

func (r *Release) timeToRestore() (time.Duration, bool) {
	return r.timeInTrouble(r.DeployedAt, r.RecoveredAt)
}

func (r *Release) timeInTrouble(from, to time.Time) (time.Duration, bool) {
	if r.isExcused() || from.IsZero() || to.IsZero() {
		return 0, false
	}
	return max(0, to.Sub(from)), true // the times may be from different clocks
}

func (r *Release) leadTime() (time.Duration, bool) {
	committed := r.Change.CommittedAt
	return r.LiveAt.Sub(committed), !committed.IsZero() && !r.LiveAt.Before(committed)
}
