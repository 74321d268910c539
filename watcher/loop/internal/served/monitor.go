package served

import (
	"cmp"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/followup"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// Monitor reads the last minutes of a service again and again, and what they are compared with only once.
type Monitor struct {
	plan      *rules.Plan
	question  target.Question
	measures  []measure
	known     []reference // for each measure; nil: they weren't read yet
	usualRate float64
	busySince time.Time
}

// reference is what the last minutes are compared with.
type reference struct {
	before serving.History
	then   picture.Level
}

// NewMonitor sends no query.
func NewMonitor(plan *rules.Plan, environment string, q target.Question) *Monitor {
	return &Monitor{plan: plan, question: q, measures: listMeasures(*plan, environment)}
}

// Interval is how often a read has a new row.
func Interval(plan *rules.Plan) time.Duration {
	return evaluationsOfRow * time.Duration(plan.EvaluationInterval)
}

// latestRows say how the service does now.
const latestRows = 2

// Read completes a report. It has no courses while the service has next to no requests.
func (m *Monitor) Read(query QueryFunc, report *followup.Report) error {
	r := newReader(query, m.plan)
	for i, measure := range m.measures {
		last := r.readUpTo(measure, m.question.From, report.At)
		if len(last.levels) < latestRows || measure.symptom == serving.Errors && last.sum().Count < minRequests {
			report.Courses, m.busySince = nil, time.Time{}
			return r.err
		}
		m.learn(r)
		if r.err != nil {
			return r.err
		}
		report.Courses = append(report.Courses, m.readCourse(r, measure, m.known[i], last, report.At))
		if measure.symptom == serving.Errors && last.sum().Count >= lastRequests && last.rate() >= serving.BusyShare*m.usualRate {
			m.busySince = cmp.Or(m.busySince, report.At)
			report.BusyFor = report.At.Sub(m.busySince)
		}
	}
	return r.err
}

func (m *Monitor) readCourse(r *reader, measure measure, known reference, last rows, at time.Time) serving.Course {
	before := known.before
	c := measure.newCourse(m.question)
	c.Usual, c.Then = before.HealthyAllDay(), known.then
	if c.Symptom == serving.Slowness && last.rate() > likeRate*m.usualRate && m.usualRate > 0 { // as on a Monday
		c.Usual = picture.Level{}
	}
	c.Last, c.End = last.sumLast(c, latestRows*last.step), last.levels[len(last.levels)-1]
	if c.IsRaised(c.Then) && !c.CanShowEnd() {
		c.Last = last.sum()
	}
	if c.IsHarm(c.Last) && c.Usual.Count > 0 {
		before = r.withSameHours(before, measure, m.question.UsualUntil, at)
		c.Usual = before.HealthyAllDay()
	}
	if !c.IsHarm(c.Then) && isOnTop(c, c.End, before) {
		c.Usual = c.Last
	}
	c.HarmFrom = last.findOnset(c, at)
	return c
}

func (m *Monitor) learn(r *reader) {
	if m.known != nil {
		return
	}
	q := m.question
	checked := q.Record.At.Sub(q.Record.DeployedAt)
	if checked > 0 { // there was a rollback
		checked = max(checked, r.minStep) // a rollback's result can come sooner than one row
	}
	var known []reference
	for _, measure := range m.measures {
		before := r.readRows(measure, q.UsualFrom, q.UsualUntil).toHistory(measure.symptom)
		known = append(known, reference{before, r.readUpTo(measure, q.Record.At.Add(-checked), q.Record.At).sumAsAtEnd()})
		if measure.symptom == serving.Errors {
			m.usualRate = usualRate(before)
		}
	}
	if r.err == nil {
		m.known = known
	}
}
