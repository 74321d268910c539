package instances_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/internal/instances"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
)

// tasks get a new address at each start. Times are in minutes.
type tasks struct {
	dying, staying int
	life, vacancy  float64
	since, until   float64 // they die only in between; until 0: for ever
	// lingers is how long a dead one stays listed: down or, if it pushes, with its last sample.
	lingers float64
	pushes  bool
	seed    uint64 // 0: all lives are equally long
}

func (s tasks) listLives() (lives [][2]float64) {
	random := rand.New(rand.NewPCG(s.seed, 0))
	for n := range s.dying + s.staying {
		for from := s.since + float64(n)/4; from < 30; {
			to := from + s.life
			if s.seed != 0 {
				to = from + s.life*random.ExpFloat64()
			}
			if n >= s.dying || s.until != 0 && to > s.until {
				to = 100
			}
			lives = append(lives, [2]float64{from, to})
			from = to + s.vacancy
		}
	}
	return lives
}

func (s tasks) scene() picturetest.Scene {
	lives := s.listLives()
	list := func(age time.Duration) (all []picture.Instance) {
		for n, life := range lives {
			if m := age.Minutes(); m > life[0] && m <= life[1]+s.lingers {
				i := picture.Instance{Name: fmt.Sprint(n), Host: fmt.Sprint(n), Version: picture.ThisVersion, CountsRequests: true, IsDown: m > life[1] && !s.pushes}
				if life[0] < 0 {
					i.Version = picture.OtherVersion
				}
				if s.pushes {
					i.SampledAt = picturetest.DeployedAt.Add(min(age, time.Duration(life[1]*float64(time.Minute))))
				}
				all = append(all, i)
			}
		}
		return all
	}
	return picturetest.Scene{Fleet: picture.FleetPast{LabelsTellVersion: true}, Amend: func(step *picture.Step, age time.Duration) {
		step.Fleet.Instances = list(age)
		for _, before := range list(age - picturetest.Interval) {
			if !slices.ContainsFunc(step.Fleet.Instances, func(i picture.Instance) bool { return i.Name == before.Name }) {
				step.Fleet.Departures++
			}
		}
	}}
}

var crashingTasks = tasks{dying: 2, life: 3, vacancy: 0.75, lingers: 0.25}

func TestInstancesMustNotKeepDyingUnderNewAddresses(t *testing.T) {
	t.Parallel()
	const passes, asks, rollsBack = picturetest.Passes, picturetest.Asks, picturetest.RollsBack
	cases := map[string]picturetest.Case{
		"they crash":               {Scene: crashingTasks.scene(), Want: rollsBack, Says: "new addresses", Plots: "Instances that died"},
		"the only one crashes":     {Scene: tasks{dying: 1, life: 3, vacancy: 1, lingers: 0.25}.scene(), Want: rollsBack},
		"at the age of 11m":        {Scene: tasks{dying: 3, life: 11, vacancy: 1, lingers: 0.25}.scene(), Want: asks},
		"they vanish":              {Scene: tasks{dying: 4, life: 3, vacancy: 2}.scene(), Want: asks, Says: "told to end"},
		"they push":                {Scene: tasks{dying: 3, life: 3, vacancy: 0.5, lingers: 5, pushes: true}.scene(), Want: asks},
		"half of them crash":       {Scene: tasks{dying: 2, staying: 2, life: 3, vacancy: 0.5, lingers: 0.25}.scene(), Want: asks},
		"an autoscaler flaps":      {Scene: tasks{dying: 4, staying: 2, life: 3, vacancy: 3, lingers: 0.25}.scene(), Want: passes},
		"a few are on spot hosts":  {Scene: tasks{dying: 2, staying: 6, life: 5, vacancy: 1, lingers: 0.25}.scene(), Want: passes},
		"all hosts are replaced":   {Scene: tasks{dying: 6, life: 4, vacancy: 1, lingers: 0.25, until: 8}.scene(), Want: passes},
		"someone rolls them twice": {Scene: tasks{dying: 4, life: 4, vacancy: 0.5, until: 11}.scene(), Want: passes},
		"successors start first":   {Scene: tasks{dying: 2, life: 5, vacancy: -1, until: 14}.scene(), Want: passes},
		"they always come and go":  {Scene: tasks{dying: 6, life: 3, vacancy: 0.5, since: -60}.scene(), Want: passes},
	}
	for seed := range uint64(10) {
		cases[fmt.Sprint("crashes at random, ", seed)] = picturetest.Case{Scene: tasks{dying: 2 + int(seed), life: 3, vacancy: 1, seed: 1 + seed}.scene(), Want: asks}
		cases[fmt.Sprint("spot hosts, ", seed)] = picturetest.Case{Scene: tasks{dying: 3 + 3*int(seed), life: 45, vacancy: 1, lingers: 0.25, seed: 1 + seed}.scene(), Want: passes}
	}
	picturetest.Run(t, &instances.Options{Targets: "up"}, cases)
}
