package latency

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/internal/shift"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// newDistribution returns nil for a threshold, and for a rule that compares with nothing.
func (o *Options) newDistribution(c compare.Config, limit float64) *compare.Distribution {
	s, perSecond := c.Settings, o.HistogramUnitsPerSecond()
	if s.EvaluationMethod != "" || s.ControlGroups != nil && len(s.ControlGroups) == 0 {
		return nil
	}
	source := shift.Source{
		UnitsPerSecond: perSecond, Quantile: o.Quantile, Factor: cmp.Or(s.RegressionMargin.Factor, rules.DefaultRegressionMargin.Factor),
	}
	return &compare.Distribution{Source: source, FixedCutoff: limit, Pin: func(c *compare.Config, edge float64) {
		reader := edgeReader{edge: edge, limit: limit, isPlanCutoff: c.LearnedCutoff.Quantile == 0}
		c.Observe, c.SymptomVerb, c.LearnedCutoff.DescribeSymptom = reader.read, "take longer than "+guard.FormatEdge(edge), nil
	}}
}

func formatTime(seconds float64) string { return quantity.Format(seconds, quantity.UnitSeconds) }

// edgeReader counts the requests above one edge, which the history has.
type edgeReader struct {
	edge, limit  float64
	isPlanCutoff bool
}

func (r edgeReader) read(c *picture.Counts, _ float64) (threshold.Observation, error) {
	o, err := countSlow(c.Durations.Buckets, r.edge)
	switch {
	case errors.Is(err, errNoCommonBucket):
		err = rules.NewQueryError(rules.QueryWrongMetric, "can't compare the slowest requests: the buckets have changed, and none ends at %s or above", formatTime(r.edge))
	case o.Note != "":
		o.IsLowerBound, o.Note = true, fmt.Sprintf("The buckets have changed, so Bakewatch can't compare at %s, and more requests may be that slow. %s", formatTime(r.edge), o.Note)
	case r.isPlanCutoff && !picture.IsSameEdge(r.edge, r.limit):
		o.Note = fmt.Sprintf("%s is the first bucket edge above the limit of %s.", formatTime(r.edge), formatTime(r.limit))
	}
	return o, err
}
