package rollouts

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

func TestAVersionFinishesExactlyWhenAllPodsRunIt(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, last, usedIDs := record{}, &rules.Deployment{}, map[string]bool{}
		for range 20 {
			tag := rapid.SampledFrom([]string{"1", "2", "3", "latest"}).Draw(t, "tag")
			changes := rapid.SliceOfN(rapid.SampledFrom([]fieldChange{unavailable, scaledToZero, paused, pastDeadline}), 0, 2).Draw(t, "changes")
			s := newSnapshot(newDeployment("web", tag, changes...), laneMatch{lane: rules.LaneID{Service: "shop"}, readsVersionLabel: true})
			isLive := s.state == workload.RolloutComplete && tag != "latest"
			for count := 1; ; count++ {
				var e *rules.Deployment
				if e, r = r.nextEvent(s, time.Now()); e == nil {
					break
				}
				if count > 2 || usedIDs[e.EventID] || e.Version == e.PreviousVersion || e.Step == rules.DeploymentFinished && (!isLive || last.Version != tag) {
					t.Fatalf("got %+v after %+v", e, last)
				}
				last, usedIDs[e.EventID] = e, true
			}
			if isLive && (last.Step != rules.DeploymentFinished || last.Version != tag) {
				t.Fatalf("%s is live, but the last event is %+v", tag, last)
			}
		}
	})
}
