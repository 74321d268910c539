package edits

import (
	"context"
	"maps"
	"slices"

	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// Flagger rolls an edit out by itself, unless it is told not to track that ConfigMap. The target and the primary then share it,
// and a restart of either applies the edit. Their starts are one list, because a promotion copies a restart's mark.

// IdentifyCanary takes the name that a version has without such edits, and the mark of its template.
func IdentifyCanary(name, restartedAt string) Template {
	return Template{Configuration: name, RestartedAt: cutMark(restartedAt), Pods: name}
}

// NameCanary returns the version of a release that began with IdentifyCanary.
func (r Release) NameCanary() string {
	if r.Data == "" {
		return r.Configuration
	}
	return flagger.WithData(flagger.WithoutData(r.Configuration), hashAll([]string{r.Configuration, r.Data}))
}

// FindCanary returns the last release that NameCanary calls so.
func (all Starts) FindCanary(name string) (Release, bool) {
	s, isFound := all.findLast(func(s Start) bool { return s.Release.NameCanary() == name })
	return s.Release, isFound
}

// ListUntracked returns the target's ConfigMaps that the primary uses too, and no copy of them.
func ListUntracked(s *flagger.Service) []string {
	names, ofPrimary := slices.Sorted(maps.Keys(s.Target.Template().ConfigMaps())), s.Primary.Template().ConfigMaps()
	return slices.DeleteFunc(names, func(name string) bool { _, isShared := ofPrimary[name]; return !isShared })
}

// ReadCanary is Read for either workload of a Canary. The old pods are the primary's.
func (r Reader) ReadCanary(ctx context.Context, s *flagger.Service, next Start) (Applied, error) {
	if !s.IsAnalyzing() && r.Starts.Has(next.Template) { // an analysis has failed, which starts no pod
		return Applied{}, nil
	}
	rollout, present, err := r.readRollout(ctx, s.Target, next)
	if err != nil {
		return Applied{}, err
	}
	untracked := ListUntracked(s)
	for name := range rollout.Template.ConfigMaps() {
		if !slices.Contains(untracked, name) {
			rollout.Tracked = append(rollout.Tracked, name)
		}
	}
	rollout.IsRestart = r.Starts.MayBeRestart(next.Template)
	applied, err := r.findEdits(ctx, rollout, s.Target, s.Primary, present)
	manager, _ := s.Primary.LastTemplateChange()
	applied.IsByRollback = manager == workload.FieldManager && Identify(s.Primary.Template()).RestartedAt == next.RestartedAt
	return applied, err
}

// ListTracked returns the edits that Flagger is rolling out: those that the primary's copies lack. It has only names and keys.
func ListTracked(ctx context.Context, client dynamic.Interface, s *flagger.Service) (all []Edit) {
	present, _ := GetConfigMaps(ctx, client, s.Target) // what can't be read is left out
	copies, _ := GetConfigMaps(ctx, client, s.Primary)
	for _, live := range present {
		copied := undo.FindByName(copies, live.Name+flagger.PrimarySuffix)
		if copied == nil {
			continue
		}
		live.BinaryData = nil // Flagger neither tracks nor copies it
		if keys := live.ListChangedKeys(copied); len(keys) > 0 {
			all = append(all, Edit{Name: live.Name, Keys: keys[:min(len(keys), maxKeys)]})
		}
	}
	return all
}
