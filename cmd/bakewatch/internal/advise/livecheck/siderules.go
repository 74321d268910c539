package livecheck

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/rules"
)

// readPast lets the rule do that as if a version were deployed now.
func (c *ruleCheck) readPast() *judge.Rule {
	d := c.exampleDeployment()
	d.Version, d.OccurredAt = "next", c.at
	for slot := range c.selection.SlotMatchers {
		d.Slot = max(d.Slot, slot)
	}
	config := probe.NewTrial(c.plan, d, c.spec)
	config.SkipsDays = true
	trial := judge.Start(config).Rules[0]
	trial.ReadBaseline(c.queryPast, nil)
	return trial
}

func (c *ruleCheck) checkSideRule() {
	if c.spec.Origin != "" || c.spec.Kind == callers.Kind {
		return // it is quiet without its metrics
	}
	trial := c.readPast()
	usage, isUsage := judge.As[interface{ HasPast() bool }](trial)
	switch past, isAlerts := judge.As[alertsPast](trial); {
	case isAlerts:
		c.checkAlerts(past)
	case !isUsage || !usage.HasPast():
		c.report(newFinding(LevelError, "query", "kind", "no instance that counts requests has a metric of CPU or memory, so no version can pass").withHint("set cpu or memory, or remove the rule"))
	default:
		c.report(newFinding(LevelNote, "sensitivity", "kind", "it finds CPU or memory of the instances that count requests"))
	}
}

func (c *ruleCheck) queryPast(r rules.BaselineRequest) [][]rules.QueryResult {
	results := c.server.QueryRange(c.ctx, r.From, r.To, r.Step, r.Queries)
	for _, result := range slices.Concat(results...) {
		c.err = cmp.Or(c.err, result.Err)
	}
	return results
}

type alertsPast interface {
	DescribePast(name string) (text string, isIgnored bool)
}

// checkAlerts can't tell a wrong name from an alert that is always quiet: neither has a series.
func (c *ruleCheck) checkAlerts(past alertsPast) {
	var options struct{ Alerts []string }
	_ = json.Unmarshal(c.spec.Options, &options) // the rule was built from them
	known := c.listValues("alertname", probe.Selector{Metric: "ALERTS"})
	if len(known) == 0 {
		c.report(newFinding(LevelWarning, "alerts", "alerts", "there was no series of ALERTS in 30 days, so the rule may never see an alert").
			withHint("check that this Prometheus evaluates your alerting rules, or stores their ALERTS"))
		return
	}
	for _, name := range options.Alerts {
		switch text, isIgnored := past.DescribePast(name); {
		case isIgnored:
			c.report(newFinding(LevelWarning, "alerts", "alerts", "%q %s", name, text).withHint("name alerts that are quiet without a deployment"))
		case text != "" || slices.Contains(known, name):
			c.report(newFinding(LevelNote, "alerts", "alerts", "%q %s", name, cmp.Or(text, "exists, and was quiet in the last week")))
		default:
			c.reportUnseenAlert(name, known)
		}
	}
}

func (c *ruleCheck) reportUnseenAlert(name string, known []string) {
	f := newFinding(LevelNote, "alerts", "alerts", "%q wasn't active in 30 days, so its name and labels can't be checked", name)
	if meant := findMisspelledWord(name, known); meant != "" {
		f = f.withHint("did you mean %q?", meant)
		f.Level = LevelWarning
	}
	c.report(f)
}
