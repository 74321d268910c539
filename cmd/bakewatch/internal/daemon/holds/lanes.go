package holds

import (
	"encoding/json"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

// HoldOf returns what the last review has found. It doesn't block.
func (k *Keeper) HoldOf(lane rules.LaneID) release.Hold {
	if held := k.heldLanes.Load(); held != nil {
		return (*held)[lane]
	}
	return release.Hold{}
}

func findHeldLanes(facts []nats.Fact) map[rules.LaneID]release.Hold {
	held := map[rules.LaneID]release.Hold{}
	for _, fact := range facts {
		var h trackedHold
		err := json.Unmarshal(fact.Value, &h)
		if err != nil || !h.Status.IsHeld { // its review reports the error
			continue
		}
		subject := h.Intent.Subject
		for _, service := range append(strings.Fields(h.Status.Services), subject.Service) {
			if !strings.Contains(subject.Service, ".") { // these plans name no namespace
				service, _, _ = strings.Cut(service, ".")
			}
			lane := rules.LaneID{Service: service, Environment: subject.Environment}
			if held[lane].Service != service {
				held[lane] = release.Hold{Object: h.HeldObject, Since: h.StartedAt.UTC(), Service: subject.Service, Version: subject.FromVersion, Command: h.Status.Command}
			}
		}
	}
	return held
}
