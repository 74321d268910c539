package picture

import "math"

// Level is a measure over some time: seconds of requests, bad events of all, readings of a gauge, or events of seconds.
type Level struct{ Sum, Count float64 }

// IsKnown is false without a count, and for a sum that is negative or no number.
func (l Level) IsKnown() bool { return l.Count > 0 && l.Sum >= 0 && !math.IsInf(l.Sum+l.Count, 0) }

// Mean is 0 if the level is unknown.
func (l Level) Mean() float64 {
	if !l.IsKnown() {
		return 0
	}
	return l.Sum / l.Count
}

// Plus returns both together.
func (l Level) Plus(more Level) Level { return Level{l.Sum + more.Sum, l.Count + more.Count} }
