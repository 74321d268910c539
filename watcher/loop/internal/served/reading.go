package served

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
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
	// busyShare of the mean rate tells users from the health checks of a night.
	busyShare = 0.5
	// usualQuantile of the busy rows allows for the day's peak, and leaves out its outages.
	usualQuantile = 0.75
	// likeRate is how many times busier the version may be, and still be compared with the time before it.
	likeRate = 5
)

// answer returns the records that have changed, or that the journal lacks. After an error, the journal has the last word.
func (s Search) answer(query QueryFunc) (found []watcher.ServedVersion, err error) {
	for _, q := range s.Questions {
		record := q.Record
		if !q.IsAnswered && err == nil {
			r := reader{query: query, minStep: evaluationsOfRow * time.Duration(s.Watch.Plan.EvaluationInterval)}
			reading := r.read(s.listMeasures(), q)
			err = r.err
			if err == nil {
				record = record.WithReading(reading)
			}
		}
		if record != q.Record || record.IsGuess {
			found = append(found, watcher.ServedVersion{Name: q.Version, Record: &record})
		}
	}
	return found, err
}

// measure needs no version label, because the journal says which version was live when.
type measure struct {
	symptom target.Symptom
	queries func(span time.Duration) (sum, count rules.Query)
}

func (s Search) listMeasures() (all []measure) {
	plan := *s.Watch.Plan
	plan.Rules = slices.DeleteFunc(slices.Clone(plan.Rules), func(r rules.RuleSpec) bool { return r.EnforcementMode == rules.ModeShadow })
	for _, source := range servicehealth.SourcesOf(plan, s.Watch.Deployment.Environment) {
		switch source.Measure {
		case picture.Errors:
			all = append(all, measure{target.Errors, source.TotalsQueries}, measure{target.Refusals, source.UnsuccessfulQueries})
		case picture.MeanDuration:
			all = append(all, measure{target.Slowness, source.TotalsQueries})
		default:
			all = append(all, measure{target.Downtime, source.TotalsQueries})
		}
	}
	return all
}

// reader sends no more queries after one has failed.
type reader struct {
	query   QueryFunc
	minStep time.Duration
	err     error
}

func (r *reader) read(measures []measure, q target.Question) target.Reading {
	reading, lastSpan := target.Reading{At: q.Until}, lastRows*r.minStep
	wasScraped, isIdle := false, false
	for _, m := range measures {
		life, before := r.readRows(m, q.From, q.Until), r.readRows(m, q.UsualFrom, q.UsualUntil)
		thenFrom := slices.MaxFunc([]time.Time{q.Record.DeployedAt, q.Record.At.Add(-lastSpan)}, time.Time.Compare)
		then, end := r.readRows(m, thenFrom, q.Record.At), r.readRows(m, q.Until.Add(-r.minStep), q.Until)

		c := target.Course{Symptom: m.symptom, Then: then.sumAsAtEnd()}
		if usual := before.findUsual(); m.symptom == target.Downtime || likeRate*before.rateOf(usual) >= life.rate() {
			c.Usual = usual
		}
		c.Last = life.sumLast(c, lastSpan)
		if m.symptom != target.Downtime && end.rate() >= busyShare*life.rate() { // a crash loop is up at times
			c.End = end.sum()
		}
		reading.Courses = append(reading.Courses, c)
		wasScraped = wasScraped || len(life.levels) > 0 && life.gaps <= 1
		isIdle = isIdle || m.symptom == target.Errors && r.wasAlwaysBusier(m, q, life)
	}
	reading.LacksWork = wasScraped && isIdle
	return reading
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

// rows are a measure over some time, oldest first.
type rows struct {
	levels []picture.Level
	step   time.Duration
	gaps   int // rows without a series
}

func (rs rows) sum() (sum picture.Level) {
	for _, l := range rs.levels {
		sum = sum.Plus(l)
	}
	return sum
}

// sumAsAtEnd doesn't let the minutes before it dilute trouble that has just begun.
func (rs rows) sumAsAtEnd() picture.Level {
	sum := rs.sum()
	if n := len(rs.levels); n > 0 {
		sum.Sum = max(sum.Sum, rs.levels[n-1].Mean()*sum.Count)
	}
	return sum
}

func (rs rows) rateOf(row picture.Level) float64 { return row.Count / rs.step.Seconds() }

func (rs rows) rate() float64 { return rs.rateOf(rs.sum()) / float64(max(1, len(rs.levels)-rs.gaps)) }

func (rs rows) isQuiet(row picture.Level) bool {
	return row.Count == 0 || rs.rateOf(row) < busyShare*rs.rate()
}

func (rs rows) findUsual() picture.Level {
	busy := slices.DeleteFunc(slices.Clone(rs.levels), rs.isQuiet)
	if len(busy) == 0 {
		return picture.Level{}
	}
	slices.SortFunc(busy, func(a, b picture.Level) int { return cmp.Compare(a.Mean(), b.Mean()) })
	return busy[int(usualQuantile*float64(len(busy)-1))]
}

// sumLast passes over quiet rows that look well, because a night shows no recovery.
func (rs rows) sumLast(c target.Course, span time.Duration) (last picture.Level) {
	countsRequests := c.Symptom != target.Downtime
	counted := 0
	for _, row := range slices.Backward(rs.levels) {
		if rs.isQuiet(row) && !c.IsHarm(row) {
			continue
		}
		last = last.Plus(row)
		span -= rs.step
		counted++
		if countsRequests && span <= 0 && last.Count >= lastRequests || !countsRequests && counted == lastRows {
			break
		}
	}
	if countsRequests && last.Count < minRequests {
		return picture.Level{}
	}
	return last
}
