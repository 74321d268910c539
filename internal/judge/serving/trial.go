package serving

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	// A level says how a service does now with enoughRequests, of which enoughEvents would be bad at the most that is tolerated.
	enoughRequests, enoughEvents = 100, 4
	// nowMinutes are the longest that it takes for that.
	nowMinutes = 2
)

// Terms are those of the rule that a Trial is for.
type Terms struct {
	Focus   picture.Focus
	Counter picture.OwnCounter
	Margin  rules.Margin // zero: the plan sets none
	// HasOnlyLimit says that the plan's limit alone tells what is healthy.
	HasOnlyLimit bool
	// WasBystander says that the rollback was for other rules. Then a level that no release has brought stays usual, short of an outage.
	WasBystander bool
	// WarmUp is what a start gets if earlier ones are unknown. IsWarmUpWritten makes it count anyway.
	WarmUp          time.Duration
	IsWarmUpWritten bool
}

// Trial is one rule's part in an experiment: errors, durations, or refusals.
type Trial struct {
	Terms
	// Finding and TroubleSeenAt are as of the last step.
	Finding       Finding
	TroubleSeenAt time.Time

	x              *Experiment
	gauges         []gauge
	usualStart     course.ColdStart
	unhealthySince time.Time
	usualGood      float64 // answers in a step, for refusals
	alone          aloneResult
}

// NewTrial is called after Learn, with the same past.
func (x *Experiment) NewTrial(terms Terms, past *picture.Past) *Trial {
	t, symptom := &Trial{Terms: terms, x: x}, Errors
	if terms.Focus.Measure.IsOfDurations() {
		symptom = Slowness
	}
	healthy := findHealthy(past, symptom, terms)
	gauges := []gauge{{Focus: picture.Focus{Measure: measures[symptom]}, counter: terms.Counter, healthy: healthy.Level}}
	if terms.Focus.Edge > 0 {
		gauges = append(gauges, gauge{Focus: picture.Focus{Measure: picture.SlowRequests, Edge: terms.Focus.Edge}, healthy: healthy.slow})
	}
	for _, g := range gauges {
		g.before = g.of(&x.before)
		g.setMost(terms.Margin)
		for _, s := range past.Between(time.Time{}, x.EndedAt) {
			g.notePause(s.At, g.of(Known(&s.Whole)), x.Minute)
		}
		if g.healthy.Count >= enoughRequests && !terms.HasOnlyLimit {
			t.gauges = append(t.gauges, g)
		}
	}
	usual := healthy.Mean()
	if symptom == Errors {
		t.usualStart = course.LearnStart(course.EarlierStarts{Past: past, Counter: course.CountFailures, WarmShare: WorseningFactor*usual + guard.NegligibleShare}).Cold
	} else if usual > 0 {
		t.usualStart = course.LearnStart(course.EarlierStarts{Past: past, Counter: course.CountMeanAgainst(usual), WarmShare: rules.DefaultRegressionMargin.AddTo(course.MeanShare)}).Cold
	}
	return t
}

// weighing is what one gauge shows.
type weighing struct {
	*gauge
	verdict rules.Verdict
	level   picture.Level
}

// byGravity puts the verdict last that says most against a recovery.
var byGravity = []rules.Verdict{
	rules.VerdictHealthy, rules.VerdictLowTraffic, rules.VerdictInconclusive, rules.VerdictNoData, rules.VerdictBreached, rules.VerdictBlind,
}

func compareVerdicts(a, b rules.Verdict) int {
	return cmp.Compare(slices.Index(byGravity, a), slices.Index(byGravity, b))
}

// Judge is called after Experiment.Add. It takes what the rule itself has found: by the plan's limit, and on routes that were broken.
func (t *Trial) Judge(e rules.Evaluation, at time.Time) rules.Evaluation {
	defer t.lookAtTargetAlone()
	if t.Focus.Measure == picture.Rejections {
		return t.judgeRefusals(e, at)
	}
	isByRoute := e.Verdict == rules.VerdictBreached && !isOverLimit(e)
	if len(t.gauges) == 0 {
		t.addGaugeWithoutPast(e.Limit)
	}
	worst := t.weighAll()
	isByWhole := worst.gauge != nil && compareVerdicts(worst.verdict, e.Verdict) > 0
	if worst.gauge != nil && (isByWhole || e.Verdict == rules.VerdictHealthy && e.Limit == nil) {
		e.Verdict, e.Reason = worst.verdict, worst.describe(worst.level)
	}
	if worst.verdict == rules.VerdictLowTraffic && isByWhole {
		e.Reason = "The service has had too few requests since the rollback."
	}
	t.addValue(&e)
	t.noteFinding(e, worst, isByRoute, at)
	return e
}

func (t *Trial) noteFinding(e rules.Evaluation, worst weighing, isByRoute bool, at time.Time) {
	t.Finding, t.unhealthySince = Finding{}, cmp.Or(t.unhealthySince, at)
	if e.Verdict == rules.VerdictHealthy {
		t.unhealthySince = time.Time{}
	}
	if e.Verdict != rules.VerdictBreached {
		return
	}
	t.Finding.Rule, t.Finding.IsTargetUnseen = e.RuleName, t.x.movedAt.IsZero()
	hasLasted := at.Sub(t.unhealthySince) >= nowMinutes*t.x.Minute
	if worst.verdict == rules.VerdictBreached {
		lately := t.x.steps.last(nowMinutes * t.x.Minute).sum()
		t.Finding.Result = worst.compare(worst.of(&lately.whole))
		t.Finding.IsWorse = worst.isWorse(worst.of(&lately.whole), worst.before) && worst.isWorse(worst.of(&lately.whole), worst.of(&t.x.justBefore))
		t.Finding.IsClear = hasLasted && t.isPlainAndSteady(worst.gauge) && t.hasOutlastedStart()
	} else if isByRoute { // it was broken before, and is too small to show in the sum
		t.Finding.Result = Unchanged
		if worst.gauge != nil && worst.verdict == rules.VerdictHealthy && worst.compare(worst.level) == Better {
			t.Finding.Result = Better
		}
		t.Finding.IsClear = hasLasted && t.hasOutlastedStart()
	}
}

func isOverLimit(e rules.Evaluation) bool {
	return e.Limit != nil && e.MeasuredValue != nil && *e.MeasuredValue > *e.Limit
}

// addGaugeWithoutPast goes by the plan's limit or, for errors, by what is harm anywhere.
func (t *Trial) addGaugeWithoutPast(limit *float64) {
	g := gauge{Focus: t.Focus, counter: t.Counter, most: limits[Errors].withoutUsual}
	if limit != nil {
		g.most = *limit
	}
	g.before = g.of(&t.x.before)
	if limit != nil || !t.Focus.Measure.IsOfDurations() {
		t.gauges = []gauge{g}
	}
}

// addValue lets the rule's plot go on.
func (t *Trial) addValue(e *rules.Evaluation) {
	last := t.x.steps.last(t.x.Minute).sum()
	l := (&gauge{Focus: t.Focus}).of(&last.whole)
	lacksEdge := t.Focus.Measure.IsOfDurations() && t.Focus.Edge == 0
	if e.Limit == nil && l.Count > 0 && !lacksEdge && e.Verdict != rules.VerdictBlind {
		e.MeasuredValue, e.Unit = new(l.Mean()), string(quantity.UnitRatio)
		e.BadEvents, e.TotalEvents, e.Window = l.Sum, l.Count, rules.Duration(t.x.Minute)
	}
}

func (t *Trial) weighAll() (worst weighing) {
	last := &t.x.latest
	for i := range t.gauges {
		g := &t.gauges[i]
		g.notePause(last.at, t.withoutRemains(g, *last), t.x.Minute)
		if t.isUnfelt(g) {
			continue
		}
		if g.suffers(g.of(&last.whole)) {
			t.TroubleSeenAt = last.at
		}
		if len(t.x.steps) == 0 {
			continue
		}
		w := t.weigh(g)
		hasTimeToWait := last.at.Sub(t.x.EndedAt) < t.x.Verify-steadyMinutes*t.x.Minute
		if w.verdict == rules.VerdictHealthy && hasTimeToWait && g.pauses.mayComeBack(last.at) {
			w.verdict = rules.VerdictInconclusive
		}
		if worst.gauge == nil || compareVerdicts(w.verdict, worst.verdict) > 0 {
			worst = w
		}
	}
	return worst
}

// isUnfelt is true for a tail that a shift of a few milliseconds has filled.
func (t *Trial) isUnfelt(tail *gauge) bool {
	mean := &t.gauges[0]
	if tail.Measure != picture.SlowRequests || !mean.isMean() {
		return false
	}
	last := t.x.steps.last(t.x.Minute).sum()
	now := mean.of(&last.whole)
	return now.Count > 0 && now.Mean()-mean.healthy.Mean() < halfPart*guard.FeltDelay.Seconds()
}

// weigh says healthy only after enough requests to have shown the trouble, or after some minutes with few of them.
func (t *Trial) weigh(g *gauge) weighing {
	all, minute := t.x.steps, t.x.Minute
	level := func(ss steps) picture.Level { return t.withoutRemains(g, ss.sum()) }
	now := level(all.lastWithEnough(nowMinutes*minute, func(c *picture.Counts) bool {
		count := g.of(c).Count
		return count >= enoughRequests && (g.isMean() || g.most*count >= enoughEvents)
	}))
	lately, lastMinute := level(all.last(steadyMinutes*minute)), level(all.last(minute))
	if lately.Count < course.MinRequests {
		lately = level(all)
	}
	trouble := g.before
	if g.suffers(lately) {
		trouble = lately
	}
	isGone := func(l picture.Level) bool {
		return l.Count > 0 && g.isWithin(l) && (!g.suffers(trouble) || g.scale(trouble).IsFine(l))
	}
	hasWaited := all[len(all)-1].at.Sub(t.x.EndedAt) >= steadyMinutes*minute
	switch {
	case lately.Count < course.MinRequests:
		return weighing{g, rules.VerdictLowTraffic, lately}
	case isGone(now) && (now.Count >= enoughRequests || now.Mean() <= g.most): // among few requests, one event is no stray
		return weighing{g, rules.VerdictHealthy, now}
	case g.suffers(lastMinute):
		return weighing{g, rules.VerdictBreached, lastMinute}
	case isGone(lastMinute) && lastMinute.Count >= enoughRequests:
		return weighing{g, rules.VerdictHealthy, lastMinute}
	case g.suffers(lately) && !g.isWithin(now):
		return weighing{g, rules.VerdictBreached, lately}
	case hasWaited && g.isWithin(lately):
		return weighing{g, rules.VerdictHealthy, lately}
	}
	return weighing{g, rules.VerdictInconclusive, lately}
}

// withoutRemains leaves out what FindRemains answers for, so that the last requests of a version that goes delay nothing.
func (t *Trial) withoutRemains(g *gauge, s step) picture.Level {
	whole, bad := g.of(&s.whole), g.of(&s.bad)
	if !t.x.labelsTell {
		return whole
	}
	return picture.Level{Sum: max(0, whole.Sum-bad.Sum), Count: whole.Count - bad.Count}
}

// describeHarm returns "" if there is none.
func (t *Trial) describeHarm(c *picture.Counts) string {
	for i := range t.gauges {
		if g := &t.gauges[i]; g.suffers(g.of(c)) {
			return g.describe(g.of(c))
		}
	}
	return ""
}

// isPlainAndSteady is false for trouble that fades, and for a slight rise that may be the service's own drift.
func (t *Trial) isPlainAndSteady(g *gauge) bool {
	latest, earlier := t.x.splitSteady()
	now := g.of(&latest.whole)
	isPlain := t.Finding.Result == Unchanged || now.Mean() >= WorseningFactor*g.most-g.healthy.Mean()
	return isPlain && !isClearlyLess(now, g.of(&earlier.whole), g.isMean())
}

// hasOutlastedStart gives an unknown start no time if the errors are just as they were. Slow starts are too common for that.
func (t *Trial) hasOutlastedStart() bool {
	start := t.usualStart.Duration
	isUnknown := start == 0 && !t.usualStart.IsClean
	if t.IsWarmUpWritten || isUnknown && (t.Finding.Result != Unchanged || t.Focus.Measure.IsOfDurations()) {
		start = t.WarmUp
	}
	return t.x.isSteadyFor(max(steadyMinutes*t.x.Minute, start+t.x.Minute))
}

// isOnlyOfBadVersion reports whether its requests suffer, and the target's don't.
func (t *Trial) isOnlyOfBadVersion() bool {
	lately, last := t.x.steps.last(steadyMinutes*t.x.Minute).sum(), t.x.steps.last(t.x.Minute).sum()
	return slices.ContainsFunc(t.gauges, func(g gauge) bool {
		bad := g.of(&lately.bad)
		wasTrouble := t.x.labelsTell || g.suffers(g.before)
		return wasTrouble && g.suffers(bad) && g.of(&last.bad).Mean() > g.most && g.scale(bad).IsFine(g.of(&lately.target))
	})
}
