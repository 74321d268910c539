package livecheck

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// The keys of all kinds of rules, by what they hold. A rule has an expression, or one key of the first three lists.
var (
	totalCounterKeys = []string{"requests", "per", "restarts"}
	gaugeKeys        = []string{"targets", "findings"}
	histogramKeys    = []string{"histogram"}
	partCounterKeys  = []string{"errors", "uses", "complaints"}
	expressionKeys   = []string{"expr", "rating"}
)

// maxSeriesPerRule is where a rule's queries take about a second. Beyond it, checks that read the past are left out.
const maxSeriesPerRule = 20_000

// ruleCheck checks one rule in one environment.
type ruleCheck struct {
	*prober
	now        func() time.Time
	plan       rules.Plan
	spec       rules.RuleSpec
	rule       rules.Rule
	selection  rules.SeriesSelection
	options    map[string]any
	presets    []configs.Preset
	skipsNotes bool

	// placeholderValues has what the plan knows. exampleValues adds what an event could name, such as a live version.
	placeholderValues, exampleValues map[string]string
	// isLookingAtPast means that the series have ended, and that queries are about their last minutes.
	isLookingAtPast bool
	scrapeInterval  time.Duration // 0: unknown
	// triedKey is blamed if a query of the rule fails; empty: its series weren't checked, so nothing is.
	triedKey string
	cost     cost
	findings []Finding
}

func (c *Checker) newRuleCheck(ctx context.Context, plan rules.Plan, spec rules.RuleSpec, environment string) (*ruleCheck, error) {
	d := rules.Deployment{Service: plan.Service, Environment: environment}
	check := &ruleCheck{
		prober: c.newProber(ctx, plan.PrometheusName), now: c.Now, plan: plan, spec: spec, presets: c.Presets, skipsNotes: c.SkipsNotes,
		placeholderValues: d.PlaceholderValues(), exampleValues: maps.Clone(d.PlaceholderValues()),
	}
	if err := json.Unmarshal(spec.Options, &check.options); err != nil {
		return nil, err
	}
	if spec.PlanSeriesSelectionUse != rules.IgnorePlanSeriesSelection && check.option("findings") == "" { // scans ignore [select]
		check.selection = plan.SeriesSelection
	}
	var err error
	check.rule, err = probe.BuildRule(plan, spec)
	return check, err
}

// run stops at a mistake from which others would only follow.
func (c *ruleCheck) run() {
	if c.spec.Origin == rules.OriginExceptions {
		c.checkExceptionsRule()
		return
	}
	if c.spec.Kind == rules.KindInstances {
		c.checkInstances()
		return
	}
	if c.spec.Kind == guard.KindBlackbox {
		c.checkBlackbox()
		return
	}
	if c.spec.IsSideRule() {
		c.checkSideRule()
		return
	}
	if c.spec.ReadsReports() || c.spec.Kind == rules.KindPods || c.spec.Origin == rules.OriginShape || c.isCheckedByOtherRule() {
		return
	}
	if key := c.findKey(expressionKeys); key != "" {
		c.checkExpression(key)
		return
	}
	key := c.findKey(slices.Concat(totalCounterKeys, gaugeKeys, histogramKeys))
	total := c.selectorOf(key)
	var h histogram
	var isFound bool
	if slices.Contains(histogramKeys, key) {
		h, isFound = c.findHistogram(key, total)
		total = h.totalSeries()
	} else {
		isFound = c.findSeries(key, total)
	}
	if !isFound {
		return
	}
	series := c.countSeries(total) * float64(max(1, len(h.edges)))
	if series > maxSeriesPerRule {
		c.report(newFinding(LevelWarning, "cost", key, "%s has %s series, which every evaluation reads, so the rule was not checked further", total, quantity.FormatNumber(series)).
			withHint("select fewer, or a metric with fewer labels"))
		return
	}
	c.checkSelectsOneService(key, total)
	c.checkExclusions(total)
	c.checkScrapes(total)
	if slices.Contains(totalCounterKeys, key) && !c.checkIsCounter(key, total) {
		return
	}
	c.checkVersions(key, total)
	if key == "requests" && !c.skipsNotes {
		c.checkProbes(key, total)
	}
	if c.checkEvents(key, total, h, series); !c.hasError() {
		c.tryRule(key, series)
	}
}

// checkEvents checks what the rule counts among the total, and which regressions it can see in that.
func (c *ruleCheck) checkEvents(key string, total probe.Selector, h histogram, series float64) {
	switch partKey := c.findKey(partCounterKeys); {
	case slices.Contains(histogramKeys, key):
		h.Selector = h.With(c.probeMatchers(key, h.totalSeries())...)
		if slow, isCountable := c.checkBuckets(key, h, series); isCountable {
			c.checkSensitivity(slow, series)
		}
	case partKey != "":
		if part := c.selectorOf(partKey); c.checkPart(partKey, part, key, total) {
			c.checkSensitivity(countedShare(partKey, part.With(c.probeMatchers(partKey, part)...), total.With(c.probeMatchers(key, total)...)), series)
		}
	case key == "restarts":
		c.checkSensitivity(countedRestarts(total), series)
	}
}

// newSurvey gives the advice that init would give.
func (c *ruleCheck) newSurvey() survey.Survey {
	return survey.Survey{QueryInstant: c.server.QueryInstant, PrometheusName: c.prometheusName, Now: c.at, Presets: c.presets}
}

func (c *ruleCheck) option(key string) string {
	text, _ := c.options[key].(string)
	return text
}

// findKey returns the first of the keys that the rule sets, or "".
func (c *ruleCheck) findKey(keys []string) string {
	if i := slices.IndexFunc(keys, func(key string) bool { return c.option(key) != "" }); i >= 0 {
		return keys[i]
	}
	return ""
}

// selectorOf returns the series of all versions that a key selects. The matchers of [select] come first.
func (c *ruleCheck) selectorOf(key string) probe.Selector {
	own, err := promql.ParseSelector(c.option(key))
	if err != nil {
		c.err = err
		return probe.Selector{}
	}
	shared := probe.Selector{Metric: own.MetricName(), Matchers: bindLabelValues("select.match", c.selection.LabelMatchers, c.placeholderValues)}
	if pods := c.matchOwnPods(); pods != "" {
		shared = shared.With(probe.Matcher{Matcher: labels.MustNewMatcher(labels.MatchRegexp, c.selection.PodLabel, pods), Key: "select.pods"})
	}
	shared = shared.Keep(func(m probe.Matcher) bool { return !own.OverridesDefaultMatcherFor(m.Name) })
	return shared.With(bindMatchers(key, own.Matchers(), c.placeholderValues)...)
}

// report drops the finding if an answer is missing, because it may only follow from that.
func (c *ruleCheck) report(f Finding) {
	if c.err != nil {
		return
	}
	if !strings.HasPrefix(f.Key, "select.") && f.Key != "interval" && !f.isAboutDaemonFile() {
		f.RuleName = c.spec.Name
	}
	if environment := c.placeholderValues["environment"]; environment != "" && !f.isAboutDaemonFile() {
		f.Message = "in " + environment + ", " + f.Message
		if f.Gist != "" {
			f.Gist += " (" + environment + ")"
		}
	}
	c.findings = append(c.findings, f)
}

func (c *ruleCheck) hasError() bool {
	return slices.ContainsFunc(c.findings, func(f Finding) bool { return f.Level == LevelError })
}

// overridesLabel reports whether the key's selector decides about the label, so that [select] adds nothing for it.
func (c *ruleCheck) overridesLabel(key, label string) bool {
	own, err := promql.ParseSelector(c.option(key))
	return err == nil && own.OverridesDefaultMatcherFor(label)
}
