package cluster

import (
	"testing"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

func TestNeighborHasTheNameOfItsPlan(t *testing.T) {
	t.Parallel()
	inv := NewInventory(nil, nil)
	inv.lanes[rules.LaneID{Service: "front"}] = lane{Followed: rollouts.Followed{PodOwners: []workload.ID{{Namespace: "shop", Name: "web"}}}}
	for name, want := range map[string]string{"web.shop": "front", "web.blog": "web.blog"} {
		labels := map[string]string{"workload": name}
		inv.nameServices(rules.LaneID{Service: "cart"}, []rules.Sample{{Labels: labels}})
		if labels["workload"] != want {
			t.Errorf("%s is called %s, want %s", name, labels["workload"], want)
		}
	}
}
