package watcher

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/ownjob"
)

// badVersionCalled returns the rolled-back version that this is another name of, or "". One of the two names must be
// the commit itself: releases share a commit if it is that of a repository of deployment scripts.
func (l Ledger) badVersionCalled(version string) string {
	own, _ := l.lastWatchOf(version)
	bad := l.listBadVersions()
	for i := range l.PastWatches {
		p := &l.PastWatches[i]
		if !slices.Contains(bad, p.Version) || version == p.Version || version == p.AttemptedRollbackTarget {
			continue
		}
		wasDeployedByCommit := rules.IsSameVersion(own.Commit, p.Version) && !rules.ParseVersionName(version).IsHash()
		if wasDeployedByCommit || rules.IsSameVersion(version, p.Commit) {
			return p.Version
		}
	}
	return ""
}

// listBadVersions adds those whose rollback had an unknown result, which quarantines nothing.
func (l Ledger) listBadVersions() []string {
	bad := slices.Clip(l.QuarantinedVersions)
	for i := range l.PastWatches {
		if l.PastWatches[i].AttemptedRollbackTarget == "" {
			continue
		}
		if last, _ := l.lastWatchOf(l.PastWatches[i].Version); last.AttemptedRollbackTarget != "" && !last.IsFalseAlarm {
			bad = append(bad, last.Version)
		}
	}
	return bad
}

func (l Ledger) mayBeRollbackJob(d rules.Deployment, now time.Time) bool {
	return slices.ContainsFunc(l.PastWatches, func(p PastWatch) bool { return p.matchJob(d, now) != ownjob.Unrelated })
}

// guardAgainstBadCommit is for targets that may have passed only because another version was really live.
func (l Ledger) guardAgainstBadCommit(target authority.RollbackTarget) authority.RollbackTarget {
	if bad := l.badVersionCalled(target.Version); bad != "" {
		return authority.RollbackTarget{MissingReason: fmt.Sprintf("%s is the same commit as %s, which was rolled back here.", target.Version, bad)}
	}
	if past, _ := l.lastWatchOf(target.Version); past.MayBeRollbackJob && target.DoubtReason == "" {
		target.DoubtReason = target.Version + " may never have been live: a rollback's own job may have announced it."
	}
	return target
}
