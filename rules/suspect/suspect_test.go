package suspect_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/suspect"
)

var deployedAt = time.Date(2026, 5, 4, 2, 0, 0, 0, time.UTC)

func timeAfterDeployment(d time.Duration) time.Time { return deployedAt.Add(d) }

// newBreachFacts is a breach that began 90 seconds after the deployment, with nothing else known.
func newBreachFacts(changes ...func(*suspect.BreachFacts)) suspect.BreachFacts {
	f := suspect.BreachFacts{Version: "2.4.0", PreviousVersion: "2.3.9", DeployedAt: deployedAt, OnsetAt: timeAfterDeployment(90 * time.Second), LastFineAt: timeAfterDeployment(75 * time.Second), EvaluatedAt: timeAfterDeployment(5 * time.Minute), VersionBadEvents: 41, VersionTotalEvents: 1000}
	for _, change := range changes {
		change(&f)
	}
	return f
}

func newInstanceEventCountsFromPairs(counts ...float64) (all []rules.InstanceEventCounts) {
	for i := 0; i+1 < len(counts); i += 2 {
		all = append(all, rules.InstanceEventCounts{Name: fmt.Sprintf("10.0.0.%d:80", 1+i/2), BadEvents: counts[i], TotalEvents: counts[i+1]})
	}
	return all
}

type breachFactsOption = func(*suspect.BreachFacts)

func withInstanceEventCounts(fresh, rest []rules.InstanceEventCounts) breachFactsOption {
	return func(f *suspect.BreachFacts) {
		f.InstanceEventCountsByVersion = rules.InstanceEventCountsByVersion{NewVersion: fresh, OtherVersions: rest}
	}
}

func withComparisons(all ...rules.ComparisonResult) breachFactsOption {
	return func(f *suspect.BreachFacts) { f.Comparisons = append(f.Comparisons, all...) }
}

func withReferenceObservations(all ...rules.ReferenceObservation) breachFactsOption {
	return func(f *suspect.BreachFacts) { f.ReferenceObservations = append(f.ReferenceObservations, all...) }
}

func withOtherDeployments(all ...suspect.OtherDeployment) breachFactsOption {
	return func(f *suspect.BreachFacts) { f.OtherDeployments = append(f.OtherDeployments, all...) }
}

func withTroubledDependency(name string, since time.Time) breachFactsOption {
	return func(f *suspect.BreachFacts) {
		f.TroubledDependencies = append(f.TroubledDependencies, suspect.TroubledDependency{Name: name, InTroubleSince: since})
	}
}

var (
	withOnlyNewVersionAffected      = withInstanceEventCounts(newInstanceEventCountsFromPairs(20, 400, 25, 410), newInstanceEventCountsFromPairs(1, 400, 0, 390))
	withAllInstancesAffected        = withInstanceEventCounts(newInstanceEventCountsFromPairs(20, 400, 25, 410), newInstanceEventCountsFromPairs(19, 400, 22, 390))
	withOneInstanceAffected         = withInstanceEventCounts(newInstanceEventCountsFromPairs(0, 400, 45, 410, 0, 405), newInstanceEventCountsFromPairs(0, 400))
	withPreviousVersionHealthy      = withComparisons(rules.ComparisonResult{ControlKind: rules.ControlPreviousVersion, ControlBadEvents: 3, ControlTotalEvents: 1000, ControlLevelOrLimit: 0.003})
	withPreviousVersionAffected     = withComparisons(rules.ComparisonResult{ControlKind: rules.ControlPreviousVersion, ControlBadEvents: 40, ControlTotalEvents: 1000, ControlLevelOrLimit: 0.003, IsControlAffected: true})
	withHealthyBaseline             = withComparisons(rules.ComparisonResult{ControlKind: rules.ControlBeforeDeployment, ControlBadEvents: 300, ControlTotalEvents: 100_000, ControlLevelOrLimit: 0.003})
	withWholeServiceControlAffected = withComparisons(rules.ComparisonResult{ControlBadEvents: 90, ControlTotalEvents: 3000, ControlLevelOrLimit: 0.001, IsControlAffected: true})
	withReferenceServiceAffected    = withReferenceObservations(rules.ReferenceObservation{Service: "search", IncreaseAboveNormal: 0.03, ExplainsBreach: true})
	withOnsetBeforeDeployment       = func(f *suspect.BreachFacts) {
		f.BeganBeforeDeployment, f.OnsetAt = true, timeAfterDeployment(-12*time.Minute)
	}
	withUnknownOnset     = func(f *suspect.BreachFacts) { f.OnsetAt = time.Time{} }
	withMetricsNeverFine = func(f *suspect.BreachFacts) { f.LastFineAt = time.Time{} }
	withUnreadablePast   = func(f *suspect.BreachFacts) { f.IsPastUnreadable = true }
	withPlainLimit       = func(f *suspect.BreachFacts) { f.HasPlainLimit = true }
	withLateOnset        = func(f *suspect.BreachFacts) {
		f.OnsetAt, f.EvaluatedAt = timeAfterDeployment(25*time.Minute), timeAfterDeployment(27*time.Minute)
	}
	withUnrelatedServiceDeployed          = withOtherDeployments(suspect.OtherDeployment{NameAndVersion: "ads 7", DeployedAt: timeAfterDeployment(time.Minute)})
	withDependencyDeployed                = withOtherDeployments(suspect.OtherDeployment{NameAndVersion: "payments 3.1.0", DeployedAt: timeAfterDeployment(time.Minute), IsDependencyOrSameService: true})
	withBreachedDependencyDeployed        = withOtherDeployments(suspect.OtherDeployment{NameAndVersion: "payments 3.1.0", DeployedAt: timeAfterDeployment(time.Minute), IsDependencyOrSameService: true, IsBreached: true})
	withDependencyDeployedBeforeLateOnset = withOtherDeployments(suspect.OtherDeployment{NameAndVersion: "payments 3.1.0", DeployedAt: timeAfterDeployment(24 * time.Minute), IsDependencyOrSameService: true, IsBreached: true})
	withDependencyDeployedAfterOnset      = withOtherDeployments(suspect.OtherDeployment{NameAndVersion: "payments 3.1.0", DeployedAt: timeAfterDeployment(4 * time.Minute), IsDependencyOrSameService: true, IsBreached: true})
	withDependencyDeployedHoursEarlier    = withOtherDeployments(suspect.OtherDeployment{NameAndVersion: "payments 3.1.0", DeployedAt: timeAfterDeployment(-2 * time.Hour), IsDependencyOrSameService: true, IsBreached: true})
	withDependencyDeployedHalfHourEarlier = withOtherDeployments(suspect.OtherDeployment{NameAndVersion: "payments 3.1.0", DeployedAt: timeAfterDeployment(-30 * time.Minute), IsDependencyOrSameService: true})
	withNeighborOnHalfTheHosts            = withOtherDeployments(suspect.OtherDeployment{NameAndVersion: "batch 12", DeployedAt: timeAfterDeployment(time.Minute), IsBreached: true, ShareOfAffectedInstancesOnItsHosts: 0.5})
	withNeighborOnFewHosts                = withOtherDeployments(suspect.OtherDeployment{NameAndVersion: "batch 12", DeployedAt: timeAfterDeployment(time.Minute), IsBreached: true, ShareOfAffectedInstancesOnItsHosts: 0.1})
	withDependencyInTrouble               = withTroubledDependency("postgres-main", timeAfterDeployment(time.Minute))
	withDependencyInTroubleAfterOnset     = withTroubledDependency("postgres-main", timeAfterDeployment(4*time.Minute))
)

func TestAttributeBreach(t *testing.T) {
	for name, test := range map[string]struct {
		known []breachFactsOption
		want  string
	}{
		// Only the time is known.
		"an onset after the deployment":       {nil, "This deployment is the likely cause. It began 2m after the deployment. No other service announced a deployment in the hour before."},
		"an onset at the deployment":          {[]breachFactsOption{func(f *suspect.BreachFacts) { f.OnsetAt = timeAfterDeployment(20 * time.Second) }}, "This deployment is the likely cause. It began with the deployment. No other service announced a deployment in the hour before."},
		"an unknown onset":                    {[]breachFactsOption{withUnknownOnset}, "The cause is unclear. It is unknown when it began. No other service announced a deployment in the hour before."},
		"an earlier onset, without proof":     {[]breachFactsOption{func(f *suspect.BreachFacts) { f.OnsetAt = timeAfterDeployment(-12 * time.Minute) }}, "The cause is unclear. It is unknown when it began. No other service announced a deployment in the hour before."},
		"an unknown onset, for a plain limit": {[]breachFactsOption{withUnknownOnset, withPlainLimit}, "This deployment is the likely cause. No other service announced a deployment in the hour before."},
		"a healthy baseline":                  {[]breachFactsOption{withHealthyBaseline, withUnknownOnset}, "The cause is unclear. It is unknown when it began. No other service announced a deployment in the hour before."},

		// It wasn't seen to begin.
		"never fine":                                 {[]breachFactsOption{withMetricsNeverFine, withPlainLimit}, "This deployment is the likely cause. No other service announced a deployment in the hour before."},
		"never fine, and another deployment":         {[]breachFactsOption{withMetricsNeverFine, withPlainLimit, withDependencyDeployed}, "The cause is unclear. payments 3.1.0 went live 1m after this deployment."},
		"fine before, and bad after the warm-up":     {[]breachFactsOption{func(f *suspect.BreachFacts) { f.LastFineAt = deployedAt }}, "This deployment is the likely cause. It began at most 2m after the deployment. No other service announced a deployment in the hour before."},
		"an unreadable past":                         {[]breachFactsOption{withMetricsNeverFine, withPlainLimit, withUnreadablePast}, "The cause is unclear. It is unknown whether it began before the deployment. No other service announced a deployment in the hour before."},
		"an unreadable past, but only new instances": {[]breachFactsOption{withMetricsNeverFine, withPlainLimit, withUnreadablePast, withOnlyNewVersionAffected}, "This deployment is the likely cause. Only instances of 2.4.0 are affected. No other service announced a deployment in the hour before."},

		// It began earlier.
		"earlier trouble":                                          {[]breachFactsOption{withOnsetBeforeDeployment}, "This deployment is not the cause. It began 12m before the deployment."},
		"earlier trouble, for a plain limit":                       {[]breachFactsOption{withOnsetBeforeDeployment, withPlainLimit}, "This deployment is not the cause. It began 12m before the deployment."},
		"earlier trouble, unknown onset":                           {[]breachFactsOption{withOnsetBeforeDeployment, withUnknownOnset}, "This deployment is not the cause. It began before the deployment."},
		"earlier trouble, after another deployment":                {[]breachFactsOption{withOnsetBeforeDeployment, withOtherDeployments(suspect.OtherDeployment{NameAndVersion: "payments 3.1.0", DeployedAt: timeAfterDeployment(-13 * time.Minute), IsDependencyOrSameService: true})}, "The likely cause is payments 3.1.0. It began 12m before the deployment. payments 3.1.0 went live 1m before it began."},
		"earlier trouble, before another deployment":               {[]breachFactsOption{withOnsetBeforeDeployment, withDependencyDeployed}, "This deployment is not the cause. It began 12m before the deployment."},
		"earlier trouble, unknown onset, after another deployment": {[]breachFactsOption{withOnsetBeforeDeployment, withUnknownOnset, withOtherDeployments(suspect.OtherDeployment{NameAndVersion: "payments 3.1.0", DeployedAt: timeAfterDeployment(-5 * time.Minute), IsDependencyOrSameService: true})}, "The likely cause is payments 3.1.0. It began before the deployment. payments 3.1.0 went live 5m before this deployment."},
		"earlier trouble, with a later estimate of the onset":      {[]breachFactsOption{withOnsetBeforeDeployment, func(f *suspect.BreachFacts) { f.OnsetAt = timeAfterDeployment(time.Minute) }, withDependencyDeployed}, "This deployment is not the cause. It began before the deployment."},
		"earlier trouble, only in new instances":                   {[]breachFactsOption{withOnsetBeforeDeployment, withOnlyNewVersionAffected}, "The cause is unclear. Only instances of 2.4.0 are affected. It began 12m before the deployment. No other service announced a deployment in the hour before."},

		// Instances are known.
		"only new instances":                                   {[]breachFactsOption{withOnlyNewVersionAffected}, "This deployment is the likely cause. Only instances of 2.4.0 are affected. It began 2m after the deployment. No other service announced a deployment in the hour before."},
		"only new instances, unknown onset":                    {[]breachFactsOption{withOnlyNewVersionAffected, withUnknownOnset}, "This deployment is the likely cause. Only instances of 2.4.0 are affected. No other service announced a deployment in the hour before."},
		"only new instances, and another deployment":           {[]breachFactsOption{withOnlyNewVersionAffected, withBreachedDependencyDeployed}, "This deployment is the likely cause. Only instances of 2.4.0 are affected. It began 2m after the deployment. payments 3.1.0 is breached itself and went live when it began."},
		"all instances":                                        {[]breachFactsOption{withAllInstancesAffected}, "This deployment is not the cause. Instances of 2.3.9 are affected as well."},
		"all instances, unknown previous version":              {[]breachFactsOption{withAllInstancesAffected, func(f *suspect.BreachFacts) { f.PreviousVersion = "" }}, "This deployment is not the cause. Instances of the old version are affected as well."},
		"all instances, for a plain limit":                     {[]breachFactsOption{withAllInstancesAffected, withPlainLimit}, "This deployment is not the cause. Instances of 2.3.9 are affected as well."},
		"all instances, and another deployment":                {[]breachFactsOption{withAllInstancesAffected, withDependencyDeployed}, "The likely cause is payments 3.1.0. Instances of 2.3.9 are affected as well. payments 3.1.0 went live when it began."},
		"all instances, and a dependency":                      {[]breachFactsOption{withAllInstancesAffected, withDependencyInTrouble}, "The likely cause is postgres-main. Instances of 2.3.9 are affected as well. postgres-main is degraded itself."},
		"one of three new instances":                           {[]breachFactsOption{withOneInstanceAffected}, "The cause is unclear. Only 1 of 3 instances of 2.4.0 is affected: 10.0.0.2:80. No other service announced a deployment in the hour before."},
		"one of three new instances, healthy previous version": {[]breachFactsOption{withOneInstanceAffected, withPreviousVersionHealthy}, "The cause is unclear. Only 1 of 3 instances of 2.4.0 is affected: 10.0.0.2:80. 2.3.9 is fine in the same minutes. No other service announced a deployment in the hour before."},
		"the only new instance":                                {[]breachFactsOption{withInstanceEventCounts(newInstanceEventCountsFromPairs(20, 400), newInstanceEventCountsFromPairs(1, 400, 0, 390))}, "This deployment is the likely cause. Only instances of 2.4.0 are affected. It began 2m after the deployment. No other service announced a deployment in the hour before."},
		"two of three new instances":                           {[]breachFactsOption{withInstanceEventCounts(newInstanceEventCountsFromPairs(20, 400, 25, 410, 0, 400), newInstanceEventCountsFromPairs(0, 800))}, "This deployment is the likely cause. Only instances of 2.4.0 are affected. It began 2m after the deployment. No other service announced a deployment in the hour before."},
		"too few bad requests in one instance":                 {[]breachFactsOption{withInstanceEventCounts(newInstanceEventCountsFromPairs(3, 100, 0, 100, 0, 100), nil), withUnknownOnset}, "The cause is unclear. It is unknown when it began. No other service announced a deployment in the hour before."},
		"old instances without traffic":                        {[]breachFactsOption{withInstanceEventCounts(newInstanceEventCountsFromPairs(45, 800), newInstanceEventCountsFromPairs(0, 0)), withUnknownOnset}, "The cause is unclear. It is unknown when it began. No other service announced a deployment in the hour before."},
		"old instances with little traffic":                    {[]breachFactsOption{withInstanceEventCounts(newInstanceEventCountsFromPairs(45, 800), newInstanceEventCountsFromPairs(0, 20)), withUnknownOnset}, "The cause is unclear. It is unknown when it began. No other service announced a deployment in the hour before."},
		"old instances as bad as usual": {[]breachFactsOption{
			withInstanceEventCounts(newInstanceEventCountsFromPairs(160, 1600), newInstanceEventCountsFromPairs(64, 1600)),
			withComparisons(rules.ComparisonResult{ControlKind: rules.ControlBeforeDeployment, ControlLevelOrLimit: 0.04, ControlTotalEvents: 1e6, ControlBadEvents: 4e4}), withUnknownOnset,
		}, "This deployment is the likely cause. Only instances of 2.4.0 are affected. No other service announced a deployment in the hour before."},

		// Control groups are known.
		"a healthy previous version":                            {[]breachFactsOption{withPreviousVersionHealthy}, "This deployment is the likely cause. 2.3.9 is fine in the same minutes. It began 2m after the deployment. No other service announced a deployment in the hour before."},
		"a healthy previous version, and another deployment":    {[]breachFactsOption{withPreviousVersionHealthy, withBreachedDependencyDeployed}, "This deployment is the likely cause. 2.3.9 is fine in the same minutes. It began 2m after the deployment. payments 3.1.0 is breached itself and went live when it began."},
		"a control group with too little traffic":               {[]breachFactsOption{withUnknownOnset, withComparisons(rules.ComparisonResult{ControlKind: rules.ControlToggleOff, ControlTotalEvents: 100})}, "The cause is unclear. It is unknown when it began. No other service announced a deployment in the hour before."},
		"a control group that is half as bad":                   {[]breachFactsOption{withUnknownOnset, withComparisons(rules.ComparisonResult{ControlKind: rules.ControlToggleOff, ControlBadEvents: 16, ControlTotalEvents: 1000})}, "The cause is unclear. It is unknown when it began. No other service announced a deployment in the hour before."},
		"a healthy group without the feature":                   {[]breachFactsOption{withComparisons(rules.ComparisonResult{ControlKind: rules.ControlToggleOff, ControlTotalEvents: 1000})}, "This deployment is the likely cause. The group without the feature is fine in the same minutes. It began 2m after the deployment. No other service announced a deployment in the hour before."},
		"an affected previous version":                          {[]breachFactsOption{withPreviousVersionAffected}, "This deployment is not the cause. 2.3.9 is affected as well."},
		"an affected previous version, and another deployment":  {[]breachFactsOption{withPreviousVersionAffected, withDependencyDeployed}, "The likely cause is payments 3.1.0. 2.3.9 is affected as well. payments 3.1.0 went live when it began."},
		"an affected service":                                   {[]breachFactsOption{withWholeServiceControlAffected}, "This deployment is not the cause. The control group is affected as well."},
		"an affected reference service":                         {[]breachFactsOption{withReferenceServiceAffected}, "This deployment is not the cause. search is affected as well."},
		"a reference service that explains nothing":             {[]breachFactsOption{withReferenceObservations(rules.ReferenceObservation{Service: "search", IncreaseAboveNormal: 0.03})}, "This deployment is the likely cause. It began 2m after the deployment. No other service announced a deployment in the hour before."},
		"a reference service that is not compared":              {[]breachFactsOption{withReferenceObservations(rules.ReferenceObservation{Service: "search", ExplainsBreach: true, NotComparedReason: "Its last deployment has not passed."})}, "This deployment is the likely cause. It began 2m after the deployment. No other service announced a deployment in the hour before."},
		"an affected reference service, but only new instances": {[]breachFactsOption{withReferenceServiceAffected, withOnlyNewVersionAffected}, "The cause is unclear. Only instances of 2.4.0 are affected. search is affected as well. No other service announced a deployment in the hour before."},
		"a missing control group":                               {[]breachFactsOption{withUnknownOnset, withComparisons(rules.ComparisonResult{ControlKind: rules.ControlPreviousVersion, MissingReason: "It has no data.", IsControlAffected: true, ControlTotalEvents: 5})}, "The cause is unclear. It is unknown when it began. No other service announced a deployment in the hour before."},
		"a control group without events":                        {[]breachFactsOption{withUnknownOnset, withComparisons(rules.ComparisonResult{ControlKind: rules.ControlPreviousVersion})}, "The cause is unclear. It is unknown when it began. No other service announced a deployment in the hour before."},
		"control groups that disagree":                          {[]breachFactsOption{withPreviousVersionHealthy, withWholeServiceControlAffected}, "The cause is unclear. 2.3.9 is fine in the same minutes. The control group is affected as well. No other service announced a deployment in the hour before."},
		"an affected previous version, but only new instances":  {[]breachFactsOption{withPreviousVersionAffected, withOnlyNewVersionAffected}, "The cause is unclear. Only instances of 2.4.0 are affected. 2.3.9 is affected as well. No other service announced a deployment in the hour before."},

		// Suspects are known.
		"an unrelated deployment":                                   {[]breachFactsOption{withUnrelatedServiceDeployed}, "This deployment is the likely cause. It began 2m after the deployment. Other services were deployed, but none of those in depends_on."},
		"a dependency deployed at the same time":                    {[]breachFactsOption{withDependencyDeployed}, "The cause is unclear. payments 3.1.0 went live when it began. It began 2m after the deployment."},
		"a dependency deployed at the same time, for a plain limit": {[]breachFactsOption{withDependencyDeployed, withPlainLimit}, "The cause is unclear. payments 3.1.0 went live when it began. It began 2m after the deployment."},
		"a dependency deployed just before a late onset":            {[]breachFactsOption{withLateOnset, withDependencyDeployedBeforeLateOnset}, "The likely cause is payments 3.1.0. payments 3.1.0 is breached itself and went live 1m before it began."},
		"a dependency deployed after the onset":                     {[]breachFactsOption{withDependencyDeployedAfterOnset}, "This deployment is the likely cause. It began 2m after the deployment. No other service announced a deployment in the hour before."},
		"a dependency deployed hours earlier":                       {[]breachFactsOption{withDependencyDeployedHoursEarlier}, "This deployment is the likely cause. It began 2m after the deployment. No other service announced a deployment in the hour before."},
		"a dependency deployed half an hour earlier":                {[]breachFactsOption{withDependencyDeployedHalfHourEarlier}, "This deployment is the likely cause. It began 2m after the deployment. payments 3.1.0 went live 32m before it began."},
		"a neighbor on half of the hosts":                           {[]breachFactsOption{withNeighborOnHalfTheHosts}, "The cause is unclear. batch 12 is breached itself and went live when it began. It began 2m after the deployment."},
		"a neighbor on a tenth of the hosts":                        {[]breachFactsOption{withNeighborOnFewHosts}, "This deployment is the likely cause. It began 2m after the deployment. batch 12 is breached itself and went live when it began."},
		"several suspects":                                          {[]breachFactsOption{withLateOnset, withNeighborOnFewHosts, withDependencyDeployedBeforeLateOnset, withUnrelatedServiceDeployed}, "The likely cause is payments 3.1.0. payments 3.1.0 is breached itself and went live 1m before it began."},
		"a dependency in trouble since the onset":                   {[]breachFactsOption{withDependencyInTrouble}, "The cause is unclear. postgres-main is degraded itself. It began 2m after the deployment."},
		"a dependency in trouble just before a late onset":          {[]breachFactsOption{withLateOnset, withTroubledDependency("postgres-main", timeAfterDeployment(24*time.Minute))}, "The likely cause is postgres-main. postgres-main is degraded itself."},
		"a dependency in trouble since later":                       {[]breachFactsOption{withDependencyInTroubleAfterOnset}, "This deployment is the likely cause. It began 2m after the deployment. No other service announced a deployment in the hour before."},
		"a dependency in trouble, but a healthy previous version":   {[]breachFactsOption{withDependencyInTrouble, withPreviousVersionHealthy}, "This deployment is the likely cause. 2.3.9 is fine in the same minutes. It began 2m after the deployment. postgres-main is degraded itself."},
	} {
		t.Run(name, func(t *testing.T) {
			if got := suspect.FindLikelyBreachCause(newBreachFacts(test.known...)).String(); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}

func maxPowerAllowedByLikelyCause(f suspect.BreachFacts) rules.Power {
	return suspect.FindLikelyBreachCause(f).Cause.MaxPower()
}

func drawBreachFacts(t *rapid.T) suspect.BreachFacts {
	minutes := func(label string, from, to int) time.Time {
		return timeAfterDeployment(time.Duration(rapid.IntRange(from*4, to*4).Draw(t, label)) * 15 * time.Second)
	}
	f := newBreachFacts(func(f *suspect.BreachFacts) {
		f.OnsetAt, f.EvaluatedAt = minutes("onset", -20, 30), timeAfterDeployment(31*time.Minute)
		f.BeganBeforeDeployment, f.HasPlainLimit = rapid.Bool().Draw(t, "earlier trouble"), rapid.Bool().Draw(t, "plain")
	})
	if rapid.Bool().Draw(t, "no onset") {
		f.OnsetAt = time.Time{}
	}
	draw := func(label string) (all []rules.InstanceEventCounts) {
		for range rapid.IntRange(0, 4).Draw(t, label) {
			total := rapid.IntRange(0, 500).Draw(t, "total")
			all = append(all, rules.InstanceEventCounts{Name: fmt.Sprint(label, len(all)), BadEvents: float64(rapid.IntRange(0, total).Draw(t, "bad")), TotalEvents: float64(total)})
		}
		return all
	}
	f.InstanceEventCountsByVersion = rules.InstanceEventCountsByVersion{NewVersion: draw("new"), OtherVersions: draw("rest")}
	for range rapid.IntRange(0, 2).Draw(t, "controls") {
		f.Comparisons = append(f.Comparisons, drawComparison(t))
	}
	for range rapid.IntRange(0, 3).Draw(t, "others") {
		f.OtherDeployments = append(f.OtherDeployments, suspect.OtherDeployment{
			NameAndVersion: fmt.Sprint("other ", len(f.OtherDeployments)), DeployedAt: minutes("live", -70, 30), IsBreached: rapid.Bool().Draw(t, "breached"),
			IsDependencyOrSameService: rapid.Bool().Draw(t, "needed"), ShareOfAffectedInstancesOnItsHosts: rapid.Float64Range(-1, 2).Draw(t, "shared"),
		})
	}
	if rapid.Bool().Draw(t, "dependency") {
		f.TroubledDependencies = append(f.TroubledDependencies, suspect.TroubledDependency{Name: "dependency", InTroubleSince: minutes("since", -70, 30)})
	}
	return f
}

func drawComparison(t *rapid.T) rules.ComparisonResult {
	return rules.ComparisonResult{
		ControlKind:         rapid.SampledFrom([]rules.ControlGroupKind{"", rules.ControlPreviousVersion, rules.ControlToggleOff, rules.ControlBeforeDeployment, rules.ControlLastWeek}).Draw(t, "control"),
		ControlTotalEvents:  float64(rapid.IntRange(0, 100).Draw(t, "events")),
		ControlLevelOrLimit: rapid.Float64Range(0, 0.2).Draw(t, "level"),
		IsControlAffected:   rapid.Bool().Draw(t, "shares"),
	}
}

func TestMoreSuspicionOfOthersNeverAllowsMorePower(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		before := drawBreachFacts(t)
		more := before
		what := rapid.SampledFrom([]string{"a suspect", "a breach", "overlap", "a dependency", "earlier trouble", "an affected control group", "an affected reference service", "affected old instances"}).Draw(t, "more")
		more.OtherDeployments = slices.Clone(before.OtherDeployments)
		switch what {
		case "a suspect":
			more.OtherDeployments = append(more.OtherDeployments, suspect.OtherDeployment{NameAndVersion: "one more", DeployedAt: timeAfterDeployment(time.Duration(rapid.IntRange(-70, 30).Draw(t, "went live")) * time.Minute), IsDependencyOrSameService: true})
		case "a breach":
			for i := range more.OtherDeployments {
				more.OtherDeployments[i].IsBreached = true
			}
		case "overlap":
			for i := range more.OtherDeployments {
				more.OtherDeployments[i].ShareOfAffectedInstancesOnItsHosts = 1
			}
		case "a dependency":
			more.TroubledDependencies = append(slices.Clone(before.TroubledDependencies), suspect.TroubledDependency{Name: "one more"})
		case "earlier trouble":
			more.BeganBeforeDeployment = true
		case "an affected control group":
			more.Comparisons = append(slices.Clone(before.Comparisons), rules.ComparisonResult{ControlKind: rules.ControlLastWeek, IsControlAffected: true})
		case "an affected reference service":
			more.ReferenceObservations = []rules.ReferenceObservation{{Service: "search", ExplainsBreach: true}}
		case "affected old instances":
			more.InstanceEventCountsByVersion.OtherVersions = slices.Clone(before.InstanceEventCountsByVersion.OtherVersions)
			for i := range more.InstanceEventCountsByVersion.OtherVersions {
				more.InstanceEventCountsByVersion.OtherVersions[i].BadEvents = more.InstanceEventCountsByVersion.OtherVersions[i].TotalEvents
			}
		}
		if maxPowerAllowedByLikelyCause(more) > maxPowerAllowedByLikelyCause(before) {
			t.Fatalf("with %s: %s\nbefore: %s", what, suspect.FindLikelyBreachCause(more), suspect.FindLikelyBreachCause(before))
		}
	})
}

func TestEveryAttributionHasReasons(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		got := suspect.FindLikelyBreachCause(drawBreachFacts(t))
		named := got.Cause == rules.CauseOtherDeployment || got.Cause == rules.CauseDependency
		if !slices.Contains(rules.BreachCause("").ValidValues(), string(got.Cause)) || len(got.Reasons) == 0 || named != (got.SuspectName != "") || strings.Contains(got.String(), "  ") {
			t.Fatalf("got %+v", got)
		}
	})
}

func TestEarlierTroubleAllowsAtMostAQuestion(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := drawBreachFacts(t)
		f.BeganBeforeDeployment = true
		if maxPowerAllowedByLikelyCause(f) > rules.PowerAsk {
			t.Fatalf("got %s", suspect.FindLikelyBreachCause(f))
		}
	})
}

// The estimated onset may be early enough to include the last requests of a version that was gone before the trouble.
func TestReplacedVersionDoesNotRuleOutASharedOutage(t *testing.T) {
	gone := withComparisons(rules.ComparisonResult{ControlKind: rules.ControlPreviousVersion, MissingReason: "2.3.9 has no data."})
	if a := suspect.FindLikelyBreachCause(newBreachFacts(withOnlyNewVersionAffected, gone)); !suspect.CanBeSharedOutage(a) {
		t.Errorf("without the old version: %+v", a)
	}
	if a := suspect.FindLikelyBreachCause(newBreachFacts(withOnlyNewVersionAffected, withPreviousVersionHealthy)); suspect.CanBeSharedOutage(a) {
		t.Errorf("beside the old version: %+v", a)
	}
}

func TestCountsByInstanceAloneDoNotRuleOutASharedOutage(t *testing.T) {
	f := newBreachFacts(withInstanceEventCounts(newInstanceEventCountsFromPairs(50, 50, 50, 50), newInstanceEventCountsFromPairs(0, 200)))
	f.HasPlainLimit = true
	if a := suspect.FindLikelyBreachCause(f); a.Cause != rules.CauseThisDeployment || !suspect.CanBeSharedOutage(a) {
		t.Errorf("%+v", a)
	}
}
