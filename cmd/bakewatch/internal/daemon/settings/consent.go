package settings

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Lanes is what the active replica knows beyond the plans.
type Lanes struct {
	All       iter.Seq[*watcher.Lane]
	GuardsFor func(service string) watcher.ActiveSafetyGuards
}

// newestDeployment stays the same after a rollback.
func newestDeployment(lane *watcher.Lane) rules.Deployment {
	if w := lane.OpenWatch; w != nil {
		return w.Deployment
	}
	d := rules.Deployment{Service: lane.ID.Service, Environment: lane.ID.Environment, Version: lane.Ledger.History().Expected().Version, Strategy: rules.StrategyRolling}
	if past := lane.Ledger.PastWatches; len(past) > 0 && !lane.Ledger.History().Expected().IsUnwatched {
		d.Version = past[len(past)-1].Version
	}
	return d
}

// rulesOf returns the rules whose breach may roll the lane back.
func (f *Snapshot) rulesOf(id rules.LaneID) (all []rules.RuleSpec) {
	for i := range f.PlansInForce {
		plan := &f.PlansInForce[i]
		if plan.Service == id.Service && (len(plan.CoveredEnvironments) == 0 || slices.Contains(plan.CoveredEnvironments, id.Environment)) {
			all = append(all, plan.Rules...)
		}
	}
	return all
}

// findConsent says how far a breach of another service's rules may take a lane back.
func findConsent(others []rules.RuleSpec, plan rules.Plan, lane *watcher.Lane, guards watcher.ActiveSafetyGuards, target string, now time.Time) proposal.Consent {
	d := newestDeployment(lane)
	switch {
	case lane.Ledger.LastKnownLiveVersion() == target && d.Version != target: // it has gone back already
		return proposal.Consent{Power: rules.PowerAuto}
	case plan.Release == rules.ReleaseAlone:
		return proposal.Consent{Power: rules.PowerNotify, Why: `its plan says release = "alone"`}
	case isBelowFloor(lane.Ledger, target):
		return proposal.Consent{Power: rules.PowerNotify, Why: lane.Ledger.RollbackFloorVersion + " is not reversible"}
	}
	part := authority.ReleasePart{Obstacle: lane.SuspendedReason, Input: &authority.RulingInput{
		Deployment: d, Plan: plan, Now: now, RollbackTarget: authority.RollbackTarget{Version: target}, RollbacksDisarmedReason: guards.DisarmedReason,
	}}
	if last := lane.LastPart(); last.From == d.Version && last.WatchSeq != 0 {
		watched := lane.ToReleasePart(last, watcher.LaneInput{Now: now, PlanToReopen: &plan})
		part.Doubt, part.IsLeftToVoters = watched.Doubt, watched.IsLeftToVoters
	}
	power, why := part.FindConsent(others)
	return proposal.Consent{Power: power, Why: strings.TrimSuffix(why, ".")}
}

func isBelowFloor(l watcher.Ledger, target string) bool {
	return l.RollbackFloorVersion != "" && l.RollbackFloorVersion != target && !slices.ContainsFunc(l.PastWatches, func(p watcher.PastWatch) bool {
		return p.Version == target && !p.OpenedAt.Before(l.RollbackFloorDeployedAt)
	})
}
