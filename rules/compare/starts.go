package compare

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// fleet tells the tests of the sum how instances usually start, and which are cold now.
type fleet struct {
	course.Warming
	measured []*evidence        // the tests that have the first tallies. A further one is the mean
	habits   []course.ColdStart // of each test; nil once they have them
	note     string
}

func (f *fleet) hasMean() bool { return len(f.Counters) > len(f.measured) }

func (c *Config) followsStarts() bool {
	canTell := c.Distribution != nil || c.Source != nil && c.measure() == picture.Errors
	return canTell && c.Settings.WarmUpSource != "" && c.Settings.WarmUpDuration > 0 && c.testsForHigherBadShare()
}

// countsOutsideInstances is true if the rule also counts events that no instance does. Then no start is known to be clean.
func (c *Config) countsOutsideInstances() bool {
	return c.Source != nil && c.Source.Failures != nil && c.Source.Failures.AtCallers != nil
}

// learnStarts gives a test without a tally of its own the habit of the mean.
func (e *judge) learnStarts(past *picture.Past) {
	if !e.followsStarts() {
		return
	}
	f, starts := e.newFleet(), &picture.Past{}
	if e.Settings.WarmUpSource == rules.WarmUpFromStarts {
		starts.Fleet = past.Fleet
	}
	var ofMean course.ColdStart
	if f.hasMean() {
		ofMean = course.LearnStart(course.EarlierStarts{Past: starts, Counter: f.Counters[len(f.measured)], WarmShare: course.MeanShare}).Cold
		f.Duration = max(time.Duration(e.Settings.WarmUpDuration), ofMean.Duration)
	}
	for _, t := range e.tests() {
		habit := course.ColdStart{Share: 1, Duration: ofMean.Duration}
		if i := slices.Index(f.measured, t); i >= 0 {
			habit = course.LearnStart(course.EarlierStarts{Past: starts, Counter: f.Counters[i], WarmShare: t.usualNull()}).Cold
		}
		habit.IsClean = habit.IsClean && !e.countsOutsideInstances()
		f.habits = append(f.habits, habit)
		t.starts.meanDuration = ofMean.Duration
		t.starts.isRetry = t.followsFailedFix(past)
	}
	if err := starts.Fleet.StartsErr; err != nil {
		f.note = " Earlier starts are unknown. " + rules.DescribeQueryError(err)
	}
	if len(f.Counters) > 0 {
		e.fleet = f
	}
}

func (e *judge) newFleet() *fleet {
	f := &fleet{Warming: course.Warming{Interval: e.evaluationInterval()}}
	add := func(t *evidence, tally course.Counter) {
		f.measured = append(f.measured, t)
		f.Counters = append(f.Counters, tally)
	}
	if e.Distribution != nil {
		for _, t := range e.tests() {
			if edge := cmp.Or(t.history.cutoff, t.Distribution.FixedCutoff); edge > 0 && !t.history.isCutoffUnknown() {
				add(t, course.CountSlowerThan(edge))
			}
		}
	} else {
		add(e.atPlanCutoff, course.CountFailures)
	}
	if e.shift != nil && e.shift.UsualMean() > 0 {
		f.Counters = append(f.Counters, course.CountMeanAgainst(e.shift.UsualMean()))
	}
	return f
}

// followStarts hands out the habits only now, because the journal's starts may be told after the past.
func (e *judge) followStarts(step *picture.Step) {
	f := e.fleet
	if f == nil {
		return
	}
	for i, habit := range f.habits {
		t := e.tests()[i]
		t.learnHabit(habit)
		f.Duration = max(f.Duration, t.warmUp.Duration)
	}
	f.habits = nil
	f.Add(step)
	e.markCold()
}

// describeStarts returns sentences to append to a reason.
func (e *judge) describeStarts() string {
	if e.fleet == nil {
		return ""
	}
	if main := e.atPlanCutoff; main.starts.cold.IsAlone && main.isUnusual(main.windowCountsOfArm(versionArmIndex)) {
		return e.fleet.note + " Instances that have just started don't count until they are warm."
	}
	return e.fleet.note
}

func (e *judge) markCold() {
	var ofMean course.Cold
	if e.fleet.hasMean() {
		ofMean = e.fleet.Cold(len(e.fleet.measured), course.MeanShare)
	}
	startedAt, isReplaced := e.fleet.Replaced()
	tolerated := 0.0
	for _, t := range e.tests() {
		s := &t.starts
		s.cold, s.replacedAt = course.Cold{}, time.Time{}
		if isReplaced {
			s.replacedAt = startedAt
		}
		if i := slices.Index(e.fleet.measured, t); i >= 0 {
			s.cold, s.young = e.fleet.Cold(i, t.usualNull()), e.fleet.Young(i)
		} else if ofMean.IsAlone {
			s.cold = course.Cold{OfTotal: 1, OfBad: 1}
		}
		for _, c := range []course.Cold{s.cold, ofMean} {
			if c.IsAlone {
				tolerated = max(tolerated, c.OfTotal)
			}
		}
	}
	for _, t := range e.tests() {
		t.starts.isInDoubt = e.fleet.IsInDoubt()
		if t.unfinishedStep.evaluations == 0 {
			t.starts.coldShare = 0
		}
		t.starts.coldShare = max(t.starts.coldShare, tolerated)
	}
}

// WarmUp says how long a fresh instance of the service may be in trouble.
func (e *judge) WarmUp() course.WarmUp {
	return course.WarmUp{Usual: max(e.starts.habit.Duration, e.starts.meanDuration), Allowed: max(e.starts.fullWarmUp, e.warmUp.Duration)}
}
