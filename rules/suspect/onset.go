package suspect

import (
	"cmp"
	"math"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// likelihoodHalfLife is when a deployment is half as likely to be the cause: most trouble shows at
// once.
const likelihoodHalfLife = 10 * time.Minute

// causeLikelihoodAtAge returns how likely a deployment of this age is the cause, from 1 (just deployed)
// to 0.
func causeLikelihoodAtAge(age time.Duration) float64 {
	return math.Exp2(-max(0, age).Minutes() / likelihoodHalfLife.Minutes())
}

// onsetTolerance allows for the estimate of the onset, and for events that come a little after the
// first new instances.
const onsetTolerance = time.Minute

// latestPossibleCauseTime returns the latest time at which the cause can have happened.
func (f BreachFacts) latestPossibleCauseTime() time.Time {
	switch {
	case f.BeganBeforeDeployment && (f.OnsetAt.IsZero() || f.OnsetAt.After(f.DeployedAt)):
		return f.DeployedAt
	case f.OnsetAt.IsZero():
		return f.EvaluatedAt
	}
	return f.OnsetAt
}

func (f BreachFacts) onsetBeforeDeploymentReason() string {
	if !f.BeganBeforeDeployment {
		return ""
	}
	if before := f.DeployedAt.Sub(f.OnsetAt); !f.OnsetAt.IsZero() && before > 0 {
		return "It began " + formatDuration(before) + " before the deployment."
	}
	return "It began before the deployment."
}

// mayHaveBegunAfterDeployment reports whether the estimated onset is after the deployment.
func (f BreachFacts) mayHaveBegunAfterDeployment() bool {
	return !f.BeganBeforeDeployment && !f.OnsetAt.IsZero() && !f.DeployedAt.IsZero() && !f.OnsetAt.Before(f.DeployedAt.Add(-onsetTolerance))
}

func (f BreachFacts) onsetAfterDeploymentReasons() []string {
	after := f.OnsetAt.Sub(f.DeployedAt)
	switch {
	case !f.mayHaveBegunAfterDeployment(), f.LastFineAt.IsZero():
		return nil
	case after < onsetTolerance:
		return []string{"It began with the deployment."}
	case !f.LastFineAt.After(f.DeployedAt): // the version warmed up first, for example
		return []string{"It began at most " + formatDuration(after) + " after the deployment."}
	}
	return []string{"It began " + formatDuration(after) + " after the deployment."}
}

// isOnsetMeasured reports whether OnsetAt is more than a guess.
func (f BreachFacts) isOnsetMeasured() bool {
	if f.BeganBeforeDeployment {
		return !f.OnsetAt.IsZero() && f.OnsetAt.Before(f.DeployedAt)
	}
	return !f.OnsetAt.IsZero() && !f.LastFineAt.IsZero()
}

// formatDuration rounds to minutes or, below one minute, to seconds.
func formatDuration(d time.Duration) string {
	if d >= time.Minute {
		return rules.Duration(d.Round(time.Minute)).String()
	}
	return rules.Duration(max(d.Round(time.Second), time.Second)).String()
}

// affectedControlOrReferenceReason returns a reason if a control group or a reference service is affected as
// well.
func (f BreachFacts) affectedControlOrReferenceReason() string {
	for _, c := range f.Comparisons {
		if c.MissingReason == "" && c.IsControlAffected {
			return f.controlName(c.ControlKind) + " is affected as well."
		}
	}
	for _, w := range f.ReferenceObservations {
		if w.NotComparedReason == "" && w.ExplainsBreach {
			return w.Service + " is affected as well."
		}
	}
	return ""
}

// healthyControlReason returns a reason if a control group is fine in the same minutes. The
// baseline can't tell: it has no ambient trouble of today.
func (f BreachFacts) healthyControlReason() string {
	level, version := f.normalBadRatio(), badRatio(rules.InstanceEventCounts{BadEvents: f.VersionBadEvents, TotalEvents: f.VersionTotalEvents})
	for _, c := range f.Comparisons {
		beside := c.MissingReason == "" && !c.IsControlAffected && (c.ControlKind == rules.ControlPreviousVersion || c.ControlKind == rules.ControlToggleOff)
		if beside && version > level && isBadRatioSignificantlyBelow(rules.InstanceEventCounts{BadEvents: c.ControlBadEvents, TotalEvents: c.ControlTotalEvents}, (level+version)/2) {
			return f.controlName(c.ControlKind) + " is fine in the same minutes."
		}
	}
	return ""
}

func (f BreachFacts) controlName(c rules.ControlGroupKind) string {
	switch c {
	case rules.ControlPreviousVersion:
		return cmp.Or(f.PreviousVersion, "The previous version")
	case rules.ControlToggleOff:
		return "The group without the feature"
	default:
		return "The control group"
	}
}
