package eprocess

import (
	"math"

	"gonum.org/v1/gonum/mathext"
)

// poissonUpperBound returns the quantile of the gamma distribution with shape k+1 and scale
// 1 below which the standard normal has the share Φ(z): an upper bound for the mean of
// a Poisson count of k (Garwood 1936).
func poissonUpperBound(k, z float64) float64 {
	return mathext.GammaIncRegInv(k+1, 0.5*math.Erfc(-z/math.Sqrt2))
}

// poissonLowerBound returns the lower bound of the mean of a Poisson count of k.
func poissonLowerBound(k, z float64) float64 {
	if k <= 0 {
		return 0
	}
	return mathext.GammaIncRegInv(k, 0.5*math.Erfc(z/math.Sqrt2))
}

// betaPrecision returns a+b of the beta-binomial over n events whose variance is dispersion
// times the binomial's; +Inf for the binomial itself. It is at least 0.2.
//
// From 1 + (n−1)/(S+1) = φ.
func betaPrecision(n, dispersion float64) float64 {
	if dispersion < 1.001 {
		return math.Inf(1)
	}
	return max((n-dispersion)/(dispersion-1), 0.2)
}

// binomialPrecisionCutoff is the precision above which a beta-binomial equals a binomial in a float.
const binomialPrecisionCutoff = 1e12

// logLikelihoodRatio returns ln P(bad of total | p1) − ln P(bad of total | p0) for a
// beta-binomial with a = p·precision and b = (1−p)·precision, or a binomial. Both p
// are within (0, 1); bad and total need not be whole. Without events it is 0.
func logLikelihoodRatio(c Counts, p1, p0, precision float64) float64 {
	a := newNullLikelihood(c, p0, precision)
	return a.logRatioOf(p1)
}

// nullLikelihood is a likelihood that several alternatives are compared with.
type nullLikelihood struct {
	counts               Counts
	nullShare, precision float64
	badTerm, goodTerm    risingFactorial
}

func newNullLikelihood(c Counts, p0, precision float64) nullLikelihood {
	return nullLikelihood{
		counts: c, nullShare: p0, precision: precision,
		badTerm: newRisingFactorial(p0*precision, c.Bad), goodTerm: newRisingFactorial((1-p0)*precision, c.Total-c.Bad),
	}
}

// logRatioOf returns the log-likelihood ratio of the share p1 to the null.
func (a *nullLikelihood) logRatioOf(p1 float64) float64 {
	if a.counts.Total == 0 {
		return 0
	}
	if a.precision > binomialPrecisionCutoff {
		return a.counts.Bad*math.Log(p1/a.nullShare) + (a.counts.Total-a.counts.Bad)*(math.Log1p(-p1)-math.Log1p(-a.nullShare))
	}
	return a.badTerm.logRatioOf(p1*a.precision) + a.goodTerm.logRatioOf((1-p1)*a.precision)
}

// maxMultipliedFactors is how many factors are multiplied rather than taken from the gamma function.
const maxMultipliedFactors = 24

// risingFactorial is Γ(b+x)/Γ(b), which others are compared with.
type risingFactorial struct {
	base, factorCount float64
	cachedLog         float64 // NaN until it is needed
}

func newRisingFactorial(b, x float64) risingFactorial {
	return risingFactorial{base: b, factorCount: x, cachedLog: math.NaN()}
}

// logRatioOf returns ln Γ(a+x)/Γ(a) − ln Γ(b+x)/Γ(b).
func (r *risingFactorial) logRatioOf(a float64) float64 {
	if r.factorCount == 0 {
		return 0
	}
	if r.factorCount <= maxMultipliedFactors && r.factorCount == math.Trunc(r.factorCount) {
		ratio := 1.0
		for i := range int(r.factorCount) {
			ratio *= (a + float64(i)) / (r.base + float64(i))
		}
		if ratio > 1e-290 && ratio < 1e290 {
			return math.Log(ratio)
		}
	}
	if math.IsNaN(r.cachedLog) {
		r.cachedLog = logRisingFactorial(r.base, r.factorCount)
	}
	return logRisingFactorial(a, r.factorCount) - r.cachedLog
}

// minStirlingArgument is where three terms of Stirling's series become exact enough.
const minStirlingArgument = 32

// logRisingFactorial returns ln Γ(a+x) − ln Γ(a) without the cancellation that two large
// logarithms of the gamma function would suffer (Stirling's series, DLMF 5.11.1).
func logRisingFactorial(a, x float64) float64 {
	if a < minStirlingArgument {
		high, _ := math.Lgamma(a + x)
		low, _ := math.Lgamma(a)
		return high - low
	}
	return x*math.Log(a+x) + (a-0.5)*math.Log1p(x/a) - x + stirlingCorrection(a+x) - stirlingCorrection(a)
}

func stirlingCorrection(z float64) float64 {
	return (1.0/12 - (1.0/360-1.0/(1260*z*z))/(z*z)) / z
}
