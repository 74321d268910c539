package yardstick

// Limit returns the ordinary rise of the shortest window. It is for a caller that follows too many measures to give each a Meter.
func (y *Yardstick) Limit() float64 { return y.marks[0].limit }

// Excess is above 1 for a block that is beyond the limit for short rises. The caller must know otherwise that it is no burst.
func (y *Yardstick) Excess(block Level, usual float64) float64 { return y.excess(0, block, usual) }

// ExplainOrdinary returns why a level that has lasted so many minutes is within what the past has shown; "": it isn't.
// The floor explains nothing.
func (y *Yardstick) ExplainOrdinary(now Level, usual, minutes float64) string {
	window := 0
	for k, w := range windows {
		if minutes > float64(w.minutes*w.blocks) {
			window = k
		}
	}
	if !now.IsKnown() || y.marks[window].limit <= maxSpikeWidening*y.scale.Floor || y.excess(window, now, usual) > 1 {
		return ""
	}
	return y.describe(window)
}

// excess is above 1 for a block that is beyond the limit of a window.
func (y *Yardstick) excess(window int, block Level, usual float64) float64 {
	if !block.IsKnown() {
		return 0
	}
	limit := y.marks[window].limit
	if y.scale.Chance != nil {
		limit = max(limit, y.scale.Chance(block, usual))
	}
	return y.scale.Rise(block, usual) / limit
}
