package watcher

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// This file follows a platform, or a person, that goes back without an event.

// revertGracePeriod is how long the executor must name the older version. A script that asks one instance of a stalled rollout
// names it often, but hardly twenty times in a row.
const revertGracePeriod = 100 * time.Second

// revert is the proof that the watched version has served and is gone, and that an older one serves steadily.
type revert struct {
	to      string
	at      time.Time
	knownBy history.Witness
}

// nameRevertTarget returns "" unless a return to that name would undo the watched deployment.
func (l Lane) nameRevertTarget(name string) string {
	w := l.OpenWatch
	if w == nil || w.RollbackDecision != nil || w.reopens != nil || w.HasRolloutFailed() || w.start.isAwaited() || l.ID.FeatureFlag != "" || name == "" {
		return ""
	}
	if len(w.Controls) > 0 && w.Controls.Last().StoppedAt.IsZero() {
		return ""
	}
	name = l.AnnouncedName(name)
	for _, version := range []string{w.Deployment.PreviousVersion, w.RollbackTarget.Version} {
		if name == version || name != w.Deployment.Version && versionname.MayMean(name, version) && !l.Ledger.isHealthy(name) {
			name = version
			break
		}
	}
	isEarlier := name == w.Deployment.PreviousVersion || name == w.RollbackTarget.Version || l.Ledger.isHealthy(name)
	if !isEarlier || name == w.Deployment.Version || l.Ledger.isSuspect(name) {
		return ""
	}
	return name
}

// isBeingReverted holds rulings for the minute that it takes to be sure.
func (l Lane) isBeingReverted(in LaneInput) bool {
	return l.nameRevertTarget(in.Serving.Return.Label) != ""
}

func (l Lane) findRevert(in LaneInput) revert {
	live := in.LiveVersion
	switch seen := in.Serving; {
	case seen.Return.IsProven:
		return revert{l.nameRevertTarget(seen.Return.Label), seen.Return.At, history.Label}
	case seen.IsReplaced:
		return revert{l.nameRevertTarget(seen.Newer), in.Now.Add(-time.Minute), history.Label}
	case !live.followsVersionOf(l.OpenWatch, revertGracePeriod, in.Now), l.doLabelsShowVersion(seen):
		return revert{}
	}
	return revert{l.nameRevertTarget(live.Version), in.Now.Add(-live.SameAnswerFor), history.Executor}
}

// doLabelsShowVersion contradicts an executor that names another.
func (l Lane) doLabelsShowVersion(seen serving.Now) bool {
	return seen.LabelsTellVersion && seen.Requests > 0 && seen.OlderShare < 1-serving.RealShare && seen.Newer == ""
}

// newRevertEntry does what the missing event would: it ends the watch, and watches the older version as a rollback.
func newRevertEntry(l Lane, in LaneInput) (Entry, bool) {
	found := l.findRevert(in)
	if found.to == "" || in.ExpectsReply() {
		return Entry{}, false
	}
	w := l.OpenWatch
	d := rules.Deployment{
		EventID: fmt.Sprintf("reverted-%s-%d", l.ID.Service, w.Seq), Service: l.ID.Service, Environment: l.ID.Environment,
		Version: found.to, PreviousVersion: w.Deployment.Version, Step: rules.DeploymentFinished, Strategy: w.Deployment.Strategy,
		OccurredAt: slices.MaxFunc([]time.Time{found.at, w.Deployment.OccurredAt}, time.Time.Compare),
	}
	if w.Deployment.Slot != "" {
		d.Slot = oppositeSlot(w.Plan.SeriesSelection.SlotMatchers, w.Deployment.Slot)
	}
	if d.Strategy == rules.StrategyCanary { // it has all requests
		d.Strategy = rules.StrategyRolling
	}
	e := l.newWatchOpenedEntryKnownBy(found.knownBy, d, new(w.planWithoutDiscoveryLimit()), in)
	e.IsRollbackDeployment, e.Ledger = true, new(e.Ledger.withMark(history.Left, w.Deployment.Version))
	return e, true
}

// wasRevertedWithoutEvent holds until the next deployment. If the version serves again, the witness may have been wrong.
func (l Lane) wasRevertedWithoutEvent(version string) bool {
	rows, w := l.Ledger.History(), l.OpenWatch
	isUndecided := w == nil || w.RollbackDecision == nil
	return isUndecided && rows.Expected().IsSighting() && rows.Predecessor().Version == version && rows.Has(history.Left, version)
}
