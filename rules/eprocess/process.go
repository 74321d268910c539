package eprocess

import (
	"math"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

// TestSettings are the same for all tests of a Judge.
type TestSettings struct {
	RequiredEValue float64 // for a breach
	StepsPerBake   int
	SecondsPerStep float64 // 0: 15
}

// minSecondsToBreach is how long a version must be bad for a breach, however bad it is.
const minSecondsToBreach = 45

func (s TestSettings) pace() guard.Pace {
	return guard.Pace{SecondsPerStep: s.SecondsPerStep, StepsPerBake: s.StepsPerBake}
}

func (s TestSettings) stepsInSeconds(seconds float64) int { return s.pace().StepsIn(seconds) }

// maxLogGainPerStep caps a step's evidence just so that a breach takes minSecondsToBreach.
func (s TestSettings) maxLogGainPerStep() float64 {
	return 0.98 * math.Log(s.RequiredEValue/immediateOnsetWeight) / float64(s.stepsInSeconds(minSecondsToBreach)-1)
}

// valuesBySize has a value for each size of regression that is tested.
type valuesBySize [regressionSizeCount]float64

const regressionSizeCount = 5

func (v *valuesBySize) mean() (mean float64) {
	for _, x := range v {
		mean += x / regressionSizeCount
	}
	return mean
}

// The sizes of regression that are tested, as multiples of the null. People mean a limit literally, so a share that stays
// a quarter above it is found too.
var (
	regressionFactors  = valuesBySize{2, 4, 10, 30, 100}
	splitFactors       = valuesBySize{2, 6, 15, 50, 200}
	limitExcessFactors = valuesBySize{1.25, 2, 6, 25, 100}
)

const (
	// immediateOnsetWeight is the prior probability that a regression is there from the first step. The rest is spread
	// over the bake.
	immediateOnsetWeight = 0.8
	// maxEValueToRequired bounds the evidence, so that a dozen clean steps end any breach. It leaves room for plans with
	// many rules, which need more evidence.
	maxEValueToRequired = 1000
	// usualMinGain lets a clean step halve the evidence.
	usualMinGain = 0.5
)

// mixtureProcess is the mean of e-processes over all sizes and all onsets of a regression: E ← (E + weight)·gain. If a
// watch outlasts its bake, each further bake adds a fifth of the false alarms of the first (an e-detector: Shin, Ramdas and
// Rinaldo 2024).
type mixtureProcess struct {
	*TestSettings
	maxLogGain         float64
	futureOnsetWeight  float64
	eValues            valuesBySize
	eValuesAfterWarmUp valuesBySize
}

func newMixtureProcess(s *TestSettings) mixtureProcess {
	p := mixtureProcess{TestSettings: s, maxLogGain: s.maxLogGainPerStep(), futureOnsetWeight: 1 - immediateOnsetWeight}
	for i := range p.eValues {
		p.eValues[i], p.eValuesAfterWarmUp[i] = immediateOnsetWeight, immediateOnsetWeight
	}
	return p
}

// addLogRatios adds the log-likelihood ratios of a step, and returns the logarithms of the gains.
//
// The gain is minGain + (1 − minGain)·ratio, which limits what a clean step takes, so that trouble that comes and goes adds up.
// During the warm-up a step takes nothing, because a bad version passes a lenient test too.
func (p *mixtureProcess) addLogRatios(logRatios valuesBySize, minGain float64, isWarmingUp bool) (logGains valuesBySize) {
	weight := (1 - immediateOnsetWeight) / float64(max(1, p.StepsPerBake))
	p.futureOnsetWeight = max(0, p.futureOnsetWeight-weight)
	maxGain, maxEValue := math.Exp(p.maxLogGain), maxEValueToRequired*p.RequiredEValue
	for i, logRatio := range logRatios {
		gain := min(maxGain, minGain+(1-minGain)*math.Exp(logRatio))
		if isWarmingUp {
			gain = max(1, gain)
		} else {
			p.eValuesAfterWarmUp[i] = min(maxEValue, (p.eValuesAfterWarmUp[i]+weight)*gain)
		}
		p.eValues[i], logGains[i] = min(maxEValue, (p.eValues[i]+weight)*gain), math.Log(gain)
	}
	return logGains
}

func (p *mixtureProcess) eValue() float64 { return p.futureOnsetWeight + p.eValues.mean() }

// hasOutlastedWarmUp reports whether the steps after the warm-up are suspicious by themselves. Until then, the trouble may
// be a cold start.
func (p *mixtureProcess) hasOutlastedWarmUp() bool {
	return p.eValuesAfterWarmUp.mean() >= suspiciousShareOfRequired*p.RequiredEValue
}
