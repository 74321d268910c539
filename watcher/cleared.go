package watcher

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// A version is cleared if the target of its rollback has the trouble too. It may be deployed here again. Its harm may only
// have outlived it, so it stays in the ledger's quarantine, where no automation brings it back or spreads it.

// mayClear is true once for a version, and only if all of it has gone back.
func (l Lane) mayClear() bool {
	w := l.OpenWatch
	isSecondTime := slices.ContainsFunc(l.Ledger.PastWatches, func(p PastWatch) bool { return p.IsCleared && p.Version == w.Deployment.Version })
	return !isSecondTime && !w.isWorse && !w.isPartOfMore() && !w.RollbackIntent.RunsFallbackInsteadOfRollback
}

// doesTargetFailToo is false if the rollback has mended one breach, and left another.
func (w *Watch) doesTargetFailToo(now serving.Now, evaluations []rules.Evaluation) bool {
	isMended := func(rule string) bool {
		spec, _ := w.Plan.FindRule(rule)
		mayRollBack := spec.EnforcementMode != rules.ModeShadow && !spec.IsSideRule() && spec.Kind != rules.KindWork
		return mayRollBack && !slices.Contains(now.TargetFailsToo, rule) && evaluationOfRule(rule, evaluations).Verdict == rules.VerdictHealthy
	}
	return slices.Contains(now.TargetFailsToo, w.Ruling.DecidingRuleName) && !slices.ContainsFunc(w.Ruling.BreachedRuleNames, isMended)
}

// isTargetDownToo is for instances that crash or don't come up. They have no requests to compare.
func (w *Watch) isTargetDownToo(verification Entry) bool {
	spec, _ := w.Plan.FindRule(w.Ruling.DecidingRuleName)
	isOfInstances := spec.Kind == rules.KindInstances || spec.Kind == rules.KindPods
	return isOfInstances && verification.WasSeenGone && verification.Recovery == serving.Unchanged
}

// isClearing takes a service that has recovered too, as when the daemon was away meanwhile.
func isClearing(verification Entry, failsToo bool) bool {
	hasResult := verification.ServiceRecovered || verification.Recovery == serving.Unchanged || verification.Recovery == serving.Better
	return failsToo && hasResult && !verification.IsWorse
}

// isCleared reports whether nothing has spoken against the version since it was cleared.
func (l Ledger) isCleared(version string) bool {
	if l.History().Has(history.Left, version) {
		return false
	}
	for _, p := range slices.Backward(l.PastWatches) {
		if p.Version == version && (p.AttemptedRollbackTarget != "" || p.BreachedRuleName != "") {
			return p.IsCleared
		}
	}
	return false
}

// IsBlamed reports whether the version is quarantined, and not cleared.
func (l Ledger) IsBlamed(version string) bool {
	return slices.Contains(l.QuarantinedVersions, version) && !l.isCleared(version)
}

// SplitQuarantine returns the versions as people see them.
func (l Ledger) SplitQuarantine() (blamed, cleared []string) {
	for _, version := range l.QuarantinedVersions {
		if l.isCleared(version) {
			cleared = append(cleared, version)
		} else {
			blamed = append(blamed, version)
		}
	}
	return blamed, cleared
}

// hasProvenItselfAgain takes a watch that has ended without a finding. Its version is a rollback target again then.
func (l Ledger) hasProvenItselfAgain(w *Watch, seen target.Watch) bool {
	hasServed := !seen.LiveAt.IsZero() && seen.EndedAt.Sub(seen.LiveAt) >= target.StartTime
	return l.isCleared(w.Deployment.Version) && hasServed && wouldPass(w, seen.Evaluations)
}

// DescribeDoubtOfBlame returns sentences about a version whose rollback didn't help, and otherwise "".
func (v WatchView) DescribeDoubtOfBlame() string {
	switch {
	case v.IsCleared:
		return fmt.Sprintf("%s had the problem too, so %s may not be the cause, and is cleared. The cause lies elsewhere, or in something that %[2]s left behind.", v.RollbackTarget, v.Version)
	case v.Recovery.UnlessWorse(v.IsWorse) == serving.Unchanged:
		return fmt.Sprintf("The rollback didn't help, so %s may not be the cause. The cause is elsewhere, or %[1]s changed something that both versions use.", v.Version)
	}
	return ""
}

func (l Ledger) describeDoubtOfBlame(version string) string {
	past, _ := l.lastWatchOf(version)
	return past.ToView(rules.LaneID{}).DescribeDoubtOfBlame()
}
