package rollouts

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

func TestLateAnnotationRepeatsTheLastEventWithItsMark(t *testing.T) {
	last := rules.Deployment{EventID: "rollout-1", Version: "2.0", Step: rules.DeploymentFinished}
	r := record{Version: "2.0", Unmarked: nameIfUnmarked(last)}
	for _, c := range []struct {
		annotation string
		after      time.Duration
		isRepeated bool
	}{{"false", time.Hour, true}, {"", time.Hour, false}, {"true", time.Hour, false}, {"false", 48 * time.Hour, false}} {
		s := &snapshot{}
		s.candidate = &Candidate{Reversible: c.annotation}
		a := &announcer{}
		a.Now = func() time.Time { return r.LastEventAt.Add(c.after) }
		got := a.repeatIfMarkedSince(r, s)
		if (got != nil) != c.isRepeated {
			t.Fatalf("%+v: got %+v", c, got)
		}
		if got != nil && (got.EventID != last.EventID || nameIfUnmarked(*got) != nil) {
			t.Errorf("the repeat is %+v", got)
		}
	}
}
