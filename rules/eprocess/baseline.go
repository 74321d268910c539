package eprocess

import "math"

// Baseline is what is normal for a service. Shares are from 0 to 1.
type Baseline struct {
	UsualShare float64
	// ShareConfidenceBound is the worst that UsualShare may really be, with 90% confidence.
	ShareConfidenceBound float64
	// NullShare is the worst share that is no regression: the null hypothesis.
	NullShare float64
	// WorstUnchangedShare is the worst share that an unchanged version may have. A required improvement starts from it.
	WorstUnchangedShare float64
	// FewerIsWorse says that the counted events are wanted.
	FewerIsWorse bool
	// Dispersion is how many times the binomial variance the counts have, because bad events come in clusters; ≥ 1.
	Dispersion float64
	// StepsPerCluster is how many steps one cluster may span; ≥ 1.
	StepsPerCluster int
	// LogDriftStdDev is the standard deviation of slow changes of the share's natural logarithm.
	LogDriftStdDev float64
	// MaxBlipSteps is how long the service's recurring short trouble may last; 0: it has none.
	MaxBlipSteps int
	// MaxEpisodeSteps and WorstEpisodeShare describe any trouble that it has recovered from, such as a nightly job.
	MaxEpisodeSteps   int
	WorstEpisodeShare float64
	// SampleCounts are the events that the baseline was estimated from.
	SampleCounts Counts

	maxBurstEvents float64 // 0: it has no bursts
	hasBatches     bool
	timeOfDay      *timeOfDay // nil: all times are alike
}

// BaselineOptions describe the rows of a history, and what difference matters.
type BaselineOptions struct {
	StepsPerMinute float64 // may be below 1
	MinutesPerRow  float64 // 0: one
	// AddRegressionMargin returns the worst share that doesn't count as worse than a given one.
	AddRegressionMargin func(share float64) float64
	FewerIsWorse        bool
}

func (o BaselineOptions) rowMinutes() float64 {
	if o.MinutesPerRow == 0 {
		return 1
	}
	return o.MinutesPerRow
}

func (o BaselineOptions) rowsInMinutes(minutes float64) int {
	return max(1, int(math.Round(minutes/o.rowMinutes())))
}

// Quantiles of the standard normal distribution.
const (
	z90   = 1.28
	z95   = 1.64
	z9995 = 3.3
)

const (
	minShare          = 1e-12 // zero has no logarithm
	maxNullShare      = 0.95
	assumedDispersion = 2 // without a history
)

func clampShare(share float64) float64 { return max(minShare, min(maxNullShare, share)) }

// EstimateBaseline learns what is normal from up to seven days of rows, oldest first. ok is false if they have no events.
func EstimateBaseline(rows []Counts, o BaselineOptions) (b Baseline, ok bool) {
	allDays, outages := withoutOutages(rows, o)
	lastDays := lastDaysWithEnoughBadEvents(allDays, o)
	calmDays := withoutIncidents(lastDays, o)
	usualRows := withoutOutliers(withoutTotalFailures(calmDays))
	sample := Sum(usualRows)
	if !sample.hasEvents() {
		return Baseline{}, false
	}
	b = Baseline{FewerIsWorse: o.FewerIsWorse, SampleCounts: sample, UsualShare: sample.smoothedShare(), StepsPerCluster: 1}
	excess, standardError := sumDifferences(usualRows, b.UsualShare).excessDispersion()
	b.Dispersion = 1 + excess + z90*standardError
	var eventsPerPeriod float64
	b.LogDriftStdDev, eventsPerPeriod = estimateDrift(SumInGroups(usualRows, o.rowsInMinutes(5)), b.UsualShare, excess)

	// Drift matters as far as it stands out from chance. The constants were tuned in simulations.
	driftFactor := min(5, math.Exp(2.75*b.LogDriftStdDev*eventsPerPeriod/(eventsPerPeriod+b.Dispersion)))
	b.setNull(driftFactor, SumLast(calmDays, o.rowsInMinutes(30)), o)
	if !b.FewerIsWorse {
		b.NullShare = clampShare(max(b.NullShare, b.shareIfAllWereClusters(usualRows)))
		if lastHours := SumLast(usualRows, o.rowsInMinutes(120)); eventsPerPeriod < 1 && lastHours.hasEvents() {
			// There are too few bad events to measure drift, but this may be the worse part of the day.
			b.NullShare = clampShare(max(b.NullShare, o.AddRegressionMargin(min(2*b.UsualShare, lowerShareBound(lastHours, b.Dispersion, z90)))))
		}
		b.timeOfDay = b.learnTimeOfDay(rows, o)
		b.learnBursts(allDays, o)
	}
	b.hasBatches = comeInBatches(rows)
	if outages > 1 { // then another may come
		lastDays = rows[len(rows)-len(lastDays):]
	}
	b.learnEpisodes(lastDays, o)
	return b, true
}

// setNull takes the worst of what the margin, chance with drift, and the last half hour allow. So a service that is in
// trouble before a deployment isn't compared with better days.
func (b *Baseline) setNull(driftFactor float64, lastHalfHour Counts, o BaselineOptions) {
	worst, bound, sign := math.Max, upperShareBound, 1.0
	if b.FewerIsWorse {
		worst, bound, sign, driftFactor = math.Min, lowerShareBound, -1, 1/driftFactor
	}
	recent := b.UsualShare
	if share := lastHalfHour.BadShare(); lastHalfHour.hasEvents() {
		recent = worst(recent, share-sign*3*math.Sqrt(b.Dispersion*share*(1-share)/lastHalfHour.Total))
	}
	b.ShareConfidenceBound = clampShare(bound(b.SampleCounts, b.Dispersion, z90))
	b.NullShare = clampShare(worst(recent, worst(o.AddRegressionMargin(b.UsualShare), b.ShareConfidenceBound*driftFactor)))
	b.WorstUnchangedShare = clampShare(worst(recent, bound(b.SampleCounts, b.Dispersion, z9995)*driftFactor))
}

// NewFixedBaseline returns a baseline with a given null, and with the noise of the history if there is one.
func NewFixedBaseline(null float64, history Baseline, hasHistory bool) Baseline {
	b := Baseline{UsualShare: null, ShareConfidenceBound: null, Dispersion: assumedDispersion, StepsPerCluster: 1}
	if hasHistory {
		b = history
		b.maxBurstEvents = 0
	}
	b.NullShare, b.WorstUnchangedShare, b.SampleCounts = clampShare(null), clampShare(null), Counts{}
	return b
}

// NewBaselineFromSample is NewFixedBaseline for bad events that were counted elsewhere, such as in a load test. The smaller the
// sample, the more lenient is the null.
func NewBaselineFromSample(sample Counts, addRegressionMargin func(share float64) float64, history Baseline, hasHistory bool) Baseline {
	share := sample.smoothedShare()
	b := NewFixedBaseline(clampShare(max(addRegressionMargin(share), upperShareBound(sample, assumedDispersion, z90))), history, hasHistory)
	b.SampleCounts, b.WorstUnchangedShare = sample, clampShare(max(share, upperShareBound(sample, assumedDispersion, z9995)))
	return b
}

// IsUnusual reports whether at least 30 of the events are bad, and at least five times the usual share.
func (b Baseline) IsUnusual(c Counts) bool { return c.Bad >= 30 && c.Bad >= 5*c.Total*b.UsualShare }

// worsenShare returns the share after a regression by the factor. It goes at most half of the way to 1.
func (b Baseline) worsenShare(share, factor float64) float64 {
	if b.FewerIsWorse {
		return share / factor
	}
	return min(factor*share, 0.5+0.5*share)
}

func (b Baseline) timesWorse(share, than float64) float64 {
	if b.FewerIsWorse {
		return than / share
	}
	return share / than
}

// precisionOfStep is the betaPrecision of a step with so many events. The more events, the more of their variance is drift.
// The part of the null that the warm-up tolerates doesn't get assumedDispersion, so that a spotless past makes nothing slower.
func (b Baseline) precisionOfStep(events, toleratedPart float64) float64 {
	drift := 4 * events * b.UsualShare * math.Expm1(b.LogDriftStdDev*b.LogDriftStdDev)
	return betaPrecision(float64(b.StepsPerCluster)*events, max(1, b.Dispersion-(assumedDispersion-1)*toleratedPart)+drift)
}

// upperShareBound returns the confidence bound of the sample's share that is z standard errors above it.
func upperShareBound(sample Counts, dispersion, z float64) float64 {
	return poissonUpperBound(sample.Bad/dispersion, z) * dispersion / (sample.Total + 1)
}

func lowerShareBound(sample Counts, dispersion, z float64) float64 {
	return poissonLowerBound(sample.Bad/dispersion, z) * dispersion / (sample.Total + 1)
}
