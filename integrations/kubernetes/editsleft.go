package kubernetes

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/release"
)

// This file says what a rollback has made of the edits of ConfigMaps.

const revertAdvice = "If it is the cause, revert it and restart the pods."

func (x *executor) describeEditsLeft(names []string) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	return fmt.Sprintf("An edit that the old pods of %s hadn't read is still there: %s.", x.subject.TargetVersion, joinNames(names))
}

// findEditsOfKeptTemplate returns those of the bad release if its rollback leaves the template, as an abort does.
func (x *executor) findEditsOfKeptTemplate(ctx context.Context, w workload.Workload) (_ []edits.Edit, keepsTemplate bool) {
	switch {
	case w.IsAborted() && x.isAboutRestartOfStable(w):
		return x.findBadRestart().Edits, true
	case w.IsAborted() && x.hasVersion(w, w.Template(), x.subject.FromVersion):
		return x.listEdits(w.Template()), true
	case !x.isOnlyData():
		return nil, false
	}
	canary, _ := x.readCanary(ctx) // what can't be read is none
	return canary.badRestart().Edits, canary.restarts != nil
}

func (x *executor) findLeftoversAmong(ctx context.Context, applied []edits.Edit) release.Leftovers {
	var names []string
	for _, e := range applied {
		live, err := getConfigMap(ctx, x.configMaps(), e.Name)
		if err == nil && !e.IsUndoneIn(live.Hash()) {
			names = append(names, "ConfigMap "+e.Name)
		}
	}
	if len(names) == 0 {
		return release.Leftovers{}
	}
	return release.Leftovers{HasEdit: true, Text: x.describeEditsLeft(names) + " " + revertAdvice}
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
