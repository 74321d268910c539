package losses_test

import (
	"cmp"
	"math"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
)

// flow is the requests of one route at one instance, in a second.
type flow struct {
	age           time.Duration
	route         string
	instance      int
	good, refused float64
	status        string
	isGone        bool // the instance isn't listed
}

func (f *flow) refuse(part float64, status string) {
	f.refused, f.status = part*f.good, status
	f.good -= f.refused
}

// shop is a service with random requests. Its version gets new instances.
type shop struct {
	seed      uint64
	instances int // default: 3
	old       int // of them keep the old version
	history   time.Duration
	demand    func(age time.Duration) float64 // default: 20 a second
	// always changes any flow, and change only those of the version.
	always, change func(*flow)
}

var shopRoutes = []flow{{route: "/items", good: 0.58}, {route: "/cart", good: 0.3}, {route: "/login", good: 0.1}, {route: "/invoice", good: 0.02}}

func on(route string, change func(*flow)) func(*flow) {
	return func(f *flow) {
		if f.route == route {
			change(f)
		}
	}
}

func onFirstInstance(change func(*flow)) func(*flow) {
	return func(f *flow) {
		if f.instance == 0 {
			change(f)
		}
	}
}

func after(age time.Duration, change func(*flow)) func(*flow) {
	return func(f *flow) {
		if f.age > age {
			change(f)
		}
	}
}

func scale(factor float64) func(*flow) { return func(f *flow) { f.good *= factor } }

func refuse(part float64, status string) func(*flow) {
	return func(f *flow) { f.refuse(part, status) }
}

func each(changes ...func(*flow)) func(*flow) {
	return func(f *flow) {
		for _, change := range changes {
			if change != nil {
				change(f)
			}
		}
	}
}

func (s shop) scene() picturetest.Scene {
	var fleet picture.Fleet // of the step that is being made
	traffic := func(isNew bool) picturetest.Traffic {
		return func(age, span time.Duration) picture.Traffic { return s.serve(age, span, isNew, &fleet) }
	}
	return picturetest.Scene{
		Before: traffic(false), Version: traffic(true), Control: traffic(false), History: s.history,
		Amend: func(step *picture.Step, _ time.Duration) { step.Fleet, fleet = fleet, picture.Fleet{} },
	}
}

func (s shop) serve(age, span time.Duration, isNew bool, fleet *picture.Fleet) (t picture.Traffic) {
	split := &picture.Split{Parts: map[string]*picture.Part{}}
	t.AnswersBy = map[picture.Division]*picture.Split{picture.ByRoute: split}
	count, demand := cmp.Or(s.instances, 3), s.meanDemand(age, span)
	for i := range count {
		if isNew != (age > 0 && i < count-s.old) {
			continue
		}
		random := rand.New(rand.NewPCG(s.seed*100+uint64(i), uint64(age)))
		instance, change := picture.Instance{Name: "old-" + strconv.Itoa(i), Version: picture.OtherVersion}, each(s.always)
		if isNew {
			instance, change = picture.Instance{Name: "new-" + strconv.Itoa(i), Version: picture.ThisVersion}, each(s.always, s.change)
		}
		share := picture.Share{Instance: instance.Name}
		for _, route := range shopRoutes {
			f := flow{age: age, route: route.route, instance: i, good: route.good * demand / float64(count)}
			change(&f)
			if !f.isGone {
				share.Answers.Add(f.addTo(split, span, random))
			}
		}
		if share.Answers.HasSeries {
			t.Add(&share.Counts)
			t.IsScraped = true
			fleet.Instances, fleet.Shares = append(fleet.Instances, instance), append(fleet.Shares, share)
		}
	}
	return t
}

func (s shop) meanDemand(age, span time.Duration) (mean float64) {
	if s.demand == nil {
		return 20
	}
	for at := age - span; at < age; at += picturetest.Interval {
		mean += s.demand(at) * float64(picturetest.Interval) / float64(span)
	}
	return mean
}

func (f *flow) addTo(split *picture.Split, span time.Duration, random *rand.Rand) picture.Answers {
	refused := drawCount(random, f.refused*span.Seconds())
	a := picture.Answers{All: drawCount(random, f.good*span.Seconds()) + refused, Rejected: refused, HasSeries: true}
	if split.Parts[f.route] == nil {
		split.Parts[f.route] = &picture.Part{Rejections: map[picture.Status]float64{}}
	}
	split.Parts[f.route].Answers.Add(a)
	if refused > 0 {
		split.Parts[f.route].Rejections[picture.Status{Label: "code", Name: f.status}] += refused
	}
	return a
}

// drawCount follows Poisson's distribution.
func drawCount(random *rand.Rand, mean float64) (count float64) {
	if mean > 20 {
		return max(0, math.Round(mean+math.Sqrt(mean)*random.NormFloat64()))
	}
	for at := random.ExpFloat64(); at < mean; at += random.ExpFloat64() {
		count++
	}
	return count
}
