package draw

import (
	"context"
	"fmt"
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
	t.Parallel()
	w := newWorld(FindSituations(0, 1, regexp.MustCompile("^crash loop$"))[0])
	store, _ := w.play()
	archive := embedded.NewArchive(store)
	defer archive.Close() //nolint:errcheck // it has no files
	daemon, err := archive.NewSampler("main")
	if err != nil {
		t.Fatal(err)
	}
	got := w.newResult(nil)
	err = w.watch(t.Context(), checkedSampler{harness.NewSampler(store, readAhead), t, daemon}, "", &got)
	if err != nil || !got.isRolledBack() || !strings.Contains(got.Story(), "crash loop") {
		t.Errorf("got %s, %v, want the rollback of a crash loop", got, err)
	}
}

func TestPodsShowWhatWasDrawn(t *testing.T) {
	t.Parallel()
	r := FindSituations(0, 1, regexp.MustCompile("^crash loop, with pods"))[0]
	if got := judge(t, newWorld(r)); !strings.Contains(got.Story(), "pods crashed") {
		t.Errorf("%s\n%s", got, got.Story())
	}
}

func TestReportOfSituationsCountsEachByItself(t *testing.T) {
	t.Parallel()
	var all []Result
	for _, r := range FindSituations(0, 1, regexp.MustCompile("plain|hangs at|never starts, beside")) {
		all = append(all, judge(t, newWorld(r)))
	}
	page := FormatSituations(all)
	for _, want := range []string{"rollout | 1 | 1 | 0 | 0 |", "start | 1 | 0 | 1 (", "version | 1 | 0 | 1 (10m15s, 10m15s) | 1 (10m15s"} {
		if !strings.Contains(page, want) {
			t.Errorf("%q is missing in:\n%s", want, page)
		}
	}
}
