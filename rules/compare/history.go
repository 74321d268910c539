package compare

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	minHistoryEvents = 100
	// minWantedHistoryEvents is needed because nothing can be used less than a feature that was never used.
	minWantedHistoryEvents = 20
	noHistoryReason        = "There is too little history."
)

// historyLoader reads what a service counted before a deployment, one request at a time. With a picture, see learnPast.
type historyLoader struct {
	config               *Config
	service, environment string
	end                  time.Time // the last instant that is surely before the deployment
	nextPart             historyPart
	// isProbing is set where the data read so far begins with a gap. The service may be new, or the retention short,
	// so a few instants of the next part tell if it is worth reading.
	isProbing bool
	reader    countReader
	// fixedRowDuration is for rows that were read elsewhere; 0: they weren't.
	fixedRowDuration time.Duration

	cutoff        float64
	missingReason string
	hadSeries     bool
	hasJustWorked bool            // hardly a request failed up to the deployment
	lastMinutes   eprocess.Counts // of older versions, up to the deployment
	rows          []eprocess.Counts
	lastHalfHour  []eprocess.Counts // by evaluation
}

type historyPart uint8

// The parts, in the order in which they are read.
const (
	historyLastHalfHour historyPart = iota
	historyLastDay
	historyRestOfWeek // only if the last day isn't enough
	historyComplete
)

// rowsPerProbe spreads a probe's instants evenly over the minutes of an hour, for services that run hourly.
const rowsPerProbe = 37

func newHistoryLoader(c *Config, d rules.Deployment) historyLoader {
	return historyLoader{config: c, service: d.Service, environment: d.Environment, end: d.OccurredAt.Add(-rules.MaxDeployAnnouncementDelay)}
}

func (h *historyLoader) wholeServiceArm() promql.ComparisonArm {
	return promql.WholeServiceArm(rules.Deployment{Service: h.service, Environment: h.environment})
}

// roundedEnd is where the long requests end, so that watches of one service can share them.
func (h *historyLoader) roundedEnd() time.Time {
	return h.end.Truncate(max(10*time.Minute, h.config.evaluationInterval()))
}

func (h *historyLoader) rowDuration() time.Duration {
	return cmp.Or(h.fixedRowDuration, max(time.Minute, h.config.evaluationInterval()))
}

func (h *historyLoader) isComplete() bool { return h.nextPart == historyComplete }

func (h *historyLoader) isCutoffUnknown() bool { return h.config.learnsCutoff() && h.cutoff == 0 }

// NextBaselineRequest implements rules.EvidenceNeedingBaseline.
func (h *historyLoader) NextBaselineRequest() (rules.BaselineRequest, bool) {
	const day = 24 * time.Hour
	to, step := h.roundedEnd(), h.rowDuration()
	from := to.Add(-day)
	switch h.nextPart {
	case historyLastDay:
	case historyRestOfWeek:
		if from = to.Add(-7 * day); h.config.Rate == nil {
			to = to.Add(-day)
		}
	case historyLastHalfHour:
		step = h.config.evaluationInterval()
		to = h.end.Truncate(step)
		from = to.Add(-30 * time.Minute)
	case historyComplete:
		return rules.BaselineRequest{}, false
	}
	request := rules.BaselineRequest{Queries: h.config.BuildQueries(h.wholeServiceArm(), rules.Duration(step)), From: from.Add(step), To: to, Step: step}
	if h.isProbing {
		request.Step = rowsPerProbe * step
		request.From = to.Add(-to.Sub(request.From).Truncate(request.Step))
	}
	return request, true
}

// LearnBaseline implements rules.EvidenceNeedingBaseline. It takes one part of the past at a time, the newest first.
func (h *historyLoader) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	request, _ := h.NextBaselineRequest()
	switch {
	case h.isComplete():
	case h.isProbing:
		h.learnProbe(results)
	case h.nextPart == historyLastHalfHour:
		h.lastHalfHour = h.readRows(request, results, excluded)
		h.goToNextPart(beginsWithGap(results))
	default:
		if h.nextPart == historyRestOfWeek && h.rows == nil { // the last day was skipped
			h.rows = slices.Repeat([]eprocess.Counts{eprocess.MissingCounts}, int(h.roundedEnd().Sub(request.To)/request.Step))
		}
		h.rows = append(h.readRows(request, results, excluded), h.rows...)
		h.goToNextPart(beginsWithGap(results))
	}
}

// learnProbe takes a few instants of a part. If any has data, the next request reads that part in full. Otherwise it is skipped.
func (h *historyLoader) learnProbe(results [][]rules.QueryResult) {
	for _, ofQuery := range results {
		if !areAllEmpty(ofQuery) {
			h.isProbing = false
			return
		}
	}
	h.goToNextPart(true)
}

func (h *historyLoader) goToNextPart(isAfterGap bool) {
	h.nextPart, h.isProbing = h.nextPart+1, isAfterGap
	switch {
	case h.nextPart == historyLastDay && h.config.Rate != nil: // a day never has enough
		h.nextPart = historyRestOfWeek
	case h.nextPart == historyRestOfWeek && h.isEnough(h.rows):
		h.nextPart = historyComplete
	}
	if h.isComplete() {
		step := h.config.evaluationInterval()
		sinceRoundedEnd := lastItems(h.lastHalfHour, max(0, int(h.end.Truncate(step).Sub(h.roundedEnd())/step)))
		h.rows = append(h.rows, eprocess.SumInGroups(sinceRoundedEnd, int(h.rowDuration()/step))...)
	}
}

func beginsWithGap(results [][]rules.QueryResult) bool {
	return !slices.ContainsFunc(results, func(r []rules.QueryResult) bool { return !areAllEmpty(r[:min(1, len(r))]) })
}

func areAllEmpty(results []rules.QueryResult) bool {
	return !slices.ContainsFunc(results, func(r rules.QueryResult) bool { return r.Err != nil || len(r.Samples) > 0 })
}

func lastItems[T any](items []T, n int) []T { return items[max(0, len(items)-n):] }

// readRows returns the counts of each instant. They are missing where there is no data, and in the excluded periods.
func (h *historyLoader) readRows(request rules.BaselineRequest, results [][]rules.QueryResult, excluded []rules.TimeRange) []eprocess.Counts {
	rows, got := make([]eprocess.Counts, request.InstantCount()), make([]rules.QueryResult, 0, len(results))
	isEmptyMissing := false // then a new service needn't format the same error for each minute of a week
	for i := range rows {
		rows[i], got = eprocess.MissingCounts, got[:0]
		for _, ofQuery := range results {
			if i < len(ofQuery) {
				got = append(got, ofQuery[i])
			}
		}
		at := request.From.Add(time.Duration(i) * request.Step)
		if len(got) < max(1, len(results)) || (rules.TimeRange{From: at.Add(-request.Step), To: at}).OverlapsAny(excluded) {
			continue
		}
		isEmpty := areAllEmpty(got)
		h.hadSeries = h.hadSeries || !isEmpty
		if isEmpty && isEmptyMissing {
			continue
		}
		var err error
		if rows[i], err = h.reader.readCounts(h.config, events{results: got}, h.cutoff); err == nil {
			continue
		}
		if failure, ok := errors.AsType[*rules.QueryError](err); !ok || failure.Reason != rules.QueryResultEmpty {
			h.missingReason = rules.DescribeQueryError(err)
		} else if isEmpty {
			isEmptyMissing = true
		}
	}
	return rows
}

// estimateBaselineAndFreeRows sets missingReason if there is no baseline. The rows take about 250 KB.
func (h *historyLoader) estimateBaselineAndFreeRows() (b eprocess.Baseline, ok bool) {
	c, rows := h.config, h.rows
	h.rows, h.lastHalfHour = nil, nil
	estimate, minTotal := eprocess.EstimateBaseline, float64(minHistoryEvents)
	if c.Rate != nil {
		estimate, minTotal = eprocess.EstimateRateBaseline, c.Rate.MinHistoryTotal
	}
	b, ok = estimate(rows, h.baselineOptions())
	switch {
	case !ok || b.SampleCounts.Total < minTotal:
		h.missingReason = cmp.Or(h.missingReason, noHistoryReason)
	case c.FewerIsWorse && b.SampleCounts.Bad < minWantedHistoryEvents:
		h.missingReason = fmt.Sprintf("There were hardly any %s before.", c.CountedEventsNoun)
	default:
		return b, true
	}
	return eprocess.Baseline{}, false
}

func (h *historyLoader) baselineOptions() eprocess.BaselineOptions {
	return eprocess.BaselineOptions{
		StepsPerMinute: 1 / h.config.stepDuration().Minutes(), MinutesPerRow: h.rowDuration().Minutes(),
		AddRegressionMargin: h.config.addRegressionMargin, FewerIsWorse: h.config.FewerIsWorse,
	}
}
