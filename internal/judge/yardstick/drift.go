package yardstick

import (
	"slices"
)

// LearnDrift returns how far a level may move in either direction between two blocks that are lag apart, and still be
// ordinary. It reports false with too few blocks.
func LearnDrift(scale Scale, blocks []Level, lag int) (limit float64, isKnown bool) {
	var rises []float64
	for i := lag; i < len(blocks); i++ {
		if a, b := blocks[i-lag], blocks[i]; a.IsKnown() && b.IsKnown() {
			rises = append(rises, max(0, scale.Rise(a, b.Mean()), scale.Rise(b, a.Mean())))
		}
	}
	if len(rises) < minMoves {
		return 0, false
	}
	slices.Sort(rises)
	return margin * rises[int(seldom*float64(len(rises)))], true
}
