package course

import (
	"math"
	"time"
)

const (
	// SteadyTime outlasts a start that fails evenly for two minutes, as while it waits for a dependency.
	SteadyTime = 135 * time.Second
	// steadyDeviations allow for looking at each step.
	steadyDeviations = 3
	// mostFade is the part of the slowest fade that still counts as none. More may be a start that only takes longer.
	mostFade = 0.25
)

// IsSteady reports whether failures have lasted, and clearly don't fade within the warm-up. They usually vary by dispersion
// times what chance gives. If they swing more than that, they need longer to show a trend.
//
// Failures that fade come early. So it compares their mean time with that of the slowest fade that ends in time: a straight line.
func (ps Points) IsSteady(warmUp time.Duration, dispersion float64) bool {
	all := ps.Sum()
	if all.Span < SteadyTime || ps.isFalling(dispersion) {
		return false
	}
	var failures, ifSteady, ifFading moments
	var from time.Duration
	for _, p := range ps {
		age := (from + p.Span/2).Seconds()
		failures.add(age, p.Sum)
		ifSteady.add(age, p.Count)
		ifFading.add(age, p.Count*max(0, 1-age/warmUp.Seconds()))
		from += p.Span
	}
	dispersion = max(dispersion, ps.dispersion())
	deviation := math.Sqrt(ifSteady.variance() * dispersion * (1 - all.Mean()) / all.Sum)
	fade, slowestFade := ifSteady.mean()-failures.mean(), ifSteady.mean()-ifFading.mean()
	return fade <= mostFade*slowestFade && slowestFade-fade >= steadyDeviations*deviation
}

// isFalling reports whether some last steps have clearly fewer failures than the minute before them.
func (ps Points) isFalling(dispersion float64) bool {
	for i := len(ps) / 2; i < len(ps); i++ {
		before, since := ps[:i].last(time.Minute).Sum(), ps[i:].Sum()
		if since.Mean() < before.Mean() && (Points{before, since}).dispersion() >= steadyDeviations*steadyDeviations*dispersion {
			return true
		}
	}
	return false
}

// dispersion is the variance of the failures, in times what chance gives.
func (ps Points) dispersion() float64 {
	share, sum := ps.Sum().Mean(), 0.0
	for _, p := range ps {
		if variance := p.Count * share * (1 - share); variance > 0 {
			off := p.Sum - share*p.Count
			sum += off * off / variance
		}
	}
	return sum / max(1, float64(len(ps)-1))
}

// moments sum up weighted values.
type moments struct{ weight, sum, squares float64 }

func (m *moments) add(value, weight float64) {
	m.weight += weight
	m.sum += weight * value
	m.squares += weight * value * value
}

func (m *moments) mean() float64     { return m.sum / m.weight }
func (m *moments) variance() float64 { return m.squares/m.weight - m.mean()*m.mean() }
