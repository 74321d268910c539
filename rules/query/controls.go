package query

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/internal/lessons"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

const (
	// The time before is the last usedSteps with a value. More are read, since a bad version may have been live.
	usedSteps, readSteps = 30, 240
	minValues            = 3

	week, weekStep = 7 * 24 * time.Hour, 5 * time.Minute
	weekMargin     = 3 // steps on each side of the same time last week
)

func (c *comparison) newEvidence(d, replaced rules.Deployment, kind rules.ControlGroupKind) *evidence {
	e := &evidence{comparison: c, deployedAt: d.OccurredAt, controlKind: kind, controlName: cmp.Or(replaced.Version, replaced.Slot)}
	e.ordinary = e.learnOrdinary(yardstick.Past{})
	controls := c.settings.ControlGroups
	if controls == nil {
		controls = rules.DefaultControls(d.Strategy)
	}
	end, queries := d.OccurredAt, c.Queries(replaced)
	if counting.BoundTextOrTemplate(queries[0]) == counting.BoundTextOrTemplate(c.Queries(d)[0]) {
		end = end.Add(-rules.MaxDeployAnnouncementDelay) // the last values may be of the new version
	} else if slices.Contains(controls, kind) {
		e.control, queries[0].IsOptional = queries, true
	}
	if slices.Contains(controls, rules.ControlLastWeek) {
		e.readLastWeek(queries)
	}
	// A control's own past stands in when it drains or ends.
	e.readPast(queries, end, !slices.Equal(controls, []rules.ControlGroupKind{rules.ControlLastWeek}))
	return e
}

// read returns the value times the sign.
func (c *comparison) read(result rules.QueryResult) (value float64, ok bool) {
	value, ok, err := threshold.ReadSingleValueIfAny(result, "the value")
	return c.sign * value, ok && err == nil && result.Err == nil
}

// readSeries asks for so many steps until end. Each point's sum is a value, which may be negative.
func (e *evidence) readSeries(queries []rules.Query, end time.Time, step time.Duration, steps int, done func(yardstick.Series)) {
	s := yardstick.Series{End: end.Truncate(step), Step: step}
	request := rules.BaselineRequest{Queries: queries, From: s.End.Add(-time.Duration(steps) * step), To: s.End, Step: step}
	var periods picture.Periods
	e.past.Ask(lessons.Lesson{Request: request, Done: func() { done(s) }, Add: func(at time.Time, got []rules.QueryResult) {
		if s.Points == nil {
			s.Points, periods = make([]yardstick.Point, request.InstantCount()), picture.PeriodsOf(e.past.Excluded)
		}
		point := &s.Points[at.Sub(request.From)/step]
		point.Mark = periods.Mark(at, step)
		if value, ok := e.read(got[0]); ok {
			point.Level = yardstick.Level{Sum: value, Count: 1}
		}
	}})
}

// listValues leaves out those of bad versions.
func listValues(s yardstick.Series) (values []float64) {
	for _, p := range s.Points {
		if p.Count > 0 && p.Mark.IsHealthy() {
			values = append(values, p.Sum)
		}
	}
	return values
}

func listLastValues(s yardstick.Series) []float64 {
	values := listValues(s)
	return slices.Clone(values[max(0, len(values)-usedSteps):])
}

// step is that of the last hours: a minute, unless the bake is short or the interval long.
func (c *comparison) step() time.Duration {
	return max(time.Duration(c.settings.EvaluationInterval), min(time.Minute, time.Duration(c.settings.BakeDuration)/usedSteps).Truncate(time.Second))
}

// readPast reads the last hours, and then the week. A failure up to those hours is a doubt, but the week only improves the yardstick.
func (e *evidence) readPast(queries []rules.Query, end time.Time, comparesWithBefore bool) {
	e.readSeries(queries, end, e.step(), readSteps, func(minutes yardstick.Series) {
		e.lacksControl = e.past.Err != nil
		if comparesWithBefore {
			e.before = listLastValues(minutes)
		}
		e.ordinary = e.learnOrdinary(yardstick.Past{Minutes: minutes})
		if e.skipsDays {
			return
		}
		e.readSeries(queries, end, weekStep, int(week/weekStep), func(days yardstick.Series) {
			e.ordinary = e.learnOrdinary(yardstick.Past{Week: days, Minutes: minutes})
		})
	})
}

// SkipDays is for evidence that stands in while the week is slow to read.
func (e *evidence) SkipDays() { e.skipsDays = true }

func (e *evidence) readLastWeek(queries []rules.Query) {
	e.lastWeek = map[int64]float64{}
	from := e.deployedAt.Add(-week - weekMargin*weekStep).Truncate(weekStep)
	length := min(week, 12*time.Hour+3*time.Duration(e.settings.BakeDuration)).Truncate(weekStep)
	request := rules.BaselineRequest{Queries: queries, From: from, To: from.Add(length), Step: weekStep}
	e.past.Ask(lessons.Lesson{Request: request, Add: func(at time.Time, got []rules.QueryResult) {
		if value, ok := e.read(got[0]); ok && !e.past.WasBad(at, weekStep) {
			e.lastWeek[at.Add(week).Unix()] = value
		}
	}})
}

// level is a control's value times the sign.
type level struct {
	name    string
	value   float64
	isKnown bool
}

// controls are what the value is compared with at one instant.
type controls struct{ live, before, lastWeek level }

func (c controls) listKnown() []level {
	return slices.DeleteFunc([]level{c.live, c.before, c.lastWeek}, func(l level) bool { return !l.isKnown })
}

// isAtWork is false for an old version that drains or is gone, or whose past is unknown.
func (c controls) isAtWork() bool {
	past := cmp.Or(c.before, c.lastWeek)
	return c.live.isKnown && past.isKnown && math.Abs(c.live.value) >= math.Abs(past.value)/2
}

func (e *evidence) findControls(at time.Time, live []rules.QueryResult) (c controls) {
	for _, result := range live {
		if value, ok := e.read(result); ok && e.controlKind == rules.ControlToggleOff {
			c.live = level{"With the flag off", value, true}
		} else if ok {
			c.live = level{e.controlName + ", same minutes", value, true}
		}
	}
	c.lastWeek = e.findLastWeek(at)
	if n := len(e.before); n >= minValues { // a spike that is over hides nothing, and one that goes on isn't the version's
		c.before = level{"Before", max(e.ordinary.usual, slices.Min(e.before[n-minValues:])), true}
	}
	return c
}

// findLastWeek returns the value at this time a week ago, or a worse one that lasted nearby: a rush may come a little earlier or later.
func (e *evidence) findLastWeek(at time.Time) level {
	var then []float64
	worst := math.Inf(-1)
	for i := -weekMargin; i <= weekMargin; i++ {
		near := at.Truncate(weekStep).Add(time.Duration(i) * weekStep)
		value, ok := e.lastWeek[near.Unix()]
		if !ok {
			continue
		}
		if near.Sub(at).Abs() <= weekStep {
			worst = max(worst, value)
		} else if len(then) > 0 {
			worst = max(worst, min(value, then[len(then)-1]))
		}
		then = append(then, value)
	}
	if len(then) < minValues {
		return level{}
	}
	return level{"Last week", worst, true}
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline. The limit's past comes last.
func (e *evidence) NextBaselineRequest() (rules.BaselineRequest, bool) {
	request, more := e.past.NextBaselineRequest()
	if learner, is := e.ofLimit.(rules.EvidenceNeedingBaseline); is && !more {
		return learner.NextBaselineRequest()
	}
	return request, more
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (e *evidence) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	if _, more := e.past.NextBaselineRequest(); more {
		e.past.LearnBaseline(results, excluded)
	} else if learner, is := e.ofLimit.(rules.EvidenceNeedingBaseline); is {
		learner.LearnBaseline(results, excluded)
	}
}

// FurtherQueries returns that of the control in the same minutes, if there is one.
func (e *evidence) FurtherQueries() []rules.Query { return e.control }
