package judge

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
)

// longestWaitForRange is how long a recovery waits for one query.
const longestWaitForRange = time.Hour

// longestCutover is how long trouble that goes on after a rollout may still be that of the version before.
const longestCutover = 10 * time.Minute

func isQuery(spec rules.RuleSpec) bool { return spec.Kind == "query" }

const (
	// recordedRange is what a recording rule usually looks back, which its name doesn't tell for sure.
	recordedRange = 5 * time.Minute
	// growthOfNewTrouble is more than a change in traffic makes of the same bad minutes.
	growthOfNewTrouble = 1.25
)

// memory is how far back a query reads series that a bad version has written.
type memory struct {
	span time.Duration // 0: it doesn't
	// lag is how long its result may still get worse after the bad minutes, by an offset or an inner range.
	lag time.Duration
	// wasBreached means that the rollback was for this rule, so that no other can tell the recovery.
	wasBreached bool
	// worst is the most that those minutes explain; nil: nothing was measured yet.
	worst *float64
	// hasCleared means that they explain no later breach.
	hasCleared bool
	// hasHeldBack means that they have explained one.
	hasHeldBack bool
}

// findMemory is zero for a query that selects the deployment's own series.
func findMemory(rule rules.Rule, d rules.Deployment) (m memory) {
	other := d
	other.Version, other.Slot, other.Cohort = d.Version+"-other", d.Slot+"-other", d.Cohort+"-other"
	own, ofOther := rule.Queries(d), rule.Queries(other)
	if len(own) == 0 || len(ofOther) == 0 || strings.Contains(own[0].PromQLTemplate, "$pods") {
		return m
	}
	text := counting.BoundTextOrTemplate(own[0])
	expr, err := parser.NewParser(parser.Options{}).ParseExpr(text)
	if err != nil || text != counting.BoundTextOrTemplate(ofOther[0]) {
		return m
	}
	parser.Inspect(expr, func(node parser.Node, parents []parser.Node) error {
		if selector, is := node.(*parser.VectorSelector); is {
			span, lag := measureReach(selector, parents)
			m.span, m.lag = max(m.span, span), max(m.lag, lag)
		}
		return nil
	})
	return m
}

// measureReach takes the parents from the outermost on.
func measureReach(selector *parser.VectorSelector, parents []parser.Node) (span, lag time.Duration) {
	var outermost time.Duration
	span = selector.OriginalOffset
	for _, parent := range parents {
		switch n := parent.(type) {
		case *parser.MatrixSelector:
			span, outermost = span+n.Range, cmp.Or(outermost, n.Range)
		case *parser.SubqueryExpr:
			span, outermost = span+n.Range+n.OriginalOffset, cmp.Or(outermost, n.Range)
		}
	}
	lag = span - outermost
	if strings.Contains(selector.Name, ":") {
		lag += recordedRange
	}
	return span, lag
}

// findEndOfBadMinutes allows for the last bad instance to go a minute after its rollout.
func (p *Plan) findEndOfBadMinutes(now time.Time) time.Time {
	badUntil := slices.MinFunc([]time.Time{p.badUntil, cmp.Or(p.release.Rollout.EndedAt, now)}, time.Time.Compare)
	trouble := p.readTotals(meters.ofLastBadMinutes).Span()
	if trouble.From.Before(badUntil.Add(p.release.Minute)) && trouble.To.After(badUntil) {
		badUntil = badUntil.Add(min(longestCutover, trouble.To.Sub(badUntil)))
	}
	return badUntil.Add(p.release.Minute)
}

// follow clears a query that was healthy since the bad minutes, or that gets worse than they can explain.
func (m *memory) follow(e *rules.Evaluation, badUntil, deployedAt time.Time) {
	settledAt := badUntil.Add(m.lag)
	hasSettled := e.EvaluatedInstant.After(settledAt)
	// The limit's own look back ends that long before the deployment.
	wasKeptSince := e.Attribution.Cause == rules.CauseThisDeployment && deployedAt.Add(-rules.MaxDeployAnnouncementDelay).After(settledAt)
	switch {
	case e.Verdict == rules.VerdictHealthy:
		m.hasCleared = m.hasCleared || hasSettled || m.lag == 0
	case e.MeasuredValue == nil, e.Limit == nil:
	case wasKeptSince:
		m.hasCleared = true
	case m.worst == nil, !hasSettled && isWorseBy(1, e, *m.worst):
		m.worst = new(*e.MeasuredValue)
	case hasSettled && isWorseBy(growthOfNewTrouble, e, *m.worst):
		m.hasCleared = true
	}
}

func isWorseBy(factor float64, e *rules.Evaluation, than float64) bool {
	rise := *e.MeasuredValue - than
	if e.IsLimitMinimum {
		rise = -rise
	}
	return rise > (factor-1)*math.Abs(than)
}

// awaitRanges lets a query say that it can't tell yet, while its range covers the minutes of a bad version.
func (p *Plan) awaitRanges(evaluations []rules.Evaluation) {
	for i, r := range p.Rules {
		e, m := &evaluations[i], &r.memory
		if m.span <= 0 {
			continue
		}
		badUntil := p.findEndOfBadMinutes(e.EvaluatedInstant)
		endsAt := badUntil.Add(m.span)
		m.follow(e, badUntil, p.release.DeployedAt)
		isInDoubt := e.Verdict == rules.VerdictInconclusive && e.MeasuredValue != nil
		isObjecting := isInDoubt || e.Verdict == rules.VerdictBreached
		if m.hasCleared || !isObjecting || !e.EvaluatedInstant.Before(endsAt) {
			continue
		}
		m.hasHeldBack = true
		e.Verdict, e.Sign, e.Attribution, e.MaxPower = rules.VerdictInconclusive, serving.SignRemembers, rules.BreachAttribution{}, rules.PowerAuto
		layout := "15:04 UTC"
		if m.span > longestWaitForRange {
			layout = "2 Jan " + layout
		}
		e.Reason = fmt.Sprintf("Rule %q can't tell yet. Its query looks back %s, which covers the bad minutes until %s.", r.Name, rules.Duration(m.span), endsAt.UTC().Format(layout))
		canOthersTell := !m.wasBreached && slices.ContainsFunc(p.Rules, (*Rule).JudgesRequests)
		if p.verifiesRollback && m.span > longestWaitForRange && canOthersTell {
			e.Sign = rules.SignNotJudged
		}
	}
}

// findEndOfRanges is zero unless a recovery is worth waiting for.
func (p *Plan) findEndOfRanges() time.Time {
	var longest time.Duration
	for _, r := range p.Rules {
		if r.memory.hasHeldBack && !r.IsShadow && r.memory.span <= longestWaitForRange {
			longest = max(longest, r.memory.span)
		}
	}
	if longest == 0 {
		return time.Time{}
	}
	return p.findEndOfBadMinutes(p.badUntil).Add(longest)
}
