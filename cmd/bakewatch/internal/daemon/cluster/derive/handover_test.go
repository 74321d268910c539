package derive

import (
	"fmt"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

func TestAWorkloadTakesItsRolloutToItsPlanFileAndBack(t *testing.T) {
	follow(t, nil, func(f *follower) {
		f.apply(workload.Deployment, "shop/web", "web:1", "", "")
		f.expect("web.shop 1, plan true, event unset")
		f.restart([]rollouts.Plan{{Plan: &rules.Plan{Service: "front", CoveredEnvironments: []string{"production"}}, Workload: inShop("Deployment", "web")}})
		f.expect() // the watch of 1 is neither cancelled nor opened again
		if got := fmt.Sprint(f.formerLanes["front"]); got != "[production/web.shop]" {
			f.t.Errorf("front was %s", got)
		}
		f.stop()
		f.apply(workload.Deployment, "shop/web", "web:2", "", "")
		f.restart(nil)
		f.expect("web.shop 2, plan true, event unset")
		if got := fmt.Sprint(f.formerLanes["web.shop"]); got != "[production/front]" {
			f.t.Errorf("web.shop was %s", got)
		}
	})
}

func TestOnlyTheReleaseThatChangesItsPlanIsMarked(t *testing.T) {
	const annotation = `"annotations": {"bakewatch.dev/plan": "bake = '1m'"},`
	follow(t, nil, func(f *follower) {
		f.apply(workload.Deployment, "shop/web", "web:1", annotation, "")
		f.expect("web.shop 1, plan true, event unset")
		f.apply(workload.Deployment, "shop/web", "web:2", "", "")
		f.expect("web.shop 2, plan true, event unset, with another plan")
		f.apply(workload.Deployment, "shop/web", "web:3", "", "")
		f.expect("web.shop 3, plan true, event unset")
		f.apply(workload.Deployment, "shop/web", "web:3", annotation, "")
		for range 6 {
			f.expect()
		}
		f.apply(workload.Deployment, "shop/web", "web:4", annotation, "")
		f.expect("web.shop 4, plan true, event unset")
	})
}
