package intake

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// clusterTimeout leaves time to answer within the 10s that Argo Rollouts and Flagger wait.
const clusterTimeout = 4 * time.Second

// decidedTimeout is how long a verdict waits for the API server, which could only show that a newer rollout has begun.
const decidedTimeout = time.Second

// attemptOrigin says where an attempt is read.
type attemptOrigin int

const (
	fromCluster attemptOrigin = iota // as it is now
	fromStore                        // as it was seen last
)

// Gate is a desk whose verdicts are about what the cluster is rolling out right now.
type Gate struct {
	*loop.Owner
	Receiver *Receiver
}

// DescribeMissingPlan returns a warning if an event with these names would find no plan, or else "".
func (g Gate) DescribeMissingPlan(d rules.Deployment) string {
	return g.Receiver.describeMissingPlan(g.Receiver.Settings.Load().ResolveAliases(d))
}

func (g Gate) adviseOnRollout(ctx context.Context, about watcher.PromotionAdviceRequest) (watcher.PromotionAdvice, error) {
	last, notFound := watcher.AdvisePromotion(ctx, g.Owner, about)
	if notFound != nil && !errors.Is(notFound, watcher.ErrNotFound) {
		return last, notFound
	}
	last.Service, last.DeployedEnvironment = about.Service, cmp.Or(last.DeployedEnvironment, about.Environment, "production")
	lane := rules.LaneID{Service: last.Service, Environment: last.DeployedEnvironment}
	stored, isDecided := g.adviseFromStore(ctx, lane, about)
	timeout := clusterTimeout
	if isDecided {
		timeout = decidedTimeout
	}
	reading, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	attempt, err := g.Receiver.findAttempt(reading, lane, fromCluster)
	switch {
	case err != nil && isDecided:
		return stored, nil
	case err != nil:
		return hold(last, "Bakewatch can't tell which revision is rolling out: %v.", err), nil
	case strings.HasPrefix(about.Revision, flaggerRevisionPrefix):
		return g.adviseFlagger(ctx, rules.LaneID{Service: last.Service, Environment: last.DeployedEnvironment}, attempt, about)
	case attempt == rollouts.Attempt{}:
		if about.Version == "" && last.WatchOutcome == watcher.OutcomePassed && g.IsLatestAndLive(ctx, lane, last.Version) {
			about.Version = last.Version
		}
		return watcher.AdvisePromotion(ctx, g.Owner, about)
	}
	view := watcher.WatchView{Lane: lane}
	if notFound == nil { // again, because the attempt may have been announced in between
		view, err = g.ShowWatch(ctx, watcher.WatchRef{NumberEventIDOrService: last.Service, Environment: last.DeployedEnvironment, SkipsFeatureFlagLanes: true})
	}
	return adviseOnAttempt(view, attempt, about), err
}

func adviseOnAttempt(view watcher.WatchView, attempt rollouts.Attempt, about watcher.PromotionAdviceRequest) watcher.PromotionAdvice {
	advice := view.PromotionAdviceFor(about.Version, about.Stage)
	isOtherVersion := attempt.Version != "" && !rules.IsSameVersion(attempt.Version, view.Version)
	switch decidedAt := cmp.Or(view.RollbackStartedAt, view.ClosedAt); {
	case attempt.IsPending:
		return hold(advice, "The last change of %s isn't watched yet.", about.Service)
	case about.Revision != "" && about.Revision != attempt.Revision:
		return hold(advice, "%s isn't rolling out revision %q.", about.Service, about.Revision)
	case asksAboutUndone(view, attempt, about):
	case isOtherVersion && attempt.IsRestart:
		advice.Verdict, advice.Reason = watcher.PromotionVerdictPromote, fmt.Sprintf("%s only restarts its stable version.", about.Service)
	case view.WatchSeq == 0, isOtherVersion, !decidedAt.IsZero() && decidedAt.Before(attempt.StartedAt):
		return hold(advice, "The current rollout of %s hasn't been judged.", about.Service)
	}
	return advice
}

// asksAboutUndone reports whether a pipeline names the version that a rollback has replaced.
func asksAboutUndone(view watcher.WatchView, attempt rollouts.Attempt, about watcher.PromotionAdviceRequest) bool {
	live, _ := rules.SplitConfiguration(attempt.Version)
	return view.Outcome == watcher.OutcomeRolledBack && view.RollbackTarget == attempt.Version && attempt.StartedAt.Before(view.ClosedAt) &&
		about.Revision == "" && about.Version != "" && !rules.IsSameVersion(about.Version, live)
}

func hold(advice watcher.PromotionAdvice, format string, args ...any) watcher.PromotionAdvice {
	advice.Verdict, advice.Reason = watcher.PromotionVerdictHold, fmt.Sprintf(format, args...)
	return advice
}

// findAttempt returns the zero Attempt if neither a cluster source nor Argo's notifications tell of the lane.
func (r *Receiver) findAttempt(ctx context.Context, lane rules.LaneID, origin attemptOrigin) (rollouts.Attempt, error) {
	attempt, err := r.readAttempt(ctx, lane, origin)
	if err != nil || attempt != (rollouts.Attempt{}) {
		return attempt, err
	}
	return r.readNotifiedAttempt(ctx, lane, origin)
}

// readAttempt returns the zero Attempt if no cluster source follows the lane.
func (r *Receiver) readAttempt(ctx context.Context, lane rules.LaneID, origin attemptOrigin) (rollouts.Attempt, error) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	for _, source := range listConnectedSources(r.Settings.Load()) {
		if !source.MayAnnounce(rules.Deployment{Service: lane.Service, Environment: lane.Environment}) {
			continue
		}
		if origin == fromStore {
			source.Client = nil
		}
		if attempt, err := rollouts.ReadAttempt(ctx, source.Client, lane, rolloutStore{r.Facts, source.Name + " "}.load); err != nil || attempt != (rollouts.Attempt{}) {
			return attempt, err
		}
	}
	return rollouts.Attempt{}, nil
}

func (s rolloutStore) load(ctx context.Context, key string) ([]byte, error) {
	fact, err := s.factStore.Get(ctx, nats.FactKindRollout, s.keyPrefix+key)
	if errors.Is(err, nats.ErrFactNotFound) {
		return nil, nil
	}
	return fact.Value, err
}
