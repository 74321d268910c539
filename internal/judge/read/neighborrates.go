package read

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// minRateWindow has two samples of a target that is scraped once a minute.
const minRateWindow = 150 * time.Second

// Rates reads other services by their last two samples, so that a range of it shows when trouble began and ended.
type Rates struct {
	Query rules.Query
	asked []askedRate
}

type askedRate struct{ edge, unitsPerSecond float64 }

// Rate has the failed or slow ones, or the seconds, of Count requests a second. Or how many of Count instances are in trouble.
type Rate struct {
	Sum, Count float64
	// Edge is the service's bucket that is nearest to the one that was asked for.
	Edge float64
}

// Add returns false if the source needs another query. With an edge, a histogram counts the requests above it.
func (r *Rates) Add(s *NeighborSource, edge float64) bool {
	sum, count := s.rateExprs(edge)
	index := strconv.Itoa(len(r.asked))
	q := s.newQuery(withLabel(sum, neighborLabel, "sum"+index) + " or " + withLabel(count, neighborLabel, "count"+index))
	switch {
	case r.asked == nil:
		r.Query = q
	case canJoin(r.Query, q):
		r.Query.PromQLTemplate += " or " + q.PromQLTemplate
	default:
		return false
	}
	r.asked = append(r.asked, askedRate{edge, s.UnitsPerSecond})
	return true
}

// Read returns one for each source, in their order.
func (r *Rates) Read(samples []rules.Sample) []Rate {
	parts := map[string][]rules.Sample{}
	for _, s := range samples {
		if s.Value >= 0 && !math.IsInf(s.Value, 1) {
			parts[s.Labels[neighborLabel]] = append(parts[s.Labels[neighborLabel]], s)
		}
	}
	all := make([]Rate, len(r.asked))
	for i, a := range r.asked {
		sums, counts := parts["sum"+strconv.Itoa(i)], parts["count"+strconv.Itoa(i)]
		switch {
		case counts == nil:
		case a.edge > 0:
			all[i] = a.countSlow(sums, counts[0].Value)
		case sums == nil:
			all[i].Count = counts[0].Value
		default:
			all[i] = Rate{Sum: sums[0].Value, Count: counts[0].Value}
		}
	}
	return all
}

func (a askedRate) countSlow(buckets []rules.Sample, count float64) (slow Rate) {
	nearest := math.Inf(1)
	for _, b := range buckets {
		le, err := strconv.ParseFloat(b.Labels["le"], 64)
		edge := le / a.unitsPerSecond
		if distance := math.Abs(edge - a.edge); err == nil && (distance < nearest || distance == nearest && edge < slow.Edge) {
			nearest, slow = distance, Rate{Sum: count, Count: count, Edge: edge}
		}
		if edge == slow.Edge { // it may be there as both "1" and "1.0"
			slow.Sum = max(0, slow.Sum-b.Value)
		}
	}
	return slow
}

// SelectsSameAs reports whether both read the same series, as they do if a selector lacks $service.
func (s *NeighborSource) SelectsSameAs(other *NeighborSource) bool {
	own, _ := s.rateExprs(0)
	others, _ := other.rateExprs(0)
	return s.newQuery(own).PromQLTemplate == other.newQuery(others).PromQLTemplate
}

func (s *NeighborSource) rateExprs(edge float64) (sum, count string) {
	total := s.selectAll(s.Total)
	if s.Measure == picture.InstancesUp {
		return fmt.Sprintf("count(%s == 0 or changes(%s[%s]) >= 2)", total, total.WithMetricName(startTimeMetric), s.rateWindow()), fmt.Sprintf("count(%s)", total)
	}
	if s.Measure == picture.Errors {
		return s.addRates(s.Errors, s.GRPC, s.AtCallers), s.addRates(s.Total, s.besideTotal()...)
	}
	if s.Measure == picture.Rejections {
		successes, _ := s.scope.SeriesOfArm(s.successes, promql.WholeServiceArm(s.service)).Parts()
		count = s.addRates(s.Total)
		return fmt.Sprintf("(%s - (sum(%s) or vector(0)) - (%s or vector(0)))", count, s.lastRate(successes), s.addRates(s.Errors, s.GRPC)), count
	}
	classic := func(suffix string) string { return s.lastRate(total.WithMetricName(total.MetricName() + suffix)) }
	native := fmt.Sprintf("sum(rate(%s[%s]))", total, rules.Duration(evaluationsOfNow*s.interval)) // irate drops these in older servers
	count = fmt.Sprintf("sum(%s) or histogram_count(%s)", classic("_count"), native)
	if edge == 0 {
		return fmt.Sprintf("(sum(%s) or histogram_sum(%s)) / %g", classic("_sum"), native, s.UnitsPerSecond), count
	}
	le := strconv.FormatFloat(edge*s.UnitsPerSecond, 'f', -1, 64)
	quick := fmt.Sprintf("histogram_count(%[1]s) * histogram_fraction(-Inf, %[2]s, %[1]s)", native, le)
	return fmt.Sprintf("sum by (le) (%s) or %s", classic("_bucket"), withLabel(quick, "le", le)), count
}

func (s *NeighborSource) selectAll(text string) *promql.Selector {
	selector, _ := s.scope.SeriesOfArm(s.selectors[text], promql.WholeServiceArm(s.service)).Parts()
	return selector
}

func (s *NeighborSource) rateWindow() rules.Duration {
	return rules.Duration(max(minRateWindow, 3*s.interval))
}

// lastRate leaves out series that have ended. VictoriaMetrics widens the window of irate, but not that of a count.
func (s *NeighborSource) lastRate(counter *promql.Selector) string {
	return fmt.Sprintf("irate(%[1]s[%[2]s]) and %[1]s and count_over_time(%[1]s[%[2]s]) > 1", counter, s.rateWindow())
}

func (s *NeighborSource) addRates(first string, more ...string) string {
	return addUp(func(text string) string { return "sum(" + s.lastRate(s.selectAll(text)) + ")" }, first, more)
}
