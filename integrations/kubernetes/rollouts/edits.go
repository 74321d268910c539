package rollouts

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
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

// followEdits adds what is new to the starts. A restart during a watch is left to that watch, which a new one would make
// weaker: it would take the watched version's trouble for usual.
func (a *announcer) followEdits(ctx context.Context, known edits.Starts, s *snapshot) (starts edits.Starts, err error) {
	if !a.keepsStarts(known, s) || !s.startsPods() {
		return known, nil
	}
	starts = known
	if len(starts) == 0 {
		starts = starts.With(edits.Start{Template: s.template, At: a.Now()}, edits.Applied{}, false)
	}
	for next := s.findNextStart(starts, a.Now()); next != nil; next = s.findNextStart(starts, a.Now()) {
		starts, err = a.addStart(ctx, starts, *next, s)
		if err != nil {
			return nil, err
		}
	}
	if starts.Last().Waiting != nil {
		isWatched, err := a.Edits.IsWatched(ctx, s.lane)
		switch {
		case err != nil:
			return nil, err
		case isWatched:
			a.changedLanes.AddAfter(s.lane, waitInterval)
		default:
			starts = starts.EndWait()
		}
	}
	return starts, a.shareStarts(ctx, s, known, starts)
}

func (a *announcer) keepsStarts(known edits.Starts, s *snapshot) bool {
	isOfInterest := s.hasConfigMaps || len(known) > 0
	return a.Edits != nil && isOfInterest
}

// startsPods is false if new pods, if any, wouldn't have the template.
func (s *snapshot) startsPods() bool {
	isAborted := s.argo != nil && s.argo.IsAborted
	return !isAborted && s.whyNotRunning() == ""
}

// findNextStart returns nil if the starts have all that the snapshot shows, or if none are kept.
func (s *snapshot) findNextStart(starts edits.Starts, now time.Time) *edits.Start {
	next := &edits.Start{Template: s.template, At: now}
	lastAt := starts.Last().At
	switch {
	case len(starts) == 0, !s.startsPods():
	case !starts.EndsWith(s.template):
		if s.changedAt.After(lastAt) && s.changedAt.Before(now) {
			next.At = s.changedAt
		}
		return next
	case s.argo != nil && s.argo.restart.IsDue(lastAt, now):
		next.EvictsBefore = s.argo.restart.At
		next.At = later(next.EvictsBefore, s.argo.restart.WrittenAt)
		return next
	}
	return nil
}

// addStart fails only for a restart. Any other template is a release in any case, which must not wait.
func (a *announcer) addStart(ctx context.Context, starts edits.Starts, next edits.Start, s *snapshot) (edits.Starts, error) {
	restartsCount, mayRestore := a.Edits.ReadPlan(s.lane)
	isDecisive := restartsCount && starts.MayBeRestart(s.template)
	if !isDecisive {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, historyTimeout)
		defer cancel()
	}
	applied, err := a.readEdits(ctx, starts, next, s)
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
	return starts.With(next, applied, restartsCount), nil
}

func (a *announcer) readEdits(ctx context.Context, starts edits.Starts, next edits.Start, s *snapshot) (edits.Applied, error) {
	history, _, err := a.Edits.Get(ctx, string(s.UID))
	if err != nil {
		return edits.Applied{}, err
	}
	reader := edits.Reader{Client: a.Client, Starts: starts, History: history, Now: a.Now()}
	if s.canary != nil {
		return reader.ReadCanary(ctx, s.canary.Service, next)
	}
	w, err := a.readWorkload(ctx, s)
	if err != nil {
		return edits.Applied{}, err
	}
	if s.argo != nil && s.argo.stableTemplate != nil {
		w = edits.WithTemplate(w, s.argo.stableTemplate)
	}
	if edits.Identify(w.Template()) != s.template {
		return edits.Applied{}, errOutdated
	}
	applied, err := reader.Read(ctx, w, next)
	if next.IsInPlace() {
		applied.IsByRollback = s.argo.restart.Manager == argo.RollbackManager
	}
	return applied, err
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
	owner := s.UID
	if s.canary != nil { // they name no template of the target
		owner = s.canary.primary.UID
	}
	if err := a.Edits.Put(ctx, edits.StartsKey(owner), text, startsLifetime); err != nil {
		return err
	}
	a.sharedAt[s.lane] = a.Now()
	a.changedLanes.AddAfter(s.lane, startsRenewal)
	return nil
}
