package query

import (
	"cmp"
	"slices"
	"time"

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
	// A control's own past stands in when it drains or ends.
	if !slices.Equal(controls, []rules.ControlGroupKind{rules.ControlLastWeek}) {
		e.readBefore(queries, end)
	}
	if slices.Contains(controls, rules.ControlLastWeek) {
		e.readLastWeek(queries)
	}
	return e
}

// read returns the value times the sign.
func (c *comparison) read(result rules.QueryResult) (value float64, ok bool) {
	value, ok, err := threshold.ReadSingleValueIfAny(result, "the value")
	return c.sign * value, ok && err == nil && result.Err == nil
}

func (e *evidence) readBefore(queries []rules.Query, end time.Time) {
	step := max(time.Duration(e.settings.EvaluationInterval), min(time.Minute, time.Duration(e.settings.BakeDuration)/usedSteps).Truncate(time.Second))
	end = end.Truncate(step)
	request := rules.BaselineRequest{Queries: queries, From: end.Add(-readSteps * step), To: end, Step: step}
	e.past.Ask(lessons.Lesson{Request: request, Add: func(at time.Time, got []rules.QueryResult) {
		if value, ok := e.read(got[0]); ok && !e.past.WasBad(at, step) {
			e.before = append(e.before[max(0, len(e.before)+1-usedSteps):], value)
		}
	}})
}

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
	name   string
	value  float64
	isLive bool
}

// findLevels returns those of the controls that have data. Of a period it takes the value that a tenth are worse than.
func (e *evidence) findLevels(at time.Time, live []rules.QueryResult) (levels []level) {
	for _, result := range live {
		if value, ok := e.read(result); ok && e.controlKind == rules.ControlToggleOff {
			levels = append(levels, level{"With the flag off", value, true})
		} else if ok {
			levels = append(levels, level{e.controlName + ", same minutes", value, true})
		}
	}
	addPeriod := func(name string, values []float64) {
		if slices.Sort(values); len(values) >= minValues {
			levels = append(levels, level{name: name, value: values[len(values)*9/10]})
		}
	}
	var then []float64
	for i := -weekMargin; i <= weekMargin; i++ {
		if value, ok := e.lastWeek[at.Truncate(weekStep).Add(time.Duration(i)*weekStep).Unix()]; ok {
			then = append(then, value)
		}
	}
	addPeriod("Before", e.before)
	addPeriod("Last week", then)
	return levels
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
