package watcher

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// applyRenamingStep continues the open watch as if the step's event had opened it.
func applyRenamingStep(l *Lane, e Entry) {
	w, before := *l.OpenWatch, l.OpenWatch.Deployment
	d := mergeDeploymentStep(*e.Deployment, before)
	d.OccurredAt, d.PreviousVersion = before.OccurredAt, cmp.Or(l.AnnouncedName(d.PreviousVersion), before.PreviousVersion)
	if d.PreviousVersion == before.Version {
		d.PreviousVersion = before.PreviousVersion
	}
	if len(before.Labels) > 0 { // policies may depend on them
		d.Labels = map[string]string{}
		maps.Copy(d.Labels, e.Deployment.Labels)
		maps.Copy(d.Labels, before.Labels)
	}
	ledger := l.Ledger.withDeploymentCancelled(before)
	w.IsRollbackDeployment = w.IsRollbackDeployment || ledger.isReturnByPeople(d)
	w.WasRolledBackBefore = ledger.IsBlamed(d.Version)
	ledger = ledger.withDeploymentApplied(d, history.Event).withoutMark(history.Unannounced, before.Version)
	ledger.CompanionNames = withoutVersion(l.Ledger.CompanionNames, companionName(d))
	w.Deployment, w.RollbackTarget, w.LabelInferredAt = d, ledger.rollbackTarget(d, *w.Plan), time.Time{}
	if e.ConfirmsDiscovery {
		w.Plan = new(w.planWithoutDiscoveryLimit())
	}
	wasUnannounced := w.IsUnannounced
	if wasUnannounced && !isFullyLiveStep(e.Deployment.Step) { // the rollout goes on, and will report its end
		w.BakeStartedAt, w.BakeExtensionCount, w.SeenDeploymentEvents = time.Time{}, 0, nil
	}
	w.CompanionEvents = slices.DeleteFunc(slices.Clone(w.CompanionEvents), func(c rules.Deployment) bool { return c.Version == d.Version })
	w.IsUnannounced, l.Ledger, l.OpenWatch = false, ledger, &w
	if !wasUnannounced {
		l.addCompanion(before)
	}
	applyVersionMatch(l, e)
}

// OtherEventIDs returns the IDs of the last few events that belong to the watch, besides its deployment's.
func (w *Watch) OtherEventIDs() (ids []string) {
	const most = 5 // the ledger keeps them
	for _, seen := range slices.Backward(w.SeenDeploymentEvents) {
		if len(w.CompanionEvents) > 0 && seen.EventID != w.Deployment.EventID && len(ids) < most {
			ids = append(ids, seen.EventID)
		}
	}
	return ids
}
