package threshold

import (
	"math"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	// lookBackBeforeDeployment is how long before the deployment a broken limit counts.
	lookBackBeforeDeployment = 10 * time.Minute
	// maxLookBackInstants limits the request. Servers refuse more than 11,000.
	maxLookBackInstants = 5760
)

// evidenceWithLookBack also evaluates the rule for the version that was live before the deployment. If that broke the
// limit too, a rollback may not help.
type evidenceWithLookBack struct {
	*evidence
	baselineRequest    rules.BaselineRequest
	replacedDeployment *rules.Deployment // nil once its past is learned
}

// withLookBack returns the evidence itself if the rule can't be evaluated for an earlier version: there was none, or
// the queries compare the two versions themselves.
func (e *evidence) withLookBack(d rules.Deployment) rules.Evidence {
	before := e.replacedDeployment(d)
	queries, currentQueries := e.BuildQueries(before), e.BuildQueries(d)
	areVersionsToldApart := false
	for i, q := range queries {
		past, err := promql.BindTemplate(q.PromQLTemplate, q.PlaceholderValues)
		if err != nil {
			return e
		}
		areVersionsToldApart = areVersionsToldApart || past != counting.BoundTextOrTemplate(currentQueries[i])
		queries[i].IsOptional = true // a limit works without its past
	}
	step := e.evaluationInterval()
	end := d.OccurredAt.Truncate(step)
	if !areVersionsToldApart { // the last metrics may be of the new version
		end = end.Add(-rules.MaxDeployAnnouncementDelay)
	}
	from := end.Add(-min(e.lookBackLength(), maxLookBackInstants*step).Truncate(step))
	return &evidenceWithLookBack{evidence: e, replacedDeployment: &before, baselineRequest: rules.BaselineRequest{Queries: queries, From: from, To: end, Step: step}}
}

// replacedDeployment returns the deployment whose queries are about the version, slot or users that the new one replaces.
func (c *Config) replacedDeployment(d rules.Deployment) rules.Deployment {
	if d.Strategy == rules.StrategyFeatureToggle {
		d.Cohort = "off"
		return d
	}
	d.Version, d.PreviousVersion = d.PreviousVersion, ""
	if slots := c.RuleSettings.SeriesSelection.SlotMatchers; len(slots) == 2 {
		for name := range slots {
			if name != d.Slot {
				d.Slot = name
				break
			}
		}
	}
	return d
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline.
func (e *evidenceWithLookBack) NextBaselineRequest() (rules.BaselineRequest, bool) {
	return e.baselineRequest, e.replacedDeployment != nil
}

// LimitAlone returns the evidence as if its past couldn't be read.
func (e *evidenceWithLookBack) LimitAlone() rules.Evidence {
	alone := *e.evidence
	alone.past = &limitCheckBeforeDeployment{hasFailed: true}
	return &alone
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (e *evidenceWithLookBack) LearnBaseline(results [][]rules.QueryResult, bad []rules.TimeRange) {
	e.past = &limitCheckBeforeDeployment{version: e.replacedDeployment.Version}
	replayed := e.newReplay(*e.replacedDeployment, e.baselineRequest.From.Add(-e.baselineRequest.Step))
	row := make([]rules.QueryResult, 0, len(results))
	for j := range e.baselineRequest.InstantCount() {
		at := e.baselineRequest.From.Add(time.Duration(j) * e.baselineRequest.Step)
		if (rules.TimeRange{From: at.Add(-e.baselineRequest.Step), To: at}).OverlapsAny(bad) {
			continue
		}
		row = row[:0]
		for _, of := range results {
			if j < len(of) {
				row = append(row, of[j])
			}
		}
		if evaluation := replayed.AddQueryResultsAndEvaluate(at, row); at.After(e.baselineRequest.To.Add(-lookBackBeforeDeployment)) {
			e.past.add(evaluation, e.Limits)
		}
	}
	e.largestTear = max(e.largestTear, replayed.largestTear)
	e.baselineRequest, e.replacedDeployment = rules.BaselineRequest{}, nil
}

func (c *Config) lookBackLength() time.Duration {
	return lookBackBeforeDeployment + time.Duration(c.RuleSettings.Window+c.RuleSettings.MinBreachDuration)
}

// newReplay returns the evidence about a version that has long been live.
func (c *Config) newReplay(d rules.Deployment, from time.Time) *evidence {
	config := *c
	config.RuleSettings.WarmUpDuration, config.GracePeriodAfterDeployment, config.VersionHasOwnSeries = 0, 0, true
	replayed := (&Rule{config}).newEvidence(d, from)
	replayed.omitsReasons = true
	return replayed
}

// limitCheckBeforeDeployment is how the limit was kept before the deployment.
type limitCheckBeforeDeployment struct {
	version                string // may be empty
	wasMeasured, hasFailed bool   // hasFailed: Prometheus gave no usable answer at some instant
	// worstAboveMax and worstBelowMin are the values of breaches; nil: there was none.
	worstAboveMax, worstBelowMin *float64
	first, last, lowest, highest float64
}

func (p *limitCheckBeforeDeployment) add(e rules.Evaluation, limits Limits) {
	p.hasFailed = p.hasFailed || e.Verdict == rules.VerdictBlind
	if e.MeasuredValue == nil || e.MaxPower < rules.PowerAuto { // a missing count that was taken for zero proves nothing
		return
	}
	value := *e.MeasuredValue
	if !p.wasMeasured {
		p.wasMeasured, p.first, p.lowest, p.highest = true, value, value, value
	}
	p.last, p.lowest, p.highest = value, min(p.lowest, value), max(p.highest, value)
	switch {
	case e.Verdict != rules.VerdictBreached && e.Sign != rules.SignDoubt: // a doubt doesn't show that the limit was kept
	case limits.isAboveMax(value) && (p.worstAboveMax == nil || value > *p.worstAboveMax):
		p.worstAboveMax = &value
	case !limits.isAboveMax(value) && (p.worstBelowMin == nil || value < *p.worstBelowMin):
		p.worstBelowMin = &value
	}
}

// considerPast says in the reason of a broken limit what it was like before the deployment, and attributes a breach as
// far as that tells.
func (e *evidence) considerPast(evaluation *rules.Evaluation) {
	if e.past == nil {
		return
	}
	before := e.past.worstBelowMin
	if e.Limits.isAboveMax(*evaluation.MeasuredValue) {
		before = e.past.worstAboveMax
	}
	var cause rules.BreachCause
	switch {
	case before != nil:
		evaluation.Reason += " " + e.past.describeBreachBeforeDeployment(*before, e.Limits.Unit)
		cause = e.blameBesideOlderBreach(*before, *evaluation)
		if e.Limits.isAboveMax(*before) && evaluation.Verdict == rules.VerdictBreached {
			evaluation.Attribution.OlderProblem = *before
		}
	case e.past.wasMeasured:
		cause = rules.CauseThisDeployment
	default:
		evaluation.Reason += " It is unknown whether the limit was kept before the deployment."
		if e.past.hasFailed {
			cause = rules.CauseUnknown
		}
	}
	if evaluation.Verdict == rules.VerdictBreached {
		evaluation.Attribution.Cause = cause
	}
}

func (p *limitCheckBeforeDeployment) describeBreachBeforeDeployment(value float64, unit quantity.Unit) string {
	if p.version == "" {
		return "It was already exceeded before the deployment: " + quantity.Format(value, unit) + "."
	}
	return p.version + " broke it as well, before the deployment: " + quantity.Format(value, unit) + "."
}

// blameBesideOlderBreach ranks the version against the worst of the time before. A value that isn't counted varies as much as it did then.
func (e *evidence) blameBesideOlderBreach(worst float64, now rules.Evaluation) rules.BreachCause {
	isAbove := e.Limits.isAboveMax(*now.MeasuredValue)
	badness := func(value float64) float64 {
		switch {
		case isAbove:
			return value
		case e.Limits.Unit == quantity.UnitRatio: // 90% instead of 99% is ten times as bad
			return 1 - value
		}
		return 1 / max(value, math.SmallestNonzeroFloat32)
	}
	value, before := badness(*now.MeasuredValue), badness(worst)
	least := value - (before - min(badness(e.past.lowest), badness(e.past.highest)))
	if e.MeasureKind == MeasureBadRatio || e.MeasureKind == MeasureGoodRatio {
		low, high := counting.WilsonInterval(int(now.BadEvents+now.GoodEvents), int(now.TotalEvents))
		least = min(badness(low), badness(high))
		value = least
	}
	margin := rules.DefaultRegressionMargin
	switch {
	case before <= 0 || worst <= 0 && !isAbove && e.Limits.Unit != quantity.UnitRatio, value <= margin.AddTo(before), least <= before:
		return rules.CauseAffectsAllVersions
	case badness(e.past.last) > margin.AddTo(badness(e.past.first)): // it was growing
		return rules.CauseUnknown
	}
	return ""
}
