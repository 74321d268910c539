package routes

import (
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	rowDuration = picture.CoarseRow
	// quantileRows are three hours, in which each part shows where its own tail begins.
	quantileRows, tailQuantile = 36, 0.99
)

// IsActive reports whether the past has shown parts.
func (s *Split) IsActive() bool { return s.isActive }

// learn takes the cutoffs of the sum's tests in seconds, the main one first.
func (s *Split) learn(past *picture.Past, cutoffs []float64) error {
	err, exists := past.Divisions(s.measure())[s.division()]
	if !exists && s.Label != "" {
		s.note = "No series had the label " + s.Label + " before the deployment, so it isn't judged."
	}
	if !exists || err != nil || len(cutoffs) == 0 {
		return err
	}
	s.cutoffs, s.edges = cutoffs, cutoffs
	if s.isHistogram() {
		s.learnEdges(past)
	}
	if len(s.edges) == 0 {
		return nil
	}
	if err := s.learnDay(past); err != nil {
		return err
	}
	s.isActive, s.quantiles = true, nil
	if s.Verifies {
		s.learnBroken(past.LastMinutes)
	} else {
		s.learnLastMinutes(past.LastMinutes)
	}
	return nil
}

func (s *Split) division() picture.Division { return picture.Division(s.Label) }

// learnEdges adds those of the median part and the slowest to the sum's.
func (s *Split) learnEdges(past *picture.Past) {
	layout := past.Layout()
	var own []float64
	if !past.IsNative { // that has only the sum's edges
		s.learnQuantiles(past.Splits[max(0, len(past.Splits)-quantileRows):])
		own = slices.Sorted(maps.Values(s.quantiles))
	}
	if len(own) > 0 {
		own = []float64{own[(len(own)-1)/2], own[len(own)-1]}
	}
	edges := layout.Edges()
	for i, seconds := range own { // any time is an edge of fine buckets, but people want a round one
		if above := slices.IndexFunc(edges, func(edge float64) bool { return isAtLeast(edge, seconds) }); above >= 0 {
			own[i] = edges[above]
		}
	}
	s.edges = nil
	for _, seconds := range slices.Concat(s.cutoffs, own) {
		if edge := layout.EdgeFrom(seconds); edge > 0 && !slices.Contains(s.edges, edge) {
			s.edges = append(s.edges, edge)
		}
	}
}

func (s *Split) learnQuantiles(rows []*picture.Step) {
	sums := map[string]picture.Buckets{}
	for _, row := range rows {
		if !row.Mark.IsHealthy() {
			continue
		}
		for name, part := range row.Whole.Split(s.measure(), s.division()).Parts {
			sum := sums[name]
			sum.Add(part.Durations.Buckets)
			sums[name] = sum
		}
	}
	s.quantiles = map[string]float64{}
	for name, sum := range sums {
		if seconds := sum.Quantile(tailQuantile); seconds > 0 {
			s.quantiles[name] = seconds
		}
	}
}

func isAtLeast(a, b float64) bool { return a >= b || picture.IsSameEdge(a, b) }

// edgeAbove returns the index of the lowest edge at or above a time, or -1.
func (s *Split) edgeAbove(seconds float64) int {
	best := -1
	for i, edge := range s.edges {
		if isAtLeast(edge, seconds) && (best < 0 || edge < s.edges[best]) {
			best = i
		}
	}
	return best
}

// learnLastMinutes takes those that are in no baseline, so that no reason says of a failing part that it never did before.
func (s *Split) learnLastMinutes(steps []*picture.Step) {
	for _, step := range steps {
		for _, traffic := range []*picture.Traffic{&step.Others, &step.Whole} { // only one is divided
			row, _ := s.count(traffic)
			for _, p := range s.parts {
				p.usual.wasEverBad = p.usual.wasEverBad || column([]sample{row}, p.name, p.edge)[0].Bad > 0
			}
		}
	}
}
