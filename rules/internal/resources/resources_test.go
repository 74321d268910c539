package resources

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
)

func TestServiceWithoutMetricsIsAskedForThemOnce(t *testing.T) {
	r, err := (&Options{Requests: "r"}).BuildRule(picturetest.Settings())
	if err != nil {
		t.Fatal(err)
	}
	e, count := r.NewEvidence(rules.Deployment{OccurredAt: picturetest.DeployedAt}).(*adapter.Evidence), 0
	isAboutCPU := func(q rules.Query) bool { return strings.Contains(q.PromQLTemplate, "_cpu_") }
	for request, more := e.NextBaselineRequest(); more; request, more = e.NextBaselineRequest() {
		if slices.ContainsFunc(request.Queries, isAboutCPU) {
			count++
		}
		e.LearnBaseline(slices.Repeat([][]rules.QueryResult{make([]rules.QueryResult, request.InstantCount())}, len(request.Queries)), nil)
	}
	if count != 1 || slices.ContainsFunc(e.FurtherQueries(), isAboutCPU) {
		t.Errorf("%d requests, queries: %v", count, e.FurtherQueries())
	}
}

// needing has an instance with 0.1 cores and 100 MB until an age, and so many times as much afterwards.
func needing(from time.Duration, cpu, memory float64, periods picture.Periods) picturetest.Scene {
	return picturetest.Scene{Periods: periods, Fleet: picture.FleetPast{LabelsTellVersion: true}, Amend: func(step *picture.Step, age time.Duration) {
		u := picture.Usage{Cores: 0.1, Bytes: 1e8, RequestsPerSecond: 10}
		if age > from {
			u.Cores, u.Bytes = cpu*u.Cores, memory*u.Bytes
		}
		step.Fleet.Instances = []picture.Instance{{Name: fmt.Sprint(age > 0), IsSelected: age > 0, CountsUsers: true, Usage: u}}
	}}
}

func TestUsageIsComparedWithThatOfGoodVersions(t *testing.T) {
	t.Parallel()
	none, left := picture.Periods{}, picture.Periods{Bad: picturetest.Between(-2*time.Hour, -100*time.Minute), Lingering: picturetest.Between(-100*time.Minute, 0)}
	picturetest.Run(t, &Options{Requests: "r"}, map[string]picturetest.Case{
		"as before":           {Scene: needing(0, 1, 1, none), Want: picturetest.Passes},
		"no metrics":          {Want: picturetest.Waits, Says: "No metrics"},
		"a larger cache":      {Scene: needing(0, 1, 2, none), Want: picturetest.Passes, Says: "costs more"},
		"far more memory":     {Scene: needing(0, 1, 6, none), Want: picturetest.RollsBack},
		"more CPU":            {Scene: needing(0, 3, 1, none), Want: picturetest.RollsBack, Says: "30ms of CPU"},
		"like a good version": {Scene: needing(-2*time.Hour, 1, 6, none), Want: picturetest.Passes},
		"like a bad version":  {Scene: needing(-2*time.Hour, 1, 6, left), Want: picturetest.RollsBack},
	})
}

func TestFleetIsBoundedAndDropsWhatIsUnknown(t *testing.T) {
	step := &picture.Step{At: picturetest.DeployedAt}
	for n := range 5000 {
		u := picture.Usage{Cores: float64(n % 2), Bytes: float64(n % 2)}
		step.Fleet.Instances = append(step.Fleet.Instances, picture.Instance{Name: fmt.Sprint(n), CountsUsers: true, Usage: u})
	}
	f := fleet{}
	if total := usageOf(f.add(step)); total[cpu].sum != maxInstances || total[memory].peak() != 1 {
		t.Errorf("got %+v", total)
	}
}

func TestShortBakeLooksBeyondABadVersion(t *testing.T) {
	settings := picturetest.Settings()
	settings.BakeDuration = rules.Duration(8 * time.Minute)
	r, err := (&Options{Requests: "r"}).BuildRule(settings)
	if err != nil {
		t.Fatal(err)
	}
	if got, last := needing(0, 1, 6, picture.Periods{Bad: picturetest.Between(-12*time.Minute, 0)}).Bake(r); got != picturetest.RollsBack {
		t.Errorf("it %s: %s", got, last.Reason)
	}
}
