package resources

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/lessons"
)

const (
	recentSteps = 30
	// startSteps is for how long earlier instances are followed after their start.
	startSteps = 60
	// Without start times, starts are searched in steps of searchStep times the rule's: a week by the hour.
	searchStep, searchSteps = 60, 168
	maxStartAge             = 30 * 24 * time.Hour
)

func (e *evidence) request(d rules.Deployment, exprs []string, from, to time.Time, step time.Duration) rules.BaselineRequest {
	to = to.Truncate(e.step)
	return rules.BaselineRequest{Queries: e.queries(d, exprs...), From: to.Add(-to.Sub(from.Truncate(e.step)).Truncate(step)), To: to, Step: step}
}

// surelyBefore is before any instance of the version.
func (e *evidence) surelyBefore() time.Time {
	return e.deployedAt.Add(-rules.MaxDeployAnnouncementDelay)
}

// readSurvey looks twice, because no instance may run at the moment of a deployment.
func (e *evidence) readSurvey(d rules.Deployment) {
	m := &metrics{rule: e.rule}
	request := e.request(d, e.survey, e.surelyBefore(), e.deployedAt, max(e.step, rules.MaxDeployAnnouncementDelay.Truncate(e.step)))
	e.Ask(lessons.Lesson{Request: request, Add: m.add, Done: func() {
		if m.usageExpr(cpuResult) != nothing || m.usageExpr(memoryResult) != nothing {
			e.readRecent(d, m)
		}
	}})
}

// isEarlier reports whether a reading of the past is surely that of an earlier version, and of a good one.
func (e *evidence) isEarlier(i *instance) bool {
	isOld := i.bornAt.Before(e.surelyBefore())
	if e.labelsTell {
		isOld = !i.isSelected
	}
	return isOld && !e.WasBad(i.seenAt, e.span)
}

func (e *evidence) readRecent(d rules.Deployment, m *metrics) {
	exprs := m.exprs(d, e.span)
	add := func(at time.Time, got []rules.QueryResult) {
		earlier := slices.DeleteFunc(e.fleet.add(at, got, e.versionLabel), func(i *instance) bool { return !e.isEarlier(i) })
		for _, i := range earlier {
			e.recent.add(i)
		}
		e.countBefore = max(e.countBefore, len(earlier))
	}
	e.Ask(lessons.Lesson{Request: e.request(d, exprs, e.deployedAt.Add(-recentSteps*e.step), e.deployedAt, e.step), Add: add, Done: func() {
		if e.recent.cores+e.recent.peak == 0 {
			e.fleet = fleet{}
			return
		}
		if e.further, e.missing = e.queries(d, exprs...), ""; !e.readStarts(d, exprs, m.starts, e.step) {
			e.searchStarts(d, m)
		}
	}})
}

// searchStarts finds out roughly when the instances that ran before the deployment first appeared.
func (e *evidence) searchStarts(d rules.Deployment, m *metrics) {
	var earlier fleet
	var starts []time.Time
	step := searchStep * e.step
	exprs := m.exprs(d, step+e.span)
	exprs[requestsResult], exprs[ownResult] = nothing, nothing
	add := func(at time.Time, got []rules.QueryResult) { earlier.add(at, got, e.versionLabel) }
	e.Ask(lessons.Lesson{Request: e.request(d, exprs, e.surelyBefore().Add(-searchSteps*step), e.surelyBefore(), step), Add: add, Done: func() {
		for _, i := range earlier.byID {
			starts = append(starts, i.bornAt)
		}
		e.readStarts(d, m.exprs(d, e.span), starts, step+e.span)
	}})
}

// readStarts reads what followed the first and the last of these starts. Each may have been earlier by doubt.
func (e *evidence) readStarts(d rules.Deployment, exprs []string, starts []time.Time, doubt time.Duration) (hasAny bool) {
	starts = slices.DeleteFunc(starts, func(at time.Time) bool { return at.After(e.surelyBefore()) || e.deployedAt.Sub(at) > maxStartAge })
	if len(starts) == 0 {
		return false
	}
	slices.SortFunc(starts, time.Time.Compare)
	length := startSteps * e.step
	for _, start := range slices.CompactFunc([]time.Time{starts[0], starts[len(starts)-1]}, func(a, b time.Time) bool { return a.Sub(b).Abs() < length/2 }) {
		var earlier fleet
		request := e.request(d, exprs, start.Add(-doubt), start.Add(min(length, e.deployedAt.Sub(start))), e.step)
		e.Ask(lessons.Lesson{Request: request, Add: func(at time.Time, got []rules.QueryResult) {
			for _, i := range earlier.add(at, got, e.versionLabel) {
				e.learnAge(i)
			}
		}})
	}
	return true
}

func (e *evidence) learnAge(i *instance) {
	if age := i.seenAt.Sub(i.bornAt); age <= startSteps*e.step && e.isEarlier(i) {
		index := int(age / e.step)
		e.byAge = append(e.byAge, make([]usage, max(0, index+1-len(e.byAge)))...)
		e.byAge[index].add(i)
	}
}

// atAge returns the usage of earlier instances. It has no readings if none is known at that age.
func (e *evidence) atAge(age time.Duration) usage {
	if index := int(age / e.step); index >= 0 && index < len(e.byAge) {
		return e.byAge[index]
	}
	return usage{}
}

// peakUntil returns the most memory that an earlier instance had up to an age.
func (e *evidence) peakUntil(age time.Duration) (peak float64) {
	for _, u := range e.byAge[:min(len(e.byAge), int(age/e.step)+1)] {
		peak = max(peak, u.peak)
	}
	return peak
}
