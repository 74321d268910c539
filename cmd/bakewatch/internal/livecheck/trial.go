package livecheck

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/probe"
	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/quantity"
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

// tryRule evaluates the rule once, and reports what that costs. For a rule of current values, it reports the result too.
func (c *ruleCheck) tryRule(key string, series float64) {
	results, isTried := c.runRuleQueries(key, series)
	if isTried && slices.Contains(gaugeKeys, key) {
		c.reportCurrentValue(key, results)
	}
}

func (c *ruleCheck) runRuleQueries(key string, series float64) (results []rules.QueryResult, isTried bool) {
	var durations []string
	for _, query := range c.rule.Queries(c.exampleDeployment()) {
		if c.err != nil {
			return nil, false
		}
		startedAt := c.now()
		result := c.server.QueryInstant(c.ctx, c.at, []rules.Query{query})[0]
		durations = append(durations, quantity.Format(max(time.Millisecond, c.now().Sub(startedAt).Round(time.Millisecond)).Seconds(), quantity.UnitSeconds))
		switch failed, _ := errors.AsType[*rules.QueryError](result.Err); {
		case probe.FailedFor(result.Err, rules.QueryPlaceholderUnbound):
			c.report(newFinding(LevelNote, "cost", key, "the rule's own queries were not tried, because they need values from an event"))
			return nil, false
		case probe.FailedFor(result.Err, rules.QueryInvalid, rules.QueryResultWrongType, rules.QueryResultTooLarge):
			c.report(newFinding(LevelError, "query", key, "the rule's query fails: %v", failed.Err))
			return nil, false
		}
		results, c.err = append(results, result), result.Err
	}
	found := quantity.FormatNumber(series) + " series"
	if c.scrapeInterval > 0 {
		found += ", scraped every " + rules.Duration(c.scrapeInterval).String()
	}
	if series > 0 {
		c.report(newFinding(LevelNote, "cost", key, "%s. Queries per evaluation: %s", found, strings.Join(durations, ", ")))
	}
	return results, c.err == nil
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
	trial := evaluate.StartRule(spec, rule, c.exampleDeployment())
	trial.Add(c.at, results)
	e := trial.Last
	reason := strings.TrimSuffix(e.Reason, ".")
	switch {
	case e.Verdict == rules.VerdictBlind:
		c.report(newFinding(LevelError, "query", key, "%s", strings.TrimPrefix(reason, "Prometheus gives no usable answer: ")).withHint("make it one number, such as with max() or sum()"))
	case e.Verdict == rules.VerdictBreached && slices.Contains(expressionKeys, key):
		c.report(newFinding(LevelWarning, "limit-broken", key, "the limit is broken without a deployment. %s", reason).withHint("check the limit and its unit"))
	case c.option("worse") != "":
		c.report(newFinding(LevelNote, "sensitivity", "kind", "the rule compares this value after a deployment. %s", reason))
	default:
		c.report(newFinding(LevelNote, "sensitivity", "kind", "the rule sees only what breaks its limit. %s", reason))
	}
}
