package evaluate

import (
	"cmp"
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// Trace records since when a rule sees trouble, and in which instances.
type Trace struct {
	deployedAt   time.Time
	TroubleSince time.Time // zero: no trouble

	lastInstanceQuery *instanceQuery // nil: not queried yet
	part              string         // the route that it was about; empty: all
	instancesRetry    SecondTry
}

// updateTroubleStart updates when the trouble started. A rule with a test is in trouble as soon as its
// e-value exceeds 1, any other while its limit is exceeded, even if not yet for long enough.
func (t *Trace) updateTroubleStart(a rules.Evaluation, interval time.Duration) {
	worse := a.Verdict == rules.VerdictBreached || a.Verdict == rules.VerdictInconclusive && a.MeasuredValue != nil && a.Limit != nil
	if a.SequentialTest != nil {
		worse = a.SequentialTest.EValue > 1 || a.Verdict == rules.VerdictBreached
	}

	switch {
	case !worse:
		t.TroubleSince, t.lastInstanceQuery = time.Time{}, nil
	case t.TroubleSince.IsZero():
		t.TroubleSince = a.EvaluatedInstant.Add(-interval)
		if t.TroubleSince.Before(t.deployedAt) {
			t.TroubleSince = t.deployedAt
		}
	}
}

// IsInTrouble reports whether the rule sees trouble, breached or not.
func (f *Progress) IsInTrouble() bool { return !f.TroubleSince.IsZero() }

// Onset returns when the trouble began. The picture or the evidence may know it more precisely.
func (f *Progress) Onset() time.Time {
	if f.Case != nil && !f.Case.Since.IsZero() {
		return f.Case.Since
	}
	return cmp.Or(f.OwnOnset(), f.TroubleSince)
}

// IsNearBreach reports whether a rule is breached or soon may be: its test has reached a tenth of
// the required e-value (at least 2), or its limit is exceeded but not yet for long enough.
func (f *Progress) IsNearBreach(a rules.Evaluation) bool {
	switch {
	case a.Verdict == rules.VerdictBreached:
		return true
	case a.SequentialTest != nil:
		return a.SequentialTest.EValue >= max(2, rules.RequiredMeanEValue(f.Watch.plan.FalseAlarms)/10) || math.IsNaN(a.SequentialTest.EValue)
	}
	return f.IsInTrouble()
}

// NeedsInstances reports whether the rule's evidence is near a breach, and only a query can tell which instances it affects.
func (f *Progress) NeedsInstances(a rules.Evaluation) bool {
	areInPicture := f.Group != nil && (f.Case == nil || f.Case.Instances != nil)
	return !areInPicture && f.learning == nil && f.Err == nil && f.IsNearBreach(a)
}

// CompleteCase adds what only a Watch knows: the onset of a plain limit's trouble, and the instances that were asked for.
func (f *Progress) CompleteCase() {
	c, counted := f.Case, f.Instances()
	c.Since = f.Onset()
	if c.Instances != nil || counted.NewVersion == nil {
		return
	}
	var own, others picture.Level
	for _, i := range counted.NewVersion {
		level := picture.Level{Sum: i.BadEvents, Count: i.TotalEvents}
		c.Instances = append(c.Instances, course.Instance{Name: i.Name, Level: level})
		own = own.Plus(level)
	}
	c.Now = cmp.Or(c.Now, own)
	if len(c.Release.Controls) > 0 { // the course knows which of their minutes count
		return
	}
	for _, i := range counted.OtherVersions {
		others = others.Plus(picture.Level{Sum: i.BadEvents, Count: i.TotalEvents})
	}
	if others.Count > 0 || !c.HasCourse() { // the course remembers old instances that are gone
		c.Old.Level, c.Old.New = others, own
	}
}

// CaseSoFar is judge.Plan.CaseOf.
func (f *Progress) CaseSoFar() *guard.Case { return f.Watch.plan.CaseOf(f.Rule) }
