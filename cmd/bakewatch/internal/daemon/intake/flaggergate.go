package intake

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	flaggerRevisionPrefix = "flagger/"
	// nextStage asks whether a canary may get more traffic.
	nextStage = "next"
)

// adviseFlagger answers a webhook, whose checksum is in the request's Revision.
func (g Gate) adviseFlagger(ctx context.Context, lane rules.LaneID, attempt rollouts.Attempt, about watcher.PromotionAdviceRequest) (watcher.PromotionAdvice, error) {
	view, err := g.ShowWatch(ctx, watcher.WatchRef{NumberEventIDOrService: lane.Service, Environment: lane.Environment, SkipsFeatureFlagLanes: true})
	if errors.Is(err, watcher.ErrNotFound) && attempt.Canary.IsFollowed {
		view, err = watcher.WatchView{Lane: lane}, nil
	}
	if err != nil || attempt.Canary.IsFollowed {
		return adviseOnCanary(view, attempt, about), err
	}
	before, err := g.loadPairing(ctx, lane)
	advice, after := before.advise(view, about)
	if attempt.IsPending {
		return hold(advice, "The last change of %s isn't watched yet.", attempt.Workload), err
	}
	if err == nil && after != before {
		value, _ := json.Marshal(after) // strings and numbers always can
		err = g.pairingStore(lane).Put(ctx, lane.Service, value)
	}
	return advice, err
}

func (g Gate) pairingStore(lane rules.LaneID) rolloutStore {
	return rolloutStore{g.Receiver.Facts, flaggerRevisionPrefix + lane.Environment + " "}
}

func (g Gate) loadPairing(ctx context.Context, lane rules.LaneID) (p pairing, _ error) {
	value, err := g.pairingStore(lane).load(ctx, lane.Service)
	_ = json.Unmarshal(value, &p) // what can't be read begins anew
	return p, err
}

func adviseOnCanary(view watcher.WatchView, attempt rollouts.Attempt, about watcher.PromotionAdviceRequest) watcher.PromotionAdvice {
	asksForTraffic := about.Stage == nextStage
	if asksForTraffic {
		about.Stage = ""
	}
	advice := adviseOnAttempt(view, attempt, about)
	switch {
	case attempt.IsPending, attempt.Revision != about.Revision:
	case attempt.Canary.IsWithdrawn:
		advice.Verdict, advice.Reason = watcher.PromotionVerdictRollBack, attempt.Workload.String()+" went back to its stable version."
	case attempt.Canary.IsStable:
		advice.Verdict, advice.Reason = watcher.PromotionVerdictPromote, attempt.Workload.String()+" only restarts its stable version."
	case asksForTraffic && attempt.Canary.IsWaiting && rules.IsSameVersion(view.Version, attempt.Version) && isUndecided(view) && view.Question == nil:
		advice.Verdict, advice.Reason = watcher.PromotionVerdictPromote, "The canary needs traffic before it can be judged."
	}
	return advice
}

func isUndecided(view watcher.WatchView) bool {
	return view.Outcome == "" && view.RollbackDecision == nil
}

// pairing ties a watch to one of Flagger's revisions, where the Canary can't be read. It is stored.
type pairing struct {
	Watch    uint64 `json:"watch"`
	Revision string `json:"revision"`
	// Refused asked when RefusedWatch was the newest, so a later watch may be its own.
	Refused      string `json:"refused,omitempty"`
	RefusedWatch uint64 `json:"refused_watch,omitempty"`
}

// advise gives a watch to the first revision that asks before its result, or that names its version.
func (p pairing) advise(view watcher.WatchView, about watcher.PromotionAdviceRequest) (watcher.PromotionAdvice, pairing) {
	advice := view.PromotionAdviceFor(about.Version, about.Stage)
	isFree, isHold := view.WatchSeq != p.Watch, advice.Verdict == watcher.PromotionVerdictHold
	hasWaited := about.Revision == p.Refused && view.WatchSeq != p.RefusedWatch
	switch {
	case isHold && (about.Revision == p.Revision || isFree && about.Version != ""): // the watch may be another revision's
		return advice, p
	case about.Revision == p.Revision, isFree && (isUndecided(view) || hasWaited || about.Version != ""):
		return advice, pairing{Watch: view.WatchSeq, Revision: about.Revision}
	}
	p.Refused, p.RefusedWatch = about.Revision, view.WatchSeq
	return hold(advice, `The watch of %s isn't about this revision. Announce it, or let a source with use = "kubernetes" list and watch canaries.`, view.Version), p
}
