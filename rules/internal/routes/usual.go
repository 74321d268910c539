package routes

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// usual is a part's last day.
type usual struct {
	counts       [maxEdges]eprocess.Counts // without its outages
	trafficShare float64
	wasEverBad   bool
	// shareYesterday is that of trouble in the hour after this time; 0: there was none.
	shareYesterday float64
}

// The least shares that count as worse. A spotless day says little about one route among hundreds.
const (
	minErrorShare                = 0.002
	minSlowShare                 = 0.025
	minShareOfNew, maxShareOfNew = 0.01, 0.1
)

func (s *Split) learnDay(past *picture.Past) error {
	steps := past.Splits
	rows, totals := make([]sample, max(len(steps), int(picture.Day/rowDuration))), map[string]float64{}
	s.oldKinds = map[picture.Status]bool{}
	var failure error
	worstUsual := past.WorstUsualMark()
	for i, step := range steps {
		row, err := s.count(&step.Whole)
		failure = cmp.Or(err, failure)
		if len(row.names) == 0 || step.Mark > worstUsual {
			continue
		}
		rows[len(rows)-len(steps)+i] = row
		for name, t := range row.byName {
			totals[name] += t.total
			for k := range t.kinds {
				if len(s.oldKinds) < maxRead {
					s.oldKinds[k] = true
				}
			}
		}
	}
	if failure != nil && (len(totals) == 0 || rules.VerdictForError(failure) == rules.VerdictBlind) {
		return failure // with a part of the day, old routes would seem new
	}
	s.learnParts(rows, totals)
	if s.Label == "" && past.Before != nil && len(s.Settings.SeriesSelection.UsualProbes) > 0 {
		s.markProbes(rows, len(past.Before.Fleet.Instances))
	}
	return nil
}

func (s *Split) learnParts(rows []sample, totals map[string]float64) {
	names := slices.SortedFunc(maps.Keys(totals), func(a, b string) int { return cmp.Or(cmp.Compare(totals[b], totals[a]), cmp.Compare(a, b)) })
	var all, known float64
	for _, name := range names {
		all += totals[name]
	}
	calm := withoutSharedTrouble(rows)
	s.usuals = map[string]*usual{}
	for _, name := range names[:min(len(names), maxRead)] {
		if totals[name] < minPastRequests {
			break
		}
		u, p := &usual{trafficShare: totals[name] / all}, &part{name: name}
		if seconds, isKnown := s.quantiles[name]; isKnown {
			p.edge = max(0, s.edgeAbove(max(seconds, minSlowSeconds)))
		}
		own := column(rows, name, p.edge)
		for i := range s.edges {
			b, _ := eprocess.EstimateBaseline(column(calm, name, i), s.baselineOptions())
			if u.counts[i] = b.SampleCounts; i == p.edge {
				p.baseline = s.addMargins(b, own)
			}
		}
		u.wasEverBad, p.usual, s.usuals[name] = eprocess.Sum(own).Bad > 0, u, u
		s.spikes += countSpikes(column(calm, name, p.edge), worsen(max(p.baseline.UsualShare, s.leastShare()), 2))
		u.shareYesterday = worstShare(own[:time.Hour/rowDuration], p.baseline.NullShare)
		known += u.trafficShare
		if name != "" && u.counts[p.edge].Total > 0 && len(s.parts) < maxJudged {
			s.parts = append(s.parts, p)
		}
	}
	s.oldCount, s.expectsNewNames = len(s.parts), all > 0 && known < 0.8
	s.learnUsualMix(calm)
}

// minSlowSeconds keeps a route that takes 20ms instead of 5ms from being blamed.
const minSlowSeconds = 0.05

func column(rows []sample, name string, edge int) []eprocess.Counts {
	counts := make([]eprocess.Counts, len(rows))
	for i, row := range rows {
		counts[i] = row.counts(name, edge)
	}
	return counts
}

// withoutSharedTrouble drops the rows in which most parts were far worse than the service usually is. A small route has too few
// requests to tell an outage by itself.
func withoutSharedTrouble(rows []sample) []sample {
	var shares []float64
	for _, row := range rows {
		if sum := row.sum(0); sum.Total > 0 {
			shares = append(shares, sum.BadShare())
		}
	}
	limit := max(0.01, 10*median(shares))
	rows = slices.Clone(rows)
	for i, row := range rows {
		worse := 0
		for _, name := range row.names {
			if row.counts(name, 0).BadShare() > limit {
				worse++
			}
		}
		if sum := row.sum(0); 2*worse > len(row.names) && worse > 1 && sum.Bad >= 30 && sum.BadShare() > limit {
			rows[i] = sample{}
		}
	}
	return rows
}

func median(values []float64) float64 {
	if slices.Sort(values); len(values) == 0 {
		return 0
	}
	return values[len(values)/2]
}

func (s *Split) baselineOptions() eprocess.BaselineOptions {
	return eprocess.BaselineOptions{StepsPerMinute: 1 / s.stepDuration().Minutes(), MinutesPerRow: rowDuration.Minutes(), AddRegressionMargin: s.Settings.RegressionMargin.AddTo}
}

func (s *Split) leastShare() float64 {
	if s.isHistogram() {
		return minSlowShare
	}
	return minErrorShare
}

// worsen multiplies a share, but goes at most half of the way to 1.
func worsen(share, factor float64) float64 { return min(factor*share, (1+share)/2) }

// addMargins allows a part twice its usual share, and twice what it had just before the deployment.
func (s *Split) addMargins(b eprocess.Baseline, rows []eprocess.Counts) eprocess.Baseline {
	b.NullShare = max(b.NullShare, worsen(b.UsualShare, 2), s.leastShare())
	for _, last := range []eprocess.Counts{eprocess.SumLast(rows, 1), eprocess.SumLast(rows, 6)} {
		if last.Bad >= 3 {
			b.NullShare = max(b.NullShare, worsen(last.BadShare(), 2))
		}
	}
	return b
}

func worstShare(rows []eprocess.Counts, null float64) (worst float64) {
	for _, c := range rows {
		if isClearlyAbove(c, null) {
			worst = max(worst, c.BadShare())
		}
	}
	return worst
}

// countSpikes counts how often a part was clearly above a share, and recovered. The null won't do, because spikes raise it.
func countSpikes(rows []eprocess.Counts, share float64) (spikes int) {
	for i := 1; i < len(rows); i++ {
		if isClearlyAbove(rows[i-1], share) && !isClearlyAbove(rows[i], share) {
			spikes++
		}
	}
	return spikes
}

// baselineOfNew allows a part without a past twice the share of the worst old one. Nothing says how long it should take, so
// half of its requests may be slow.
func (s *Split) baselineOfNew() eprocess.Baseline {
	null, most := minShareOfNew, maxShareOfNew
	if s.isHistogram() {
		null, most = 0.5, 1
	}
	for _, p := range s.parts[:s.oldCount] {
		null = max(null, min(most, worsen(p.usual.counts[0].BadShare(), 2)))
	}
	return eprocess.NewFixedBaseline(null, eprocess.Baseline{}, false)
}
