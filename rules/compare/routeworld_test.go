package compare_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// route has so many requests a second, and this share of them fails.
type route struct {
	labels      map[string]string
	rate, share float64
}

func newRoute(path string, rate, share float64) route {
	return route{map[string]string{"path": path, "code": "500"}, rate, share}
}

// newRoutes returns routes with 100 requests a second in all, by Zipf's law. Half of them never fail.
func newRoutes(random *rand.Rand, n int) (all []route) {
	for i := range n {
		all = append(all, newRoute(fmt.Sprintf("/r%d", i), 100/float64(i+1)/(math.Log(float64(n))+0.58), float64(random.IntN(2))*math.Pow(10, -4+2.5*random.Float64())))
	}
	return all
}

// routeWorld draws a picture with random counts.
type routeWorld struct {
	random *rand.Rand
	past   time.Duration
	// These return the routes at an age of the version. Ages before the deployment are negative.
	service, control func(age time.Duration) []route
	clusterSize      float64
	isUnreadable     func(age time.Duration) bool
	config           compare.Config
	minutes          map[time.Duration][]counts
}

func newRouteWorld(seed uint64, before, after []route) *routeWorld {
	c := newTestConfig()
	c.SymptomVerb, c.Settings.WarmUpDuration = "fail", rules.Duration(5*time.Minute)
	c.Settings.JudgesRoutes, c.Settings.SeriesSelection.RouteLabels = true, []string{"path", "route"}
	c.Routes, c.Source = &routes.Source{}, &read.Source{Scope: c.Scope, Requests: c.Selectors[0]}
	c.Observe = func(c *picture.Counts, _ float64) (threshold.Observation, error) {
		if !c.Answers.HasSeries {
			return readTestResults(missingCounts.queryResults(), 0)
		}
		return threshold.Observation{BadEvents: c.Answers.Failed, TotalEvents: c.Answers.All}, nil
	}
	return &routeWorld{
		random: rand.New(rand.NewPCG(seed, 7)), past: 3 * time.Hour, clusterSize: 1, config: c, minutes: map[time.Duration][]counts{},
		service: changeAt(0, before, after), control: changeAt(0, nil, nil), isUnreadable: func(time.Duration) bool { return false },
	}
}

func changeAt(onset time.Duration, before, after []route) func(time.Duration) []route {
	return func(age time.Duration) []route {
		if age > onset {
			return after
		}
		return before
	}
}

func (w *routeWorld) poisson(mean float64) (n float64) {
	if mean > 20 {
		return max(0, math.Round(mean+math.Sqrt(mean)*w.random.NormFloat64()))
	}
	for sum := w.random.ExpFloat64(); sum < mean; sum += w.random.ExpFloat64() {
		n++
	}
	return n
}

func (w *routeWorld) draw(all []route, span time.Duration) []counts {
	drawn := make([]counts, len(all))
	for i, r := range all {
		bad := w.clusterSize * w.poisson(r.rate*span.Seconds()*r.share/w.clusterSize)
		drawn[i] = counts{bad, bad + w.poisson(r.rate*span.Seconds()*(1-r.share))}
	}
	return drawn
}

// drawPast gives the sum and the routes the same minutes.
func (w *routeWorld) drawPast(age, span time.Duration) []counts {
	if span < time.Minute {
		return w.draw(w.service(age), span)
	}
	sums := make([]counts, len(w.service(age)))
	for minute := age; minute > age-min(span, 5*time.Minute); minute -= time.Minute {
		if w.minutes[minute] == nil {
			w.minutes[minute] = w.draw(w.service(minute), time.Minute)
		}
		for i, c := range w.minutes[minute] {
			sums[i] = counts{sums[i].bad + c.bad, sums[i].total + c.total}
		}
	}
	return sums
}

func (w *routeWorld) division() picture.Division {
	return picture.Division(strings.Join(w.config.Settings.By, ""))
}

func (r route) name(by picture.Division) string {
	path := cmp.Or(r.labels["path"], r.labels["route"])
	switch {
	case by != picture.ByRoute:
		return r.labels[string(by)]
	case path == "", path == "UNKNOWN":
		return ""
	}
	return strings.TrimSpace(strings.ToUpper(r.labels["method"]) + " " + path)
}

func (r route) status() picture.Status {
	if name := r.labels["exception"]; name != "" {
		return picture.Status{Label: "exception", Name: name}
	}
	return picture.Status{Label: "code", Name: r.labels["code"]}
}

func (w *routeWorld) traffic(all []route, drawn []counts, age time.Duration) (t picture.Traffic) {
	split := &picture.Split{Parts: map[string]*picture.Part{}}
	for i, c := range drawn {
		answers, name := picture.Answers{All: c.total, Failed: c.bad, HasSeries: true}, all[i].name(w.division())
		t.Answers.Add(answers)
		if c.total == 0 {
			continue
		}
		part := cmp.Or(split.Parts[name], &picture.Part{Labels: all[i].labels})
		split.Parts[name] = part
		part.Answers.Add(answers)
		if c.bad > 0 {
			part.Failures = map[picture.Status]float64{all[i].status(): part.Answers.Failed}
		}
	}
	if len(split.Parts) > picture.MaxParts {
		split = &picture.Split{Err: picture.ErrTooManyParts}
	}
	if w.isUnreadable(age) {
		split = &picture.Split{Err: rules.NewQueryError(rules.QueryTimedOut, "too slow")}
	}
	t.AnswersBy = map[picture.Division]*picture.Split{w.division(): split}
	return t
}

func (w *routeWorld) scene() picturetest.Scene {
	live := func(at func(time.Duration) []route) picturetest.Traffic {
		return func(age, span time.Duration) picture.Traffic { return w.traffic(at(age), w.draw(at(age), span), age) }
	}
	return picturetest.Scene{
		Before: func(age, span time.Duration) picture.Traffic {
			return w.traffic(w.service(age), w.drawPast(age, span), age)
		},
		Version: live(w.service), Control: live(w.control), History: w.past, Division: map[picture.Division]error{w.division(): nil},
	}
}

// routeOutcome has the ages of the first breach and of the rollback; 0: there was none.
type routeOutcome struct {
	blamedAt, rolledBackAt time.Duration
	last                   rules.Evaluation
}

func (o routeOutcome) passes() bool {
	return o.blamedAt == 0 && o.last.BakeEndVerdictIfInconclusive == rules.VerdictHealthy
}

func (o routeOutcome) String() string {
	return fmt.Sprintf("blamed at %s, rolled back at %s, %s: %s", o.blamedAt, o.rolledBackAt, o.last.Verdict, o.last.Reason)
}

func (w *routeWorld) bake(t *testing.T, length time.Duration) routeOutcome {
	t.Helper()
	return w.run(t, length, (*compare.Rule).NewEvidence)
}

func (w *routeWorld) run(t *testing.T, length time.Duration, start func(*compare.Rule, rules.Deployment) rules.Evidence) (o routeOutcome) {
	t.Helper()
	rule, err := compare.NewRule(w.config)
	if err != nil {
		t.Fatal(err)
	}
	judge, scene := start(rule, newTestDeployment()).(*adapter.Evidence).Judge, w.scene()
	judge.Learn(scene.Past())
	for age := interval; age <= length && o.rolledBackAt == 0; age += interval {
		all := []rules.Evaluation{judge.Judge(scene.Step(age, interval)).Limited()}
		rules.CombineTestsAndMarkBreaches(all, 0)
		if o.last = all[0]; o.last.Verdict != rules.VerdictBreached || o.last.Attribution.Cause == rules.CauseAffectsAllVersions {
			continue
		}
		if o.blamedAt == 0 {
			o.blamedAt = age
		}
		if w.mayRollBack(judge, o.last) {
			o.rolledBackAt = age
		}
	}
	return o
}

// mayRollBack lets a breach's claims meet the guards that need no course.
func (w *routeWorld) mayRollBack(judge adapter.Judge, breach rules.Evaluation) bool {
	weigh := func(witness guard.Witness, isUnproven bool) guard.Result {
		var c guard.Case
		c.IsWritten, c.IsUnproven, c.Release.Minute = w.config.Settings.IsRaised, isUnproven, time.Minute
		if witness != nil {
			witness.Testify(&c)
		}
		return guard.Weigh(&c)
	}
	witness, _ := judge.(guard.Witness)
	if first := weigh(witness, false); !first.IsOnlyOfClaim() {
		return breach.MaxPower == rules.PowerAuto && len(first.Limits) == 0
	}
	for other := range judge.(guard.Claimant).OtherBreaches(breach) {
		if other.Evaluation.MaxPower == rules.PowerAuto && len(weigh(other.Witness, other.IsUnproven).Limits) == 0 {
			return true
		}
	}
	return false
}
