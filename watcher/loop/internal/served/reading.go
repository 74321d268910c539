package served

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

const (
	day = 24 * time.Hour
	// evaluationsOfRow are two minutes at the default interval, and so have two samples of any target.
	evaluationsOfRow = 8
	// lastRows of that length, with lastRequests, say how a version served last.
	lastRows, lastRequests = 5, 100
	// minRequests are the fewest that say anything.
	minRequests = 20
	// likeRate is how many times busier the version may be, and still be compared with the time before it.
	likeRate = 5
)

// answer returns the records that have changed, or that the journal lacks. After an error, the journal has the last word.
func (s Search) answer(query QueryFunc) (found []watcher.ServedVersion, err error) {
	for _, q := range s.Questions {
		record := q.Record
		if !q.IsAnswered && err == nil {
			r := newReader(query, s.Watch.Plan)
			read := record.WithReading(r.read(listMeasures(*serving.AsIfEnforced(s.Watch.Plan), s.Watch.Deployment.Environment), q))
			if record.Harm != "" && read.Harm == "" {
				read = s.checkRecovery(r, q, read)
			}
			err = r.err
			if err == nil {
				record = read
			}
		}
		if record != q.Record || record.IsGuess {
			found = append(found, watcher.ServedVersion{Name: q.Version, Record: &record})
		}
	}
	return found, err
}

// reader sends no more queries after one has failed.
type reader struct {
	query   QueryFunc
	minStep time.Duration
	err     error
}

func newReader(query QueryFunc, plan *rules.Plan) *reader {
	return &reader{query: query, minStep: Interval(plan)}
}

func (r *reader) read(measures []measure, q target.Question) target.Reading {
	reading := target.Reading{At: q.Until}
	wasScraped, isIdle := false, false
	for _, m := range measures {
		if c, isFine := r.glance(m, q); isFine {
			reading.Courses = append(reading.Courses, c)
			continue
		}
		life := r.readRows(m, q.From, q.Until)
		reading.Courses = append(reading.Courses, r.readCourse(m, q, life))
		wasScraped = wasScraped || len(life.levels) > 0 && life.gaps <= 1
		isIdle = isIdle || m.symptom == serving.Errors && !q.Record.HadPassed && r.wasAlwaysBusier(m, q, life)
	}
	reading.LacksWork = wasScraped && isIdle
	return reading
}

// glance reads some minutes instead of two days, which is enough for most releases.
func (r *reader) glance(m measure, q target.Question) (c serving.Course, isFine bool) {
	if !q.NeedsOnlyGlance {
		return c, false
	}
	c = m.newCourse(q)
	isHarmless := func(l picture.Level) bool {
		return l.Mean() <= m.symptom.LeastHarm() || c.Usual.Count > 0 && !c.IsHarm(l)
	}
	last := r.readUpTo(m, q.From, q.Until)
	c.Last = last.sumAsAtEnd()
	if m.symptom == serving.Slowness && !isHarmless(c.Last) {
		c.Usual = r.readUpTo(m, q.Record.DeployedAt, q.Record.At).sum()
	}
	if isHarmless(c.Last) {
		return c, true
	}
	middle, worst := last.findMiddleAndWorst()
	c.Last = middle
	return c, isHarmless(middle) && r.hasBlipEnded(m, course.Scale{Usual: middle.Mean(), Trouble: worst.Mean()}, q.ReplacedAt)
}

// hasBlipEnded reads half a row. That may be the successor's already, so it says nothing about longer trouble.
func (r *reader) hasBlipEnded(m measure, blip course.Scale, at time.Time) bool {
	finer := reader{query: r.query, minStep: r.minStep / 2, err: r.err}
	end := finer.readRows(m, at.Add(-finer.minStep), at).sum()
	return finer.err == nil && end.Count >= minRequests && end.Mean() < blip.At(course.Alike)
}

// readUpTo reads the last rows of a time.
func (r *reader) readUpTo(m measure, from, until time.Time) rows {
	return r.readRows(m, slices.MaxFunc([]time.Time{from, until.Add(-lastRows * r.minStep)}, time.Time.Compare), until)
}

func (r *reader) readCourse(m measure, q target.Question, life rows) serving.Course {
	before := r.readRows(m, q.UsualFrom, q.UsualUntil).toHistory(m.symptom)
	c := m.newCourse(q)
	c.Then = r.readUpTo(m, q.Record.DeployedAt, q.Record.At).sumAsAtEnd()
	if m.symptom == serving.Downtime || likeRate*usualRate(before) >= life.rate() {
		c.Usual = before.HealthyAllDay()
	}
	c.Last = life.sumLast(c, lastRows*r.minStep)
	end := r.readRows(m, q.Until.Add(-r.minStep), q.Until)
	if c.IsHarm(c.Last) && c.Usual.Count > 0 {
		before = r.withSameHours(before, m, q.UsualUntil, q.Until)
		c.Usual = before.HealthyAllDay()
	}
	if q.Record.HadPassed && isOnTop(c, end.sum(), before) {
		c.Usual = c.Last
	}
	c.HarmFrom = life.findOnset(c, q.Until)
	if m.symptom != serving.Downtime && end.rate() >= serving.BusyShare*life.rate() { // a crash loop is up at times
		c.End = end.sum()
	}
	isFromStart := c.HarmFrom.Sub(q.From) <= 2*life.step // a part of a row is unread, and the first one is mixed
	if c.GoesOn() && isFromStart && (q.Record.IsExcused || q.Record.HadPassed) {
		c.Before = r.readRows(m, q.Record.DeployedAt.Add(-r.minStep), q.Record.DeployedAt).sum()
	}
	return c
}

// withSameHours adds the minutes up to a time of day, from the last two days that count as usual.
func (r *reader) withSameHours(h serving.History, m measure, usualUntil, at time.Time) serving.History {
	last := at.Add(-at.Sub(usualUntil).Truncate(day) - day)
	for _, until := range []time.Time{last, last.Add(-day)} {
		h.SameHours = append(h.SameHours, serving.Row{Level: r.readUpTo(m, time.Time{}, until).sumAsAtEnd()})
	}
	return h
}

// isOnTop is true for refusals beside as many good answers as the same hours had.
func isOnTop(c serving.Course, row picture.Level, h serving.History) bool {
	usualGood := 0.0
	for _, day := range h.SameHours {
		usualGood = max(usualGood, (day.Count-day.Sum)/lastRows)
	}
	return c.Symptom == serving.Refusals && c.IsHigh(row) && usualGood > 0 && !serving.ReplaceGoodAnswers(row.Mean()-c.Usual.Mean(), row.Count-row.Sum, usualGood)
}

// wasAlwaysBusier compares with the same hours of the last day before the version, and of a week ago if the server has that.
func (r *reader) wasAlwaysBusier(m measure, q target.Question, life rows) bool {
	for _, period := range []time.Duration{day, 7 * day} {
		ago := q.Until.Sub(q.UsualUntil).Truncate(period) + period
		earlier := r.readRows(m, q.From.Add(-ago), q.Until.Add(-ago))
		isUnknownWeek := period > day && earlier.gaps == len(earlier.levels)
		wasBusier := earlier.sum().Count >= lastRequests && life.rate() < target.IdleShare*earlier.rate()
		if !wasBusier && !isUnknownWeek {
			return false
		}
	}
	return true
}

// readRows reads at most the last day of the time.
func (r *reader) readRows(m measure, from, until time.Time) rows {
	span := min(day, until.Sub(from))
	read := rows{step: max(r.minStep, span/steps, time.Second).Truncate(time.Second)}
	if span < read.step || r.err != nil {
		return read
	}
	until = until.Truncate(time.Second)
	sum, count := m.queries(read.step)
	results := r.query(until.Add(read.step-span.Truncate(read.step)), until, read.step, []rules.Query{sum, count})
	for i, counted := range results[1] {
		r.err = cmp.Or(r.err, counted.Err, results[0][i].Err)
		read.levels = append(read.levels, picture.Level{Sum: valueOf(results[0][i]), Count: valueOf(counted)})
		if len(counted.Samples) == 0 {
			read.gaps++
		}
	}
	return read
}

func valueOf(result rules.QueryResult) (sum float64) {
	for _, sample := range result.Samples {
		if sample.Value > 0 && !math.IsInf(sample.Value, 1) {
			sum += sample.Value
		}
	}
	return sum
}
