package livecheck

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// shareLimit returns the highest share of bad events that the rule allows.
func (c *ruleCheck) shareLimit(events countedEvents) (limit float64, isSet bool) {
	var options struct {
		Max      quantity.Quantity `json:"max"`
		Quantile float64           `json:"quantile"`
	}
	if err := json.Unmarshal(c.spec.Options, &options); err != nil || options.Max.IsZero() || events.totalNoun == "" {
		return 0, false
	}
	if slices.Contains(histogramKeys, events.key) {
		return 1 - options.Quantile, true
	}
	return options.Max.Value(), true
}

// minEventsForUsualShare keeps the few requests of an idle service from looking like a habit.
const minEventsForUsualShare = 1000

// minStepsForUsualShare keeps one bad release from looking like a habit in a Prometheus that has just started.
const minStepsForUsualShare = int(30 * time.Minute / historyStep)

// checkUsualShare warns of a rule that healthy versions would break. It goes by most of the history, so that an outage
// doesn't count.
func (c *ruleCheck) checkUsualShare(events countedEvents, history []eprocess.Counts) {
	if f, isFound := c.findUsualBreach(events, history); isFound {
		c.report(f)
	}
}

// checkUsualShareLightly reads a day only to confirm what the last hours show, or if they are too quiet to show anything.
func (c *ruleCheck) checkUsualShareLightly(events countedEvents, series float64) {
	if _, hasLimit := c.shareLimit(events); !hasLimit && events.key != "errors" {
		return
	}
	recent := c.readHistory(events, shortHistory)
	if _, isFound := c.findUsualBreach(events, recent); isFound || eprocess.Sum(recent).Total < minEventsForUsualShare {
		c.checkUsualShare(events, c.readHistory(events, historySpanFor(series)))
	}
}

func (c *ruleCheck) findUsualBreach(events countedEvents, history []eprocess.Counts) (_ Finding, isFound bool) {
	busy := slices.DeleteFunc(slices.Clone(history), func(row eprocess.Counts) bool { return !row.IsKnown() || row.Total == 0 })
	sum := eprocess.Sum(busy)
	isMostlyAbove := func(share float64) bool {
		above := slices.DeleteFunc(slices.Clone(busy), func(row eprocess.Counts) bool { return row.BadShare() <= share })
		return sum.Total >= minEventsForUsualShare && sum.BadShare() > share && 2*len(above) > len(busy)
	}
	usual := fmt.Sprintf("%s of %s are usually %s", quantity.Format(sum.BadShare(), quantity.UnitRatio), events.totalNoun, events.symptom)
	switch limit, isSet := c.shareLimit(events); {
	case events.key == "errors" && isMostlyAbove(0.5):
		return newFinding(LevelWarning, "errors-selector", events.key, "%s", usual).withHint("check that errors selects only failures"), true
	case isSet && len(busy) >= minStepsForUsualShare && isMostlyAbove(limit):
		return newFinding(LevelWarning, "limit-broken", "max", "%s, but the rule allows %s", usual, quantity.Format(limit, quantity.UnitRatio)).
			withHint("raise max, or remove it to only compare"), true
	}
	return Finding{}, false
}

// findMinRequests is 0 unless the plan writes one.
func (c *ruleCheck) findMinRequests() float64 {
	var options struct {
		MinRequests int `json:"min_requests"`
	}
	_ = json.Unmarshal(c.spec.Options, &options) // the loader has encoded them
	return float64(cmp.Or(c.spec.MaxMinRequests, options.MinRequests))
}

// findUnreachedMinimum is about a min_requests that the plan writes.
func (c *ruleCheck) findUnreachedMinimum(events countedEvents, perSecond float64) (f Finding, exists bool) {
	least, inWindow := c.findMinRequests(), perSecond*time.Duration(c.spec.Window).Seconds()
	f = newFinding(LevelNote, "sensitivity", "min_requests", "the window of %s has %s %s, but min_requests is %s, so even a version that fails them all is neither rolled back nor passed",
		c.spec.Window, quantity.FormatNumber(math.Round(inWindow)), events.totalNoun, quantity.FormatNumber(least))
	return f.withHint("lower min_requests, or set a longer window").withGist("Rule %q never has its min_requests", c.spec.Name), inWindow < least
}

// describePlainLimit says what a rule with judge = "threshold" sees.
func (c *ruleCheck) describePlainLimit(events countedEvents, perSecond float64) string {
	inWindow := perSecond * time.Duration(min(c.spec.Window, c.plan.BakeDuration)).Seconds()
	if traits := c.traits(); inWindow < traits.MinEvents {
		return fmt.Sprintf("the window of %s has %s %s, but the rule needs %s for a verdict", c.spec.Window, quantity.FormatNumber(inWindow), events.totalNoun, quantity.FormatNumber(traits.MinEvents))
	}
	if limit, isSet := c.shareLimit(events); isSet && limit > 0 {
		return fmt.Sprintf("the rule sees more than %s %s in %s, not less", formatShare(limit, events.totalNoun), events.symptom, c.spec.Window)
	}
	return "the rule sees only what breaks its limit within " + c.spec.Window.String()
}

func (c *ruleCheck) traits() rules.EvaluationTraits {
	for _, kind := range kinds.AllRuleKinds() {
		if options, ok := kind.NewDefaultOptions().(rules.RuleOptions); ok && kind.Name == c.spec.Kind && json.Unmarshal(c.spec.Options, options) == nil {
			return options.Traits()
		}
	}
	return rules.EvaluationTraits{}
}
