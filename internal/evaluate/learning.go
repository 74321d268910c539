package evaluate

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
)

// learning is how far a rule has learned its baseline: what was normal before the
// deployment. Until it is done, the rule is inconclusive and its evaluations wait.
type learning struct {
	*judge.Baseline
	failureCount        int  // of those at which the server answered other queries
	holdsLongResults    bool // of earlier requests
	readsDays           bool // this request or an earlier one is about days
	holdsDays           bool // an earlier one was
	isQueued            bool
	requestedSeries     []*pastSeries // one per query of the request; nil: it waits for its turn
	isProcessingResults bool          // Learn is running in the background
}

// Queue queues the rules that have no baseline yet, and their stand-ins. After a failure they retry at the next instant.
// last is the newest instant that the watch could evaluate.
func (b *Baselines) Queue(w *Watch, last time.Time) {
	for _, f := range w.Rules {
		if f.Follows() {
			continue
		}
		b.addStandIns(f, last)
		for one := range f.readers {
			isWaiting := one.learning != nil && !one.learning.isQueued
			hasJustFailed := one.Err != nil && !last.After(one.lastAttemptedInstant)
			if isWaiting && !hasJustFailed {
				b.poolOf(one).addToQueue(one)
			}
		}
	}
}

// addStandIns gives a rule whose days are late a stand-in that reads only the last half hour.
// If that stand-in has begun to read and is late too, it gets one that reads nothing.
func (b *Baselines) addStandIns(f *Progress, last time.Time) {
	if b.couldStandInHelp(f, last) {
		f.addStandInIfLate(last)
	}
	if s := f.standIn; s != nil && s.hasBegunToRead() {
		s.addStandInIfLate(last)
	}
}

// hasBegunToRead is false while a rule only waits for its turn.
func (f *Progress) hasBegunToRead() bool {
	return f.learning != nil && (f.learning.Number > 1 || f.Err != nil)
}

// couldStandInHelp is false in a moving queue of services that have no days to read. Stand-ins would only double its work.
func (b *Baselines) couldStandInHelp(f *Progress, last time.Time) bool {
	return f.Group == nil || f.Err != nil || last.Sub(b.finishedWithoutDaysAt) > f.Watch.Interval
}

func (b *Baselines) noteFinished(g *judge.Group) {
	b.finishedWithoutDaysAt = b.advancedAt
	if g.HasDays {
		b.finishedWithoutDaysAt = time.Time{}
	}
}

// Advance returns the work that the caller must do: lessons whose results have arrived, and what others still need to
// have read. blind has a watch for each rule whose baseline has failed.
func (b *Baselines) Advance(now time.Time) (lessons []*Lesson, readings []Reading, blind []*Watch) {
	b.advancedAt = now
	lessons, readings, blind = b.ofMinutes.advance(now)
	for i := range readings {
		readings[i].IsUrgent = true
	}
	moreLessons, moreReadings, moreBlind := b.ofDays.advance(now)
	return append(lessons, moreLessons...), append(readings, moreReadings...), append(blind, moreBlind...)
}

func (p *pool) advance(now time.Time) (lessons []*Lesson, readings []Reading, blind []*Watch) {
	p.dropRulesNoLongerWaiting()
	if p.reserveSeriesForQueuedRules(now) || now.Sub(p.lastEvictionAt).Abs() >= time.Minute {
		p.evictUnused(now)
	}
	for _, f := range p.waitingRules {
		switch whole, failed := f.learning.haveAllResultsArrived(); {
		case whole:
			lessons = append(lessons, f.newLesson(nil))
		case failed != nil && f.canSkipBaseline():
			f.addSuccessor()
			lessons = append(lessons, f.newLesson(failed))
		case failed != nil:
			f.makeBlindAfterBaselineFailure(failed, f.Watch.Latest(now))
			blind = append(blind, f.Watch)
		}
	}
	p.dropRulesNoLongerWaiting()
	for b, parts := range Merge(p.groupDueQueriesAndMarkRunning(), maxInstantsPerBaselineRequest) {
		readings = append(readings, Reading{Batch: b, parts: parts})
	}
	return lessons, readings, blind
}

// haveAllResultsArrived reports whether all results of the request have arrived, or why one failed.
func (r *learning) haveAllResultsArrived() (whole bool, failed error) {
	if r.requestedSeries == nil || r.isProcessingResults {
		return false, nil
	}
	whole = true
	for _, part := range r.requestedSeries {
		if part.lastRequestError != nil {
			return false, part.lastRequestError
		}
		whole = whole && len(part.results) == part.requestedInstantCount
	}
	return whole, nil
}

// maxOptionalBaselineFailures is how often an optional baseline may fail before the rule continues without
// it.
const maxOptionalBaselineFailures = 3

func (f *Progress) canSkipBaseline() bool {
	r, patience := f.learning, maxOptionalBaselineFailures
	if f.Group != nil && f.successor != nil { // a picture takes many requests, and the successor repeats them all
		patience = 1
	}
	return !f.needsWholePast && r.Request.IsOptional() && r.failureCount >= patience
}

// makeBlindAfterBaselineFailure makes the rule blind until its baseline can be read.
func (f *Progress) makeBlindAfterBaselineFailure(err error, last time.Time) {
	f.FailBaseline(err)
	f.lastAttemptedInstant = last
	r := f.learning
	if !slices.ContainsFunc(r.requestedSeries, func(p *pastSeries) bool { return p.lastRequestError != nil && p.wasServerDown }) {
		r.failureCount++
	}
	if f.needsWholePast { // the request may be too heavy for the server, and a stand-in does the work
		f.lastAttemptedInstant = last.Add(time.Duration(r.failureCount/maxOptionalBaselineFailures) * f.Watch.Interval)
	}
	r.isQueued = false
	r.releaseSeries()
}

// Reading is one request for the past.
type Reading struct {
	Batch
	// IsUrgent says that a plain limit or a stand-in waits for it, so it must not wait for the days of other rules.
	IsUrgent bool
	parts    []Part[*pastSeries]
}

// Queries returns what to ask for.
func (r Reading) Queries() (queries []rules.Query) {
	for _, part := range r.parts {
		for _, series := range part.Members {
			queries = append(queries, series.query)
		}
	}
	return queries
}

// Answer takes the results of Queries. A failure while the whole server is down doesn't count against a baseline.
func (r Reading) Answer(results [][]rules.QueryResult, isServerDown bool) {
	for _, part := range r.parts {
		for _, series := range part.Members {
			series.addResultsUntilRetry(r.Cut(part.Batch, results[0]))
			series.wasServerDown, results = isServerDown, results[1:]
		}
	}
}

// Lesson is the results of a rule's request. Set Periods, call Learn in any goroutine, and then Baselines.Finish.
type Lesson struct {
	Rule     *Progress
	Periods  picture.Periods
	learning *learning
	results  [][]rules.QueryResult
	learned  judge.Learned
}

// newLesson gives the error unread to results that are missing from an optional baseline.
func (f *Progress) newLesson(unread error) *Lesson {
	f.learning.isProcessingResults = true
	l := &Lesson{Rule: f, learning: f.learning}
	for _, series := range f.learning.requestedSeries {
		l.results = append(l.results, series.resultsPaddedWithError(unread))
	}
	return l
}

// Learn takes a while.
func (l *Lesson) Learn() { l.learned = l.learning.Learn(l.results, l.Periods) }

// Finish queues the rule's next request, or lets its evaluations start. It returns false if the rule just goes on reading.
func (b *Baselines) Finish(l *Lesson) (hasChanged bool) {
	f, hadFailed := l.Rule, l.Rule.Err != nil
	request := l.learning.Request
	for i, q := range request.Queries {
		f.refusals.note(q, Batch{From: request.From, Step: request.Step, Timeout: rangeQueryTimeout}, l.results[i])
	}
	l.learning.releaseSeries()
	f.Advance(l.learned)
	f.scheduleNextStep(f.Group != nil || l.learning.holdsLongResults || l.learning.isRequestLong())
	if f.learning != nil && !f.isNeedless() {
		f.learning.holdsDays = l.learning.readsDays
		f.learning.readsDays = f.Group != nil && f.Group.Reader.HasComeToDays()
		b.poolOf(f).addToQueue(f)
		return hadFailed
	}
	if f.Group != nil && f.Group.Depth == read.WholePast {
		b.noteFinished(f.Group)
	}
	f.takeOver()
	return true
}
