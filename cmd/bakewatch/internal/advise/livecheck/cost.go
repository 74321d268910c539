package livecheck

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// cost is what a watch asks of Prometheus.
type cost struct {
	read.Cost
	queries int // of one evaluation
	took    time.Duration
}

// isCostUnknown is true if the rule can't work, is too large to try, or needs an event.
func (c *ruleCheck) isCostUnknown() bool {
	return c.err != nil || c.hasError() || slices.ContainsFunc(c.findings, func(f Finding) bool { return f.CheckName == "cost" })
}

// checkCost runs what is left of one evaluation of the plan, and adds one note for all its rules.
func checkCost(checks []*ruleCheck) {
	first := slices.IndexFunc(checks, func(c *ruleCheck) bool { return c.triedKey != "" })
	if first < 0 || slices.ContainsFunc(checks, (*ruleCheck).isCostUnknown) {
		return
	}
	var specs []rules.RuleSpec
	var scrapeInterval time.Duration
	example := checks[first]
	for _, c := range checks {
		specs = append(specs, c.spec)
		scrapeInterval = cmp.Or(scrapeInterval, c.scrapeInterval)
		maps.Copy(example.exampleValues, c.exampleValues)
	}
	d := example.exampleDeployment()
	d.OccurredAt = example.at
	var sum cost
	for i, rule := range judge.Start(probe.NewTrial(example.plan, d, specs...)).Rules {
		c := checks[i]
		if c.cost.queries == 0 && !rule.JudgesPods() {
			c.measure(rule)
		}
		if c.isCostUnknown() {
			return
		}
		sum.add(c.cost)
	}
	checks[len(checks)-1].report(newFinding(LevelNote, "cost", "interval", "%s", sum.describe(scrapeInterval)))
}

func (c *ruleCheck) measure(rule *judge.Rule) {
	rule.SkipBaseline(func(r rules.BaselineRequest) (results [][]rules.QueryResult) {
		for _, one := range r.Queries {
			results = append(results, []rules.QueryResult{c.ask(r.From, one)})
		}
		return results
	})
	c.cost.Cost = rule.Cost()
	c.runQueries(rule.ExpandQueries())
}

func (c *cost) add(more cost) {
	c.Series += more.Series
	c.PastSamples += more.PastSamples
	c.queries += more.queries
	c.took += more.took
}

func (c *cost) describe(scrapeInterval time.Duration) string {
	text := "a watch reads " + quantity.FormatNumber(float64(c.Series)) + " series"
	if scrapeInterval > 0 {
		text += ", scraped every " + rules.Duration(scrapeInterval).String()
	}
	took := max(time.Millisecond, c.took.Round(time.Millisecond))
	text += fmt.Sprintf(". Queries per evaluation: %d, in %s together", c.queries, quantity.Format(took.Seconds(), quantity.UnitSeconds))
	if c.PastSamples > 0 {
		text += ". Reading the history takes about " + quantity.FormatNumber(roundToTwoDigits(float64(c.PastSamples))) + " samples, once"
	}
	return text
}

func roundToTwoDigits(x float64) float64 {
	scale := math.Pow(10, max(0, math.Floor(math.Log10(x))-1))
	return math.Round(x/scale) * scale
}
