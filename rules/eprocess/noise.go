package eprocess

import (
	"cmp"
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

// EnoughBadEvents is how many a history needs, so that more days would add little.
const EnoughBadEvents = 400

const minutesPerDay = 1440

// lastDaysWithEnoughBadEvents returns the rows of the last 1, 2, 4 or 7 days.
func lastDaysWithEnoughBadEvents(rows []Counts, o BaselineOptions) (last []Counts) {
	for _, days := range []float64{1, 2, 4, 7} {
		last = rows[max(0, len(rows)-o.rowsInMinutes(days*minutesPerDay)):]
		if len(last) == len(rows) || Sum(last).Bad >= EnoughBadEvents {
			break
		}
	}
	return last
}

// withoutOutliers returns a copy in which rows far above the usual share are missing, up to 3% of them. Trimming a fixed part
// would remove all errors of a quiet service.
func withoutOutliers(rows []Counts) []Counts {
	rows = slices.Clone(rows)
	known := 0
	for _, c := range rows {
		if c.IsKnown() {
			known++
		}
	}
	for allowed := known * 3 / 100; allowed > 0; { // large outliers hide smaller ones
		share := Sum(rows).smoothedShare()
		var outliers []int
		for i, c := range rows {
			if c.Bad >= c.Total*share+30 && c.Bad >= 10*c.Total*share && c.IsKnown() {
				outliers = append(outliers, i)
			}
		}
		if len(outliers) == 0 {
			break
		}
		slices.SortStableFunc(outliers, func(a, b int) int { return cmp.Compare(rows[b].Bad, rows[a].Bad) })
		for _, i := range outliers[:min(len(outliers), allowed)] {
			rows[i] = MissingCounts
			allowed--
		}
	}
	return rows
}

// differenceSums measure how much more neighboring rows differ than binomial ones would, which leaves slow drift out (von
// Neumann 1941). For each pair, variance is the binomial one, and excess is the squared difference minus that.
type differenceSums struct {
	excess, variance                                    float64
	excessSquared, varianceSquared, excessTimesVariance float64
}

func sumDifferences(rows []Counts, share float64) (s differenceSums) {
	for i := 1; i < len(rows); i++ {
		a, b := rows[i-1], rows[i]
		if !a.IsKnown() || !b.IsKnown() {
			continue
		}
		difference, variance := b.Bad-a.Bad-share*(b.Total-a.Total), (a.Bad+b.Bad)*(1-share)
		excess := difference*difference - variance
		s.excess += excess
		s.variance += variance
		s.excessSquared += excess * excess
		s.varianceSquared += variance * variance
		s.excessTimesVariance += excess * variance
	}
	return s
}

// excessDispersion returns the dispersion minus 1. With few bad events, it tends to that of assumedDispersion.
func (s differenceSums) excessDispersion() (excess, standardError float64) {
	excess = max(0, (s.excess+2)/(s.variance+2))
	residuals := s.excessSquared - 2*excess*s.excessTimesVariance + excess*excess*s.varianceSquared
	return excess, 1.2 * math.Sqrt(max(0, residuals)) / (s.variance + 2) // 1.2: pairs overlap
}

// shareIfAllWereClusters returns the share that explains how many rows have bad events. A few bursts among many single errors
// give a high dispersion. The test then takes each error for a cluster, and would find too many of them in a healthy version. A
// cluster has (φ−1)/ln φ events on average (the negative binomial as a compound Poisson distribution: Quenouille 1949).
func (b Baseline) shareIfAllWereClusters(rows []Counts) float64 {
	clusters, dispersion := 0.0, max(1.001, b.Dispersion)
	for _, c := range rows {
		if c.IsKnown() {
			clusters += min(1, c.Bad)
		}
	}
	return clusters * (dispersion - 1) / math.Log(dispersion) / b.SampleCounts.Total
}

// estimateDrift returns Baseline.LogDriftStdDev from how much more the periods vary than clusters explain, and how many bad
// events a period usually has.
func estimateDrift(periods []Counts, share, excessDispersion float64) (stdDev, eventsPerPeriod float64) {
	const maxStdDev = 0.8 // with more, the history would show nothing
	var unexplained, unexplainedSquared, expected, expectedSquared float64
	for _, c := range periods {
		if c.IsKnown() {
			e := c.Total * share
			u := (c.Bad-e)*(c.Bad-e) - c.Bad*(1-share) - excessDispersion*e
			unexplained, unexplainedSquared, expected, expectedSquared = unexplained+u, unexplainedSquared+u*u, expected+e, expectedSquared+e*e
		}
	}
	if eventsPerPeriod = expectedSquared / expected; eventsPerPeriod < 1 {
		return 0, eventsPerPeriod
	}
	variance := max(0, (unexplained-math.Sqrt(unexplainedSquared)/2)/expectedSquared)
	return min(maxStdDev, math.Sqrt(math.Log1p(variance))), eventsPerPeriod
}

const (
	minRowLogEvidence     = 3
	minEpisodeLogEvidence = 9
	maxBlipMinutes        = 5
	maxEpisodeMinutes     = 20
)

// learnEpisodes finds the trouble that the service has recovered from. It adds margins, because the next may last longer.
func (b *Baseline) learnEpisodes(rows []Counts, o BaselineOptions) {
	var episodes, length, longest int
	var logEvidence float64
	for i, c := range rows {
		if ofRow := b.logEvidenceOfTrouble(c); ofRow > 0 {
			length, logEvidence = length+1, logEvidence+ofRow
			continue
		}
		if logEvidence >= minEpisodeLogEvidence {
			episodes, longest = episodes+1, max(longest, length)
			if share := Sum(rows[i-length : i]).smoothedShare(); episodes == 1 || b.timesWorse(share, b.WorstEpisodeShare) > 1 {
				b.WorstEpisodeShare = share
			}
		}
		length, logEvidence = 0, 0
	}
	minutes := float64(longest) * o.rowMinutes()
	b.MaxEpisodeSteps = int(math.Ceil(min(maxEpisodeMinutes, 2.5*minutes) * o.StepsPerMinute))
	if episodes >= 2 {
		b.MaxBlipSteps = int(math.Ceil(min(maxBlipMinutes, 4*minutes) * o.StepsPerMinute))
	}
}

// logEvidenceOfTrouble returns the log-likelihood ratio of a row that is clearly worse than the null, and 0 for others.
func (b Baseline) logEvidenceOfTrouble(c Counts) (logEvidence float64) {
	if !c.hasEvents() || b.timesWorse(c.BadShare(), b.NullShare) <= 2 {
		return 0
	}
	null := newNullLikelihood(c, b.NullShare, betaPrecision(c.Total, b.Dispersion))
	if logEvidence = max(null.logRatioOf(b.worsenShare(b.NullShare, 4)), null.logRatioOf(b.worsenShare(b.NullShare, 30))); logEvidence < minRowLogEvidence {
		return 0
	}
	return logEvidence
}

// learnBursts finds how many bad events the service's recurring bursts may have. One client can cause a few dozen, whatever the
// traffic and the dispersion. Larger trouble is told from a blip by its length.
func (b *Baseline) learnBursts(rows []Counts, o BaselineOptions) {
	var bursts, largest float64
	for _, c := range SumInGroups(rows, o.rowsInMinutes(10)) {
		if excess, _ := b.ExcessBadEvents(c); c.BadShare() > 3*b.UsualShare && isClearlyAbove(c, b.UsualShare, assumedDispersion) {
			bursts, largest = bursts+1, max(largest, excess)
		}
	}
	if bursts >= 2 {
		b.maxBurstEvents = min(3*largest, 2*guard.MinHarmEvents)
	}
}
