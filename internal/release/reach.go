// Package release says what was released together, and what a rollback of it would move. It does no IO.
package release

import (
	"context"
	"errors"
	"time"
)

// Surveyor is optional for an executor whose tool releases several things at once.
type Surveyor interface {
	// SurveyRelease changes nothing. The zero Reach means that the subject was released alone.
	SurveyRelease(ctx context.Context) (Reach, error)
}

// StepReporter is for an executor whose subject goes back alone if the tool's step fails.
type StepReporter interface {
	// HasMissedStep is asked after the rollback.
	HasMissedStep() bool
}

// ErrHookRuns means that a rollback waits. The hook may be a migration, which must not be cut off.
var ErrHookRuns = errors.New("a hook of the release is still running")

// LeftoverFinder is for an executor whose rollback can leave behind what the release has changed.
type LeftoverFinder interface {
	// FindLeftovers is asked after the rollback.
	FindLeftovers(ctx context.Context) Leftovers
}

// Leftovers are changes of the release to what the target needs.
type Leftovers struct {
	Text string `json:"text"` // full sentences
	// NeedPeople means that nothing shows that the target works with them. The service doesn't count as recovered.
	NeedPeople bool `json:"needs_people,omitempty"`
	// AreOfTimeout means that the plan's timeout stopped a script that can't be repeated.
	AreOfTimeout bool `json:"of_timeout,omitempty"`
	// HasEdit means that an edited ConfigMap is among them, so a rollback that doesn't help clears no release.
	HasEdit bool `json:"edit,omitempty"`
}

// Reach is what a tool released together with a rollback's subject, and how that can go back. It names objects, never
// their values, because it is journaled and shown to people.
type Reach struct {
	// ID is the same for all parts, and differs for the next release.
	ID string `json:"id,omitempty"`
	// Name is for people: "Helm release shop/store", "prod/kustomization.yaml".
	Name     string   `json:"name,omitempty"`
	Coupling Coupling `json:"coupling,omitempty"`

	Others   []Workload `json:"others,omitempty"`   // that changed with the subject
	Added    []Workload `json:"added,omitempty"`    // that didn't exist before; they may be among the Others too
	CronJobs []string   `json:"cronjobs,omitempty"` // that changed
	Hooks    []string   `json:"hooks,omitempty"`    // that ran

	// Risks say in sentences why only a person may take the whole release back.
	Risks []string `json:"risks,omitempty"`
	// Obstacle says in sentences why the tool can't take it back now.
	Obstacle string `json:"obstacle,omitempty"`
	// Command takes the whole release back by hand.
	Command string `json:"command,omitempty"`
	// Step identifies exactly what would be done, so that a decision can't be used for anything else.
	Step string `json:"step,omitempty"`

	// MayLeaveRest means that the step takes only what needs no person. A survey after it has the rest as its risks.
	MayLeaveRest bool `json:"may_leave_rest,omitempty"`
	// LeftToToolUntil is set while the tool's rollout is unfinished and the old instances serve everyone.
	LeftToToolUntil time.Time `json:"left_to_tool_until,omitzero"`
}

// Coupling says whether the parts of a release can go back one by one.
type Coupling string

// The couplings.
const (
	Separate    Coupling = ""            // each part goes back by its own rollback
	Joint       Coupling = "joint"       // one step takes all back, but a part can also go alone: Helm
	Inseparable Coupling = "inseparable" // the subject's rollback moves them all: one tag in Git
)

// Workload is a part of a release as its tool knows it. It may have no plan.
type Workload struct {
	Kind      string `json:"kind,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	// Service and Environment name its lane, if the executor knows that.
	Service     string `json:"service,omitempty"`
	Environment string `json:"environment,omitempty"`

	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	// IsIrreversible is what the workload says of itself.
	IsIrreversible bool `json:"irreversible,omitempty"`
}

// Order is what was decided about a release. Without one, an executor moves nothing but its subject by itself.
type Order struct {
	// Step is that of the Reach which was decided on. Empty: the subject goes alone.
	Step string `json:"step,omitempty"`
	// Follows means that the rollback of another part takes the step, so this one only awaits its target.
	Follows bool `json:"follows,omitempty"`
	// MayGoAlone lets a part that follows go back by its own rollback, if the step hasn't moved it.
	MayGoAlone bool `json:"may_go_alone,omitempty"`
	// IsByPeople means that the risks were accepted.
	IsByPeople bool `json:"by_people,omitempty"`
	// IsHealthy means that the subject only goes back for the sake of another part. It needs no fix, and never leads without the step.
	IsHealthy bool `json:"healthy,omitempty"`
}
