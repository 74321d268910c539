package compare

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
	"github.com/bakewatch/bakewatch/rules/internal/shift"
)

// Distribution lets a rule over durations judge their middle and their mean besides the tail.
type Distribution struct {
	shift.Source
	// FixedCutoff is the plan's; 0: it has none.
	FixedCutoff float64
	// Pin makes a config count all arms and the history at one edge.
	Pin func(c *Config, edge float64)
}

// pin gives the history its cutoff. Its config must belong to this watch alone.
func (d *Distribution) pin(h *historyLoader, s *shift.Survey) {
	switch c := h.config; {
	case !c.learnsCutoff():
		if h.cutoff = s.EdgeFrom(d.FixedCutoff); h.cutoff > 0 {
			d.Pin(c, h.cutoff)
		}
	case s.IsBeyondBuckets:
		h.nextPart, h.missingReason = historyComplete, "Most requests take longer than the histogram's last bucket."
	case s.TailEdge > 0:
		d.Pin(c, s.TailEdge)
		h.cutoff = s.TailEdge
	}
}

// shiftTest judges the middle and the mean.
type shiftTest struct {
	shift.Test
	layouts       shift.Layouts
	untimed       *routes.Untimed        // nil: the counter tells no more about routes than the histogram
	control       rules.ControlGroupKind // the one in the same minutes; empty: there is none
	firstServedAt time.Time
	isCounted     bool
}

// learnDistribution also gives the tests of the tail their edges.
func (e *judge) learnDistribution(past *picture.Past) {
	if e.Distribution == nil || past.ComparisonErr != nil {
		return
	}
	t := &shiftTest{untimed: routes.NewUntimed(past)}
	if i := slices.IndexFunc(e.controls, func(c queriedControl) bool { return c.kind != rules.ControlLastWeek && !c.isBad }); i >= 0 {
		t.control = e.controls[i].kind
	}
	t.NeedsControl = !e.comparesWithPast()
	isForTailOnly := t.NeedsControl && t.control == "" || e.requiresImprovement()
	t.Survey = shift.SurveyOf(&e.Distribution.Source, past)
	if !isForTailOnly {
		t.LearnPast(past, e.deployedAt(), time.Duration(e.Settings.BakeDuration))
	}
	t.BlockDuration = time.Duration(e.shortBakeTimeScale() * float64(time.Minute))
	t.layouts = shift.NewLayouts(&e.Distribution.Source, past)
	e.shift = t
	for _, tail := range e.tests() {
		e.Distribution.pin(&tail.history, t.Survey)
		tail.versionReader.takesLowerBounds = true
	}
}

func (e *judge) addToShift(now *picture.Step, tail guard.Finding) {
	t := e.shift
	if t != nil && t.untimed != nil {
		t.untimed.Add(now)
	}
	if t == nil || !t.HasPast() {
		return
	}
	_, isTooEarly := e.startFilter.TooEarlyReason(now.At)
	hasSeries := e.lastStatus.IsCounted || now.Version.Durations.HasSeries && now.Version.BucketsErr == nil
	t.isCounted = hasSeries && !isTooEarly
	if !t.isCounted {
		return
	}
	step := shift.Step{
		From: now.At.Add(-e.evaluationInterval()), To: now.At, Version: &now.Version, Control: now.Control(t.control),
		IsShared:  slices.ContainsFunc(tail.ReferenceObservations, func(o rules.ReferenceObservation) bool { return o.IncreaseAboveNormal > 0 }),
		HasNoTail: e.versionReader.isLowerBound,
	}
	if !t.HasServed() {
		t.firstServedAt = step.From
	}
	// Starts that were clean in the tail may still be slow in the middle, so they don't shorten this warm-up.
	age := min(step.From.Sub(t.firstServedAt), e.warmUpAge())
	step.IsCold = guard.ColdStart.Applies(age < time.Duration(e.Settings.WarmUpDuration)) || e.toleranceOfLastStep().Share > 0
	t.Add(step)
}

func (e *judge) withShift(tail guard.Finding) guard.Finding {
	if e.shift == nil {
		return tail
	}
	result := e.combine(tail)
	if note := e.shift.Note(); note != "" {
		result.Reason += " " + note
	}
	if !e.shift.Mean.IsJudged && result.SequentialTest != nil {
		e.allowForLayouts(&result)
	}
	e.allowForUntimedRoutes(&result)
	return result
}

// allowForUntimedRoutes leaves a plan's own limit alone, which is about all requests.
func (e *judge) allowForUntimedRoutes(result *guard.Finding) {
	if e.shift == nil || e.shift.untimed == nil || e.atPlanCutoff.isWindowOverLimit() || e.Settings.IsRaised {
		return
	}
	if doubt := e.shift.untimed.Doubt(e.windowDuration()); doubt != "" {
		result.Note(guard.UnknownMix, doubt)
	}
}

func (e *judge) addToLayouts(now *picture.Step) {
	if t := e.shift; t != nil && e.lastStatus.IsCounted {
		t.layouts.Add(&now.Version, now.Control(t.control), e.warmUpAge() > time.Duration(e.Settings.WarmUpDuration))
	}
}

// allowForLayouts is for a version whose mean isn't tested. If its buckets may hide a slowdown, only the control's mean can clear it.
func (e *judge) allowForLayouts(result *guard.Finding) {
	doubt, isSlower := e.shift.layouts.Doubt()
	if doubt == "" {
		return
	}
	result.Reason += " " + doubt
	withholdPass(result)
	isProvenByTail := result.Verdict == rules.VerdictBreached || result.SequentialTest.EValue >= e.requiredEValue()
	if !isSlower || isProvenByTail {
		return
	}
	timeToStart := time.Duration(e.Settings.WarmUpDuration) + guard.SlowBlocks*e.shift.BlockDuration
	if !guard.IsOnHold(guard.Symptom{Age: e.warmUpAge(), TimeToStart: timeToStart}) {
		result.Verdict = rules.VerdictBreached
		result.Note(guard.NoPast, "It is unknown how much the mean usually varies.")
	}
}

func withholdPass(result *guard.Finding) {
	if result.Verdict == rules.VerdictHealthy {
		result.Verdict = rules.VerdictInconclusive
	}
	result.IsProvenHealthy, result.BakeEndVerdictIfInconclusive = false, rules.VerdictInconclusive
}
