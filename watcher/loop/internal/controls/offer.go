package controls

import (
	"context"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
)

// Only maxLanes get a control within crowdTime. More are an outage, which must not fill a cluster with old versions.
const maxLanes, crowdTime = 5, 30 * time.Minute

// Offer is the stage that lets a round start a control. The lane decides whether it may.
func (k *Keeper) Offer(_ context.Context, r rounds.Round) []rounds.Wait {
	if k.Runner == nil || r.CatchingUp || r.Lane.Ledger.Control.IsOpen() || !r.Lane.OpenWatch.Controls.AllowAnother() {
		return nil
	}
	r.RulesWantingControl = listRulesThatWantOne(r.Evaluations)
	switch {
	case r.RulesWantingControl == nil:
	case k.isCrowded(r.Lane, r.Now):
		r.ControlObstacle = fmt.Sprintf("%d other services have started one within %s.", maxLanes, rules.Duration(crowdTime))
	default:
		k.turns.Of(r.Lane).wasOffered = true
	}
	return nil
}

// listRulesThatWantOne leaves out changes that people have accepted, and outages that other services have shown already.
func listRulesThatWantOne(evaluations []rules.Evaluation) (names []string) {
	for _, e := range evaluations {
		isAccepted := len(e.Accepted) > 0 && e.Verdict != rules.VerdictBreached
		if e.Control.IsWanted && !isAccepted && e.Attribution.SharedOutage == nil {
			names = append(names, e.RuleName)
		}
	}
	return names
}

func (k *Keeper) isCrowded(own *lanes.State, now time.Time) bool {
	count := 0
	for h := range k.Lanes.Everywhere(0) {
		if last := h.Ledger.Control; h != own && last != nil && !last.WasRefused && now.Sub(last.StartedAt) < crowdTime {
			count++
		}
	}
	return count >= maxLanes
}
