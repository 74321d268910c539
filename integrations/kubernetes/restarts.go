package kubernetes

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// A restart after an edit of a ConfigMap is a release with the template of the one before it. Only the starts, which the
// follower of rollouts stores, tell the two apart.

// startsTimeout is short, because each read of the workload waits for it.
const startsTimeout = time.Second

// loadStarts keeps those that it has read before if the store doesn't answer.
func (x *executor) loadStarts(ctx context.Context, w workload.Workload) {
	if starts := x.readStarts(ctx, w); starts != nil {
		x.loadedStarts.Store(&starts)
	}
}

// readStarts returns nil if the store has none, or doesn't answer.
func (x *executor) readStarts(ctx context.Context, w workload.Workload) (starts edits.Starts) {
	if x.copies == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, startsTimeout)
	defer cancel()
	stored, _, err := x.copies.Get(ctx, edits.StartsKey(w.GetUID()))
	if err != nil || json.Unmarshal(stored, &starts) != nil {
		return nil
	}
	return starts
}

func (x *executor) starts() edits.Starts {
	if starts := x.loadedStarts.Load(); starts != nil {
		return *starts
	}
	return nil
}

// isOnlyData reports whether the two versions differ only in ConfigMaps or Secrets.
func (x *executor) isOnlyData() bool {
	from, to := x.subject.FromVersion, x.subject.TargetVersion
	return from != to && flagger.WithoutData(from) == flagger.WithoutData(to)
}

var errStartsUnknown = errors.New("the two versions have the same template, and Bakewatch can't read which restart is which")

// checkStartsAreKnown keeps a restart from being taken for its target.
func (x *executor) checkStartsAreKnown() error {
	if x.isOnlyData() && x.starts() == nil {
		return actions.MarkErrorSafeToRetry(errStartsUnknown)
	}
	return nil
}

// awaitsReloader reports whether something has restarted the pods since the rollback restored a ConfigMap, and that has no name yet.
func (x *executor) awaitsReloader(w workload.Workload) bool {
	t := edits.Identify(w.Template())
	return x.hasPlannedWrites && x.starts().MayBeRestart(t) && !x.starts().Has(t)
}

// isRestart reports whether the workload's template is that of a release which only applies edits.
func (x *executor) isRestart(w workload.Workload) bool {
	return x.starts().ReleaseOf(edits.Identify(w.Template())).IsRestart
}

// undoesRestart is false if the workload is back already, or goes back to other pods: it is then an ordinary rollback.
func (x *executor) undoesRestart(w workload.Workload, target workload.Revision) bool {
	isBad := x.hasVersion(w, w.Template(), x.subject.FromVersion) && !x.hasVersion(w, w.Template(), x.subject.TargetVersion)
	return isBad && x.isRestart(w) && edits.Identify(target.Template).Pods == edits.Identify(w.Template()).Pods
}

// restartAnew returns a target for a restart whose own is gone: a tool has taken the mark away, so both have one revision.
func (x *executor) restartAnew(ctx context.Context, w workload.Workload) ([]workload.Revision, error) {
	revisions, err := x.listRevisionsOfVersion(ctx, w, x.subject.FromVersion)
	if err != nil || len(revisions) == 0 {
		return nil, err
	}
	target := revisions[0]
	target.Template = edits.MarkRestarted(w.Template(), x.createdAt)
	return []workload.Revision{target}, nil
}

// listEdits returns those that the pods of a template read, and the pods of the release before didn't. The template may be nil.
func (x *executor) listEdits(t workload.Template) []edits.Edit {
	start, _ := x.starts().Find(edits.Identify(t))
	if start.Waiting == nil {
		return start.Release.Edits
	}
	return slices.Concat(start.Release.Edits, start.Waiting.Edits)
}

// findPast is History.Find with the restarts, which the history knows nothing of.
func (x *executor) findPast(history undo.History, name string, target, bad workload.Template) undo.Past {
	starts, good := x.starts(), edits.Identify(target)
	past := history.FindByHash(name, good.Configuration, starts.ReleaseOf(edits.Identify(bad)).Configuration)
	if flagger.WithoutData(x.subject.TargetVersion) != x.subject.TargetVersion { // it began later than its template
		past.First = past.Last
	}
	for _, part := range starts.ListPartsOf(edits.Identify(bad), good) {
		if past.Brought != "" || past.Last == nil {
			break
		}
		e, isApplied := edits.FindEdit(part.Edits, name)
		mayUndo := isApplied && e.Doubt == "" && e.Obstacle == "" && history.Copies[e.From] != nil
		isOfTarget := e.From == past.Last.Hash() || e.To == past.Last.Hash()
		switch {
		case !part.IsRestart:
			past.Brought = history.FindByHash(name, good.Configuration, part.Configuration).Brought
		case mayUndo && isOfTarget:
			past.Last, past.Brought = history.Copies[e.From], e.To
		}
	}
	return past
}

// planRestart returns the writes that undo the edits of a restart. Without them, a rollback would only restart the pods again.
func (x *executor) planRestart(ctx context.Context, w workload.Workload, restart edits.Release) (writes []configMapWrite, _ error) {
	history, err := x.loadHistory(ctx, w, w.Template())
	if err != nil {
		return nil, err
	}
	for _, e := range restart.Edits {
		live, err := getConfigMap(ctx, x.configMaps(), e.Name)
		hash := ""
		switch {
		case err == nil:
			hash = live.Hash()
		case !apierrors.IsNotFound(err):
			return nil, err
		}
		write := configMapWrite{live: live, wanted: history.Copies[e.From], isRequired: live == nil && w.Template().ConfigMaps()[e.Name]}
		isHalfDone := live != nil && hash == e.From && x.hasWritten(live) && write.wanted != nil
		if isHalfDone {
			writes = append(writes, write)
		}
		if hash != e.To { // it is back, or has a newer edit
			continue
		}
		obstacle := edits.FindObstacle(ctx, x.Client, w, e, live, history)
		if obstacle == "" && !x.with.RestoreConfigMaps {
			obstacle = lacksRestoreText
		}
		if obstacle != "" {
			return nil, actions.MarkErrorPermanent(errors.New(edits.DescribeObstacle(w.ID(), e.Name, obstacle)))
		}
		writes = append(writes, write)
	}
	return writes, nil
}
