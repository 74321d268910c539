package configs

import "github.com/bakewatch/bakewatch/rules"

// checkDiscoverKey accepts a default that the plan can't use, because [defaults] is for all plans.
func (l *planLoader) checkDiscoverKey() {
	if p := l.resolvedPlan; l.rootTable.HasKey("discover") && p.Discovery != rules.DiscoverNothing && !p.DiscoversVersions() {
		l.rootTable.AddError("discover", "discover needs a label with the version", "set version or join in [select]")
	}
}

// warnOfMixedEnvironments needs two that the plan names. Of others, the daemon learns with their first events.
func (l *planLoader) warnOfMixedEnvironments() {
	if p := l.resolvedPlan; len(p.CoveredEnvironments) > 1 && p.MixesEnvironments() {
		l.rootTable.AddWarning("environments", "these environments select the same series, so a release that replaces too few of their instances can only ask",
			`add a label to [select], such as match = { env = "$environment" }, or set version`)
	}
}
