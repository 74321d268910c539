package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher"
)

// incident is what a postmortem needs, besides a release's times and totals.
type incident struct {
	// waits say why there was no rollback yet, each from its time on.
	waits       []Decision
	conclusions []Decision
	// withheld says what Bakewatch would have done, if the plan was in shadow mode.
	withheld string
	// wasPassWithheld means that it wouldn't have passed under enforce, although no rule was breached at the end.
	wasPassWithheld bool
	// curve is that of the rule which found the symptom.
	curve *rules.Curve
	rule  string
}

// maxRemarks limits each list of an incident. It keeps the first ones.
const maxRemarks = 8

func withRemark(list []Decision, at time.Time, text string) []Decision {
	isKnown := slices.ContainsFunc(list, func(d Decision) bool { return d.Text == text })
	if text == "" || isKnown || len(list) == maxRemarks {
		return list
	}
	return append(list, Decision{at, text})
}

// applyToIncident is called after the entry's evaluations were applied.
func (r *Release) applyToIncident(e watcher.Entry, w *watcher.Watch) {
	if e.NoteTopic != serving.TopicTotals {
		r.Totals = cmp.Or(e.Totals, r.Totals)
	}
	if e.NoteTopic == serving.TopicWorse || e.Kind == watcher.EntryRollbackVerification {
		r.IsWorse = e.IsWorse
	}
	evaluations := e.Evaluations
	if e.Ruling != nil {
		evaluations = e.Ruling.Evaluations
	}
	r.rule = cmp.Or(r.breachedRule, r.rule)
	r.curve = cmp.Or(watcher.CurveOfRule(r.rule, evaluations), r.curve)
	switch {
	case e.Kind == watcher.EntryRulingChanged && r.breachedRule != "":
		r.waits = withRemark(r.waits, e.At, describeWait(*e.Ruling))
		if serving.IsInShadow(w.Plan) {
			r.withheld = describeWithheld(e.Ruling.PowerIfEnforced())
		}
	case e.Kind == watcher.EntryVoted && e.Vote.Reason != "":
		r.conclusions = withRemark(r.conclusions, e.At, describeDecision(e, w))
	case e.Kind == watcher.EntryRollbackDecided && e.Order != nil && e.Order.Reason != "":
		r.conclusions = withRemark(r.conclusions, e.At, describeDecision(e, w))
	case e.Outcome == watcher.OutcomePassed && e.Withheld != "": // it knows the evidence of the whole bake
		r.withheld, r.wasPassWithheld = e.Withheld, r.breachedRule == ""
		r.Symptom = cmp.Or(r.Symptom, strings.TrimSpace(phrase.Replace(e.Text, r.withheld, "")))
	}
}

func describeWait(r authority.Ruling) string {
	if limit, isLimited := r.BindingLimit(); isLimited {
		return limit.Reason
	}
	if r.Power == rules.PowerAsk || r.Power == rules.PowerVeto {
		return "The plan lets people decide."
	}
	return ""
}

func describeWithheld(power rules.Power) string {
	return serving.WithheldText + serving.DescribeWithheld(power, "") + "."
}

// applyLaterNote takes those that may come after the release's watch.
func (l *LaneHistory) applyLaterNote(e watcher.Entry) {
	watch := cmp.Or(e.NotedEndedWatchSeq, e.WatchSeq)
	r := cmp.Or(findByWatchSeq(l.Releases, watch), l.findReopenedAs(watch))
	switch {
	case r == nil:
	case e.NoteTopic == serving.TopicTotals:
		r.Totals = e.Totals
		r.correctDegradedTime()
	case e.NoteTopic == watcher.NoteTopicFalseAlarm, e.NoteTopic == watcher.NoteTopicAccepted && e.Order != nil:
		r.conclusions = withRemark(r.conclusions, e.At, e.Text)
	}
}

func (i *incident) estimateBytes() (size int) {
	const ofCurve, ofRemark = 2000, 64
	if i.curve != nil {
		size += ofCurve
	}
	for _, d := range slices.Concat(i.waits, i.conclusions) {
		size += ofRemark + len(d.Text)
	}
	return size
}

// computeImpact returns no figures for a release without trouble.
func (r *Release) computeImpact() []Figure {
	if !r.HadTrouble() {
		return nil
	}
	totals := cmp.Or(r.Totals, &serving.Totals{})
	figures := []Figure{describeCount("Failed requests", totals.Failed, "failed"), describeCount("Slowed requests", totals.Slowed, "took longer than %s")}
	if totals.Refused != nil {
		figures = slices.Insert(figures, 1, describeCount("Refused requests", totals.Refused, "were refused or redirected"))
	}
	return figures
}

func describeCount(name string, c *serving.Count, predicate string) Figure {
	f := newFigure(name, "", "They weren't counted: no rule reads them, the metrics were missing, or an older Bakewatch watched it.")
	switch {
	case c == nil:
		return f
	case !c.HadTrouble() && c.HasGaps:
		f.Basis = "The metrics show no clear rise, but they have gaps."
		return f
	case !c.HadTrouble():
		f.Value, f.Unit, f.Text, f.Basis = new(0.0), "count", "No clear rise", "The service as a whole had about as many as usual."
		return f
	}
	predicate = strings.Replace(predicate, "%s", guard.FormatEdge(c.Edge), 1)
	f.Value, f.Unit, f.Text = new(c.Bad), "count", formatWhole(c.Bad)
	if c.IsLowerBound() {
		f.Text = "At least " + f.Text
	}
	f.Basis = fmt.Sprintf("%s of %s %s", formatWhole(c.Bad), formatWhole(c.Requests), predicate)
	if more, isKnown := c.BeyondUsual(); isKnown {
		f.Basis += fmt.Sprintf(", %s more than usual (%s).", formatWhole(more), formatShare(*c.Usual))
	} else {
		f.Basis += ". What is usual isn't known."
	}
	f.Basis = strings.Join(append([]string{f.Basis}, describeLimitsOfCount(c)...), " ")
	return f
}

func describeLimitsOfCount(c *serving.Count) (sentences []string) {
	if c.Peak > 0 {
		sentences = append(sentences, "In the worst minute: "+formatShare(c.Peak)+".")
	}
	if c.Unserved > 0 {
		sentences = append(sentences, "For "+FormatDuration(time.Duration(c.Unserved))+", no instance was up to count them.")
		if lost, isKnown := c.EstimateLost(); isKnown {
			sentences = append(sentences, "At the same rate, about "+formatWhole(lost)+" more got no answer.")
		}
	} else if c.HasGaps {
		sentences = append(sentences, "The metrics have gaps in that time.")
	}
	if c.IsOpen {
		sentences = append(sentences, "The end wasn't seen.")
	}
	return sentences
}

// formatWhole keeps all digits, so that people can compare it with their own query.
func formatWhole(count float64) string {
	digits := fmt.Sprintf("%.0f", math.Round(count))
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

func formatShare(share float64) string { return quantity.Format(share, quantity.UnitRatio) }

// listIncidentSections returns none for a release without trouble.
func (r *Release) listIncidentSections(zone *time.Location) []Section {
	if !r.HadTrouble() {
		return nil
	}
	toItems := func(remarks []Decision) (items []Item) {
		for _, d := range remarks {
			items = append(items, Item{Name: d.At.In(zone).Format(stepTimeLayout), Text: d.Text})
		}
		return items
	}
	return withoutEmptyParts([]Section{
		{"Timeline", r.listTimeline(zone)}, {"Why it waited", toItems(r.waits)}, {"What people concluded", toItems(r.conclusions)},
	})
}
