package compare

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/internal/shift"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Distribution lets a rule over durations judge their middle and their mean besides the tail.
type Distribution struct {
	shift.Source
	// FixedCutoff is the plan's; 0: it has none.
	FixedCutoff float64
	// Pin makes a config count all arms and the history at one edge.
	Pin func(c *Config, edge float64, isNative bool)
}

// pin gives the history its cutoff. Its config must belong to this watch alone.
func (d *Distribution) pin(h *historyLoader, s *shift.Survey) {
	switch c := h.config; {
	case !c.learnsCutoff():
		if h.cutoff = s.EdgeFrom(d.FixedCutoff); h.cutoff > 0 {
			d.Pin(c, h.cutoff, false)
		}
	case s.IsBeyondBuckets:
		h.nextPart, h.missingReason = historyComplete, "Most requests take longer than the histogram's last bucket."
	case s.TailEdge > 0 && (!s.IsNative || d.FixedCutoff == 0): // the queries of a native histogram have one cutoff
		d.Pin(c, s.TailEdge, s.IsNative)
		h.learnCutoff([][]rules.QueryResult{{{Samples: []rules.Sample{{Value: s.TailEdge}}}}})
	}
}

func (d *Distribution) changesQueries(s *shift.Survey) bool {
	return s.IsNative && s.TailEdge > 0 && d.FixedCutoff == 0
}

// distributionEvidence first surveys the histogram, and then judges its tail, its middle and its mean.
type distributionEvidence struct {
	*twoCutoffEvidence
	test       shift.Test
	rule       *Rule
	deployment *rules.Deployment // nil once the queries are chosen

	// The results are those of Rule.Queries, of the tail's further queries, of those that replace the first, and of the test.
	replacedQueries, testQueries int
	controlArm                   int // of the control in the same minutes; 0: there is none

	testedAt, firstServedAt time.Time
	isCounted, isShiftShown bool
}

func (r *Rule) newDistributionEvidence(d rules.Deployment) *distributionEvidence {
	own := *r
	tail := own.newSingleCutoffEvidence(&own.config, d)
	e := &distributionEvidence{twoCutoffEvidence: &twoCutoffEvidence{evidence: tail, atPlanCutoff: tail}, rule: &own, deployment: &d}
	if r.learnedCutoffConfig != nil {
		e.atLearnedCutoff = own.newSingleCutoffEvidence(new(*r.learnedCutoffConfig), d)
	}
	e.controlArm = firstControlArmIndex + slices.IndexFunc(tail.controls, func(c queriedControl) bool { return c.kind != rules.ControlLastWeek })
	needsControl := !slices.Contains(tail.controlKinds(d), rules.ControlBeforeDeployment)
	isForTailOnly := needsControl && e.controlArm == 0 || tail.requiresImprovement() || tail.Settings.DistributionMode == rules.ModeShadow
	e.test = shift.Test{
		Survey: tail.Distribution.NewSurvey(d, isForTailOnly), NeedsControl: needsControl,
		BlockDuration: time.Duration(tail.shortBakeTimeScale() * float64(time.Minute)),
	}
	return e
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline.
func (e *distributionEvidence) NextBaselineRequest() (rules.BaselineRequest, bool) {
	if !e.test.IsDone() {
		return e.test.Request(), true
	}
	return e.twoCutoffEvidence.NextBaselineRequest()
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (e *distributionEvidence) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	if e.test.IsDone() {
		// If the survey found no edge, the history asks for the quantile itself.
		h := &cmp.Or(e.atLearnedCutoff, e.atPlanCutoff).history
		wasUnknown := h.isCutoffUnknown()
		e.twoCutoffEvidence.LearnBaseline(results, excluded)
		if edge := e.test.EdgeFrom(h.cutoff); wasUnknown && h.cutoff > 0 && edge > 0 {
			h.cutoff = edge
			e.Distribution.Pin(h.config, edge, false)
		}
		return
	}
	if e.test.Learn(results, excluded); !e.test.IsDone() {
		return
	}
	for _, tail := range []*evidence{e.atPlanCutoff, e.atLearnedCutoff} {
		if tail != nil {
			e.Distribution.pin(&tail.history, e.test.Survey)
			tail.versionReader.takesLowerBounds = true
		}
	}
}

// FurtherQueries returns what to ask after the rule's own queries. It is called once, after the baseline.
func (e *distributionEvidence) FurtherQueries() (queries []rules.Query) {
	d := *e.deployment
	if e.deployment = nil; e.Distribution.changesQueries(e.test.Survey) {
		replacements := e.rule.Queries(d)
		queries, e.replacedQueries = append(queries, replacements...), len(replacements)
	}
	ofTest := e.test.Queries(promql.DeployedVersionArm(d), e.Settings.EvaluationInterval)
	if e.controlArm > 0 {
		_, _, arms := e.findComparisons(d)
		ofTest = append(ofTest, e.test.Queries(arms[e.controlArm-firstControlArmIndex], e.Settings.EvaluationInterval)...)
	}
	e.testQueries = len(ofTest)
	return append(queries, ofTest...)
}

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (e *distributionEvidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	got, ofTest := got[:len(got)-e.testQueries], got[len(got)-e.testQueries:]
	got, moved := replaceResults(got, e.replacedQueries)
	tail := e.twoCutoffEvidence.AddQueryResultsAndEvaluate(at, got)
	tail.ShownQueryNumber += moved
	if e.test.HasPast() && at.After(e.testedAt) {
		e.testedAt = at
		e.addToTest(got, ofTest, tail)
	}
	result := e.combine(tail)
	if e.isShiftShown && result.Unit != tail.Unit {
		result.ShownQueryNumber = uint8(len(got) + e.replacedQueries + 2) // the sum of durations
	}
	if note := e.test.Note(); note != "" {
		result.Reason += " " + note
	}
	return result
}

// replaceResults puts the last n results in the place of the first n, and returns by how much they have moved.
func replaceResults(got []rules.QueryResult, n int) (results []rules.QueryResult, moved uint8) {
	if n == 0 {
		return got, 0
	}
	return slices.Concat(got[len(got)-n:], got[n:len(got)-n]), uint8(len(got) - n)
}

func (e *distributionEvidence) addToTest(got, ofTest []rules.QueryResult, tail rules.Evaluation) {
	step := shift.Step{
		From: e.testedAt.Add(-e.evaluationInterval()), To: e.testedAt, Version: shift.Results{Own: got, Further: ofTest},
		IsShared:  slices.ContainsFunc(tail.ReferenceObservations, func(o rules.ReferenceObservation) bool { return o.IncreaseAboveNormal > 0 }),
		HasNoTail: e.versionReader.isLowerBound,
	}
	if first := e.controlArm * e.queriesPerArm; first > 0 {
		step.Version.Further, step.Control = ofTest[:len(ofTest)/2], shift.Results{Own: got[first:], Further: ofTest[len(ofTest)/2:]}
	}
	_, isTooEarly := e.startFilter.TooEarlyReason(step.To)
	hasSeries := e.lastStatus.IsCounted || len(ofTest) > 0 && len(ofTest[0].Samples) > 0
	if e.isCounted = hasSeries && !isTooEarly && counting.CheckIsCounter(got[0].Samples, "") == nil; !e.isCounted {
		return
	}
	if !e.test.HasServed() {
		e.firstServedAt = step.From
	}
	// Starts that were clean in the tail may still be slow in the middle, so they don't shorten this warm-up.
	age := min(step.From.Sub(e.firstServedAt), e.warmUpAge())
	step.IsCold = age < time.Duration(e.Settings.WarmUpDuration) || e.toleranceOfLastStep().Share > 0
	e.test.Add(step)
}

// Onset implements rules.OnsetDetector.
func (e *distributionEvidence) Onset() (time.Time, bool) {
	if bet := e.test.Leader(); e.isShiftShown {
		return e.deployedAt().Add(max(0, bet.Onset.Sub(e.deployedAt()))), bet.IsSuspicious()
	}
	return e.twoCutoffEvidence.Onset()
}

// InstanceEventCountQueries implements rules.AffectedInstanceLocator. The tail's counts say nothing about the middle and the mean.
func (e *distributionEvidence) InstanceEventCountQueries(d rules.Deployment, span rules.Duration) []rules.Query {
	if e.isShiftShown {
		return nil
	}
	return e.twoCutoffEvidence.InstanceEventCountQueries(d, span)
}
