package compare_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
	"github.com/bakewatch/bakewatch/rules/promql"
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

// routeWorld answers a rule's queries with random counts, much faster than a PromQL engine.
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
	c.Routes = &routes.Source{Requests: c.Selectors[0], SumFailed: func(promql.SeriesScope, promql.ComparisonArm, rules.Duration) promql.Expr {
		return promql.Expr{Template: "sum(failed)"}
	}}
	c.BuildQueries = func(arm promql.ComparisonArm, _ rules.Duration) []rules.Query {
		return c.Scope.BuildQueriesFromTemplates("main", arm.Deployment, "failed", "requests_total")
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

func answerRouteQuery(q rules.Query, all []route, drawn []counts) (result rules.QueryResult) {
	text := q.PromQLTemplate
	isFailed, isByRoute, isList := strings.Contains(text, "failed"), strings.HasPrefix(text, "topk"), strings.Contains(text, "count by")
	if len(all) == 0 || !isByRoute && text != "failed" && text != "requests_total" {
		return result
	}
	sum := 0.0
	for i, c := range drawn {
		if isFailed {
			c.total = c.bad
		}
		if sum += c.total; isByRoute && (c.total > 0 || isList) {
			result.Samples = append(result.Samples, rules.Sample{Labels: all[i].labels, Value: c.total})
		}
	}
	if !isByRoute {
		result.Samples = []rules.Sample{{Value: sum}}
	}
	return result
}

func (w *routeWorld) teach(e rules.EvidenceNeedingBaseline) {
	for request, ok := e.NextBaselineRequest(); ok; request, ok = e.NextBaselineRequest() {
		results := make([][]rules.QueryResult, len(request.Queries))
		for at := request.From; !at.After(request.To); at = at.Add(request.Step) {
			var all []route
			var drawn []counts
			if age := at.Sub(deployedAt); age > -w.past {
				all, drawn = w.service(age), w.drawPast(age, request.Step)
			}
			for i, q := range request.Queries {
				results[i] = append(results[i], answerRouteQuery(q, all, drawn))
			}
		}
		e.LearnBaseline(results, nil)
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
	e, queries := start(rule, newTestDeployment()).(rules.EvidenceNeedingBaseline), rule.Queries(newTestDeployment())
	w.teach(e)
	if more, is := e.(interface{ FurtherQueries() []rules.Query }); is {
		queries = append(queries, more.FurtherQueries()...)
	}
	for age := interval; age <= length && o.rolledBackAt == 0; age += interval {
		all := []rules.Evaluation{e.AddQueryResultsAndEvaluate(deployedAt.Add(age), w.answerAt(age, queries))}
		rules.CombineTestsAndMarkBreaches(all, 0)
		if o.last = all[0]; o.last.Verdict != rules.VerdictBreached || o.last.Attribution.Cause == rules.CauseAffectsAllVersions {
			continue
		}
		if o.blamedAt == 0 {
			o.blamedAt = age
		}
		if o.last.MaxPower == rules.PowerAuto {
			o.rolledBackAt = age
		}
	}
	return o
}

func (w *routeWorld) answerAt(age time.Duration, queries []rules.Query) []rules.QueryResult {
	version, control := w.service(age), w.control(age)
	ofVersion, ofControl := w.draw(version, interval), w.draw(control, interval)
	got := make([]rules.QueryResult, len(queries))
	for i, q := range queries {
		switch {
		case q.IsOptional && w.isUnreadable(age):
			got[i].Err = rules.NewQueryError(rules.QueryTimedOut, "too slow")
		case q.PlaceholderValues["version"] == "2":
			got[i] = answerRouteQuery(q, version, ofVersion)
		default:
			got[i] = answerRouteQuery(q, control, ofControl)
		}
	}
	return got
}
