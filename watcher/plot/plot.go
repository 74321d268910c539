// Package plot draws what the rules of a watch have measured. It is pure.
//
// Thick ink is the new version, thin grey what it is compared with, dotted the limit. Ink is the past and blank is what is left.
// Labels stand at the end of the lines, so there is no legend. Two or three faint lines give the scale.
package plot

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/percentile"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher"
)

// Plot is one rule of a watch, ready to be drawn.
type Plot struct {
	// Title is such as "Failed requests", or the rule's own name.
	Title string
	// ValueText and LimitText are such as "4.1%" and "limit 1%". They may be empty.
	ValueText, LimitText string

	axis                         timeAxis
	curve                        rules.Curve
	version, target, controlName string
	ruleName                     string
	controls                     *control.Runs // a slice would keep callers from comparing Plots
	requiredEValue               float64
	isPersonAsked                bool
}

var titlesByKind = map[string]string{
	"adoption": "Adoption", "blackbox": "Failing probes", "callers": "Callers that are worse", "check": "Check", "crash": "Restarts", "error-rate": "Failed requests", "feedback": "Feedback", "latency": "Slow requests",
	"query": "Query", "saturation": "Capacity used", "security-scan": "Security findings", "traffic": "Share of traffic", "up": "Instances up",
	rules.KindInstances: "Instances up", rules.KindPods: "Pods ready", rules.KindWork: "Requests", rules.KindResources: "CPU and memory", rules.KindAlerts: "New alerts",
}

// OfWatch returns a plot for each of the watch's evaluations. They share one time axis, in the location of now.
func OfWatch(w watcher.WatchView, now time.Time) []Plot {
	axis, plots := newTimeAxis(w, now), make([]Plot, len(w.Evaluations))
	for i, e := range w.Evaluations {
		p := Plot{
			Title: TitleOf(e), axis: axis, curve: rules.Curve{Unit: e.Unit, Limit: e.Limit, IsLimitMinimum: e.IsLimitMinimum},
			version: shortenVersion(w.Version), target: shortenVersion(w.RollbackTarget), requiredEValue: findRequiredEValue(w, e), isPersonAsked: w.Question != nil,
			ruleName: e.RuleName,
		}
		if kindOfRule(w, e.RuleName) == rules.KindInstances && w.Plan != nil && w.Plan.SeriesSelection.PodLabel != "" { // it counts the old ones too
			p.version = "all pods"
		}
		if len(w.Controls) > 0 {
			p.controls = new(w.Controls)
		}
		if e.Curve != nil {
			p.curve = *e.Curve
		}
		if p.curve.Limit != nil && math.IsNaN(*p.curve.Limit) {
			p.curve.Limit = nil
		}
		p.controlName = nameControl(w, p.curve.ControlKind)
		p.curve.IsLimitMinimum = p.curve.IsLimitMinimum || kindOfRule(w, e.RuleName) == "adoption" // a test, whose limit is a goal
		if p.curve.Title != "" {
			p.ValueText = p.format(p.curve.LastValue)
		} else if value := e.ShownValue(); value != nil && !math.IsNaN(*value) {
			p.ValueText = quantity.Format(*value, quantity.Unit(e.Unit))
		}
		if limit := p.curve.Limit; limit != nil {
			p.LimitText = p.nameLimit() + " " + p.format(*limit)
		}
		plots[i] = p
	}
	return plots
}

// OfLook returns the plot of a later look's first finding, in UTC.
func OfLook(look watcher.LookReport) Plot {
	curve := *cmp.Or(look.Curve, &rules.Curve{})
	p := Plot{Title: curve.Title, curve: curve, version: shortenVersion(look.Offer.From), controlName: string(curve.ControlKind)}
	p.axis = timeAxis{start: look.Offer.DeployedAt.UTC(), deployedAt: look.Offer.DeployedAt, end: look.Until}
	p.ValueText = p.format(curve.LastValue)
	return p
}

// TitleOf says what an evaluation's curve shows. If that is the sum although the reason is about a part, as in older journals, it says so.
func TitleOf(e rules.Evaluation) string {
	curve, title := cmp.Or(e.Curve, &rules.Curve{Unit: e.Unit}), cmp.Or(titlesByKind[e.RuleName], e.RuleName)
	if e.RuleName == "latency" && curve.Unit == string(quantity.UnitSeconds) {
		title = percentile.MeanTitle
	}
	if e.RuleName == rules.KindResources && curve.Unit == string(quantity.UnitRatio) { // from an older journal
		title += ", as a share of what is allowed"
	}
	if e.Breakdown != nil && slices.ContainsFunc(e.Breakdown.Parts, func(p rules.Part) bool { return p.IsWorse }) {
		title += ", all together"
	}
	return cmp.Or(curve.Title, title)
}

// HasCurve reports whether the rule has measured anything.
func (p Plot) HasCurve() bool { return len(p.valueLine()) > 0 }

// Description says in words what the plot shows.
func (p Plot) Description() string {
	if !p.HasCurve() {
		return p.Title + ": no data"
	}
	parts := []string{p.Title + ": " + p.format(p.curve.LastValue) + " with " + p.versionAt(p.valueLine().last().x)}
	if compared, name := p.comparedLine(); len(compared) > 0 {
		parts = append(parts, name+" "+p.format(compared.last().y))
	}
	if p.LimitText != "" {
		parts = append(parts, p.LimitText)
	}
	for _, s := range p.controlSpans() {
		parts = append(parts, p.nameSpan(s))
	}
	return strings.Join(parts, ", ")
}

func (p Plot) format(value float64) string {
	if isInfinite(value) {
		value = math.Copysign(math.MaxFloat64, value)
	}
	return quantity.Format(value, quantity.Unit(p.curve.Unit))
}

func isInfinite(value float64) bool { return math.Abs(value) >= float64(rules.CurveInfinity)/2 }

func (p Plot) isAfterRollback(x float64) bool {
	return !p.curve.TargetFrom.IsZero() && x > p.axis.x(p.curve.TargetFrom)
}

func (p Plot) versionAt(x float64) string {
	if p.isAfterRollback(x) {
		return p.target
	}
	return p.version
}

func kindOfRule(w watcher.WatchView, name string) string {
	if w.Plan != nil {
		if i := slices.IndexFunc(w.Plan.Rules, func(r rules.RuleSpec) bool { return r.Name == name }); i >= 0 {
			return w.Plan.Rules[i].Kind
		}
	}
	return name
}

func nameControl(w watcher.WatchView, kind rules.ControlGroupKind) string {
	switch {
	case kind == rules.ControlPreviousVersion && w.Deployment != nil && w.Deployment.PreviousVersion != "":
		return shortenVersion(w.Deployment.PreviousVersion)
	case kind == rules.ControlToggleOff:
		return "toggle off"
	}
	return strings.ReplaceAll(string(kind), "-", " ")
}

// shortenVersion keeps the start of a commit or digest, as git does, and both ends of any other long version.
func shortenVersion(version string) string {
	const maxLength, hashLength = 12, 7
	if hash := version[strings.LastIndex(version, ":")+1:]; len(hash) >= 32 && strings.Trim(hash, "0123456789abcdef") == "" {
		return hash[:hashLength]
	}
	return shortenInTheMiddle(version, maxLength)
}

func shortenInTheMiddle(text string, maxLength int) string {
	letters := []rune(text)
	if len(letters) <= maxLength {
		return text
	}
	return string(letters[:maxLength/2]) + "…" + string(letters[len(letters)-maxLength/2+1:])
}

func (p Plot) nameLimit() string {
	if p.curve.IsLimitMinimum {
		return "at least"
	}
	return "limit"
}
