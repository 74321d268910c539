package read

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// addSteady adds a request a second of a process that has run for months.
func (s *server) addSteady(from, to, step time.Duration) *server {
	return s.load(from, step, fmt.Sprintf("%s%.0f+%.0fx%d", good, 1e7+from.Seconds(), step.Seconds(), (to-from)/step))
}

func steadyWeek() *watch {
	return newWatch(new(server).addSteady(-8*picture.Day, time.Hour, time.Minute), rules.SeriesSelection{})
}

func TestRangesAreAlignedAndTheNewestPartComesFirst(t *testing.T) {
	t.Parallel()
	forEachSeed(t, 3, func(t *testing.T, r *rand.Rand) {
		w := steadyWeek()
		w.source.Interval = pick(r, 7*time.Second, tick, 90*time.Second)
		w.deployment.OccurredAt = deployedAt.Add(time.Duration(r.Int64N(int64(time.Hour))))
		var reached []time.Duration
		for _, request := range w.readPast(t, WholePast).requests {
			expect(t, "the start's remainder", request.From.UnixNano()%int64(request.Step), 0)
			expect(t, "it has too many instants", request.InstantCount() > maxInstants, false)
			if request.InstantCount() > 1 {
				reached = append(reached, deployedAt.Sub(request.From).Round(picture.Day))
			}
		}
		expect(t, "how far back it reads", fmt.Sprint(slices.Compact(reached)), "[0s 24h0m0s 168h0m0s]")
	})
}

func TestUsualRowsInventNoRequests(t *testing.T) {
	t.Parallel()
	downsampled := func(step time.Duration) *server {
		return new(server).addSteady(-8*picture.Day, -2*picture.Day-step, step).addSteady(-2*picture.Day, 0, time.Minute)
	}
	for name, w := range map[string]*watch{
		"two days of history":  newWatch(new(server).addSteady(-2*picture.Day, 0, time.Minute), rules.SeriesSelection{}),
		"two hours of history": newWatch(new(server).addSteady(-2*time.Hour, 0, time.Minute), rules.SeriesSelection{}),
		"a hole of two hours":  newWatch(new(server).addSteady(-2*picture.Day, -5*time.Hour, time.Minute).addSteady(-3*time.Hour, 0, time.Minute), rules.SeriesSelection{}),
		"downsampled to 5m":    newWatch(downsampled(5*time.Minute), rules.SeriesSelection{}),
		"downsampled to 1h":    newWatch(downsampled(time.Hour), rules.SeriesSelection{}),
		"an hour is refused": steadyWeek().spoil(func(_ string, at time.Duration, result *rules.QueryResult) {
			if at.Truncate(time.Hour) == -3*time.Hour {
				*result = rules.QueryResult{Err: errRefused}
			}
		}),
	} {
		past, most, idle := w.readPast(t, WholePast).past, 0.0, 0
		for _, row := range past.Week.List {
			if row.Mark == picture.Usual && row.Answers.HasSeries {
				most = max(most, row.Answers.All)
				if row.Answers.All == 0 {
					idle++
				}
			}
		}
		for _, row := range past.Minutes.List {
			most = max(most, row.Answers.All)
		}
		for _, step := range past.Splits {
			for _, part := range step.Whole.Split(picture.Errors, picture.ByRoute).Parts {
				most = max(most, part.Answers.All)
			}
		}
		expect(t, name+": the busiest row", most, 300)
		expect(t, name+": it often seems idle", idle > 2, false)
	}
}

func TestPastSaysWhatItCouldNotRead(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fails         func(query string, at time.Duration) bool
		ofDay, ofRest bool
	}{
		"nothing":                         {fails: func(string, time.Duration) bool { return false }},
		"older days":                      {fails: func(_ string, at time.Duration) bool { return at < -2*picture.Day }, ofRest: true},
		"all days":                        {fails: func(_ string, at time.Duration) bool { return at < -time.Hour }, ofDay: true, ofRest: true},
		"the survey":                      {fails: func(query string, _ time.Duration) bool { return strings.HasPrefix(query, "topk") }, ofRest: true},
		"functions that the server lacks": {fails: func(query string, _ time.Duration) bool { return strings.Contains(query, "histogram_count") }},
	} {
		w := steadyWeek().spoil(func(query string, at time.Duration, result *rules.QueryResult) {
			if c.fails(query, at) {
				*result = rules.QueryResult{Err: errRefused}
			}
		}).readPast(t, WholePast)
		expect(t, name+": the day is unknown", w.past.AnswersErr != nil, c.ofDay)
		expect(t, name+": another part is", w.reader.Gaps().Answers != nil, c.ofRest)
		expect(t, name+": the present", sumSteps(w.catchUp(t, time.Minute), whole).all, 60)
	}
}

func TestHugeServiceReadsLessOfItsPastAndSaysSo(t *testing.T) {
	t.Parallel()
	const series = 200_000
	w := steadyWeek().spoil(func(query string, _ time.Duration, result *rules.QueryResult) {
		if strings.Contains(query, "namespace") && len(result.Samples) > 0 {
			result.Samples[0].Value = series
		}
	}).readPast(t, WholePast)
	for _, r := range w.requests {
		if strings.Contains(r.Queries[0].PromQLTemplate, "requests") && r.InstantCount()*series > maxSelectedPoints {
			t.Errorf("%d instants of %s", r.InstantCount(), r.Queries[0].PromQLTemplate)
		}
	}
	expect(t, "it says so", strings.Contains(fmt.Sprint(w.reader.Gaps().Answers), "too many series"), true)
	expect(t, "unread rows seem idle", slices.ContainsFunc(w.past.Week.List, func(r picture.Row) bool { return r.Mark == picture.Usual && r.Answers.All == 0 }), false)
}

func (w *watch) limitSeries(most int) *watch {
	return w.spoil(func(_ string, _ time.Duration, result *rules.QueryResult) {
		if len(result.Samples) > most {
			*result = rules.QueryResult{Err: errTooLarge}
		}
	})
}

func TestLowLimitOfSeriesLosesNoRequest(t *testing.T) {
	t.Parallel()
	w := world{histogram: "classic", scrape: tick, interval: tick, routes: 3, pods: slices.Repeat([]pod{{version: "2", start: worldStart, phase: time.Second, rate: 24}}, 6)}
	w.extraEdges = []string{"0.2", "0.3", "0.4"}
	for _, limit := range []int{40, 15} {
		v := w.watch(w.serve(0), "label", bySeries).limitSeries(limit).readPast(t, WholePast)
		expect(t, "the past's error", errors.Join(v.past.AnswersErr, v.past.DurationsErr), nil)
		expect(t, "the last minute of the past", sumOf(v.past.Minutes.Last(time.Minute)[0].Counts).slow, 6*6*60)
		expect(t, "the version", sumSteps(v.catchUp(t, worldEnd), version), w.truth("2"))
	}
}

func TestVersionThatWritesRawPathsIsStillCounted(t *testing.T) {
	t.Parallel()
	s := new(server).addSteady(-time.Hour, time.Hour, time.Minute)
	for i := range picture.MaxParts + 1 {
		s.load(tick, tick, fmt.Sprintf(`requests{instance="b", version="2", route="/%d", code="500"} 1+1x3`, i))
	}
	for _, limit := range []int{100, maxListed} {
		steps := newWatch(s, selections["label"]).limitSeries(limit).follow(t, 3*tick)
		last := steps[len(steps)-1].Version
		expect(t, "errors", last.Answers.Failed, picture.MaxParts+1)
		expect(t, "routes are unknown", isTooLarge(last.Split(picture.Errors, picture.ByRoute).Err), true)
	}
}

func TestTheLastRequestSaysHowManyCountersItReads(t *testing.T) {
	t.Parallel()
	w := steadyWeek()
	w.source.Depth = NoPast
	reader := NewReader(w.source, w.deployment, w.deployment.OccurredAt)
	var expected, largest int
	for r, ok := reader.NextRequest(); ok; r, ok = reader.NextRequest() {
		expected, largest = reader.ExpectedSeries(), 0
		results := w.ask(t, r)
		for _, ofQuery := range results {
			largest = max(largest, len(ofQuery[0].Samples))
		}
		reader.Learn(results, picture.Periods{})
	}
	if expected == 0 || largest > 2*expected || expected > 2*largest {
		t.Errorf("it expects %d series, and gets %d", expected, largest)
	}
}
