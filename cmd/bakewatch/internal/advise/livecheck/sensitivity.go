package livecheck

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// countedEvents has PromQL for what a rule counts in one historyStep. It uses increase(), which is inexact but much
// cheaper than the rule's own queries.
type countedEvents struct {
	key                 string
	partExpr, totalExpr string
	totalNoun           string // "requests"; empty: the total is in pod-seconds
	symptom             string // "failing"
}

func increaseExpr(s probe.Selector) string {
	return fmt.Sprintf("sum(increase(%s[%s]))", s, rules.Duration(historyStep))
}

func countedShare(key string, part, total probe.Selector) countedEvents {
	words := map[string][2]string{"errors": {"requests", "failing"}, "uses": {"sessions", "using it"}, "complaints": {"sessions", "complaining"}}[key]
	return countedEvents{key: key, partExpr: increaseExpr(part), totalExpr: increaseExpr(total), totalNoun: words[0], symptom: words[1]}
}

func countedRestarts(s probe.Selector) countedEvents {
	return countedEvents{key: "restarts", partExpr: increaseExpr(s), totalExpr: fmt.Sprintf("count(%s) * %v", s, historyStep.Seconds())}
}

func countedSlowRequests(h histogram, edge float64, edgeText string) countedEvents {
	e := countedEvents{key: "histogram", totalExpr: increaseExpr(h.totalSeries()), totalNoun: "requests", symptom: "slower than " + edgeText}
	if h.isNative {
		all := e.totalExpr
		e.totalExpr = "histogram_count(" + all + ")"
		e.partExpr = fmt.Sprintf("%s * (1 - histogram_fraction(-Inf, %v, %s))", e.totalExpr, edge, all)
		return e
	}
	var patterns []string
	for _, spelling := range h.spellings[edge] {
		patterns = append(patterns, regexp.QuoteMeta(spelling))
	}
	e.partExpr = e.totalExpr + " - " + increaseExpr(h.buckets().With(probe.NewMatcher(labels.MatchRegexp, model.BucketLabel, strings.Join(patterns, "|"))))
	return e
}

const shortHistory = 2 * time.Hour

// historySpanFor limits a query to about 12 million samples, at a scrape every 15s.
func historySpanFor(series float64) time.Duration {
	if series > maxSeriesPerRule/10 {
		return shortHistory
	}
	return day
}

// checkSensitivity says which regression the rule can see. Little traffic is a fact, not a mistake.
func (c *ruleCheck) checkSensitivity(events countedEvents, series float64) {
	if c.hasError() {
		return // the rule sees nothing until that is fixed
	}
	if c.skipsNotes {
		c.checkUsualShareLightly(events, series)
		return
	}
	note := func(format string, args ...any) Finding {
		return newFinding(LevelNote, "sensitivity", "kind", format, args...)
	}
	history := c.readHistory(events, historySpanFor(series))
	sum, steps := eprocess.Sum(history), len(slices.DeleteFunc(slices.Clone(history), func(row eprocess.Counts) bool { return !row.IsKnown() }))
	if steps == 0 || sum.Total == 0 {
		c.report(note("the service is idle or new, so it is unknown which regressions the rule can see"))
		return
	}
	perSecond := sum.Total / float64(steps) / historyStep.Seconds()
	traffic := fmt.Sprintf("at %s %s/s", quantity.FormatNumber(perSecond), events.totalNoun)
	if events.totalNoun == "" {
		traffic = "with " + quantity.FormatCountWithNoun(math.Round(perSecond), "pods")
	}
	c.checkUsualShare(events, history)
	if unreached, exists := c.findUnreachedMinimum(events, perSecond); exists {
		c.report(unreached)
		return
	}
	test, isTest := c.rule.(*compare.Rule)
	if !isTest {
		c.report(note("%s, %s", traffic, c.describePlainLimit(events, perSecond)))
		return
	}
	switch s, isKnown := test.EstimateSensitivity(history, historyStep, c.countTests()); {
	case !c.spec.RequiredImprovement.IsZero():
		c.report(note("%s, the rule looks for an improvement of %s. How well is not estimated", traffic, c.spec.RequiredImprovement))
	case !isKnown:
		c.report(note("%s, there is too little history to tell which regressions the rule can see", traffic))
	case !s.CanSeeRegression:
		c.report(note("%s, the rule can prove no regression within the bake of %s", traffic, c.plan.BakeDuration).withHint("set a longer bake").
			withGist("Rule %q can prove no regression", c.spec.Name))
	case events.totalNoun == "":
		restarts := math.Round(s.VisibleShare * perSecond * time.Duration(c.plan.BakeDuration).Seconds())
		c.report(note("%s, the rule sees %s in %s, not fewer", traffic, quantity.FormatCountWithNoun(restarts, "restarts"), c.plan.BakeDuration))
	default:
		bound := "less"
		if s.VisibleShare < s.UsualShare {
			bound = "more"
		}
		c.report(note("%s and within %s, the rule sees %s %s, not %s. Usual: %s", traffic, c.plan.BakeDuration,
			formatShare(s.VisibleShare, events.totalNoun), events.symptom, bound, quantity.Format(s.UsualShare, quantity.UnitRatio)))
	}
}

func (c *ruleCheck) readHistory(events countedEvents, span time.Duration) (history []eprocess.Counts) {
	parts := c.queryHistory(span, events.partExpr)
	totals := c.queryHistory(span, events.totalExpr)
	for i, total := range totals {
		row := eprocess.Counts{Total: math.Round(total)}
		if i > 0 && math.IsNaN(totals[i-1]) {
			row = eprocess.MissingCounts // the series began somewhere in this step
		} else if parts[i] > 0 {
			row.Bad = min(math.Round(parts[i]), row.Total)
		}
		history = append(history, row)
	}
	return history
}

// countTests returns how many rules share the plan's false alarms.
func (c *ruleCheck) countTests() (tests int) {
	for _, spec := range c.plan.Rules {
		if spec.EvaluationMethod == "" {
			tests++
		}
	}
	return max(1, tests)
}

// formatShare returns "1 in 4 requests".
func formatShare(share float64, nouns string) string {
	if share > 0.5 {
		return quantity.Format(math.Ceil(share*20)/20, quantity.UnitRatio) + " of " + nouns
	}
	return fmt.Sprintf("1 in %s %s", quantity.FormatNumber(roundToTwoDigits(1/share)), nouns)
}
