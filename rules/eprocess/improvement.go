package eprocess

import "math"

// ImprovementTestability says whether a baseline can show that a version misses a required improvement.
type ImprovementTestability uint8

// The testabilities.
const (
	ImprovementTestable      ImprovementTestability = iota
	ImprovementImpossible                           // nothing can be that much better
	ImprovementHiddenByNoise                        // the baseline is too uncertain, whatever the traffic
)

// WithRequiredImprovement returns the baseline whose null is "the version is better by as much as is required". improve
// returns the share that is just so much better than a given one.
func (b Baseline) WithRequiredImprovement(improve func(share float64) float64) (Baseline, ImprovementTestability) {
	// Below this power of the required factor, even the smallest of missedImprovementFactors gains nothing.
	const minVisiblePower = 0.3
	b.NullShare = clampShare(improve(clampShare(b.WorstUnchangedShare)))
	switch unchanged := b.unchangedShare(); {
	case !b.isShareReachable(improve(unchanged)):
		return b, ImprovementImpossible
	case b.timesWorse(unchanged, b.NullShare) < math.Pow(b.improvementFactor(b.WorstUnchangedShare, b.NullShare), minVisiblePower):
		return b, ImprovementHiddenByNoise
	}
	return b, ImprovementTestable
}

func (b Baseline) isShareReachable(share float64) bool {
	if b.FewerIsWorse {
		return share <= maxNullShare
	}
	return share > minShare
}

// unchangedShare returns the share of a version that changes nothing.
func (b Baseline) unchangedShare() float64 {
	if b.SampleCounts.Total > 0 {
		return b.SampleCounts.smoothedShare()
	}
	return max(minShare, b.UsualShare)
}

// improvementFactor returns how many times better one share is than another, from 1 to 1,000.
func (b Baseline) improvementFactor(before, after float64) float64 {
	return min(1000, max(1, b.timesWorse(clampShare(before), max(minShare, after))))
}

// missedImprovementFactors are the ways to miss an improvement by this factor: half of it, none, and worse than before.
func missedImprovementFactors(factor float64) valuesBySize {
	return valuesBySize{math.Sqrt(factor), factor, factor * factor, 2 * factor, 6 * factor}
}

// missesImprovement reports whether the version, over all steps, falls short of any baseline or usable control. That need
// not be proven.
func (j *Judge) missesImprovement(f Finding) bool {
	misses := func(version Counts, share float64) bool {
		return version.Total > 0 && j.onsetTest.baseline.timesWorse(version.BadShare(), j.config.ApplyRequiredImprovement(share)) > 1
	}
	for _, b := range j.config.Baselines {
		if misses(j.versionSum, b.unchangedShare()) {
			return true
		}
	}
	for i, t := range j.controlTests {
		if f.Controls[i].IsUsable && misses(t.versionSum, t.controlSum.BadShare()) {
			return true
		}
	}
	return false
}
