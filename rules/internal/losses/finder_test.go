package losses_test

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
	"github.com/bakewatch/bakewatch/rules/internal/work"
)

const later = 8 * time.Minute

var hang = scale(0)

func build(t *testing.T, options work.Options, settings rules.RuleSettings) rules.Rule {
	t.Helper()
	options.Requests, settings.WarmUpDuration = "r", 0
	rule, err := options.BuildRule(settings)
	if err != nil {
		t.Fatal(err)
	}
	return rule
}

func (s shop) bake(t *testing.T) (picturetest.Outcome, string) {
	t.Helper()
	outcome, last := s.scene().Bake(build(t, work.Options{}, picturetest.Settings()))
	return outcome, last.Reason
}

// during changes an hour that begins soon after the deployment's time, on the days whose number is given.
func during(change func(*flow), days ...time.Duration) func(*flow) {
	return func(f *flow) {
		for _, day := range days {
			if age := f.age + day*picture.Day; age > later && age < later+time.Hour {
				change(f)
			}
		}
	}
}

// triple spreads the requests of two instances over six.
func triple(f *flow) {
	if f.age <= 0 {
		f.good, f.isGone = 3*f.good, f.instance >= 2
	}
}

var lossy = map[string]struct {
	shop
	says string
}{
	"a rate limit":                {shop{change: refuse(0.97, "429")}, `mostly code="429"`},
	"a third is refused":          {shop{change: after(later, refuse(0.33, "403"))}, "refused"},
	"clients try again":           {shop{change: each(scale(2), refuse(0.75, "429"))}, "refused"},
	"a redirect loop":             {shop{change: each(scale(5), refuse(1, "302"))}, "100% of requests"},
	"a small route is refused":    {shop{change: on("/invoice", refuse(1, "404"))}, "/invoice: "},
	"a redirect becomes a 401":    {shop{always: on("/login", refuse(1, "302")), change: func(f *flow) { f.status = "401" }}, "/login: "},
	"a redirecting route hangs":   {shop{always: on("/cart", refuse(1, "302")), change: func(f *flow) { f.refused = 0 }}, "/cart has lost"},
	"refusals come and go":        {shop{change: func(f *flow) { f.refuse(float64(f.age/(90*time.Second)%2), "429") }}, "times"},
	"a route hangs":               {shop{change: on("/login", hang)}, "/login has lost"},
	"two routes hang":             {shop{change: each(on("/login", hang), on("/cart", hang))}, "2 routes"},
	"a canary's route hangs":      {shop{old: 2, change: on("/login", hang)}, "/login has lost"},
	"an instance hangs":           {shop{instances: 10, change: after(later, onFirstInstance(hang))}, `"new-0"`},
	"an instance never serves":    {shop{instances: 10, change: onFirstInstance(hang)}, `"new-0"`},
	"one of a larger fleet hangs": {shop{instances: 6, always: triple, change: after(later, onFirstInstance(hang))}, `"new-0"`},
	"all instances but one hang":  {shop{instances: 4, change: after(later, lead(func(time.Duration) int { return 0 }))}, "has lost"},
	"an instance refuses":         {shop{instances: 10, change: onFirstInstance(refuse(1, "403"))}, `"new-0"`},
	"a third less is done":        {shop{change: after(later, scale(0.66))}, "nothing fell by more than"},
	"with little history":         {shop{history: 10 * time.Minute, change: on("/login", refuse(1, "401"))}, "/login: "},
	"like yesterday's outage":     {shop{history: 50 * time.Hour, instances: 1, always: during(hang, 0, 1)}, "have stopped"},
}

func TestLostAnswersLeadToAQuestion(t *testing.T) {
	t.Parallel()
	for name, c := range lossy {
		if got, reason := c.bake(t); got != picturetest.Asks || !strings.Contains(reason, c.says) {
			t.Errorf("%s: it %s: %s", name, got, reason)
		}
	}
}

func lead(instance func(age time.Duration) int) func(*flow) {
	return func(f *flow) {
		if f.instance != instance(f.age) {
			f.good = 0
		}
	}
}

var harmless = map[string]shop{
	"nothing changes":                    {},
	"a greedy client":                    {change: after(later, on("/login", func(f *flow) { f.refused, f.status = 20, "429" }))},
	"a scanner leaves":                   {always: func(f *flow) { f.refused = f.good / 2 }, change: func(f *flow) { f.refused = 0 }},
	"a short burst of refusals":          {change: after(later, each(refuse(1, "429"), after(later+90*time.Second, func(f *flow) { f.good, f.refused = f.refused, 0 })))},
	"a route is renamed":                 {change: on("/login", func(f *flow) { f.route = "/session" })},
	"a small route is renamed":           {change: on("/invoice", func(f *flow) { f.route = "/bill" })},
	"all routes are renamed":             {change: func(f *flow) { f.route = "/v2" + f.route }},
	"a canary renames them":              {old: 2, change: func(f *flow) { f.route = "/v2" + f.route }},
	"two routes are merged":              {change: on("/login", func(f *flow) { f.route = "/cart" })},
	"another route surges":               {change: after(later, on("/cart", scale(10)))},
	"a route rests every night":          {history: 25 * time.Hour, instances: 1, always: on("/cart", during(hang, 0, 1))},
	"a route rests on both":              {old: 2, always: after(later, on("/cart", hang))},
	"a route rested before":              {always: after(-4*time.Minute, on("/login", hang))},
	"a surge ends":                       {always: on("/cart", each(after(-50*time.Minute, scale(20)), after(later, scale(0.05))))},
	"a job ends":                         {always: on("/login", each(scale(1e-6), after(-40*time.Minute, scale(1e6)), after(later, hang)))},
	"an instance is drained":             {change: after(later, each(scale(1.5), onFirstInstance(hang)))},
	"the fleet grows":                    {instances: 6, always: triple},
	"one instance shows the night first": {history: 25 * time.Hour, always: during(hang, 0, 1), change: after(later-30*time.Second, onFirstInstance(hang))},
	"the fleet shrinks":                  {change: after(later, each(scale(1.3), onFirstInstance(func(f *flow) { f.isGone = true })))},
	"an added instance is idle":          {always: onFirstInstance(func(f *flow) { f.good, f.isGone = 0, f.age < later })},
	"another instance leads":             {always: lead(func(age time.Duration) int { return int(max(0, age) / (2 * later)) })},
}

func TestAnswersThatMoveOrRestAreNotLost(t *testing.T) {
	t.Parallel()
	for name, s := range harmless {
		if got, reason := s.bake(t); got != picturetest.Passes {
			t.Errorf("%s: it %s: %s", name, got, reason)
		}
	}
}

func TestPlanLimitsWhatLostAnswersMayDo(t *testing.T) {
	t.Parallel()
	limited, removed := shop{change: refuse(0.97, "429")}, shop{change: on("/cart", refuse(1, "410"))}
	for name, c := range map[string]struct {
		shop     shop
		rejected *string
		isRaised bool
		want     picturetest.Outcome
	}{
		"plain 4xx":                  {shop: shop{change: refuse(0.97, "403")}, want: picturetest.Asks},
		"a written key":              {shop: limited, rejected: new("x"), want: picturetest.Asks},
		"nothing counts as rejected": {shop: limited, rejected: new(""), want: picturetest.Passes},
		"critical":                   {shop: limited, isRaised: true, want: picturetest.RollsBack},
		"critical, route removed":    {shop: removed, isRaised: true, want: picturetest.Asks},
		"refusals after a rest":      {shop: shop{always: after(-time.Hour, hang), change: func(f *flow) { f.refused = 1 }}, want: picturetest.Waits},
		"refusals began before":      {shop: shop{always: after(-4*time.Minute, on("/login", refuse(1, "401")))}, want: picturetest.Tells},
	} {
		settings := picturetest.Settings()
		settings.IsRaised = c.isRaised
		if got, last := c.shop.scene().Bake(build(t, work.Options{Rejected: c.rejected}, settings)); got != c.want {
			t.Errorf("%s: it %s, want: it %s\n%s", name, got, c.want, last.Reason)
		}
	}
}

func TestLittleHistoryIsSaid(t *testing.T) {
	t.Parallel()
	fallen := shop{history: time.Hour, change: scale(0.6)}
	for _, s := range []shop{fallen, {history: 10 * time.Minute}} {
		if got, reason := s.bake(t); got != picturetest.Passes || !strings.Contains(reason, "wasn't judged") {
			t.Errorf("with %s, it %s: %s", s.history, got, reason)
		}
	}
	worker := picturetest.Settings()
	worker.PlanErrors, worker.PlanRequests = `r{result="failure"}`, "r"
	if got, last := fallen.scene().Bake(build(t, work.Options{}, worker)); got != picturetest.Asks {
		t.Errorf("a worker %s: %s", got, last.Reason)
	}
}

// forShops draws services with 10 to 300 requests a second, which drift by up to 10%.
func forShops(t *testing.T, isWanted func(picturetest.Outcome) bool, draw func(*rand.Rand) func(*flow)) {
	t.Helper()
	t.Parallel()
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 15))
		rate, drift, period := 10*math.Pow(30, r.Float64()), r.Float64()/10, 5+30*r.Float64()
		s := shop{seed: seed, instances: 1 + r.IntN(6), history: time.Duration(30+r.IntN(200)) * time.Minute}
		s.demand = func(age time.Duration) float64 {
			return rate * (1 + drift*math.Sin(age.Minutes()/period+float64(seed)))
		}
		s.change = after(time.Duration(r.IntN(2)*r.IntN(24))*time.Minute, draw(r))
		if got, reason := s.bake(t); !isWanted(got) {
			t.Errorf("seed %d: it %s: %s", seed, got, reason)
		}
	}
}

func isHeldBack(o picturetest.Outcome) bool { return o == picturetest.Asks || o == picturetest.Waits }

func drawLoss(r *rand.Rand, part float64) func(*flow) {
	return []func(*flow){scale(1 - part), refuse(part, "429"), each(refuse(part, "302"), func(f *flow) { f.refused *= 5 })}[r.IntN(3)]
}

func TestVersionThatServesNoUserAtTheEndNeverPasses(t *testing.T) {
	isNoPass := func(o picturetest.Outcome) bool { return isHeldBack(o) || o == picturetest.RollsBack }
	forShops(t, isNoPass, func(r *rand.Rand) func(*flow) { return drawLoss(r, 1) })
}

func TestVersionThatLosesMostOfASteadyRouteNeverPasses(t *testing.T) {
	forShops(t, isHeldBack, func(r *rand.Rand) func(*flow) {
		return on(shopRoutes[r.IntN(3)].route, drawLoss(r, 0.6+0.4*r.Float64()))
	})
}

// wander is a demand that changes by so large a part in a usual minute.
func wander(seed uint64, rate, part float64) func(time.Duration) float64 {
	r, logs := rand.New(rand.NewPCG(seed, 16)), make([]float64, 1000)
	for i := 1; i < len(logs); i++ {
		logs[i] = 0.9*logs[i-1] + part*r.NormFloat64()
	}
	return func(age time.Duration) float64 { return rate * math.Exp(logs[len(logs)/2+int(age.Minutes())]) }
}

func TestWanderingDemandMakesNoLossAndHidesNoClearOne(t *testing.T) {
	t.Parallel()
	merge := func(f *flow) { f.route = "/items" }
	for name, c := range map[string]struct {
		instances int
		change    func(*flow)
		want      picturetest.Outcome
	}{
		"one of ten is drained":      {10, each(scale(10.0/9), onFirstInstance(hang)), picturetest.Passes},
		"only a leader works":        {2, each(scale(2), onFirstInstance(hang)), picturetest.Passes},
		"a small route is merged":    {1, on("/invoice", merge), picturetest.Passes},
		"a tenth is merged":          {1, on("/login", merge), picturetest.Passes},
		"a route with a tenth hangs": {1, on("/login", hang), picturetest.Asks},
		"one of four hangs":          {4, onFirstInstance(hang), picturetest.Asks},
	} {
		for seed := range uint64(8) {
			s := shop{seed: seed, instances: c.instances, history: 2 * time.Hour, demand: wander(seed, 50, 0.04), change: after(later, c.change)}
			if got, reason := s.bake(t); got != c.want {
				t.Errorf("%s, seed %d: it %s: %s", name, seed, got, reason)
			}
		}
	}
}

func TestPassNamesASilentPartWhoseFateIsUnknown(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*flow){`"new-0"`: onFirstInstance(hang), "/invoice": on("/invoice", hang)} {
		s := shop{instances: 10, history: 2 * time.Hour, demand: wander(1, 5, 0.1), change: after(later, change)}
		if got, reason := s.bake(t); got != picturetest.Passes || !strings.Contains(reason, name+" gives fewer") {
			t.Errorf("%s: it %s: %s", name, got, reason)
		}
	}
}

func TestRouteThatTheReleaseBeforeLostIsToldWithoutBlame(t *testing.T) {
	t.Parallel()
	scene := shop{always: after(-3*time.Minute, on("/login", hang))}.scene()
	scene.Periods.HasUntoldDoubt = true
	got, last := scene.Bake(build(t, work.Options{}, picturetest.Settings()))
	if got != picturetest.Tells || !strings.Contains(last.Attribution.String(), "before the deployment") {
		t.Errorf("it %s: %s %s", got, last.Reason, last.Attribution)
	}
}

func TestChangedMixOfRoutesLosesNothing(t *testing.T) {
	forShops(t, func(o picturetest.Outcome) bool { return o == picturetest.Passes }, func(r *rand.Rand) func(*flow) {
		renamed := map[string]string{}
		for from, to := range r.Perm(len(shopRoutes)) {
			renamed[shopRoutes[from].route] = shopRoutes[to].route
		}
		return func(f *flow) { f.route = renamed[f.route] }
	})
}
