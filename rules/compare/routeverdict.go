package compare

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
)

// addRoutes takes the weighted evidence of the gravest test. That is at most the weighted mean of all tests.
func (e *judge) addRoutes(result *rules.Evaluation) {
	e.leader = nil
	if len(e.splits) == 0 || !e.atPlanCutoff.lastStatus.IsCounted || result.SequentialTest == nil {
		return
	}
	context := e.newContext(*result)
	var findings []routes.Finding
	for _, s := range e.splits {
		findings = append(findings, s.Findings(context)...)
	}
	routes.SortWorstFirst(findings)

	if slices.ContainsFunc(e.splits, (*routes.Split).IsActive) {
		e.addGravest(result, findings)
	}
	if slices.ContainsFunc(findings, func(f routes.Finding) bool { return f.IsInDoubt }) {
		withholdPass(result)
		result.Sign = cmp.Or(result.Sign, rules.SignDoubt)
	}
	result.Breakdown = routes.NewBreakdown(e.splits, findings, context)
	if result.Breakdown != nil {
		result.Reason = e.describe(*result, routes.Describe(findings, result.SequentialTest.EValue >= e.atPlanCutoff.requiredEValue()))
	}
}

func (e *judge) newContext(sum rules.Evaluation) routes.Context {
	daily, _ := e.atPlanCutoff.judge.Config().History.SharesAt(e.atPlanCutoff.versionAge())
	return routes.Context{
		UsualRequests: e.atPlanCutoff.usualRequests(),
		IsDaily:       daily > 0,
		IsSuspicious:  sum.Verdict == rules.VerdictBreached || sum.SequentialTest.EValue >= e.atPlanCutoff.requiredEValue()/10,
		IsShared: slices.ContainsFunc(sum.Comparisons, func(c rules.ComparisonResult) bool { return c.IsControlAffected && c.MissingReason == "" }) ||
			slices.ContainsFunc(sum.ReferenceObservations, func(o rules.ReferenceObservation) bool { return o.IncreaseAboveNormal > 0 }),
	}
}

// claim is a test's weighted evidence, and the most that it justifies.
type claim struct {
	eValue float64
	power  rules.Power
}

// outweighs prefers more power only if its own evidence is enough, also in a plan with ten tests. Otherwise a test that may only
// ask would prove the breach for one that may roll back.
func (c claim) outweighs(other claim, required float64) bool {
	if min(c.eValue, other.eValue) >= 10*required {
		return c.power > other.power
	}
	return c.eValue > other.eValue
}

func (e *judge) addGravest(result *rules.Evaluation, findings []routes.Finding) {
	required, test := e.atPlanCutoff.requiredEValue(), *result.SequentialTest
	test.EValue *= 1 - routes.Weight
	if e.atPlanCutoff.Limit == nil && 10*result.BadEvents < result.TotalEvents && routes.MayBeSpike(findings) {
		test.EValue, result.BakeEndVerdictIfInconclusive = min(1, test.EValue), rules.VerdictInconclusive
	}
	best := claim{max(1, test.EValue), min(result.MaxPower, result.Attribution.Cause.MaxPower())}
	if result.Verdict == rules.VerdictBreached {
		best.eValue = max(best.eValue, 10*required)
	}
	for _, f := range findings {
		if f.EValue <= 1 {
			continue
		}
		var limited rules.Evaluation
		e.setPower(&limited, f)
		if c := (claim{f.EValue, limited.MaxPower}); c.outweighs(best, required) {
			best, e.leader = c, new(f)
		}
	}
	if result.SequentialTest = &test; e.leader == nil {
		return
	}
	test.EValue = max(test.EValue, e.leader.EValue)
	result.Attribution, result.Sign = rules.BreachAttribution{}, ""
	e.setPower(result, *e.leader)
}

func (e *judge) setPower(result *rules.Evaluation, f routes.Finding) {
	main := e.atPlanCutoff
	result.MaxPower, result.MaxPowerReason, result.AutoRollbackExpectedAt = rules.PowerAuto, "", time.Time{}
	switch {
	case f.AskReason != "":
		result.LimitPower(rules.PowerAsk, f.AskReason)

	case f.OnlyAskReason != "":
		result.LimitPower(rules.PowerAsk, f.OnlyAskReason)
	case f.BadStepsUntilRollback > 0:
		result.MaxPower, result.AutoRollbackExpectedAt = rules.PowerAsk, main.forecastRollback(f.Finding)
	}
}

// describe leads with the routes if some carry the excess.
func (e *judge) describe(result rules.Evaluation, ofRoutes string) string {
	kinds := routes.DescribeKinds(result.Breakdown.ErrorKinds)
	sentences := []string{result.Reason, kinds}
	if symptom, rest, ok := strings.Cut(result.Reason, ". "); ok && result.Sign != rules.SignColdStart {
		sentences = []string{symptom + ".", kinds, rest}
	}
	if ofRoutes != "" {
		sentences = []string{ofRoutes, kinds, "In all:", result.Reason}
	}
	if mix := e.atPlanCutoff.mix; mix != nil && result.BadEvents >= 30 && 3*mix.ExcusedShare()*result.TotalEvents >= result.BadEvents {
		sentences = append(sentences, "The mix of requests has changed, and the comparison allows for that.")
	}
	return strings.Join(slices.DeleteFunc(append(sentences, result.Breakdown.Note), func(s string) bool { return s == "" }), " ")
}
