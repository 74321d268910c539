package rules

import (
	"strings"
	"time"
)

// BreachCause answers "is it this deployment?". It is empty as long as no rule is breached.
type BreachCause string

// The causes of a breach.
const (
	CauseThisDeployment     BreachCause = "this deployment"
	CauseOtherDeployment    BreachCause = "another deployment"
	CauseDependency         BreachCause = "a dependency"
	CauseAffectsAllVersions BreachCause = "ambient" // something that affects all versions
	CauseUnknown            BreachCause = "cannot tell"
)

// ValidValues lists the causes as they are written in a plan.
func (BreachCause) ValidValues() []string {
	return []string{string(CauseThisDeployment), string(CauseOtherDeployment), string(CauseDependency), string(CauseAffectsAllVersions), string(CauseUnknown)}
}

// MaxPower returns the most power that a breach with this cause may have.
func (c BreachCause) MaxPower() Power {
	switch c {
	case "", CauseThisDeployment:
		return PowerAuto
	case CauseUnknown:
		return PowerAsk
	case CauseOtherDeployment, CauseDependency, CauseAffectsAllVersions:
		return PowerNotify
	}
	return PowerNone
}

// BreachAttribution says what caused a breach, and why.
type BreachAttribution struct {
	Cause BreachCause `json:"blame,omitempty"`
	// SuspectName names the other deployment ("payments 3.1.0") or the dependency.
	SuspectName string `json:"suspect,omitempty"`
	// Reasons are complete sentences, the strongest reason first.
	Reasons []string `json:"why,omitempty"`
	// BeganAt is when the metric got worse; zero: unknown.
	BeganAt time.Time `json:"began,omitzero"`
	// BeganLater means that the version's first requests were without the trouble.
	BeganLater bool `json:"later,omitempty"`
	// OlderProblem is the rule's value before the deployment, if that was bad already.
	OlderProblem float64 `json:"older,omitempty"`
	// HasHealthyControl means that only the new version is affected, as a comparison in the same minutes
	// shows. Then other services needn't be looked at.
	HasHealthyControl bool `json:"control_fine,omitempty"`
	// SharedOutage is set if other services got worse in the same minutes. Then the cause is unclear.
	SharedOutage *SharedOutage `json:"shared_outage,omitempty"`
}

// String returns the cause and its reasons as sentences, or nothing if there is no cause.
func (a BreachAttribution) String() string {
	var cause string
	switch a.Cause {
	case "":
		return ""
	case CauseThisDeployment:
		cause = "This deployment is the likely cause."
	case CauseOtherDeployment, CauseDependency:
		cause = "The likely cause is " + a.SuspectName + "."
	case CauseAffectsAllVersions:
		cause = "This deployment is not the cause."
	case CauseUnknown:
		cause = "The cause is unclear."
	}
	return strings.Join(append([]string{cause}, a.Reasons...), " ")
}

// OnsetDetector is evidence that can tell when a regression began.
type OnsetDetector interface {
	Evidence
	// Onset returns the best estimate of when the metric became worse.
	Onset() (at time.Time, known bool)
}
