package releases

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/jobtest"
)

func TestWorkloadsAreFoundInPlansAndOtherPartitions(t *testing.T) {
	t.Parallel()
	b := jobtest.New(t.Context())
	b.Lanes.RememberForeign(watcher.Lane{ID: rules.LaneID{Service: "pay.shop", Environment: "production"}, LastEntrySeq: 1})
	c := New(Config{Lanes: b.Lanes, PlansInEnvironment: func(string) []rules.Plan {
		return []rules.Plan{
			{Service: "orders", Rollbacks: []rules.RollbackSpec{{ExecutorOptions: map[string]any{"namespace": "shop", "statefulset": "db"}}}},
			{Service: "web", Rollbacks: []rules.RollbackSpec{{}}},
		}
	}})
	for w, want := range map[release.Workload]string{
		{Kind: "StatefulSet", Namespace: "shop", Name: "db"}: "orders",
		{Kind: "StatefulSet", Namespace: "blog", Name: "db"}: "",
		{Kind: "Deployment", Namespace: "shop", Name: "db"}:  "",
		{Kind: "Deployment", Namespace: "shop", Name: "web"}: "web",
		{Kind: "Deployment", Namespace: "shop", Name: "pay"}: "pay.shop",
	} {
		got := c.assignLanes([]release.Workload{w}, "production")[0]
		if got.Service != want {
			t.Errorf("%+v, want the service %q", got, want)
		}
		if want == "pay.shop" && c.describePart(release.Part{Workload: got}, release.Reach{}).Obstacle == "" {
			t.Error("a part of another partition may be moved")
		}
	}
}

type faultySurveyor func()

func (f faultySurveyor) SurveyRelease(context.Context) (release.Reach, error) {
	f()
	return release.Reach{}, nil
}

func TestSurveyFailsIfTheExecutorHangsOrPanics(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(Config{Loop: jobtest.New(t.Context()).Loop})
		for _, fault := range []faultySurveyor{func() { <-t.Context().Done() }, func() { panic(panics.Deliberate) }} {
			if _, err := c.ask(fault, time.Second); err == nil {
				t.Error("no error")
			}
		}
	})
}
