package backtest

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher/plot"
)

// maxFollowedSpan bounds the queries for a plot that needs all rules to run again. It is as much as twelve usual bakes.
const maxFollowedSpan = 6 * time.Hour

// PlotTroubles sets Plot in each result that was blamed, if there is anything to show. It comes after MeasureSpared.
func PlotTroubles(ctx context.Context, c Config, results []Result) error {
	for i := range results {
		if r := &results[i]; !r.NotifiedAt.IsZero() {
			p, err := c.plotTrouble(ctx, c.findTrouble(results, i))
			if err = cmp.Or(context.Cause(ctx), err); err != nil {
				return err
			}
			if p.HasCurve() {
				r.Plot = &p
			}
		}
	}
	return nil
}

// plotTrouble shows what the reason speaks of. The whole service also shows the time before and after, at a far lower cost.
func (c Config) plotTrouble(ctx context.Context, t trouble) (plot.Past, error) {
	p := plot.Past{Period: t.shownPeriod(c.Period.To), DeployedAt: t.DeployedAt, ActedAt: t.actedAt()}
	if t.endedBy != "" {
		p.EndedAt, p.EndText = t.end, t.endedBy
	}
	if t.Spared != nil {
		p.Shaded = rules.TimeRange{From: t.Spared.From, To: t.Spared.To}
	}
	curve := t.blamingEvaluation.Curve
	if curve == nil || isOfWholeService(*curve, t.blamingRule) {
		p.Title, p.Curve = c.measureService(ctx, t)
	}
	if p.HasCurve() || curve == nil {
		return p, nil
	}
	if cut := t.DeployedAt.Add(maxFollowedSpan); t.end.After(cut) {
		t.end, t.endedBy = cut, ""
		p.EndedAt, p.EndText = cut, "still live ›"
		p.Period = t.shownPeriod(c.Period.To)
	}
	followed, err := c.followRule(ctx, t)
	p.Title, p.Curve = plot.TitleOf(t.blamingEvaluation), followed
	return p, err
}

func isOfWholeService(curve rules.Curve, rule rules.RuleSpec) bool {
	_, isOfRoute := phrase.CutRoute(curve.Title)
	isLatencyOfAll := rule.Kind == "latency" && !isOfRoute
	return curve.Title == "" || curve.Title == picture.RequestsTitle || isLatencyOfAll
}

// measureService returns no points unless the blaming rule is about errors or durations.
func (c Config) measureService(ctx context.Context, t trouble) (title string, curve rules.Curve) {
	title, measure, unit := "Failed requests of the whole service", picture.Errors, quantity.UnitRatio
	switch t.blamingRule.Kind {
	case "error-rate":
	case "latency":
		title, measure, unit = "Mean duration in the whole service", picture.MeanDuration, quantity.UnitSeconds
	default:
		return "", curve
	}
	source := t.findSource(measure)
	if source == nil {
		return "", curve
	}
	series := c.readMinutes(ctx, t, source)
	curve = series.Curve(t.shownPeriod(c.Period.To))
	curve.Unit = string(unit)
	if usual := series.Between(t.DeployedAt.Add(-usualSpan), t.DeployedAt); usual.Count > 0 {
		curve.UsualLevel = new(usual.Level())
	}
	return title, curve
}

// followRule measures the blaming curve again, in a replay in which nothing is rolled back.
func (c Config) followRule(ctx context.Context, t trouble) (rules.Curve, error) {
	curve := *t.blamingEvaluation.Curve
	f, err := c.newFollowUp(ctx, t.Result, []Deployment{t.deployment})
	if err != nil {
		return curve, err
	}
	step := max(time.Duration(t.plan.EvaluationInterval), t.end.Sub(t.DeployedAt)/rules.MaxCurvePoints)
	var points []rules.CurvePoint
	for now := t.DeployedAt; now.Before(t.end); {
		now = earliest(t.end, now.Add(step))
		if err := f.advanceTo(ctx, now); err != nil {
			return curve, err
		}
		none := float32(math.NaN())
		point := rules.CurvePoint{Seconds: float32(now.Sub(t.DeployedAt).Seconds()), Value: none, ControlLevel: none, EValue: none}
		for _, e := range f.daemon.Evaluations(t.deployment.Event.LaneID()) {
			if value := findValueOfCurve(e, curve); e.RuleName == t.blamingRule.Name && value != nil {
				point.Value = float32(max(-float64(rules.CurveInfinity), min(*value, float64(rules.CurveInfinity))))
			}
		}
		points = append(points, point)
	}
	curve.From, curve.Points = t.DeployedAt, rules.PackCurvePoints(points)
	return curve, nil
}

// findValueOfCurve returns nil if the evaluation has measured something else.
func findValueOfCurve(e rules.Evaluation, curve rules.Curve) *float64 {
	if i := slices.IndexFunc(e.Figures, func(f rules.Figure) bool { return f.Title == curve.Title }); i >= 0 {
		return &e.Figures[i].Value
	}
	if curve.Title == "" && e.Unit == curve.Unit {
		return e.ShownValue()
	}
	return nil
}
