package eprocess

import (
	"math"
	"math/rand/v2"

	"gonum.org/v1/gonum/stat/distuv"
)

// simulatedService draws the counts of a service. Its bad events may come in clusters,
// and their share may drift.
type simulatedService struct {
	random            *rand.Rand
	requestsPerSecond float64
	badShare          float64
	dispersion        float64 // dispersion within one step; 1: none
	drift             float64 // standard deviation of the logarithm of the share, over hours
	driftState        float64
}

// stepsPerMinute applies to all simulated services.
const stepsPerMinute = 4

func newSimulatedService(seed uint64, rate, share, dispersion, drift float64) *simulatedService {
	s := &simulatedService{random: rand.New(rand.NewPCG(seed, 7)), requestsPerSecond: rate, badShare: share, dispersion: dispersion, drift: drift}
	s.driftState = s.random.NormFloat64()
	return s
}

// drawStep returns the counts of 15s in which the usual share is multiplied by the factor.
func (s *simulatedService) drawStep(factor float64) Counts {
	keep := math.Exp(-15.0 / 3600)
	s.driftState = keep*s.driftState + math.Sqrt(1-keep*keep)*s.random.NormFloat64()
	p := min(1, s.badShare*factor*math.Exp(s.drift*s.driftState-s.drift*s.drift/2))
	n := drawPoisson(s.random, s.requestsPerSecond*15)
	return Counts{Total: n, Bad: s.drawBadEvents(n, p)}
}

func (s *simulatedService) drawBadEvents(n, p float64) float64 {
	if n == 0 {
		return 0
	}
	if s.dispersion > 1 {
		precision := betaPrecision(n, s.dispersion)
		p = distuv.Beta{Alpha: max(1e-9, p*precision), Beta: max(1e-9, (1-p)*precision), Src: s.random}.Rand()
	}
	return drawBinomial(s.random, n, p)
}

// drawHistory returns the minutes of all days, and the steps of the last day.
func (s *simulatedService) drawHistory(days int) (minutes, steps []Counts) {
	all := days * minutesPerDay
	for i := range all {
		var minute Counts
		for range stepsPerMinute {
			c := s.drawStep(1)
			minute = minute.Plus(c)
			if i >= all-minutesPerDay {
				steps = append(steps, c)
			}
		}
		minutes = append(minutes, minute)
	}
	return minutes, steps
}

func drawPoisson(random *rand.Rand, mean float64) float64 {
	if mean > 500 {
		return max(0, math.Round(mean+math.Sqrt(mean)*random.NormFloat64()))
	}
	return distuv.Poisson{Lambda: mean, Src: random}.Rand()
}

func drawBinomial(random *rand.Rand, n, p float64) float64 {
	if p <= 0 || math.IsNaN(p) {
		return 0
	}
	if p >= 1 {
		return n
	}
	if n*p < 50 && p < 0.1 { // draw the gaps between bad events
		count, at := 0.0, 0.0
		for {
			at += math.Floor(math.Log(1-random.Float64())/math.Log1p(-p)) + 1
			if at > n {
				return count
			}
			count++
		}
	}
	return distuv.Binomial{N: n, P: p, Src: random}.Rand()
}

var errorOptions = BaselineOptions{StepsPerMinute: stepsPerMinute, AddRegressionMargin: func(p float64) float64 { return 1.25 * p }}

var halfHourBake = TestSettings{RequiredEValue: 300, StepsPerBake: 120}
