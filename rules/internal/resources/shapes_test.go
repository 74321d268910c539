package resources

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
)

// shape is a multiple of the usual amount, by minutes.
type shape func(m float64) float64

func (s shape) at(age time.Duration) float64 {
	if s == nil {
		return 1
	}
	return s(age.Minutes())
}

func doubling(minutes float64) shape { return func(m float64) float64 { return 1 + m/minutes } }

func filling(minutes float64) shape {
	return func(m float64) float64 { return 2.5 - 1.5*math.Exp(-m/minutes) }
}

func swinging(low, high, minutes float64) shape {
	return func(m float64) float64 { return low + (high-low)*math.Mod(m+1e5, minutes)/minutes }
}

func bursting(at float64) shape {
	return func(m float64) float64 { return 1 + 6*math.Exp(-(m-at)*(m-at)) }
}

// nightly lasts from 3 minutes after the time of the deployment until 45 after it.
func nightly(m float64) float64 {
	if ofDay := math.Mod(m+1440*7, 1440); ofDay > 3 && ofDay < 45 {
		return 5
	}
	return 1
}

// service has three instances, of which one gauge has shapes.
type service struct {
	gauge gauge
	// These go by the age of an instance. Without youth, no earlier start is known.
	version, youth shape
	// These go by the minutes since the deployment, for all instances.
	all, load shape
	noise     float64
	seed      uint64
	spared    int  // so many instances of the version have no shape
	hasOld    bool // beside the version
}

func (s service) usage(factor float64, age time.Duration) picture.Usage {
	now := [gauges]float64{memory: 2e8, handles: 40, load: 10 * s.load.at(age), cpu: 0.1}
	now[s.gauge] *= factor * s.all.at(age)
	return picture.Usage{Bytes: now[memory], Handles: now[handles], MaxHandles: 1024, RequestsPerSecond: now[load], Cores: now[cpu]}
}

func (s service) scene() picturetest.Scene {
	const oldAge = 5 * time.Hour
	random := rand.New(rand.NewPCG(s.seed, 0))
	scene := picturetest.Scene{Before: picturetest.Failing(30, 0), History: time.Hour, Fleet: picture.FleetPast{LabelsTellVersion: true}}
	scene.Amend = func(step *picture.Step, age time.Duration) {
		add := func(isNew bool, own shape, ownAge time.Duration) {
			for n := range 3 {
				i := picture.Instance{Name: fmt.Sprint(isNew, n), IsSelected: isNew, CountsUsers: true, Process: picture.Process{StartedAt: step.At.Add(-ownAge)}}
				i.Usage = s.usage(own.at(ownAge+time.Duration(n)*40*time.Second)*(1+s.noise*random.NormFloat64()), age)
				if isNew && n < s.spared {
					i.Usage = s.usage(1, age)
				}
				step.Fleet.Instances = append(step.Fleet.Instances, i)
			}
		}
		if age > 0 {
			add(true, s.version, age)
		}
		if age <= 0 || s.hasOld {
			add(false, s.youth, oldAge+age)
		}
	}
	if s.youth != nil {
		var steps []*picture.Step
		for age := time.Duration(0); age < time.Hour; age += time.Minute {
			steps = append(steps, scene.Step(age-oldAge, time.Minute))
		}
		scene.Fleet.Youths = append(scene.Fleet.Youths, steps)
	}
	if s.all != nil {
		scene.History = 50 * time.Hour
	}
	for age := -scene.History; age < 0; age += picture.CoarseRow {
		u := s.usage(1, age)
		scene.Fleet.Usage = append(scene.Fleet.Usage, picture.UsageRow{At: picturetest.DeployedAt.Add(age), Cores: u.Cores, Bytes: u.Bytes, Handles: u.Handles})
	}
	return scene
}

func (s service) bake(t *testing.T, change func(*rules.RuleSettings)) (picturetest.Outcome, rules.Evaluation) {
	t.Helper()
	settings := picturetest.Settings()
	change(&settings)
	rule, err := (&Options{Requests: "r"}).BuildRule(settings)
	if err != nil {
		t.Fatal(err)
	}
	return s.scene().Bake(rule)
}

func asIs(*rules.RuleSettings) {}

// shapes have what their breach says, or nothing if they pass.
var shapes = map[string]struct {
	service
	says string
}{
	"a slow leak":              {service{version: doubling(180)}, "Memory keeps growing"},
	"a fast leak":              {service{version: doubling(10)}, "it doubles in"},
	"a leak under garbage":     {service{version: func(m float64) float64 { return m/120 + swinging(1, 1.3, 2.3)(m) }, youth: swinging(1, 1.3, 2.3)}, "keeps growing"},
	"a leak in chunks":         {service{version: func(m float64) float64 { return 1 + math.Floor(m/3)/30 }}, "keeps growing"},
	"a leak after a warm-up":   {service{version: func(m float64) float64 { return filling(4)(m) + m/50 }, youth: filling(4)}, "keeps growing"},
	"a leak that speeds up":    {service{version: func(m float64) float64 { return 1 + m*m/900 }}, "keeps growing"},
	"a leak that begins late":  {service{version: func(m float64) float64 { return 1 + max(0, m-10)/30 }}, "keeps growing"},
	"a leak in the last third": {service{version: func(m float64) float64 { return 1 + max(0, m-19)/8 }}, "keeps growing"},
	"one bloated instance":     {service{version: swinging(9, 9, 1), spared: 2}, `"true 2" holds`},
	"one without handles":      {service{gauge: handles, version: swinging(25, 25, 1), spared: 2}, "run out"},
	"an old burst, for good":   {service{version: swinging(6, 6, 1), youth: bursting(285)}, "holds"},
	"high swings":              {service{version: swinging(7, 17, 8)}, "Memory: "},
	"swings from the usual":    {service{version: swinging(1, 6, 9)}, "Memory: "},
	"leaking handles":          {service{gauge: handles, version: doubling(8)}, "all 1,024 are used up"},
	"no handles left":          {service{gauge: handles, version: func(m float64) float64 { return min(25, 1+9*m) }}, "run out"},
	"a new job":                {service{gauge: cpu, version: nightly, all: doubling(1e9)}, "In the last 2 days, nothing rose"},

	"a leak that takes a day":      {service: service{version: doubling(1440)}},
	"handles that last a day":      {service: service{gauge: handles, version: doubling(60)}},
	"a pool that fills":            {service: service{gauge: handles, version: func(m float64) float64 { return 1 + min(m, 20)/4 }}},
	"garbage":                      {service: service{version: swinging(1, 2, 7)}},
	"slow garbage":                 {service: service{version: swinging(1, 1.8, 20)}},
	"one step":                     {service: service{version: func(m float64) float64 { return 1 + math.Floor(m/17) }}},
	"one burst":                    {service: service{version: bursting(12)}},
	"a cache that gets full":       {service: service{version: func(m float64) float64 { return 1 + min(m, 20)/25 }}},
	"a cache that fills fast":      {service: service{version: filling(6)}},
	"a cache that fills slowly":    {service: service{version: filling(20)}},
	"a small cache":                {service: service{version: func(m float64) float64 { return 1.3 - 0.3*math.Exp(-m/12) }}},
	"a larger cache than before":   {service: service{version: func(m float64) float64 { return 2 * filling(10)(m) }, youth: filling(10)}},
	"a heap that catches up":       {service: service{version: func(m float64) float64 { return 0.4 + m/50 }}},
	"growth like the last start's": {service: service{version: func(m float64) float64 { return 1.3 + m/60 }, youth: doubling(60)}},
	"growth with the load":         {service: service{version: doubling(80), load: func(m float64) float64 { return 1 + max(0, m)/80 }}},
	"growth with an uneven load":   {service: service{version: doubling(80), load: func(m float64) float64 { return 1 + math.Floor(max(0, m)/15)/3 }}},
	"bursts of one instance":       {service: service{version: swinging(1, 6, 9), spared: 2}},
	"growth of the old ones too":   {service: service{version: swinging(1.3, 1.3, 1), all: func(m float64) float64 { return 1 + max(0, m)/60 }, hasOld: true}},
	"the memory of a nightly job":  {service: service{all: nightly}},
	"the CPU of a nightly job":     {service: service{gauge: cpu, all: nightly}},
}

func TestOnlyHarmToComeIsABreachWhateverTheNoise(t *testing.T) {
	t.Parallel()
	for name, c := range shapes {
		want := picturetest.RollsBack
		if c.says == "" {
			want = picturetest.Passes
		}
		for seed := range uint64(3) {
			c.seed, c.noise = seed, 0.005*float64(seed)
			if got, last := c.bake(t, asIs); got != want || !strings.Contains(last.Reason, c.says) {
				t.Errorf("%s, seed %d: it %s, want %q: %s", name, seed, got, cmp.Or(c.says, "a pass"), last.Reason)
			}
		}
	}
}

func TestWrittenFactorHoldsAtNightToo(t *testing.T) {
	t.Parallel()
	for factor, want := range map[float64]picturetest.Outcome{4: picturetest.RollsBack, 6: picturetest.Passes} {
		if got, last := (service{gauge: cpu, all: nightly}).bake(t, func(s *rules.RuleSettings) { s.RegressionMargin.Factor = factor }); got != want {
			t.Errorf("%gx: it %s: %s", factor, got, last.Reason)
		}
	}
}

func TestLeakIsPlottedInBytes(t *testing.T) {
	t.Parallel()
	if _, last := shapes["a slow leak"].bake(t, asIs); picturetest.Plotted(last) != "Memory of the largest instance" {
		t.Errorf("got %+v", last.Figures)
	}
}

func TestHealthyVersionIsPlottedInBytesToo(t *testing.T) {
	t.Parallel()
	_, last := service{version: swinging(1, 1, 1)}.bake(t, asIs)
	if last.Verdict != rules.VerdictHealthy || picturetest.Plotted(last) != "Memory of the largest instance" {
		t.Errorf("got %s with %+v", last.Verdict, last.Figures)
	}
}

func TestLeakSaysWhoWillSuffer(t *testing.T) {
	t.Parallel()
	if _, last := shapes["a slow leak"].bake(t, asIs); last.Reasoning == nil || !strings.Contains(last.Reasoning.Harm, "once the instances") {
		t.Errorf("got %+v", last.Reasoning)
	}
}

// The first shape is that of a healthy service on Node.
func TestShortBakeTellsAStartingRuntimeFromALeak(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		version shape
		want    picturetest.Outcome
	}{
		"a heap that grows to its size": {func(m float64) float64 { return 1 + min(m, 5)/30 }, picturetest.Passes},
		"a fast leak":                   {doubling(4), picturetest.RollsBack},
	} {
		for _, bake := range []time.Duration{3 * time.Minute, 5 * time.Minute} {
			got, last := service{version: c.version}.bake(t, func(s *rules.RuleSettings) {
				s.BakeDuration, s.WarmUpDuration = rules.Duration(bake), rules.Duration(bake/4)
			})
			if got != c.want {
				t.Errorf("%s, in a bake of %s: it %s: %s", name, bake, got, last.Reason)
			}
		}
	}
}
