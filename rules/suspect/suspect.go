// Package suspect decides whether a deployment caused a breach, or something else did.
//
// Start reading at FindLikelyBreachCause.
//
// Deprecated: The daemon no longer uses it. Its guards find the cause, and put it into rules.Evaluation.Attribution.
package suspect

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// BreachFacts is all that is known about a breach. Leave unknown facts empty.
type BreachFacts struct {
	Version string
	// PreviousVersion may still be running beside Version.
	PreviousVersion string
	EvaluatedAt     time.Time
	DeployedAt      time.Time
	// OnsetAt is the best estimate of when the metric became worse.
	OnsetAt time.Time
	// LastFineAt is the last time that the metric was seen to be fine: after the deployment, or else DeployedAt if it
	// was fine before. Zero: it is unknown whether the metric ever was.
	LastFineAt time.Time
	// BeganBeforeDeployment means that metrics from before the deployment were already bad.
	BeganBeforeDeployment bool
	// IsPastUnreadable means that the metrics from before the deployment couldn't be read.
	IsPastUnreadable bool
	// HasPlainLimit means that the rule has a plain limit. Its breach says nothing about the cause,
	// so the deployment counts as the cause unless something speaks against it.
	HasPlainLimit bool
	// VersionBadEvents and VersionTotalEvents are those of the version, in the same period as the Comparisons.
	VersionBadEvents, VersionTotalEvents float64
	Comparisons                          []rules.ComparisonResult
	ReferenceObservations                []rules.ReferenceObservation
	// InstanceEventCountsByVersion are since OnsetAt.
	InstanceEventCountsByVersion rules.InstanceEventCountsByVersion
	// OtherDeployments are in the same environment. Unrelated ones only change the reasons, so one of them in the
	// SuspectPeriod is enough.
	OtherDeployments []OtherDeployment
	// TroubledDependencies have trouble that is not from their own deployments.
	TroubledDependencies []TroubledDependency
}

// OtherDeployment is a deployment that may be the cause instead.
type OtherDeployment struct {
	NameAndVersion string // "payments 3.1.0"
	DeployedAt     time.Time
	// IsBreached means that its own rules are breached.
	IsBreached bool
	// IsDependencyOrSameService means that the service depends on it, or is the same service.
	IsDependencyOrSameService bool
	// ShareOfAffectedInstancesOnItsHosts is the share of affected instances that run on one of its hosts, from 0 to 1.
	ShareOfAffectedInstancesOnItsHosts float64
}

// TroubledDependency is a service in trouble that the deployed one depends on.
type TroubledDependency struct {
	Name           string
	InTroubleSince time.Time // zero: unknown
}

// FindLikelyBreachCause returns the likely cause of a breach:
//
//  1. These speak for this deployment: only its own instances are affected, or a control group is fine in the same
//     minutes. These speak against it: the trouble began earlier, or other instances or a control group are
//     affected as well.
//  2. If there are both, the cause is unknown. If all speak against it, it is the likeliest suspect or, without one,
//     ambient.
//  3. If only one of several new instances is affected, the cause is unknown: its machine may be broken.
//  4. If all speak for it, it is this deployment, whatever else was deployed.
//  5. Otherwise, time decides between this deployment and the suspects. One must be twice as likely as the other. This
//     deployment also needs an onset after it, or a rule with a plain limit, and a readable past. If that fails, the
//     cause is unknown.
//
// The reasons claim only what was measured.
func FindLikelyBreachCause(f BreachFacts) rules.BreachAttribution {
	spread := findBreachSpreadAcrossVersions(f)
	against := nonEmptyReasons(f.onsetBeforeDeploymentReason(), spread.otherVersionsAffectedReason(f), f.affectedControlOrReferenceReason())
	speaksFor := nonEmptyReasons(spread.onlyNewVersionReason(f), f.healthyControlReason())
	best, others := f.findLikeliestOutsideSuspect()
	switch {
	case len(against) > 0 && len(speaksFor) > 0:
		return newAttribution(rules.CauseUnknown, "", speaksFor, against, others)
	case len(against) > 0:
		cause, name, reasons := best.causeOrAllVersionsAffected()
		return newAttribution(cause, name, against, reasons)
	case spread.singleInstanceReason != "":
		return newAttribution(rules.CauseUnknown, "", nonEmptyReasons(spread.singleInstanceReason), speaksFor, others)
	case len(speaksFor) > 0:
		a := newAttribution(rules.CauseThisDeployment, "", speaksFor, f.onsetAfterDeploymentReasons(), others)
		a.HasHealthyControl = f.healthyControlReason() != "" || f.isComparedWithPreviousVersion()
		return a
	}
	return f.attributeByTime(best, others)
}

// isComparedWithPreviousVersion is false if that version is gone, and for plain limits. Counts by instance
// may then still include that version's last requests, from before the trouble.
func (f BreachFacts) isComparedWithPreviousVersion() bool {
	return slices.ContainsFunc(f.Comparisons, func(c rules.ComparisonResult) bool {
		return c.ControlKind == rules.ControlPreviousVersion && c.MissingReason == ""
	})
}

func (f BreachFacts) attributeByTime(best outsideSuspect, others []string) rules.BreachAttribution {
	own := causeLikelihoodAtAge(f.latestPossibleCauseTime().Sub(f.DeployedAt))
	onset := f.onsetAfterDeploymentReasons()
	switch {
	case best.likelihood >= minLikelihoodRatioToOtherCause*own && best.likelihood > 0:
		return newAttribution(best.cause, best.name, best.reasons)
	case best.likelihood*minLikelihoodRatioToOtherCause >= own && best.likelihood > 0:
		return newAttribution(rules.CauseUnknown, "", best.reasons, onset)
	case f.IsPastUnreadable:
		return newAttribution(rules.CauseUnknown, "", []string{"It is unknown whether it began before the deployment."}, others)
	case f.mayHaveBegunAfterDeployment(), f.HasPlainLimit:
		return newAttribution(rules.CauseThisDeployment, "", onset, others)
	}
	return newAttribution(rules.CauseUnknown, "", []string{"It is unknown when it began."}, others)
}

// minLikelihoodRatioToOtherCause is how many times as likely as another a cause must be.
const minLikelihoodRatioToOtherCause = 2

func newAttribution(cause rules.BreachCause, suspect string, reasons ...[]string) rules.BreachAttribution {
	return rules.BreachAttribution{Cause: cause, SuspectName: suspect, Reasons: slices.Concat(reasons...)}
}

func nonEmptyReasons(reasons ...string) []string {
	return slices.DeleteFunc(reasons, func(r string) bool { return r == "" })
}
