package work

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

// history reads the half hour before the deployment, the day before it, and the same hours a week earlier. Last, it
// checks that it has read a counter.
type history struct {
	requests []rules.BaselineRequest
	read     []rates
}

func (r *rule) rowDuration() time.Duration { return max(time.Minute, r.interval) }

func (r *rule) newHistory(d rules.Deployment) *history {
	queries := r.scope.BuildQueries(r.settings.PrometheusName, d, r.perInterval, r.perRow, r.counterCheck)
	now, row := d.OccurredAt.Truncate(r.interval), r.rowDuration()
	end := d.OccurredAt.Add(-rules.MaxDeployAnnouncementDelay).Truncate(max(10*time.Minute, row)) // as for an error rate, whose results it shares
	longestWatch := min(day, time.Hour+3*time.Duration(r.settings.BakeDuration)).Truncate(row)
	h := &history{requests: []rules.BaselineRequest{
		{Queries: queries[:1], From: now.Add(-(30 * time.Minute).Truncate(r.interval)), To: now, Step: r.interval},
		{Queries: queries[1:2], From: end.Add(row - day), To: end, Step: row},
		{Queries: queries[1:2], From: end.Add(row - week), To: end.Add(longestWatch - week), Step: row},
		{Queries: queries[2:], From: now, To: now, Step: r.interval},
	}}
	if r.rejectedPerRow.Template != "" {
		rejected := optional(r.scope.BuildQueries(r.settings.PrometheusName, d, r.rejectedPerRow))
		h.requests = slices.Insert(h.requests, rejectedRequest, rules.BaselineRequest{Queries: rejected, From: now.Truncate(row).Add(-30 * row), To: now.Truncate(row), Step: row})
	}
	return h
}

// rejectedRequest is the index of the request for 4xx, if there is one.
const rejectedRequest = 3

// NextBaselineRequest implements rules.EvidenceNeedingBaseline.
func (e *evidence) NextBaselineRequest() (rules.BaselineRequest, bool) {
	switch {
	case e.history != nil:
		return e.history.requests[len(e.history.read)], true
	case e.probes != nil:
		return e.probes.NextBaselineRequest()
	}
	return rules.BaselineRequest{}, false
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (e *evidence) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	if e.history == nil {
		e.probes.LearnBaseline(results, excluded)
		return
	}
	request, _ := e.NextBaselineRequest()
	h := e.history
	if len(h.read) < len(h.requests)-1 {
		if len(h.read) == rejectedRequest {
			e.rejections.learn(request, results[0], h.read[0], rules.PeriodsOfBadVersions(excluded))
		}
		h.read = append(h.read, readRates(request, results[0], rules.PeriodsOfBadVersions(excluded)))
		return
	}
	// Every fall of a series counts with its whole value, so several processes at one address seem to have served far more.
	if e.history = nil; counting.CheckIsCounter(results[0][0].Samples, "requests") == nil {
		e.habit = learnHabit(h.read[0], h.read[1], h.read[2])
	}
	if e.habit.level >= minUserRate {
		e.probes = nil
	}
}

// rates are requests a second at even steps. NaN is unknown.
type rates struct {
	from    time.Time
	step    time.Duration
	values  []float64
	repeats bool // every day
}

// readRates takes missing series for no requests, as when a service scales to zero, but not before its first series.
func readRates(request rules.BaselineRequest, results []rules.QueryResult, excluded []rules.TimeRange) rates {
	r := rates{from: request.From, step: request.Step, values: slices.Repeat([]float64{math.NaN()}, len(results))}
	existed := false
	for i, result := range results {
		count, exists, err := threshold.ReadCount(result, "requests")
		at := r.from.Add(time.Duration(i) * r.step)
		// The first count of a series may be its whole past.
		if existed && err == nil && result.Err == nil && !(rules.TimeRange{From: at.Add(-r.step), To: at}).OverlapsAny(excluded) {
			r.values[i] = count / r.step.Seconds()
		}
		existed = existed || exists
	}
	return r
}

func known(values []float64) []float64 { return slices.DeleteFunc(slices.Clone(values), math.IsNaN) }

// mean is NaN if no value is known.
func mean(values []float64) float64 {
	sum, n := 0.0, 0.0
	for _, v := range values {
		if !math.IsNaN(v) {
			sum, n = sum+v, n+1
		}
	}
	return sum / n
}

// inBlocks returns the mean of each block of so many steps.
func (r rates) inBlocks(steps int) rates {
	steps = max(1, steps)
	blocks := rates{from: r.from.Add(-r.step), step: time.Duration(steps) * r.step}
	for block := range slices.Chunk(r.values, steps) {
		blocks.values = append(blocks.values, mean(block))
	}
	return blocks
}
