package kubernetes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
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

// listEditsLeft names the ConfigMaps whose content isn't what the pods before the bad release had.
func (x *executor) listEditsLeft(ctx context.Context, w workload.Workload, bad workload.Template) (names []string) {
	history, _ := x.loadHistory(ctx, w, w.Template()) // without a copy, the notes tell of an edit
	for name, isRequired := range w.Template().ConfigMaps() {
		live, err := getConfigMap(ctx, x.configMaps(), name)
		hash := ""
		switch {
		case err == nil:
			hash = live.Hash()
		case !apierrors.IsNotFound(err), isRequired: // another leftover names one that is gone
			continue
		}
		past := history.Find(name, w.Template(), bad)
		isEditedSince := past.Last != nil && hash != past.Last.Hash()
		isBrought := hash != "" && hash == past.Brought
		isSkipped := x.starts().HasLaterEdit(edits.Identify(w.Template()), name, hash) // the target is older than the last release
		isLeft := isEditedSince || isBrought || isSkipped
		if e, isApplied := edits.FindEdit(x.listEdits(bad), name); isApplied {
			isOlderTargets := hash != e.To && past.First != nil && hash == past.First.Hash() // a tool has gone back further
			isLeft = !e.IsUndoneIn(hash) && !isOlderTargets
		}
		if isLeft {
			names = append(names, "ConfigMap "+name)
		}
	}
	return names
}

// describeEdits is for a restart that has no revision of its own.
func (x *executor) describeEdits(ctx context.Context, restart edits.Release) (notes []string) {
	for _, e := range restart.Edits {
		live, err := getConfigMap(ctx, x.configMaps(), e.Name)
		if err != nil {
			notes = append(notes, fmt.Sprintf("Check the ConfigMap %s/%s. Bakewatch can't read it: %v.", x.namespace, e.Name, err))
			continue
		}
		notes = append(notes, x.describeEdit(e, live.Hash()))
	}
	return notes
}

// describeEdit is for a ConfigMap that a restart has applied. It names keys, never values.
func (x *executor) describeEdit(e edits.Edit, hash string) string {
	subject := fmt.Sprintf("The ConfigMap %s/%s", x.namespace, e.Name)
	switch {
	case hash == e.From:
		return fmt.Sprintf("%s is restored to what %s ran with. If you apply it from a file, revert the edit there too.", subject, x.subject.TargetVersion)
	case hash != e.To:
		return subject + " isn't restored, because it was edited again after the restart."
	case x.refusals[e.Name] != "":
		return fmt.Sprintf("%s isn't restored, because %s. Revert the edit, and restart the pods.", subject, x.refusals[e.Name])
	}
	return subject + " has the edit. Revert it at its source, and restart the pods."
}
