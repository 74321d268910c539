package alerts

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/lessons"
)

const (
	week, weekStep = 7 * 24 * time.Hour, 10 * time.Minute
	recentPast     = 30 * time.Minute
	// afterglow is how long an alert may outlast its cause, by the range of its expression.
	afterglow = 15 * time.Minute
)

func (e *evidence) readPast(d rules.Deployment) {
	if pods := e.queryPods(d); pods != nil { // first, because they tell whose past it is
		at := d.OccurredAt.Truncate(time.Second)
		learn := func(_ time.Time, got []rules.QueryResult) { e.identity.learnPods(got[0]) }
		e.Ask(lessons.Lesson{Request: rules.BaselineRequest{Queries: pods, From: at, To: at, Step: time.Second}, Add: learn})
	}

	end := d.OccurredAt.Truncate(weekStep)
	rows := e.query(e.series.SummedOverTimeExpr("count_over_time", rules.Duration(weekStep), e.by...))
	e.Ask(lessons.Lesson{Request: rules.BaselineRequest{Queries: rows, From: end.Add(-week), To: end, Step: weekStep}, Add: e.learnRow})

	step := max(15*time.Second, time.Duration(e.settings.EvaluationInterval))
	end = d.OccurredAt.Truncate(time.Second)
	e.Ask(lessons.Lesson{Request: rules.BaselineRequest{Queries: e.queryAlerts(), From: end.Add(-recentPast.Truncate(step)), To: end, Step: step}, Add: e.learnRecent})
}

func (e *evidence) learnRow(at time.Time, got []rules.QueryResult) {
	for _, s := range got[0].Samples {
		a := e.byName[s.Labels["alertname"]]
		switch owner, _ := e.identity.findOwner(s.Labels); {
		case a == nil:
			continue
		case owner == thisService:
			a.wasOwn = true
		case owner == unclear:
			a = e.unclearByName[s.Labels["alertname"]]
			a.unclearLabels = quoteLabels(s.Labels)
		default:
			a.wasOthers = true
			continue
		}
		if isFiring(s) && !(rules.TimeRange{From: at.Add(-weekStep - afterglow), To: at}).OverlapsAny(e.Excluded) {
			a.addIdleRow(at)
		}
	}
}

func (e *evidence) learnRecent(at time.Time, got []rules.QueryResult) {
	e.add(at, got[0])
	for _, name := range e.names {
		for _, a := range []*alert{e.byName[name], e.unclearByName[name]} {
			a.firedBefore = a.firedBefore || a.firing.to.Equal(at) && !e.WasBad(at, afterglow)
		}
	}
}

// DescribePast says what the last week tells about a name, and whether that keeps the alert from counting.
func (e *evidence) DescribePast(name string) (text string, isIgnored bool) {
	switch a := e.byName[name]; {
	case a.firedBefore:
		return "fired in the last 30m, so it wouldn't count for a deployment now", true
	case a.flaps():
		return "fired repeatedly or for hours in the last week. It counts only if that was during deployments", true
	case a.wasOwn || !a.active.to.IsZero():
		return "was active for this service in the last week, and is quiet enough to count", false
	case !e.unclearByName[name].isRecognized():
		return "was active in the last week with labels that don't say whose it is, so it asks at most: " + e.unclearByName[name].unclearLabels, false
	case a.wasOthers || len(a.others) > 0:
		return "was active in the last week, but only with the labels of other services or environments", false
	}
	return "", false
}
