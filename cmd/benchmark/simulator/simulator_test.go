package simulator

import (
	"math"
	"reflect"
	"testing"
)

func measureSampleMeanAndVariance(n int, draw func() float64) (mean, variance float64) {
	sum, squares := 0.0, 0.0
	for range n {
		x := draw()
		sum += x
		squares += x * x
	}
	mean = sum / float64(n)
	return mean, squares/float64(n) - mean*mean
}

func TestSamplersHaveTheRightMeanAndVariance(t *testing.T) {
	r := NewRandomStream(1, 1)
	for name, c := range map[string]struct {
		draw           func() float64
		mean, variance float64
	}{
		"poisson, small":        {func() float64 { return float64(r.Poisson(0.3)) }, 0.3, 0.3},
		"poisson, medium":       {func() float64 { return float64(r.Poisson(40)) }, 40, 40},
		"poisson, large":        {func() float64 { return float64(r.Poisson(15000)) }, 15000, 15000},
		"binomial, small":       {func() float64 { return float64(r.Binomial(1500, 0.001)) }, 1.5, 1.5 * 0.999},
		"binomial, large":       {func() float64 { return float64(r.Binomial(15000, 0.01)) }, 150, 150 * 0.99},
		"binomial, mostly bad":  {func() float64 { return float64(r.Binomial(100, 0.95)) }, 95, 95 * 0.05},
		"gamma":                 {func() float64 { return r.Gamma(3.5) }, 3.5, 3.5},
		"gamma, small shape":    {func() float64 { return r.Gamma(0.2) }, 0.2, 0.2},
		"beta":                  {func() float64 { return r.Beta(2, 6) }, 0.25, 0.25 * 0.75 / 9},
		"clusters, large":       {func() float64 { return float64(r.ClusteredBinomial(15000, 0.01, 20)) }, 150, 150 * 0.99 * 20},
		"clusters, small":       {func() float64 { return float64(r.ClusteredBinomial(150, 0.001, 4)) }, 0.15, 0.15 * 4},
		"clusters, many bad":    {func() float64 { return float64(r.ClusteredBinomial(150, 0.2, 4)) }, 30, 30 * 0.8 * 4},
		"bad among kept":        {func() float64 { return float64(r.DrawBadRequestsAmongKept(100, 5000, 20000)) }, 25, 25 * 0.75},
		"clusters, n < phi":     {func() float64 { return float64(r.ClusteredBinomial(15, 0.01, 20)) }, 0.15, math.NaN()},
		"clusters, one request": {func() float64 { return float64(r.ClusteredBinomial(1, 0.01, 20)) }, 0.01, 0.01 * 0.99},
	} {
		t.Run(name, func(t *testing.T) {
			const draws = 400_000
			r = NewRandomStream(1, 1) // the order of a map varies
			mean, variance := measureSampleMeanAndVariance(draws, c.draw)
			if math.Abs(mean-c.mean) > 0.01*c.mean+3*math.Sqrt(variance/draws) {
				t.Errorf("mean %.4g, want %.4g", mean, c.mean)
			}
			if math.Abs(variance-c.variance) > 0.05*c.variance {
				t.Errorf("variance %.4g, want %.4g", variance, c.variance)
			}
		})
	}
}

func TestDriftHasItsDeviationAndAMeanOfOne(t *testing.T) {
	r := NewRandomStream(2, 1)
	points := r.drawDriftFactors(400_000)
	i := 0
	mean, variance := measureSampleMeanAndVariance(len(points), func() float64 { i++; return math.Log(points[i-1]) })
	if math.Abs(math.Sqrt(variance)-driftLogStandardDeviation) > 0.01 {
		t.Errorf("standard deviation %.3f", math.Sqrt(variance))
	}
	if math.Abs(mean+driftLogStandardDeviation*driftLogStandardDeviation/2) > 0.01 {
		t.Errorf("mean of the logarithm %.3f", mean)
	}
}

func TestBurstCountsForItsShareOfTheInterval(t *testing.T) {
	p := &errorRateFactorProfile{errorBursts: []errorBurst{{10, 20, 31}, {100, 130, 11}}}
	nextBurst := 0
	for _, c := range []struct {
		from int
		want float64
	}{{0, 1 + 30.0/3}, {15, 1 + 30.0/3}, {30, 1}, {90, 1 + 10.0/3}, {105, 11}, {120, 1 + 20.0/3}, {135, 1}} {
		if got := p.computeMeanFactor(c.from, c.from+15, &nextBurst); math.Abs(got-c.want) > 1e-9 {
			t.Errorf("from second %d: factor %g, want %g", c.from, got, c.want)
		}
	}
}

func TestSameSeedDrawsTheSameService(t *testing.T) {
	c := DeploymentCase{RequestsPerSecond: 1, HealthyErrorRate: 0.01, NoiseKind: NoiseDrift}
	one, other := NewSimulatedService(c, 7, 3), NewSimulatedService(c, 7, 3)
	if !reflect.DeepEqual(one.ServiceHistory.CountsByMinute, other.ServiceHistory.CountsByMinute) || !reflect.DeepEqual(one.ServiceHistory.ReferenceServiceHistory().LastDayCountsByScrape, other.ServiceHistory.ReferenceServiceHistory().LastDayCountsByScrape) || !reflect.DeepEqual(one.SimulateDeployment(5, ControlOtherService), other.SimulateDeployment(5, ControlOtherService)) {
		t.Error("the same seed draws something else")
	}
	if reflect.DeepEqual(one.ServiceHistory.LastDayCountsByScrape, NewSimulatedService(c, 7, 4).ServiceHistory.LastDayCountsByScrape) || reflect.DeepEqual(one.ServiceHistory.LastDayCountsByScrape, NewSimulatedService(c, 8, 3).ServiceHistory.LastDayCountsByScrape) {
		t.Error("another seed or number draws the same")
	}
	if !reflect.DeepEqual(one.SimulateDeployment(1, ControlNone)[5].NewVersionCounts, one.SimulateDeployment(1, ControlOldVersionNineTimesTraffic)[5].NewVersionCounts) {
		t.Error("the new version's requests depend on the control")
	}
}

func TestHistoryIsAsLongAsNeeded(t *testing.T) {
	for _, c := range []struct {
		rate, p0 float64
		days     int
	}{{0.1, 0.001, 7}, {1, 0.01, 1}, {1000, 0.001, 1}, {1, 0.001, 7}} {
		h := NewSimulatedService(DeploymentCase{RequestsPerSecond: c.rate, HealthyErrorRate: c.p0, NoiseKind: NoiseClean}, 1, 1).ServiceHistory
		if got := len(h.CountsByMinute) / 1440; got != c.days || len(h.LastDayCountsByScrape) != 5760 {
			t.Errorf("%g/s, p0 %g: %d days, %d scrapes", c.rate, c.p0, got, len(h.LastDayCountsByScrape))
		}
		var all RequestCounts
		for _, m := range h.CountsByMinute {
			all = all.Plus(m)
		}
		if share := float64(all.Bad) / float64(all.Total); share < 0.7*c.p0 || share > 1.4*c.p0 {
			t.Errorf("%g/s: error rate %g, want about %g", c.rate, share, c.p0)
		}
	}
}

func TestNextScrapeIncludesAMissingOne(t *testing.T) {
	full := NewSimulatedService(DeploymentCase{RequestsPerSecond: 10, HealthyErrorRate: 0.01, NoiseKind: NoiseClean}, 1, 1)
	lossy := NewSimulatedService(DeploymentCase{RequestsPerSecond: 10, HealthyErrorRate: 0.01, NoiseKind: NoiseMissedScrapes}, 1, 1)
	var want, got RequestCounts
	missed := 0
	for i, s := range lossy.SimulateDeployment(1, ControlOldVersionSameTraffic) {
		want, got = want.Plus(full.SimulateDeployment(1, ControlOldVersionSameTraffic)[i].NewVersionCounts), got.Plus(s.NewVersionCounts)
		if s.IsMissing {
			missed++
		}
	}
	if want != got || missed < 8 || missed > 30 {
		t.Errorf("%v, want %v; %d are missing", got, want, missed)
	}
}

func TestNoiseChangesWhatIsCounted(t *testing.T) {
	sum := func(noise NoiseKind, factor float64) (all RequestCounts) {
		for i := range uint64(100) {
			for _, s := range NewSimulatedService(DeploymentCase{RequestsPerSecond: 10, HealthyErrorRate: 0.01, NoiseKind: noise}, 3, i).SimulateDeployment(factor, ControlNone) {
				all = all.Plus(s.NewVersionCounts)
			}
		}
		return all
	}
	clean := sum(NoiseClean, 1)
	for noise, check := range map[NoiseKind]func(RequestCounts) bool{
		NoiseOutageOfAllServices:     func(c RequestCounts) bool { return c.Bad > 2*clean.Bad },
		NoiseCounterResets:           func(c RequestCounts) bool { return c.Total < clean.Total*995/1000 && c.Total > clean.Total*95/100 },
		NoiseNewVersionTrafficRampUp: func(c RequestCounts) bool { return c.Total < clean.Total*9/10 },
		NoiseNoNewVersionTraffic:     func(c RequestCounts) bool { return c == RequestCounts{} },
		NoisePrometheusAlwaysDown:    func(c RequestCounts) bool { return c == RequestCounts{} },
		NoiseMissedScrapes:           func(c RequestCounts) bool { return c == clean },
	} {
		if got := sum(noise, 1); !check(got) {
			t.Errorf("%s: %v, clean %v", noise, got, clean)
		}
	}
	if got := sum(NoiseClean, 50); math.Abs(float64(got.Bad)/float64(got.Total)-0.5) > 0.01 {
		t.Errorf("50 times 1 %%: %v", got)
	}
}

func BenchmarkHistory(b *testing.B) {
	for _, c := range []DeploymentCase{
		{RequestsPerSecond: 0.1, HealthyErrorRate: 0.001, NoiseKind: NoiseClean},
		{RequestsPerSecond: 0.1, HealthyErrorRate: 0.001, NoiseKind: NoiseLargeErrorClusters},
		{RequestsPerSecond: 1, HealthyErrorRate: 0.001, NoiseKind: NoiseDrift},
		{RequestsPerSecond: 1000, HealthyErrorRate: 0.01, NoiseKind: NoiseLargeErrorClusters},
	} {
		b.Run(c.String(), func(b *testing.B) {
			for i := range b.N {
				NewSimulatedService(c, 1, uint64(i))
			}
		})
	}
}
