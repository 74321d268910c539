package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
)

// longestWaitForRange is how long a recovery waits for one query, if other rules can tell it.
const longestWaitForRange = time.Hour

// longestCutover is how long trouble that goes on after a rollout may still be that of the version before.
const longestCutover = 10 * time.Minute

func isQuery(spec rules.RuleSpec) bool { return spec.Kind == "query" }

// memory is how far back a query reads series that a bad version has written.
type memory struct {
	span time.Duration // 0: it doesn't
	// hasCleared means that the query was healthy since, so that those minutes explain no later breach.
	hasCleared bool
	// hasHeldBack means that they have.
	hasHeldBack bool
}

// findLongestRange is 0 for a query that selects the deployment's own series.
func findLongestRange(rule rules.Rule, d rules.Deployment) (longest time.Duration) {
	other := d
	other.Version, other.Slot, other.Cohort = d.Version+"-other", d.Slot+"-other", d.Cohort+"-other"
	own, ofOther := rule.Queries(d), rule.Queries(other)
	if len(own) == 0 || len(ofOther) == 0 || strings.Contains(own[0].PromQLTemplate, "$pods") {
		return 0
	}
	text := counting.BoundTextOrTemplate(own[0])
	expr, err := parser.NewParser(parser.Options{}).ParseExpr(text)
	if err != nil || text != counting.BoundTextOrTemplate(ofOther[0]) {
		return 0
	}
	parser.Inspect(expr, func(node parser.Node, parents []parser.Node) error {
		var span time.Duration
		for _, n := range append(slices.Clip(parents), node) {
			switch n := n.(type) {
			case *parser.MatrixSelector:
				span += n.Range
			case *parser.SubqueryExpr:
				span += n.Range
			}
		}
		longest = max(longest, span)
		return nil
	})
	return longest
}

// rangeEndsAt is when the rule's range has left the bad minutes. The last bad instance may go a minute after its rollout.
func (p *Plan) rangeEndsAt(r *Rule, now time.Time) time.Time {
	badUntil := slices.MinFunc([]time.Time{p.badUntil, cmp.Or(p.release.Rollout.EndedAt, now)}, time.Time.Compare)
	trouble := p.readTotals(meters.ofLastBadMinutes).Span()
	if trouble.From.Before(badUntil.Add(p.release.Minute)) && trouble.To.After(badUntil) {
		badUntil = badUntil.Add(min(longestCutover, trouble.To.Sub(badUntil)))
	}
	return badUntil.Add(r.memory.span + p.release.Minute)
}

// awaitRanges lets a query say that it can't tell yet, while its range covers the minutes of a bad version.
func (p *Plan) awaitRanges(evaluations []rules.Evaluation) {
	for i, r := range p.Rules {
		e, m := &evaluations[i], &r.memory
		if m.span == 0 {
			continue
		}
		endsAt := p.rangeEndsAt(r, e.EvaluatedInstant)
		m.hasCleared = m.hasCleared || e.Verdict == rules.VerdictHealthy
		isObjecting := e.Verdict == rules.VerdictBreached || e.Verdict == rules.VerdictInconclusive && e.MeasuredValue != nil
		if m.hasCleared || !isObjecting || !e.EvaluatedInstant.Before(endsAt) {
			continue
		}
		m.hasHeldBack = true
		e.Verdict, e.Sign, e.Attribution, e.MaxPower = rules.VerdictInconclusive, serving.SignRemembers, rules.BreachAttribution{}, rules.PowerAuto
		e.Reason = fmt.Sprintf("Rule %q can't tell yet. Its query looks back %s, which covers the bad minutes until %s.", r.Name, rules.Duration(m.span), endsAt.UTC().Format("15:04 UTC"))
		if p.verifiesRollback && m.span > longestWaitForRange && slices.ContainsFunc(p.Rules, (*Rule).JudgesRequests) {
			e.Sign = rules.SignNotJudged
		}
	}
}

// findEndOfRanges is zero unless a recovery is worth waiting for.
func (p *Plan) findEndOfRanges() (end time.Time) {
	for _, r := range p.Rules {
		isAwaited := r.memory.hasHeldBack && !r.IsShadow && r.memory.span <= longestWaitForRange
		if isAwaited && p.rangeEndsAt(r, p.badUntil).After(end) {
			end = p.rangeEndsAt(r, p.badUntil)
		}
	}
	return end
}
