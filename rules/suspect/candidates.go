package suspect

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// outsideSuspect is another deployment or a dependency that may be the cause.
type outsideSuspect struct {
	cause      rules.BreachCause
	name       string
	likelihood float64
	reasons    []string
}

// maxSuspectAgeAtOnset is how long before the onset a suspect may have been deployed.
const maxSuspectAgeAtOnset = time.Hour

// likelihoodFactorOfHealthySuspect is for a suspect that looks healthy itself. With this value, the cause is
// unknown if the suspect was deployed up to 5 minutes before this deployment.
const likelihoodFactorOfHealthySuspect = 0.7

// findLikeliestOutsideSuspect also returns its reasons or, without a suspect, why there is none.
func (f BreachFacts) findLikeliestOutsideSuspect() (best outsideSuspect, reasons []string) {
	elsewhere := false
	for _, o := range f.OtherDeployments {
		s, overlaps := f.assessOtherDeploymentAsCause(o)
		elsewhere = elsewhere || f.beganSoonAfterDeploymentAt(o.DeployedAt) && !overlaps
		best = best.chooseLikelierSuspect(s)
	}
	for _, d := range f.TroubledDependencies {
		best = best.chooseLikelierSuspect(f.assessDependencyAsCause(d))
	}
	switch {
	case best.likelihood > 0:
		return best, best.reasons
	case elsewhere:
		return best, []string{"Other services were deployed, but none of those in depends_on."}
	}
	return best, []string{"No other service announced a deployment in the hour before."}
}

// assessOtherDeploymentAsCause multiplies the evidence against the deployment, the share of instances that it
// can affect and the likelihood by its age.
func (f BreachFacts) assessOtherDeploymentAsCause(o OtherDeployment) (s outsideSuspect, overlaps bool) {
	overlap := min(max(o.ShareOfAffectedInstancesOnItsHosts, 0), 1)
	if o.IsDependencyOrSameService {
		overlap = 1
	}
	if overlap == 0 || !f.beganSoonAfterDeploymentAt(o.DeployedAt) {
		return outsideSuspect{}, overlap > 0
	}
	evidence, reason := likelihoodFactorOfHealthySuspect, o.NameAndVersion+" went live "
	if o.IsBreached {
		evidence, reason = 1, o.NameAndVersion+" is breached itself and went live "
	}
	reason += f.describeTimeOfOtherDeployment(o.DeployedAt)
	age := f.latestPossibleCauseTime().Sub(o.DeployedAt)
	return outsideSuspect{
		cause: rules.CauseOtherDeployment, name: o.NameAndVersion, likelihood: evidence * overlap * causeLikelihoodAtAge(age), reasons: []string{reason},
	}, true
}

// describeTimeOfOtherDeployment continues "payments 3.1.0 went live". It refers to the onset or, if that is a guess, to this
// deployment.
func (f BreachFacts) describeTimeOfOtherDeployment(at time.Time) string {
	if f.isOnsetMeasured() {
		if before := f.OnsetAt.Sub(at); before >= onsetTolerance {
			return formatDuration(before) + " before it began."
		}
		return "when it began."
	}
	switch before := f.DeployedAt.Sub(at); {
	case before >= onsetTolerance:
		return formatDuration(before) + " before this deployment."
	case before <= -onsetTolerance:
		return formatDuration(-before) + " after this deployment."
	}
	return "at the same time."
}

// SuspectPeriod returns when another deployment must have gone live to be the cause: after the first time, and not after the second.
func (f BreachFacts) SuspectPeriod() (after, until time.Time) {
	until = f.latestPossibleCauseTime()
	after = until.Add(-maxSuspectAgeAtOnset)
	if !f.BeganBeforeDeployment {
		until = until.Add(onsetTolerance)
	}
	return after, until
}

func (f BreachFacts) beganSoonAfterDeploymentAt(live time.Time) bool {
	after, until := f.SuspectPeriod()
	return live.After(after) && !live.After(until)
}

func (f BreachFacts) assessDependencyAsCause(d TroubledDependency) outsideSuspect {
	if !d.InTroubleSince.IsZero() && d.InTroubleSince.After(f.latestPossibleCauseTime().Add(onsetTolerance)) {
		return outsideSuspect{} // its trouble began later
	}
	return outsideSuspect{cause: rules.CauseDependency, name: d.Name, likelihood: 1, reasons: []string{d.Name + " is degraded itself."}}
}

func (s outsideSuspect) chooseLikelierSuspect(other outsideSuspect) outsideSuspect {
	if other.likelihood > s.likelihood {
		return other
	}
	return s
}

func (s outsideSuspect) causeOrAllVersionsAffected() (cause rules.BreachCause, name string, reasons []string) {
	if s.likelihood > 0 {
		return s.cause, s.name, s.reasons
	}
	return rules.CauseAffectsAllVersions, "", nil
}
