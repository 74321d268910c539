package rollouts

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// waitInterval is how often a restart asks whether the watch before it has ended.
	waitInterval = 5 * time.Second
	// The executor's copy of a workload's starts is renewed long before it expires.
	startsLifetime = 30 * 24 * time.Hour
	startsRenewal  = 24 * time.Hour
)

var errOutdated = errors.New("its template has changed again")

// nameRelease returns the name to announce for a template, and the list to store.
func (r record) nameRelease(version workload.Version, t edits.Template) (string, workload.FirstConfigurations) {
	release := r.Starts.ReleaseOf(t)
	version.Configuration = cmp.Or(release.Configuration, version.Configuration)
	name, firstConfigurations := r.FirstConfigurations.Name(version)
	if release.Data != "" {
		name = flagger.WithData(name, release.Data)
	}
	return name, firstConfigurations
}

// followEdits adds a new template to the record's starts. A restart during a watch is left to that watch, which a new one would
// make weaker: it would take the watched version's trouble for usual.
func (a *announcer) followEdits(ctx context.Context, r record, s *snapshot) (record, error) {
	isOfInterest := s.hasConfigMaps || len(r.Starts) > 0
	if a.Edits == nil || !isOfInterest || s.whyNotRunning() != "" {
		return r, nil
	}
	known := r.Starts
	switch {
	case len(r.Starts) == 0:
		r.Starts = r.Starts.With(s.template, a.Now(), edits.Applied{}, false)
	case !r.Starts.EndsWith(s.template):
		starts, err := a.addStart(ctx, r.Starts, s)
		if err != nil {
			return r, err
		}
		r.Starts = starts
	}
	if r.Starts.Last().Waiting != nil {
		isWatched, err := a.Edits.IsWatched(ctx, s.lane)
		switch {
		case err != nil:
			return r, err
		case isWatched:
			a.changedLanes.AddAfter(s.lane, waitInterval)
		default:
			r.Starts = r.Starts.EndWait()
		}
	}
	return r, a.shareStarts(ctx, s, known, r.Starts)
}

// addStart fails only for a restart. Any other template is a release in any case, which must not wait.
func (a *announcer) addStart(ctx context.Context, starts edits.Starts, s *snapshot) (edits.Starts, error) {
	restartsCount, mayRestore := a.Edits.ReadPlan(s.lane)
	at := a.Now()
	if s.changedAt.After(starts.Last().At) && s.changedAt.Before(at) {
		at = s.changedAt
	}
	isDecisive := restartsCount && starts.MayBeRestart(s.template)
	if !isDecisive {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, historyTimeout)
		defer cancel()
	}
	applied, err := a.readEdits(ctx, starts, s, at)
	if err != nil && isDecisive && !apierrors.IsForbidden(err) {
		return nil, err
	}
	if err != nil && !errors.Is(err, errOutdated) {
		a.Log.Warn("can't look for edited ConfigMaps", "workload", s.id().String(), "err", err)
	}
	if err != nil {
		applied = edits.Applied{}
	}
	if !mayRestore {
		for i := range applied.Edits {
			applied.Edits[i].Obstacle = cmp.Or(applied.Edits[i].Obstacle, "the plan's rollback doesn't restore ConfigMaps")
		}
	}
	return starts.With(s.template, at, applied, restartsCount), nil
}

func (a *announcer) readEdits(ctx context.Context, starts edits.Starts, s *snapshot, at time.Time) (edits.Applied, error) {
	w, err := a.readWorkload(ctx, s)
	if err != nil {
		return edits.Applied{}, err
	}
	if edits.Identify(w.Template()) != s.template { // the next snapshot is on its way
		return edits.Applied{}, errOutdated
	}
	history, _, err := a.Edits.Get(ctx, string(s.UID))
	if err != nil {
		return edits.Applied{}, err
	}
	return edits.Read(ctx, a.Client, w, at, a.Now(), starts, history)
}

// shareStarts lets the executor tell the releases of one template apart. It comes before their announcement.
func (a *announcer) shareStarts(ctx context.Context, s *snapshot, known, starts edits.Starts) error {
	isShared := reflect.DeepEqual(known, starts) && a.Now().Sub(a.sharedAt[s.lane]) < startsRenewal
	if isShared || !starts.HasEdits() {
		return nil
	}
	text, err := json.Marshal(starts)
	if err != nil {
		return err
	}
	if err := a.Edits.Put(ctx, edits.StartsKey(s.UID), text, startsLifetime); err != nil {
		return err
	}
	a.sharedAt[s.lane] = a.Now()
	a.changedLanes.AddAfter(s.lane, startsRenewal)
	return nil
}

// listDifferences compares the record's new version with the one that it replaces. What can't be read is left out.
func (a *announcer) listDifferences(ctx context.Context, r record, s *snapshot) []string {
	if s.canary != nil || r.PreviousVersion == "" {
		return nil
	}
	applied := r.Starts.ReleaseOf(s.template).Edits
	w, revisions, err := a.readRevisions(ctx, s)
	if err != nil || w.Template().Hash() != s.version.Configuration {
		return edits.ListDifferences(nil, nil, applied)
	}
	i := slices.IndexFunc(revisions, func(old workload.Revision) bool {
		return r.nameTemplate(edits.Identify(old.Template)) == r.PreviousVersion
	})
	if i < 0 {
		return edits.ListDifferences(nil, nil, applied)
	}
	return edits.ListDifferences(revisions[i].Template, w.Template(), applied)
}

// repeatIfEditedSince returns the last event again if a restart has added to what its version changes, and otherwise nil.
func (r record) repeatIfEditedSince() (*rules.Deployment, record) {
	waiting := r.Starts.Last().Waiting
	if waiting == nil || r.Unmarked == nil || r.Unmarked.Version != r.Version {
		return nil, r
	}
	var event *rules.Deployment
	for _, name := range edits.ListDifferences(nil, nil, waiting.Edits) {
		name += " (by a later restart)"
		if !slices.Contains(r.Differences, name) && len(r.Differences) < edits.MaxDifferences {
			r.Differences = append(slices.Clip(r.Differences), name)
			event = new(*r.Unmarked)
		}
	}
	return event, r
}

// describeContent adds what the version changes to an event of its rollout.
func (r record) describeContent(event *rules.Deployment, s *snapshot) {
	if event.Step != rules.DeploymentStarted && event.Step != rules.DeploymentFinished {
		return
	}
	release := r.Starts.ReleaseOf(s.template)
	event.Differences = r.Differences
	event.RollbackDoubt = release.DescribeDoubt(s.id())
	event.IsAdjustment = event.IsAdjustment && !release.IsRestart
}
