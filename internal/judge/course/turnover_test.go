package course

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// turningFleet shows its instances to a Turnover. Those with the label "" have had no request yet.
type turningFleet struct {
	*Turnover
	now    time.Time
	labels map[string]string
}

const turnoverStep = 15 * time.Second

func newTurningFleet(instances int) *turningFleet {
	f := &turningFleet{Turnover: NewTurnover(Config{Interval: turnoverStep}), now: time.Unix(1e9, 0), labels: map[string]string{}}
	for i := range instances {
		f.labels[fmt.Sprint("old-", i)] = "1.0"
	}
	f.run(8)
	return f
}

func (f *turningFleet) run(steps int) {
	for range steps {
		f.now = f.now.Add(turnoverStep)
		step := &picture.Step{At: f.now}
		for name, label := range f.labels {
			step.Fleet.Instances = append(step.Fleet.Instances, picture.Instance{Name: name})
			if label != "" {
				served := picture.Counts{Answers: picture.Answers{All: 10, HasSeries: true}}
				step.Fleet.Shares = append(step.Fleet.Shares, picture.Share{Instance: name, Label: label, Counts: served})
			}
		}
		f.Add(step)
	}
}

func (f *turningFleet) replace(i int, label string) {
	delete(f.labels, fmt.Sprint("old-", i))
	f.labels[fmt.Sprint("new-", i)] = label
}

func TestOnlyARolloutReplacesMostInstances(t *testing.T) {
	for seed := range uint64(200) {
		dice := rand.New(rand.NewPCG(seed, 1))
		count := 3 + dice.IntN(8)
		f := newTurningFleet(count)
		since := f.now.Add(-time.Second)
		for i := range dice.IntN(3 * count) {
			f.labels[fmt.Sprint("scaled-", i)] = "1.0"
		}
		delete(f.labels, "old-0") // it crashes
		f.labels["successor"] = "1.0"
		f.run(20 + dice.IntN(20))
		if r := f.FindReplacement(since); r.IsMost() {
			t.Fatalf("seed %d: autoscaling and a crash are a rollout: %+v", seed, r)
		}

		beganAt, before := f.now, f.labels
		f.labels = map[string]string{}
		for name := range before {
			f.labels["new-"+name] = "1.0"
		}
		f.run(1 + dice.IntN(20))
		if r := f.FindReplacement(since); !r.IsWhole() || !r.SeenAt.Equal(beganAt) {
			t.Fatalf("seed %d: the rollout at %s is %+v", seed, beganAt, r)
		}
	}
}

func TestALabelTellsOfNewInstancesOnlyOnceTheyServe(t *testing.T) {
	f := newTurningFleet(3)
	since := f.now.Add(-time.Second)
	f.replace(0, "")
	f.replace(1, "")
	f.run(4)
	if r := f.FindReplacement(since); !r.IsMost() || r.NewOnesServe {
		t.Errorf("before their first request: %+v", r)
	}
	f.replace(1, "1.0")
	f.run(1)
	if r := f.FindReplacement(since); !r.NewOnesServe {
		t.Errorf("after it: %+v", r)
	}
}

func TestOldInstancesThatRunOnWithoutUsersAreReplaced(t *testing.T) {
	f := newTurningFleet(2)
	since := f.now.Add(-time.Second)
	f.labels["new-0"], f.labels["new-1"] = "1.0", "1.0"
	f.run(8)
	if r := f.FindReplacement(since); r.IsMost() {
		t.Errorf("while all serve: %+v", r)
	}
	f.labels["old-0"], f.labels["old-1"] = "", ""
	f.run(8)
	if r := f.FindReplacement(since); !r.IsWhole() {
		t.Errorf("after the switch: %+v", r)
	}
}
