package watcher

import (
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// The states of a feature flag, as executors name them. Events may call a flag that is on anything, such as "beta".
const (
	flagOn  = "on"
	flagOff = "off"
)

func isFlagOn(version string) bool {
	return slices.Contains([]string{flagOn, "true", "enabled"}, strings.ToLower(version))
}

func isFlagOff(version string) bool {
	return slices.Contains([]string{flagOff, "false", "disabled"}, strings.ToLower(version))
}

// flagRollbackTarget returns off, which needs no watch that passed: it is how the service ran before the flag.
func (l Ledger) flagRollbackTarget(d rules.Deployment, rollback rules.RollbackSpec) authority.RollbackTarget {
	if isFlagOff(d.Version) {
		return authority.RollbackTarget{MissingReason: "The flag is off already, and Bakewatch never switches a flag on."}
	}
	target := authority.RollbackTarget{Version: flagOff}
	if len(rollback.DeploymentStrategies) == 0 && !l.isHealthy(flagOff) {
		// An executor that knows no flags would deploy a version called "off".
		target.DoubtReason = `The plan doesn't say that its executor can switch flags ("feature-toggle" in strategies of [[rollback]]).`
	}
	return target
}

// AnnouncedNameOfLiveVersion is AnnouncedName for an executor's answer. A flag that is on is in the state that was
// watched last.
func (l Lane) AnnouncedNameOfLiveVersion(answer string) string {
	if l.ID.FeatureFlag != "" {
		switch watched := l.newestWatch(time.Time{}).Version; {
		case watched == "" || isFlagOff(watched):
		case isFlagOn(answer):
			return watched
		case isFlagOff(answer):
			return flagOff
		}
	}
	return l.AnnouncedName(l.versionOfDigest(answer))
}

// planForFlag returns the plan without its selection of versions, because no series has a flag's state as its version.
// Rules of the kinds traffic, work, pods and resources go too, since a flag has no share and no pods of its own.
// The default rule instances stays, because a flag can crash the instances that are there.
func planForFlag(plan *rules.Plan) *rules.Plan {
	forFlag, s := *plan, plan.SeriesSelection
	forFlag.SeriesSelection.VersionLabel, forFlag.SeriesSelection.VersionJoin, forFlag.SeriesSelection.SlotMatchers = "", nil, nil
	forFlag.SeriesSelection.PodLabel = ""
	watchesInstances := func(r rules.RuleSpec) bool { return r.Kind == rules.KindInstances && r.Origin != "" }
	forFlag.Rules = slices.DeleteFunc(slices.Clone(plan.Rules), func(r rules.RuleSpec) bool {
		return r.Kind == "traffic" || r.WatchesLife() && !watchesInstances(r) || r.Kind == rules.KindResources
	})
	hasOwnRule := slices.ContainsFunc(forFlag.WithoutGuesses().Rules, func(r rules.RuleSpec) bool { return !watchesInstances(r) })
	selectsVersions := s.VersionLabel != "" || s.VersionJoin != nil || len(s.SlotMatchers) > 0 || s.PodLabel != ""
	if !selectsVersions && !slices.ContainsFunc(plan.Rules, func(r rules.RuleSpec) bool { return r.WatchesLife() || r.IsSideRule() }) || !hasOwnRule { // a watch without rules would pass
		return plan
	}
	return &forFlag
}
