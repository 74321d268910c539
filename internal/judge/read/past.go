package read

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	// recentLength is half an hour before the minutes in which the version may have been live unannounced.
	recentLength   = 30*time.Minute + rules.MaxDeployAnnouncementDelay
	maxRecentSteps = 5760
	// searchStep spreads its instants evenly over the minutes of an hour, for services that run hourly.
	searchStep = 37 * time.Minute
	// maxShortPast takes about as much memory in rows as the recent steps do.
	maxShortPast = 6 * time.Hour
	// maxFailedShare of a pass may be unreadable, as when a store was away for a while, before the past counts as unknown.
	maxFailedShare = 0.25
)

// history reads a picture.Past, the newest first. Each stage adds its passes when those before it are over.
type history struct {
	*service
	past    *picture.Past
	periods picture.Periods
	stages  []func()
	passes  []*pass

	// begin is when its data begins at the earliest.
	begin         time.Time
	isSearched    bool
	hasComeToDays bool
	starts        []time.Time // of instances
	fleetBefore   fleet
	gaps          Gaps
}

func (s *service) newHistory() *history {
	h := &history{service: s, past: &picture.Past{}, begin: s.surelyBefore().Add(-picture.Week)}
	h.past.Fleet.LabelsTellVersion = s.labelsTell
	h.stages = []func(){h.readSurvey}
	switch s.Depth {
	case NoPast:
	case RecentPast:
		h.stages = append(h.stages, h.readRecent)
	case WholePast:
		h.stages = append(h.stages, h.readNativeEdges, h.readRecent, h.readLastMinutes, h.readLastHealthy, h.readDay, h.keepRecentInDay, h.readSplits, h.readWeek, h.readDowntimes, h.readStarts, h.readWeekOfMinutes)
	}
	return h
}

// next returns the pass whose request is due, or nil if the past is read.
func (h *history) next() *pass {
	for len(h.passes)+len(h.stages) > 0 {
		if len(h.passes) == 0 {
			stage := h.stages[0]
			h.stages = h.stages[1:]
			stage()
			continue
		}
		switch p := h.passes[0]; {
		case p.isOver() || len(p.queries) == 0:
			h.passes = slices.Delete(h.passes, 0, 1)
			if p.done != nil {
				p.done()
			}
		case len(p.givenUp) == len(p.queries):
			p.learn(nil)
		default:
			return p
		}
	}
	return nil
}

func (h *history) readSurvey() {
	v := h.newSurvey()
	h.passes = append(h.passes, newInstantPass(expand(v.queries), v.at(), func(results []rules.QueryResult) {
		v.read(results)
		h.gaps = v.gaps
		p := h.past
		p.IsNative, p.IsNoCounter = h.layout.isNative, v.checks.answersErr != nil || h.Requests == nil && v.checks.durationsErr != nil
		p.AnswersBy, p.DurationsBy = maps.Clone(h.layout.answers.divisions), maps.Clone(h.layout.durations.divisions)
		p.WasBadVersionLive = h.periods.Mark(h.deployment.OccurredAt, h.deployment.OccurredAt.Sub(h.surelyBefore())) == picture.Bad
		ofService := h.Scope.PlaceholderValues(promql.WholeServiceArm(h.deployment).Deployment)
		_, p.ComparisonErr = h.all(h.mainSelector()).matchers.bind(ofService)
	}))
}

var errTooManySeries = rules.NewQueryError(rules.QueryResultEmpty, "the service has too many series to read all of it")

// readSteps adds a pass for the steps after from, up to to. They are marked.
func (h *history) readSteps(r reading, from, to time.Time, add func(*picture.Step)) *pass {
	r.isPast = true
	if h.isSearched && from.Before(h.begin) {
		from = h.begin
	}
	if !to.After(from) {
		h.passes = append(h.passes, &pass{})
		return h.passes[len(h.passes)-1]
	}
	s, isFirst := h.newStream(r), true
	p := newPass(expand(s.queries), from, to, r.step, func(at time.Time, results []rules.QueryResult) {
		step := s.read(at, results)
		if isFirst { // it has only shown where the counters stand
			isFirst = false
			return
		}
		step.Mark = h.periods.Mark(at, r.step)
		if step.Skipped > step.Whole.Requests() || step.Whole.AnswersErr != nil || h.Requests == nil && step.Whole.BucketsErr != nil {
			step.Mark = max(step.Mark, picture.Missing)
		}
		add(step)
	})
	p.stream = s
	p.limit(s.load())
	if p.isCut {
		for _, q := range s.queries {
			h.gaps.add(q.subject, errTooManySeries)
		}
	}
	h.passes = append(h.passes, p)
	return p
}

// failures counts the steps of a pass that the server didn't answer.
type failures struct {
	steps, failed int
	err           error
}

func (f *failures) add(err error) {
	f.steps++
	if err != nil && rules.VerdictForError(err) == rules.VerdictBlind {
		f.failed++
		f.err = err
	}
}

func (f *failures) ifMany() error {
	if float64(f.failed) > maxFailedShare*float64(f.steps) {
		return f.err
	}
	return nil
}

// readNeededSteps is for the parts without which a rule doesn't know what is usual. If they begin with a gap, the service may be
// new or the retention short. Then a few instants tell what else is worth reading.
func (h *history) readNeededSteps(r reading, from, to time.Time, add func(*picture.Step)) *pass {
	var ofAnswers, ofDurations, ofInstances failures
	beginsWithGap := false
	p := h.readSteps(r, from, to, func(step *picture.Step) {
		if ofAnswers.steps == 0 {
			beginsWithGap = !hasData(step)
		}
		ofAnswers.add(step.Whole.Err(picture.Errors))
		ofInstances.add(step.Fleet.Err)
		ofDurations.add(cmp.Or(step.Whole.BucketsErr, step.Whole.MeanErr))
		add(step)
	})
	p.done = func() {
		h.past.AnswersErr = cmp.Or(h.past.AnswersErr, ofAnswers.ifMany())
		h.past.DurationsErr = cmp.Or(h.past.DurationsErr, ofDurations.ifMany())
		h.past.Fleet.Err = cmp.Or(h.past.Fleet.Err, ofInstances.ifMany())
		if beginsWithGap && !h.isSearched && h.Depth == WholePast {
			h.searchBegin(from)
		}
	}
	return p
}

func hasData(s *picture.Step) bool {
	return s.Whole.Answers.HasSeries || s.Whole.Durations.HasSeries || len(s.Fleet.Instances)+len(s.Proxy.Backends) > 0
}

func (h *history) searchBegin(before time.Time) {
	var series []selection
	for _, selector := range []*promql.Selector{h.Requests, h.Targets, h.Healthy} {
		if selector != nil {
			series = append(series, h.all(selector))
		}
	}
	if h.Histogram != nil {
		series = append(series, oneOfEachHistogram(h.all(h.Histogram.Selector))...)
	}
	var feeds []feed
	for _, one := range series {
		feeds = append(feeds, feed{expr: aggregate("count", nil, one.over("count_over_time", maxGap))})
	}
	p := newPass(expand(h.join(feeds)), h.begin, before, searchStep, func(at time.Time, results []rules.QueryResult) {
		mayHaveData := slices.ContainsFunc(results, func(r rules.QueryResult) bool { return r.Err != nil || len(r.Samples) > 0 })
		if mayHaveData && !h.isSearched {
			h.begin, h.isSearched = at.Add(-searchStep), true
		}
	})
	p.limit(max(h.layout.sizes[aboutAnswers].series, h.layout.sizes[aboutSums].series), len(feeds))
	p.done = func() {
		if !h.isSearched {
			h.begin, h.isSearched = before, true
		}
	}
	h.passes = append(h.passes, p)
}

func (h *history) readRecent() {
	r := reading{step: h.Interval, quantities: allQuantities, wanted: h.groups, readsInstances: true, readsShares: true, readsUsage: true}
	end := floor(h.deployment.OccurredAt, r.step)
	before := floor(h.surelyBefore(), r.step)
	var p *pass
	p = h.readNeededSteps(r, end.Add(-min(max(recentLength, h.Lookback), maxRecentSteps*r.step)), end, func(step *picture.Step) {
		if len(h.past.Recent) > 0 || hasData(step) || step.Mark == picture.Missing {
			h.past.Recent = append(h.past.Recent, step)
		}
		h.noteLabels(step)
		if step.At.Equal(before) {
			h.past.Before, h.fleetBefore = step, p.stream.fleet.asOld()
		}
		if !h.labelsTell && step.At.After(before) && !step.At.After(h.periods.PreviousUntil) && hasData(step) {
			h.past.Previous, h.fleetBefore = step, p.stream.fleet.asOld()
		}
	})
}

// readSeam asks for two instants, because a query frontend would round those of a range.
func (h *history) readSeam(start time.Time) {
	from := floor(start, h.Interval)
	if from.Equal(start) {
		return
	}
	s := h.newStream(reading{step: h.Interval, quantities: allQuantities, wanted: whole, readsInstances: true, isPast: true})
	queries := expand(s.queries)
	h.passes = append(h.passes,
		newInstantPass(queries, from, func(results []rules.QueryResult) { s.read(from, results) }),
		newInstantPass(queries, start, func(results []rules.QueryResult) {
			s.slots = nil
			h.past.Seam = s.read(start, results)
		}))
}

func (h *history) readLastMinutes() {
	r := reading{step: time.Minute, quantities: requests | failed | rejected | timed | bucket, divided: cmp.Or(h.groups&others, whole)}
	h.readSteps(r, h.surelyBefore(), h.deployment.OccurredAt, func(step *picture.Step) { h.past.LastMinutes = append(h.past.LastMinutes, step) })
}

// rowDuration is a minute, unless a day of those would be too much.
func (h *history) rowDuration() time.Duration {
	const minutes = int(picture.Day / time.Minute)
	for _, s := range h.layout.sizes {
		if s.sums*minutes > maxPassAnswerPoints || s.series*minutes > maxPassSelectedPoints {
			return max(picture.CoarseRow, h.Interval)
		}
	}
	return max(time.Minute, h.Interval)
}

// ofRows are what the tests of the past count.
const ofRows = allQuantities &^ unavailable

func (h *history) readDay() {
	rows := &h.past.Minutes
	rows.Duration = h.rowDuration()
	r := reading{step: rows.Duration, quantities: ofRows, wanted: whole, readsInstances: true, readsShares: true}
	p := h.readNeededSteps(r, h.surelyBefore().Add(-picture.Day), h.surelyBefore(), func(step *picture.Step) {
		rows.List = appendRow(rows.List, step)
		h.noteStarts(step)
	})
	h.hasComeToDays = p.to.Sub(p.from) > maxShortPast
	if p.isCut && p.from.After(h.begin) { // older days would leave a gap
		h.begin, h.isSearched = p.from, true
	}
}

func appendRow(rows []picture.Row, step *picture.Step) []picture.Row {
	if len(rows) == 0 && !hasData(step) {
		return nil
	}
	row := picture.Row{At: step.At, Mark: step.Mark, Counts: step.Whole.Counts, Departures: step.Fleet.Departures}
	if step.Whole.Err(picture.Errors) != nil {
		row.Answers = picture.Answers{}
	}
	if step.Whole.BucketsErr != nil {
		row.Durations.Buckets = picture.Buckets{}
	}
	row.HasInstances = len(step.Fleet.Instances)+len(step.Proxy.Backends) > 0
	row.AreAllDown = len(step.Fleet.Instances) > 0
	for _, i := range step.Fleet.Instances {
		row.Restarts += len(i.Process.Restarts)
		row.AreAllDown = row.AreAllDown && i.IsDown
		if i.IsDown {
			row.Down++
		}
	}
	row.Starts = row.Restarts
	followsGap := len(rows) == 0 || !rows[len(rows)-1].HasInstances
	for _, s := range step.Fleet.Shares {
		if s.IsNew && !followsGap {
			row.Starts++
		}
	}
	return append(rows, row)
}

// readSplits ends with the last five minutes, which seldom end at a round time.
func (h *history) readSplits() {
	r := reading{step: picture.CoarseRow, quantities: ofRows, divided: whole}
	end := h.surelyBefore()
	p := h.readSteps(r, end.Add(-picture.Day), end.Add(-r.step), func(step *picture.Step) { h.past.Splits = append(h.past.Splits, step) })
	h.passes = append(h.passes, newInstantPass(p.queries, end, func(results []rules.QueryResult) {
		p.stream.slots = nil
		p.add(end, results)
	}))
}

func (h *history) readWeek() {
	day := h.past.Minutes.Coarsen(picture.CoarseRow)
	r := reading{step: day.Duration, quantities: requests | timed | seconds, wanted: whole, readsInstances: true, readsShares: true}
	h.readOlderDays(r, day, h.noteStarts, func(week picture.Rows) { h.past.Week = week })
}

// readWeekOfMinutes is for tests that see too few bad requests in a day.
func (h *history) readWeekOfMinutes() {
	if len(h.past.Week.List) == 0 && h.isSearched && h.begin.After(h.surelyBefore().Add(-picture.Day)) {
		return
	}
	r := reading{step: h.past.Minutes.Duration, wanted: whole}
	for _, need := range h.WeekNeeds {
		switch m := need(h.past); {
		case m.IsOfDurations() && h.layout.isNative:
			r.quantities |= bucket | timed
		case m.IsOfDurations():
			r.quantities |= bucket
		case m != 0:
			r.quantities |= requests | failed | failedAtCallers
		}
	}
	h.readOlderDays(r, h.past.Minutes, func(*picture.Step) {}, func(week picture.Rows) { h.past.Minutes = week })
}

// readOlderDays puts the six days before the last one in front of its rows.
func (h *history) readOlderDays(r reading, day picture.Rows, see func(*picture.Step), keep func(picture.Rows)) {
	var rows []picture.Row
	var ofAnswers, ofDurations failures
	end := h.surelyBefore().Add(-picture.Day)
	p := h.readSteps(r, h.surelyBefore().Add(-picture.Week), end, func(step *picture.Step) {
		rows = appendRow(rows, step)
		ofAnswers.add(step.Whole.AnswersErr)
		ofDurations.add(cmp.Or(step.Whole.BucketsErr, step.Whole.MeanErr))
		see(step)
	})
	p.done = func() {
		h.gaps.add(aboutAnswers, ofAnswers.ifMany())
		h.gaps.add(aboutBuckets, ofDurations.ifMany())
		for i := len(day.List); len(rows) > 0 && i < int(picture.Day/r.step); i++ { // the last day began with a gap
			rows = append(rows, picture.Row{At: rows[len(rows)-1].At.Add(r.step)})
		}
		keep(picture.Rows{Duration: day.Duration, List: append(rows, day.List...)})
	}
}
