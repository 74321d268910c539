package shift

import (
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/internal/picture"
)

// past is what was usual before the deployment.
type past struct {
	whole  route
	routes map[string]*route
	note   string
	rate   float64 // of requests a second, in the last healthy row

	// shareMargins has, for each edge, how far the share above it may rise, as an angle. It is nil if the middle isn't judged.
	shareMargins []float64
	// meanMargin is the logarithm of how many times the mean may rise. It is 0 if the mean isn't judged.
	meanMargin float64
	// spikeMargin is the same for a single row. Only a rise that lasts longer counts below it.
	spikeMargin float64
	// spread is the standard deviation of one request's duration, in means.
	spread float64
}

type route struct {
	mean   float64 // in seconds; 0: unknown
	count  float64 // of the last day
	recent timing  // the last row
	above  []float32
}

// timing is how long some requests took together. The sum is NaN if it is unknown.
type timing struct{ count, sum float64 }

func (t timing) plus(u timing) timing { return timing{t.count + u.count, t.sum + u.sum} }

// mean is 0 if it is unknown.
func (t timing) mean() float64 {
	if t.count > 0 && t.sum >= 0 {
		return t.sum / t.count
	}
	return 0
}

const (
	minPastRequests = 100
	// minRequests make a mean or a share worth comparing.
	minRequests = 30
	// minShareMargin is the angle from 50% to 65%, or from 1% to 6%.
	minShareMargin = 0.15
	rowsPerHour    = 12
)

func (p *past) hasMiddle() bool { return p.shareMargins != nil }

func (p *past) hasMean() bool { return p.meanMargin > 0 }

// angle gives a share of n requests the standard error 1/(2√n), whatever the share is.
func angle(share float64) float64 { return math.Asin(math.Sqrt(min(1, max(0, share)))) }

// fasterEdge returns the index of the last edge that edge i is clearly slower than, or -1. If more requests are above edge i
// than were above that one, some are surely that much slower. More requests above the same edge may only have gone from 49ms to 51ms.
func (s *Survey) fasterEdge(i int) int {
	j := i - 1
	for j >= 0 && s.slowerThan(s.edges[j]) > s.edges[i] && !picture.IsSameEdge(s.slowerThan(s.edges[j]), s.edges[i]) {
		j--
	}
	return j
}

// riseAbove returns the angle by which the share above edge i exceeds the usual, beyond chance.
func (s *Survey) riseAbove(i int, b picture.Buckets) float64 {
	j, total := s.fasterEdge(i), b.Total()
	if j < 0 || total == 0 {
		return 0
	}
	return max(0, angle(b.SurelyAbove(s.edges[i])/total)-angle(float64(s.whole.above[j]))-1/math.Sqrt(total))
}

func (s *Survey) learnBuckets(lastDay []picture.Row) {
	rows := make([]picture.Buckets, day/row)
	var all, last picture.Buckets
	for i, r := range lastDay {
		if r.Mark.IsHealthy() {
			last = r.Durations.Buckets
			rows[len(rows)-len(lastDay)+i] = last
			all.Add(last)
		}
	}
	if all.Total() == 0 || s.edges == nil {
		return
	}
	s.whole.above = sharesAbove(all, s.edges)
	s.chooseTailEdge()
	if all.Total() < minPastRequests {
		return
	}
	rises := make([]float64, len(rows))
	for i := range s.edges {
		for j, b := range rows {
			rises[j] = s.riseAbove(i, b)
		}
		sameTimeYesterday := slices.Max(rises[:rowsPerHour])
		s.shareMargins = append(s.shareMargins, max(marginAbove(rises), sameTimeYesterday+minShareMargin, s.riseAbove(i, last)+minShareMargin))
	}
}

func (s *Survey) chooseTailEdge() {
	i := slices.IndexFunc(s.whole.above, func(share float32) bool { return float64(share) <= (1-s.Quantile)*(1+1e-6) })
	if i < 0 {
		i = len(s.edges) - 1
		s.IsBeyondBuckets = s.whole.above[i] > 0.5
	}
	// A native histogram keeps the powers of two when its resolution changes.
	isPowerOfTwo := func(edge float64) bool {
		return picture.IsSameEdge(edge*s.UnitsPerSecond, math.Exp2(math.Round(math.Log2(edge*s.UnitsPerSecond))))
	}
	if s.IsNative {
		i += max(0, slices.IndexFunc(s.edges[i:], isPowerOfTwo))
	}
	if !s.IsBeyondBuckets {
		s.TailEdge = s.edges[i]
	}
}

// marginAbove returns a quarter more than the largest rise. A single outage counts as twice the largest of other hours, at most.
func marginAbove(rises []float64) float64 {
	const outageRows = 2 * rowsPerHour
	largest := slices.Max(rises)
	i := slices.Index(rises, largest)
	if others := slices.Concat(rises[:max(0, i-outageRows)], rises[min(len(rises), i+outageRows):]); len(others) > 0 {
		largest = min(largest, 2*slices.Max(others))
	}
	return 1.25 * largest
}

// learnMeans finds how far the mean rose by itself within a bake, and how much it varies by chance.
func (s *Survey) learnMeans(week []picture.Row) {
	var means, steps []float64
	var t timing
	for i := range week {
		if next := timingOf(&week[i].Durations); next.mean() > 0 && week[i].Mark.IsHealthy() {
			t = t.plus(next)
		}
		if t.count < minRequests {
			continue
		}
		if len(means) > 0 {
			steps = append(steps, math.Abs(math.Log(t.mean()/means[len(means)-1]))*math.Sqrt(t.count/2))
		}
		means, t = append(means, t.mean()), timing{}
	}
	if len(steps) == 0 || s.whole.count < minPastRequests {
		return
	}
	typical, rises := quantile(means, 0.5), make([]float64, len(means))
	for i, mean := range means {
		rises[i] = math.Log(mean / max(typical, min(means[max(0, i-2)], means[max(0, i-7)])))
	}
	s.spikeMargin = marginAbove(rises)
	for i := range len(rises) - 1 {
		rises[i] = min(rises[i], rises[i+1])
	}
	s.meanMargin = max(math.Log(s.Factor), marginAbove(rises[:len(rises)-1]), 0.01)
	s.spread = min(10, max(1, quantile(steps, 0.9)/1.645)) // as if the steps were normal
	withoutOutages := min(1, quantile(means[max(0, len(means)-int(day/row)):], 0.5)/s.whole.mean)
	for _, r := range s.routes {
		r.settleMean(withoutOutages)
	}
	s.whole.settleMean(withoutOutages)
}

// settleMean takes the slower of the day and the last minutes. An outage may have raised the first, and lowered the second.
func (r *route) settleMean(withoutOutages float64) {
	if r.recent.count >= minRequests && r.recent.mean() > 0 {
		r.mean *= withoutOutages
	}
	r.mean = max(r.mean, r.recent.mean())
}

func quantile(values []float64, q float64) float64 {
	return slices.Sorted(slices.Values(values))[int(q*float64(len(values)))]
}
