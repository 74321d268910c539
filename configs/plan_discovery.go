package configs

import "github.com/bakewatch/bakewatch/rules"

// checkDiscoverKey accepts a default that the plan can't use, because [defaults] is for all plans.
func (l *planLoader) checkDiscoverKey() {
	if p := l.resolvedPlan; l.rootTable.HasKey("discover") && p.Discovery != rules.DiscoverNothing && !p.DiscoversVersions() {
		l.rootTable.AddError("discover", "discover needs a label with the version", "set version or join in [select]")
	}
}
