package podselect

import (
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestShownQueriesNameRealPodsOrAreLeftOut(t *testing.T) {
	plan := &rules.Plan{}
	plan.SeriesSelection.PodLabel = "pod"
	shop := workload.ID{Kind: "StatefulSet", Namespace: "web", Name: "shop"}
	sampler := Sampler{
		FindPlan: func(rules.Deployment) *rules.Plan { return plan },
		PodsOf: func(_ rules.LaneID, version string) cluster.Pods {
			named := map[string][]cluster.NamedPod{"1.3.0": {{Name: "shop-1"}}}
			return cluster.Pods{Workload: shop, Owners: []workload.ID{shop}, Named: named[version]}
		},
	}
	for query, want := range map[string]string{
		`up{namespace=~".*",pod=~"1\\.3\\.0-[a-z0-9]+"}`: `up{namespace=~"web",pod=~"shop(-1)"}`,
		`up{pod!~"1\\.3\\.0-[a-z0-9]+",pod=~".*"}`:       `up{pod!~"shop(-1)",pod=~"shop-[0-9]+"}`,
		`up{pod=~"1\\.2\\.0-[a-z0-9]+"}`:                 "",
		`up{ pod=~"mine-[a-z0-9]+", route=~".*" }`:       `up{ pod=~"mine-[a-z0-9]+", route=~".*" }`,
	} {
		view := watcher.WatchView{Plan: plan, Version: "1.3.0", RollbackTarget: "1.2.0"}
		view.Evaluations = []rules.Evaluation{{PromQL: rules.NewQueryText(query), EvaluatedInstant: deployedAt}}
		if got := sampler.NamePods(view).Evaluations[0].PromQL.String(); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
		if got := view.Evaluations[0].PromQL.String(); got != query {
			t.Errorf("the lane's own query became %s", got)
		}
	}
}
