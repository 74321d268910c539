package livecheck

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
)

// scrapeTolerance allows for scrapes that are slow or uneven.
const scrapeTolerance = 2 * time.Second

// checkScrapes compares how often samples arrive with interval, and how late with settle.
func (c *ruleCheck) checkScrapes(s probe.Selector) {
	askedAt := c.at
	if !c.isLookingAtPast {
		askedAt = c.now().Truncate(time.Millisecond) // samples have arrived since the check began
	}
	newest := c.queryAt(askedAt, "topk(1, timestamp(%s))", s)
	if len(newest) == 0 {
		return
	}
	scrapeInterval, isKnown := c.measureScrapeInterval(s.Metric, newest[0])
	if !isKnown {
		return
	}
	c.scrapeInterval = scrapeInterval
	if interval := c.plan.EvaluationInterval; scrapeInterval > time.Duration(interval)*5/4 {
		c.report(newFinding(LevelWarning, "scrape-interval", "interval", "the service is scraped every %s, but interval is %s, so some evaluations count nothing", rules.Duration(scrapeInterval), interval).
			withHint("set interval = %q, or scrape more often", rules.Duration(scrapeInterval)))
	}
	// The next sample is overdue by this much. Its whole delay may be up to one scrape longer.
	overdue := askedAt.Sub(timeOfSeconds(newest[0].Value)) - scrapeInterval
	if settle := c.plan.IngestionDelay; !c.isLookingAtPast && overdue > time.Duration(settle)+scrapeTolerance {
		c.report(newFinding(LevelWarning, "late-samples", "prometheus."+c.prometheusName+".settle",
			"samples of %s arrive at least %s late, but settle is %s, so evaluations miss them", c.plan.Service, rules.Duration(overdue.Truncate(time.Second)), settle).
			withHint("set settle = %q", rules.Duration((overdue+scrapeInterval).Truncate(10*time.Second)+10*time.Second)))
	}
}

// measureScrapeInterval steps back through the last samples of one series. It takes the shortest gap, because a scrape may have failed.
func (c *ruleCheck) measureScrapeInterval(metric string, newest rules.Sample) (interval time.Duration, isKnown bool) {
	series := probe.Selector{Metric: metric}
	for _, name := range labelNamesOf([]rules.Sample{newest}) {
		series = series.With(probe.Equals(name, newest.Labels[name]))
	}
	var gaps []time.Duration
	for at := timeOfSeconds(newest.Value); len(gaps) < 3; {
		earlier := c.queryAt(at.Add(-time.Millisecond), "max(timestamp(%s))", series)
		if len(earlier) == 0 {
			break
		}
		before := timeOfSeconds(earlier[0].Value)
		gaps, at = append(gaps, at.Sub(before).Round(time.Second)), before
	}
	if len(gaps) == 0 {
		return 0, false
	}
	return slices.Min(gaps), true
}

func timeOfSeconds(seconds float64) time.Time {
	return time.UnixMilli(int64(math.Round(seconds * 1000)))
}
