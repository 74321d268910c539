package guard

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
)

var (
	everyMeasure = []picture.Measure{picture.Unnamed, picture.Errors, picture.Rejections, picture.SlowRequests, picture.MeanDuration, picture.MissingRequests, picture.InstancesDown, picture.Crashes, picture.Alerts}
	noon         = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
)

// plainlyBad returns a version that has been bad from its start, four minutes ago.
func plainlyBad(m picture.Measure) *Case {
	c := &Case{Account: course.Account{Release: course.ReleaseOf(&rules.Plan{}, rules.Deployment{Service: "shop", Version: "2", OccurredAt: noon})}}
	c.Claim = course.Claim{Measure: m, Edge: 0.25, At: noon.Add(4 * time.Minute), Since: noon, Now: picture.Level{Sum: 200, Count: 1000}, Usual: 0.01}
	c.Load.Now = course.Flow{Requests: 1000, Span: time.Minute}
	return c
}

// withRise returns a level that has a part of the trouble.
func withRise(c *Case, part float64) picture.Level {
	return picture.Level{Sum: c.Scale().At(part) * 1000, Count: 1000}
}

func fourInstances(c *Case, partOfOthers float64) []course.Instance {
	others := withRise(c, partOfOthers)
	return []course.Instance{{Name: "a", Level: withRise(c, 4-3*partOfOthers)}, {Name: "b", Level: others}, {Name: "c", Level: others}, {Name: "d", Level: others}}
}

func neighborOf(c *Case, name string, part float64, tie Tie) Neighbor {
	return Neighbor{Name: name, Tie: tie, Measure: c.Measure, Edge: c.Edge, Level: withRise(c, part), Usual: c.Usual, Since: c.Since.Add(-time.Minute)}
}

// pick returns what makes a situation fit, or what misses it by one detail.
func pick[T any](fits bool, fitting, missing T) T {
	if fits {
		return fitting
	}
	return missing
}

var ofLargeBursts, ofSmallBursts = learnHourlyBursts(0.2), learnHourlyBursts(0.03)

func learnHourlyBursts(share float64) *yardstick.Yardstick {
	day := yardstick.Series{End: noon, Step: time.Minute, Points: make([]yardstick.Point, 24*60)}
	for i := range day.Points {
		day.Points[i].Level = yardstick.Level{Sum: 1000 * pick(i%60 < 5, share, 0.01), Count: 1000}
	}
	return new(yardstick.Learn(yardstick.Config{Scale: yardstick.ProvenShare()}, yardstick.Past{Week: day}))
}

// situation is one that a guard is for. It leaves all other measures alone.
type situation struct {
	guard    string
	reach    Reach
	measures []picture.Measure
	arrange  func(c *Case, fits bool)
}

var situations = map[string]situation{
	"two milliseconds": {"unfelt", Remark, []picture.Measure{picture.SlowRequests, picture.MeanDuration}, func(c *Case, fits bool) {
		c.Delay = new(pick(fits, 2*time.Millisecond, 200*time.Millisecond))
	}},
	"a control that was started suffers too": {"control", Ask, everyMeasure, func(c *Case, fits bool) {
		c.Control = course.Control{Result: pick(fits, control.AsBad, ""), Level: c.Now, New: c.Now}
	}},
	"less than worse_by": {"within the margin", Remark, everyMeasure, func(c *Case, fits bool) {
		c.LeastSlowdown, c.Slowdown = 2, pick(fits, 1.5, 2.5)
	}},
	"below max":         {"within the limit", Remark, everyMeasure, func(c *Case, fits bool) { c.AtMax.Standing = pick(fits, course.Kept, course.Exceeded) }},
	"briefly above max": {"near the limit", Watch, everyMeasure, func(c *Case, fits bool) { c.AtMax.Standing = pick(fits, course.Unsure, course.Exceeded) }},
	"between two edges": {"near the limit", Ask, everyMeasure, func(c *Case, fits bool) { c.AtMax.Standing = pick(fits, course.Estimated, course.Exceeded) }},
	"a target above max": {"before", Notify, everyMeasure, func(c *Case, fits bool) {
		c.AtMax = course.AtMax{Max: course.Max{Share: 0.05}, IsClaimed: true, Target: c.Now, Rank: pick(fits, course.Even, course.Worse)}
	}},
	"a sixth slower": {"mild", Ask, everyMeasure, func(c *Case, fits bool) { c.IsMild = fits }},
	"added retries": {"retries", Ask, everyMeasure, func(c *Case, fits bool) {
		c.Counter.AreRetries = true
		c.Load.Before, c.Load.Now = course.Flow{Requests: 8000, Span: time.Minute}, course.Flow{Requests: pick(fits, 10000.0, 8000), Failed: 2000, Span: time.Minute}
	}},
	"a scanner": {"odd requests", Ask, []picture.Measure{picture.Errors, picture.Rejections}, func(c *Case, fits bool) {
		c.Load.IsOffKnownRoutes = true
		c.Load.Before, c.Load.AtOnset = course.Flow{Requests: 8000, Failed: 0, Span: time.Minute}, course.Flow{Requests: pick(fits, 10000.0, 8000), Failed: 2000, Span: time.Minute}
	}},
	"one tenant":     {"odd requests", Ask, everyMeasure, func(c *Case, fits bool) { c.Demand.Label = pick(fits, "tenant", "") }},
	"a health check": {"odd requests", Ask, everyMeasure, func(c *Case, fits bool) { c.Demand.Probe = pick(fits, "/alive", "") }},
	"two restarts": {"occasional restart", Remark, []picture.Measure{picture.Crashes}, func(c *Case, fits bool) {
		c.Restarts = Restarts{Most: 2, Uptime: pick(fits, 2*time.Minute, time.Minute), LoseNothing: true}
	}},
	"failing scrapes":   {"no loss", Ask, everyMeasure, func(c *Case, fits bool) { c.Loss.AreServing = fits }},
	"sidecars":          {"no loss", Ask, everyMeasure, func(c *Case, fits bool) { c.Loss.AreSidecars = fits }},
	"refused clients":   {"no loss", Ask, everyMeasure, func(c *Case, fits bool) { c.Loss.AreNoErrors = fits }},
	"a worker's checks": {"no loss", Ask, everyMeasure, func(c *Case, fits bool) { c.Loss.AreOnlyChecks = fits }},
	"one unready pod":   {"no loss", Notify, everyMeasure, func(c *Case, fits bool) { c.Loss.IsOnePod = fits }},
	"a stopped alert":   {"no loss", Ask, everyMeasure, func(c *Case, fits bool) { c.Course.HasAlertStopped = fits }},
	"old instances end": {"undecided", Ask, everyMeasure, func(c *Case, fits bool) { c.Course.MayBeDraining = fits }},
	"nothing but rest":  {"no loss", Ask, everyMeasure, func(c *Case, fits bool) { c.Loss.IsOnlyMissing = fits }},
	"a cache": {"no loss", Ask, everyMeasure, func(c *Case, fits bool) {
		c.Demand.Window, c.Demand.UsualRequests, c.Demand.OrdinaryShare = c.Now, 4000, pick(fits, 0.05, 0.01)
	}},
	"earlier trouble": {"before", Notify, everyMeasure, func(c *Case, fits bool) { c.Before.Level = withRise(c, pick(fits, 0.8, 0.1)) }},
	"earlier trouble of a bad version": {"before", Notify, everyMeasure, func(c *Case, fits bool) {
		c.Before.Level, c.Release.FollowsBadVersion = c.Now, !fits
	}},
	"earlier trouble that the old version has left behind": {"before", Notify, everyMeasure, func(c *Case, fits bool) {
		c.Before.Level, c.Old = c.Now, pick(fits, course.Old{}, course.Old{Level: withRise(c, 0), New: c.Now})
	}},
	"both versions": {"old instances", Ask, everyMeasure, func(c *Case, fits bool) { c.Old = course.Old{Level: withRise(c, pick(fits, 0.8, 0.1)), New: c.Now} }},
	"only the old version": {"old instances", Notify, everyMeasure, func(c *Case, fits bool) {
		c.Old = course.Old{Level: withRise(c, pick(fits, 2.0, 0)), New: withRise(c, pick(fits, 0, 2.0))}
		c.Instances = []course.Instance{{Level: c.Old.New}}
	}},
	"one instance":   {"few instances", Ask, everyMeasure, func(c *Case, fits bool) { c.Instances = fourInstances(c, pick(fits, 0, 0.7)) }},
	"other starts":   {"few instances", Ask, everyMeasure, func(c *Case, fits bool) { c.Start.HasSucceeded = fits }},
	"lost hosts":     {"hosts", Ask, everyMeasure, func(c *Case, fits bool) { c.Instances = []course.Instance{{Level: c.Now, IsHostGone: fits}} }},
	"a full cluster": {"hosts", Notify, everyMeasure, func(c *Case, fits bool) { c.Start.Obstacle = pick(fits, course.ClusterObstacle, course.NoObstacle) }},
	"unknown words":  {"hosts", Ask, everyMeasure, func(c *Case, fits bool) { c.Start.Obstacle = pick(fits, course.UnknownObstacle, course.NoObstacle) }},
	"a dependency": {"dependency", Ask, everyMeasure, func(c *Case, fits bool) {
		c.Neighbors = append(c.Neighbors, neighborOf(c, "payments", pick(fits, 5, 0.02), Tie{IsDependency: true}))
	}},
	"another deployment": {"dependency", Ask, everyMeasure, func(c *Case, fits bool) {
		c.Environment.Deployments = []Deployment{{Name: "payments 3", At: noon.Add(pick(fits, 0, -time.Hour))}}
	}},
	"an outage": {"other services", Ask, everyMeasure, func(c *Case, fits bool) {
		c.Neighbors = append(c.Neighbors, neighborOf(c, "cart", 4, Tie{IsCaller: !fits}), neighborOf(c, "search", 4, Tie{IsCaller: !fits}))
	}},
	"a crawler": {"load", Ask, everyMeasure, func(c *Case, fits bool) {
		c.Load.Usual, c.Load.RoseAt, c.Load.Now = pick(fits, 30.0, 80), c.Since, course.Flow{Requests: 6000, Failed: 0, Span: time.Minute}
	}},
	"hourly trouble": {"ordinary", Ask, everyMeasure, func(c *Case, fits bool) { c.Yardstick = pick(fits, ofLargeBursts, ofSmallBursts) }},
	"a slower afternoon": {"ordinary", Remark, []picture.Measure{picture.SlowRequests}, func(c *Case, fits bool) {
		c.Now, c.Yardstick = picture.Level{Sum: pick(fits, 50.0, 150), Count: 1000}, &yardstick.Yardstick{Usual: 0.03}
	}},
	"a much slower afternoon": {"ordinary", Ask, []picture.Measure{picture.SlowRequests}, func(c *Case, fits bool) {
		c.Now, c.Yardstick = picture.Level{Sum: 95, Count: 1000}, &yardstick.Yardstick{Usual: pick(fits, 0.03, 0.01)}
	}},
	"a migration": {"start", Watch, everyMeasure, func(c *Case, fits bool) { c.Start.IsPending, c.Start.Served = fits, course.AllServed }},
	"the usual gap": {"start", Watch, everyMeasure, func(c *Case, fits bool) {
		c.Start.IsPending, c.Start.UsualGap = true, pick(fits, 4*time.Minute, time.Minute)
	}},
	"an open rollout": {"start", Ask, everyMeasure, func(c *Case, fits bool) {
		c.Start.IsPending, c.Start.Served, c.Release.Rollout = true, course.NoneServed, rules.Rollout{}
		c.At = noon.Add(pick(fits, 4*time.Minute, 5*time.Minute))
	}},
	"cold caches": {"fading", Ask, everyMeasure, func(c *Case, fits bool) {
		c.Course.FadingBy, c.Course.FadesTo = c.Measure, c.Usual
		c.Course.Life = course.Line{Start: c.Now.Mean(), Fall: pick(fits, 0.06, 0.04) * c.Now.Mean()}
	}},
	"two minutes of refusals": {"brief", Ask, []picture.Measure{picture.Rejections}, func(c *Case, fits bool) {
		c.Course.Clean, c.Since = time.Minute, c.At.Add(-pick(fits, 2*time.Minute, 3*time.Minute))
	}},
	"clean minutes": {"late", Ask, everyMeasure, func(c *Case, fits bool) { c.Course.Clean = pick(fits, 5*time.Minute, 4*time.Minute) }},
	"the wait after clean minutes": {"late", Ask, everyMeasure, func(c *Case, fits bool) {
		c.Course.Clean, c.Release.LateWait = time.Hour, pick(fits, c.Release.LateWait, 0)
	}},
	"a blip":      {"ended", Ask, everyMeasure, func(c *Case, fits bool) { c.Course.EndedAt, c.Course.Returns = c.At, pick(fits, 1, 2) }},
	"an eviction": {"undecided", Ask, everyMeasure, func(c *Case, fits bool) { c.Course.MayBeEvicted = fits }},
}

func judge(list []Guard, c *Case) rules.Evaluation {
	e := rules.Evaluation{Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Reason: "It is worse."}
	weighBy(list, c).ApplyTo(&e)
	return e
}

func powerOf(e rules.Evaluation) rules.Power {
	if e.Verdict != rules.VerdictBreached {
		return rules.PowerNone
	}
	return min(e.MaxPower, e.MaxPowerByCause())
}

func TestEveryMeasureMeetsEveryGuard(t *testing.T) {
	t.Parallel()
	untried := slices.Clone(guards)
	for name, s := range situations {
		untried = slices.DeleteFunc(untried, func(g Guard) bool { return g.limit == nil || g.topic.name == s.guard })
		for _, m := range everyMeasure {
			t.Run(fmt.Sprintf("%s/measure %d", name, m), func(t *testing.T) {
				t.Parallel()
				s.requireLimit(t, m, true)
				s.requireLimit(t, m, false)
			})
		}
	}
	for _, g := range untried {
		t.Errorf("no situation is for the guard %q", g.Name)
	}
}

func (s situation) requireLimit(t *testing.T, m picture.Measure, fits bool) {
	t.Helper()
	c := plainlyBad(m)
	s.arrange(c, fits)
	e := judge(guards, c)
	want, wantGuards := rules.PowerAuto, []string(nil)
	if fits && slices.Contains(s.measures, m) {
		want, wantGuards = map[Reach]rules.Power{Notify: rules.PowerNotify, Ask: rules.PowerAsk}[s.reach], []string{s.guard}
	}
	if fits && s.guard == "other services" && m == picture.MissingRequests { // the users have gone elsewhere
		want = rules.PowerNotify
	}
	if powerOf(e) != want || !slices.Equal(e.Reasoning.Guards, wantGuards) {
		t.Errorf("fits: %t: got %s by %q, want %s by %q", fits, powerOf(e), e.Reasoning.Guards, want, wantGuards)
	}
	if mayPass := wantGuards != nil && s.reach == Remark; (e.Verdict == rules.VerdictHealthy) != mayPass {
		t.Errorf("fits: %t: the verdict is %s", fits, e.Verdict)
	}
	if why := e.Reasoning; why.Worse == "" || why.Harm == "" || why.Blame == "" && want != rules.PowerNone {
		t.Errorf("fits: %t: a line of the reasoning is missing: %+v", fits, why)
	}
}

func TestALimitSaysHowBadAndOnlyAClockSaysWhen(t *testing.T) {
	t.Parallel()
	ofHarm := []string{"unfelt", "occasional restart", "mild", "retries"}
	ofTime := []string{"odd requests", "ordinary", "start", "fading", "brief", "late", "ended"}
	for hasClock, answered := range map[bool][]string{false: ofHarm, true: slices.Concat(ofHarm, ofTime)} {
		for name, s := range situations {
			c := plainlyBad(s.measures[0])
			c.IsWritten, c.HasOwnClock = true, hasClock
			s.arrange(c, true)
			got := powerOf(judge(guards, c))
			if (got == rules.PowerAuto) != slices.Contains(answered, s.guard) {
				t.Errorf("%s, with a clock: %t: got %s", name, hasClock, got)
			}
		}
	}
}

func drawCase(random *rand.Rand) *Case {
	c := plainlyBad(everyMeasure[random.IntN(len(everyMeasure))])
	names := slices.Sorted(maps.Keys(situations))
	for range 1 + random.IntN(6) {
		situations[names[random.IntN(len(names))]].arrange(c, random.IntN(4) > 0)
	}
	return c
}

func TestTheOrderOfTheGuardsChangesNothing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 16))
		c, shuffled := drawCase(random), slices.Clone(guards)
		random.Shuffle(len(shuffled), reflect.Swapper(shuffled))
		if got, want := judge(shuffled, c), judge(guards, c); !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: got %+v, want %+v", seed, got.Reasoning, want.Reasoning)
		}
	}
}

func TestTheLeastLimitWinsAndNothingRaisesIt(t *testing.T) {
	t.Parallel()
	for seed := range uint64(2000) {
		c, least := drawCase(rand.New(rand.NewPCG(seed, 1))), rules.PowerAuto
		for _, g := range guards {
			least = min(least, powerOf(judge([]Guard{g}, c)))
		}
		for _, own := range []rules.Power{rules.PowerNotify, rules.PowerAsk, rules.PowerAuto} {
			e := rules.Evaluation{Verdict: rules.VerdictBreached, MaxPower: own}
			Weigh(c).ApplyTo(&e)
			if powerOf(e) != min(own, least) {
				t.Fatalf("seed %d: got %s from a rule that allows %s, and guards that allow %s", seed, powerOf(e), own, least)
			}
		}
	}
}

func TestEveryWaitEndsWhenItSays(t *testing.T) {
	t.Parallel()
	for name, s := range situations {
		if !slices.Contains([]string{"start", "fading", "late", "undecided"}, s.guard) {
			continue
		}
		c := plainlyBad(picture.Errors)
		s.arrange(c, true)
		if c.Course.MayBeDraining { // that ends with the rollout
			continue
		}
		c.At = Weigh(c).Limits[0].Until
		if got := powerOf(judge(guards, c)); got != rules.PowerAuto || c.At.Sub(c.Since) > pick(s.guard == "fading", 15*time.Minute, 10*time.Minute) {
			t.Errorf("%s: got %s after %s", name, got, c.At.Sub(c.Since))
		}
	}
}

func TestTheYardstickExcusesNothingThatIsGraveLastsOrHasAControl(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Case){
		"grave":     func(c *Case) { c.Now = picture.Level{Sum: 300, Count: 1000} },
		"lasting":   func(c *Case) { c.At = noon.Add(12 * time.Minute) },
		"a control": func(c *Case) { c.Old = course.Old{Level: withRise(c, 0), New: c.Now} },
	} {
		c := plainlyBad(picture.Errors)
		c.Yardstick = ofLargeBursts
		change(c)
		if e := judge(guards, c); powerOf(e) != rules.PowerAuto {
			t.Errorf("%s: %+v", name, e.Reasoning)
		}
	}
}

func TestLostAnswersNameWhoSuffersBeforeTheDoubt(t *testing.T) {
	t.Parallel()
	c := plainlyBad(picture.MissingRequests)
	c.Loss.IsOnlyMissing = true
	if got := judge(guards, c).Reasoning.Harm; !strings.HasPrefix(got, "About 200 successful responses are lost. Requests can") {
		t.Error(got)
	}
}
