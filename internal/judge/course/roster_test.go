package course

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

func TestInstancesAreNewIfTheyStartedWithTheRollout(t *testing.T) {
	t.Parallel()
	r := Roster[Life, *Life]{Rollout: RolloutOf(rules.Deployment{OccurredAt: deployedAt})}
	r.Rollout.Learn(&picture.Past{Previous: &picture.Step{At: deployedAt.Add(-minute), Fleet: picture.Fleet{Instances: []picture.Instance{{Name: "slow"}}}}})
	see := func(age time.Duration, names ...string) {
		r.Advance(deployedAt.Add(age))
		for _, name := range names {
			r.See(&picture.Instance{Name: name, Process: picture.Process{IsReplaced: name == "replaced" && age == 0}})
		}
	}
	see(-10*minute, "old", "replaced", "gone")
	see(-2*minute, "old", "replaced", "earlier")
	see(0, "old", "replaced", "earlier", "slow", "added")
	for _, l := range r.Listed() {
		if want := l.Name == "replaced" || l.Name == "added"; l.IsNew != want || l.Name == "gone" {
			t.Errorf("%+v", l)
		}
	}
	see(minute)
	see(2*minute, "old")
	if r.Find("gone") != nil || r.Find("added") == nil || !r.Find("old").WasAway {
		t.Errorf("it remembers %d", len(r.Known()))
	}
}
