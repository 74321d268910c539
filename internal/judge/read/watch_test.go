package read

import (
	"math"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	tick      = 15 * time.Second
	slowLimit = 0.5
)

var (
	errRefused  = rules.NewQueryError(rules.QueryInvalid, "422")
	errAway     = rules.NewQueryError(rules.QueryThrottled, "429")
	errTooLarge = rules.NewQueryError(rules.QueryResultTooLarge, "too many series")
)

// watch reads a deployment of version 2 as package judge does.
type watch struct {
	source     Source
	deployment rules.Deployment
	detail     detail // the finest that it may use
	ask        func(*testing.T, rules.BaselineRequest) [][]rules.QueryResult

	reader   *Reader
	past     *picture.Past
	requests []rules.BaselineRequest // about the past
}

func newWatch(s *server, selection rules.SeriesSelection) *watch {
	selection.RouteLabels, selection.UsualProbes = []string{"route"}, []string{"/healthz"}
	selector := func(text string) *promql.Selector { return must(promql.ParseSelector(text)) }
	return &watch{
		ask:        s.ask,
		deployment: rules.Deployment{Service: "shop", Version: "2", PreviousVersion: "1", OccurredAt: deployedAt},
		source: Source{
			Interval: tick, Selection: selection, Scope: must(promql.NewSeriesScope(selection)), Divides: true, FollowsInstances: true,
			Requests: selector("requests"), Failures: &Failures{Errors: selector(`requests{code=~"5.."}`)}, Targets: selector("up"),
			Histogram: &Histogram{Selector: selector("took"), UnitsPerSecond: 1, Limits: []float64{slowLimit}},
		},
	}
}

// spoil lets a test change each result.
func (w *watch) spoil(change func(query string, at time.Duration, result *rules.QueryResult)) *watch {
	ask := w.ask
	w.ask = func(t *testing.T, r rules.BaselineRequest) [][]rules.QueryResult {
		t.Helper()
		all := ask(t, r)
		for i, results := range all {
			for j := range results {
				change(r.Queries[i].PromQLTemplate, r.From.Sub(deployedAt)+time.Duration(j)*r.Step, &results[j])
			}
		}
		return all
	}
	return w
}

func (w *watch) readPast(t *testing.T, depth Depth) *watch {
	t.Helper()
	w.source.Depth = depth
	w.reader = NewReader(w.source, w.deployment, w.deployment.OccurredAt)
	for about := range w.reader.service.layout.sizes {
		w.reader.service.layout.sizes[about].detail = min(w.detail, coarsestOf(subject(about)))
	}
	for r, ok := w.reader.NextRequest(); ok; r, ok = w.reader.NextRequest() {
		w.requests = append(w.requests, r)
		w.reader.Learn(w.ask(t, r), picture.Periods{})
	}
	w.past = w.reader.TakePast()
	return w
}

// follow asks for each instant by itself, and catchUp for all at once, as after a restart of the daemon.
func (w *watch) follow(t *testing.T, span time.Duration) []*picture.Step { return w.read(t, span, 0) }

func (w *watch) catchUp(t *testing.T, span time.Duration) []*picture.Step {
	return w.read(t, span, span)
}

func (w *watch) read(t *testing.T, span, atOnce time.Duration) (steps []*picture.Step) {
	t.Helper()
	if w.reader == nil {
		w.readPast(t, NoPast)
	}
	step := w.source.Interval
	for at := step; at <= span; {
		r := rules.BaselineRequest{Queries: w.reader.Queries(), From: deployedAt.Add(at), To: deployedAt.Add(min(span, at+atOnce)), Step: step}
		all, revision := w.ask(t, r), w.reader.Revision()
		for j := 0; j < r.InstantCount() && w.reader.Revision() == revision; j++ {
			var row []rules.QueryResult
			for _, results := range all {
				row = append(row, results[j])
			}
			steps = append(steps, w.reader.Read(deployedAt.Add(at), row))
			at += step
		}
	}
	return steps
}

// sum is what the tests compare of some counts.
type sum struct{ all, failed, timed, slow, seconds float64 }

func sumOf(c picture.Counts) sum {
	d := c.Durations
	return sum{c.Answers.All, c.Answers.Failed, math.Round(d.Buckets.Total()), math.Round(d.Buckets.SurelyAbove(slowLimit)), d.Seconds}
}

func sumSteps(steps []*picture.Step, g groups) sum {
	var counts picture.Counts
	for _, step := range steps {
		counts.Add(&g.in(step).Counts)
	}
	return sumOf(counts)
}

func sumRoutes(steps []*picture.Step) sum {
	var counts picture.Counts
	for _, step := range steps {
		for _, m := range []picture.Measure{picture.Errors, picture.SlowRequests} {
			for _, part := range step.Version.Split(m, picture.ByRoute).Parts {
				counts.Add(&part.Counts)
			}
		}
	}
	return sumOf(counts)
}

func countRestarts(steps []*picture.Step) (count int) {
	for _, step := range steps {
		for _, i := range step.Fleet.Instances {
			count += len(i.Process.Restarts)
		}
	}
	return count
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}
