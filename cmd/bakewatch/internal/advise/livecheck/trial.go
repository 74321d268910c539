package livecheck

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
)

// findExampleValues takes values for the placeholders that only an event can fill from the series.
func (c *ruleCheck) findExampleValues(s probe.Selector) {
	service := s.Keep(func(m probe.Matcher) bool {
		return m.OpenPlaceholder != "" || !slices.Contains(counting.HTTPStatusLabels(), m.Name)
	})
	for _, m := range s.Matchers {
		if m.OpenPlaceholder == "" || c.exampleValues[m.OpenPlaceholder] != "" {
			continue
		}
		if values := c.currentValues(m.Name, service); len(values) > 0 {
			c.exampleValues[m.OpenPlaceholder] = values[0]
		}
	}
}

// exampleDeployment is one of the version that is live, long enough ago for any warm-up.
func (c *ruleCheck) exampleDeployment() rules.Deployment {
	v := c.exampleValues
	return rules.Deployment{
		Service: v["service"], Environment: v["environment"], Version: v["version"], PreviousVersion: v["previous"],
		FeatureFlag: v["flag"], Cohort: v["cohort"], Slot: v["slot"], OccurredAt: c.at.Add(-time.Duration(c.plan.BakeDuration)),
	}
}

// tryRule runs the rule's own queries once. For a rule of current values, it reports the result too.
func (c *ruleCheck) tryRule(key string, series float64) {
	results, isTried := c.runRuleQueries(key, series)
	if isTried && slices.Contains(gaugeKeys, key) {
		c.reportCurrentValue(key, results)
	}
}

// runRuleQueries leaves a rule of the picture to checkCost, which reads that once for the plan.
func (c *ruleCheck) runRuleQueries(key string, series float64) (results []rules.QueryResult, isTried bool) {
	c.triedKey = key
	trial := judge.StartRule(c.spec, c.rule, c.exampleDeployment())
	if trial.JudgesPicture() {
		return nil, false
	}
	c.cost.Series = int(series)
	return c.runQueries(trial.ExpandQueries())
}

// runQueries adds to the rule's cost, and stops at a required query that fails.
func (c *ruleCheck) runQueries(queries []rules.Query) (results []rules.QueryResult, isTried bool) {
	for _, query := range queries {
		if c.err != nil {
			return nil, false
		}
		startedAt := c.now()
		result := c.ask(c.at, query)
		c.cost.queries++
		c.cost.took += c.now().Sub(startedAt)
		if result.Err != nil && !query.IsOptional && c.triedKey != "" {
			c.reportFailedQuery(result.Err)
			return nil, false
		}
		results = append(results, result)
	}
	return results, len(results) > 0 && c.err == nil
}

// ask runs a query of the rule. If the server refuses it, that is an answer.
func (c *ruleCheck) ask(at time.Time, query rules.Query) rules.QueryResult {
	if c.err != nil {
		return rules.QueryResult{Err: c.err}
	}
	result := c.server.QueryInstant(c.ctx, at, []rules.Query{query})[0]
	if !judge.IsRefusal(result.Err) {
		c.err = result.Err
	}
	return result
}

func (c *ruleCheck) reportFailedQuery(err error) {
	switch failed, _ := errors.AsType[*rules.QueryError](err); {
	case probe.FailedFor(err, rules.QueryPlaceholderUnbound):
		c.report(newFinding(LevelNote, "cost", c.triedKey, "the rule's own queries were not tried, because they need values from an event"))
	case probe.FailedFor(err, rules.QueryInvalid, rules.QueryResultWrongType, rules.QueryResultTooLarge):
		c.report(newFinding(LevelError, "query", c.triedKey, "the rule's query fails: %v", failed.Err))
	default:
		c.err = err
	}
}

// reportCurrentValue lets the rule itself read the results, without its waiting times.
func (c *ruleCheck) reportCurrentValue(key string, results []rules.QueryResult) {
	spec := c.spec
	spec.MinBreachDuration, spec.WarmUpDuration = 0, 0
	rule, err := probe.BuildRule(c.plan, spec)
	if err != nil {
		c.err = err
		return
	}
	trial := judge.StartRule(spec, rule, c.exampleDeployment())
	trial.Add(c.at, results)
	e := trial.Last
	reason := strings.TrimSuffix(e.Reason, ".")
	switch {
	case e.Verdict == rules.VerdictBlind:
		c.report(newFinding(LevelError, "query", key, "%s", phrase.FindQueryProblem(reason)).withHint("make it one number, such as with max() or sum()"))
	case e.Verdict == rules.VerdictBreached && slices.Contains(expressionKeys, key):
		c.report(newFinding(LevelWarning, "limit-broken", key, "the limit is exceeded without a deployment. %s", reason).withHint("check the limit and its unit"))
	case c.option("worse") != "":
		c.report(newFinding(LevelNote, "sensitivity", "kind", "the rule compares this value after a deployment. %s", reason))
	default:
		c.report(newFinding(LevelNote, "sensitivity", "kind", "the rule sees only what breaks its limit. %s", reason))
	}
}
