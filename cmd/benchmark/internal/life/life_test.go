package life

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/rules"
)

// checkedSampler also sends each instant query the way that the daemon does.
type checkedSampler struct {
	*harness.Sampler
	t      *testing.T
	daemon rules.Sampler
}

func (s checkedSampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	got := s.Sampler.QueryInstant(ctx, at, queries)
	for i, want := range s.daemon.QueryInstant(context.WithoutCancel(ctx), at, queries) {
		if want.Err != nil || !slices.Equal(describe(got[i]), describe(want)) {
			s.t.Errorf("%.80s at %s: got %v, want %v", queries[i].PromQLTemplate, at, got[i], want)
		}
	}
	return got
}

func describe(r rules.QueryResult) (samples []string) {
	for _, s := range r.Samples {
		samples = append(samples, fmt.Sprintf("%v %.9g", s.Labels, s.Value))
	}
	slices.Sort(samples)
	return samples
}

func TestReadingAheadGivesTheAnswersOfInstantQueries(t *testing.T) {
	w, random := world{service: service{age: 2 * hour}, script: crashAtStart}, Config{}.stream("test", 0)
	s := w.play(newPast(w.service, 2, random), random)
	plans, err := loadPlans(w.service)
	if err != nil {
		t.Fatal(err)
	}
	archive := embedded.NewArchive(&s.store)
	defer archive.Close() //nolint:errcheck // it has no files
	daemon, err := archive.NewSampler("main")
	if err != nil {
		t.Fatal(err)
	}
	o, err := s.judge(t.Context(), plans, checkedSampler{harness.NewSampler(&s.store, harness.Answers{}, readAhead), t, daemon})
	if err != nil || !o.isRolledBack || !strings.Contains(o.message, "crash loop") {
		t.Errorf("got %+v, %v, want the rollback of a crash loop", o, err)
	}
}

func TestPageCountsPassesQuestionsPagesAndRollbacks(t *testing.T) {
	page, err := Config{Plain: 2, Others: 1, Worlds: regexp.MustCompile("plain|hangs at|never starts, beside"), Log: io.Discard}.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"rollout | 2 | 2 | 0 | 0 | 0 |", "start | 1 | 0 | 1 | 1 (2m", "version | 1 | 0 | 0 | 1 (10m15s, 10m15s) | 1 (10m15s"} {
		if !strings.Contains(page, want) {
			t.Errorf("%q is missing in:\n%s", want, page)
		}
	}
}

func TestMissedGoalsComeFirstAndFewDeploymentsProveNoRate(t *testing.T) {
	got := formatGoals([]result{{world{name: "200 routes"}, []outcome{{}}}, {world{group: event, name: "x"}, []outcome{{}, {isRolledBack: true}}}})
	if want := "| x | no rollback | 1 of 2 | **missed** |\n| 200 routes | at most 1 in 1,000 rolled back | 0 of 1 | too few to tell |\n"; !strings.HasPrefix(got, want) {
		t.Errorf("got\n%swant first\n%s", got, want)
	}
}

func TestEveryGoalHasItsWorld(t *testing.T) {
	for name := range goalsByWorld {
		if !slices.ContainsFunc(worlds, func(w world) bool { return w.name == name }) {
			t.Errorf("no world is called %q", name)
		}
	}
}
