package compare

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
)

// addRoutes takes the weighted evidence of the gravest test. That is at most the weighted mean of all tests.
func (e *judge) addRoutes(result *guard.Finding) {
	e.leader, e.loneProbe, e.loneLabel = nil, "", ""
	if len(e.splits) == 0 || !e.atPlanCutoff.lastStatus.IsCounted || result.SequentialTest == nil {
		return
	}
	context := e.newContext(*result)
	var findings []routes.Finding
	for _, s := range e.splits {
		findings = append(findings, s.Findings(context)...)
	}
	routes.SortWorstFirst(findings)
	e.loneProbe = routes.FindLoneProbe(findings)
	e.loneLabel = routes.FindLoneLabel(findings)
	e.suspectsPartAboveMax = slices.ContainsFunc(findings, e.isSuspectAboveMax)
	if slices.ContainsFunc(e.splits, (*routes.Split).IsActive) {
		*result = e.withParts(*result, findings)
	}
	if slices.ContainsFunc(findings, e.holdsPassBack) {
		withholdPass(result)
		result.Sign = cmp.Or(result.Sign, rules.SignDoubt)
	}
	result.Breakdown = routes.NewBreakdown(e.splits, findings, context)
	if result.Breakdown != nil {
		result.Figures = append(routes.Figures(findings), result.Figures...)
		result.Reason = e.describe(*result, routes.Describe(findings, result.SequentialTest.EValue >= e.atPlanCutoff.requiredEValue()))
	}
}

func (e *judge) newContext(sum guard.Finding) routes.Context {
	daily, _ := e.atPlanCutoff.judge.Config().History.SharesAt(e.atPlanCutoff.versionAge())
	return routes.Context{
		UsualRequests: e.atPlanCutoff.usualRequests(),
		IsDaily:       daily > 0,
		IsSuspicious:  sum.Verdict == rules.VerdictBreached || sum.SequentialTest.EValue >= e.atPlanCutoff.requiredEValue()/10,
		IsShared: slices.ContainsFunc(sum.Comparisons, func(c rules.ComparisonResult) bool { return c.IsControlAffected && c.MissingReason == "" }) ||
			slices.ContainsFunc(sum.ReferenceObservations, func(o rules.ReferenceObservation) bool { return o.IncreaseAboveNormal > 0 }),
	}
}

// withParts returns the evaluation of the sum, or that of one part.
func (e *judge) withParts(sum guard.Finding, findings []routes.Finding) guard.Finding {
	required, test := e.atPlanCutoff.requiredEValue(), *sum.SequentialTest
	sum.SequentialTest = &test
	test.EValue *= 1 - routes.Weight
	isMild := e.atPlanCutoff.Limit == nil && sum.BadEvents < course.TroubledShare*sum.TotalEvents
	if isMild && guard.WaitFor(guard.Run{IsAsShortAsBlips: routes.MayBeSpike(findings)}).IsOnHold {
		test.EValue, sum.BakeEndVerdictIfInconclusive = min(1, test.EValue), rules.VerdictInconclusive
	}
	gravest, best := sum, e.proofOf(sum)
	for _, f := range findings {
		if f.EValue <= 1 {
			continue
		}
		ofPart := e.evaluatePart(f, &sum)
		own := guard.Proof{Finding: ofPart, Evidence: f.EValue / required}
		own.Verdict = rules.VerdictInconclusive // that was the sum's
		if own.Outweighs(best) {
			best, gravest, e.leader = own, ofPart, new(f)
		}
	}
	return gravest
}

// evaluatePart shows the figures of the sum, and is as sure as the part's own test.
func (e *judge) evaluatePart(f routes.Finding, sum *guard.Finding) guard.Finding {
	result := e.newEvaluation(sum.Verdict, sum.Reason)
	result.BakeEndVerdictIfInconclusive, result.IsProvenHealthy = sum.BakeEndVerdictIfInconclusive, sum.IsProvenHealthy
	result.MeasuredValue, result.ValueSinceOnset, result.Limit, result.Unit = sum.MeasuredValue, sum.ValueSinceOnset, sum.Limit, sum.Unit
	result.BadEvents, result.TotalEvents, result.Window = sum.BadEvents, sum.TotalEvents, sum.Window
	result.Comparisons, result.ReferenceObservations = sum.Comparisons, sum.ReferenceObservations
	result.Startup = sum.Startup
	result.SequentialTest = &rules.SequentialTest{EValue: max(sum.SequentialTest.EValue, f.EValue)}
	e.atPlanCutoff.announceWait(&result, f.Finding)
	result.Doubts = f.Doubts
	return result
}

// describe leads with the routes if some carry the excess.
func (e *judge) describe(result guard.Finding, ofRoutes string) string {
	kinds := routes.DescribeKinds(result.Breakdown.ErrorKinds)
	sentences := []string{result.Reason, kinds}
	if rest := phrase.AfterFirstSentence(result.Reason); rest != "" && result.Sign != rules.SignColdStart {
		sentences = []string{rules.FirstSentenceWithoutPeriod(result.Reason) + ".", kinds, rest}
	}
	if ofRoutes != "" {
		sentences = []string{ofRoutes, kinds, "In all:", e.describeSum(result)}
	}
	if mix := e.atPlanCutoff.mix; mix != nil && result.BadEvents >= 30 && 3*mix.ExcusedShare()*result.TotalEvents >= result.BadEvents {
		sentences = append(sentences, "The mix of requests has changed, and the comparison allows for that.")
	}
	return strings.Join(slices.DeleteFunc(append(sentences, result.Breakdown.Note), func(s string) bool { return s == "" }), " ")
}

// describeSum has only figures once a route is proven worse. That the sum is tolerated, or proven fine, no longer matters then.
func (e *judge) describeSum(result guard.Finding) string {
	if e.leader == nil || e.leader.EValue < e.atPlanCutoff.requiredEValue() || e.isShiftShown {
		return result.Reason
	}
	return strings.Join(appendMissingComparisons(e.describeFigures(result), result), " ")
}
