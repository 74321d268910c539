package yardstick

import (
	"cmp"
	"math"

	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Scale says how a kind of measure gets worse. Callers may change the fields of those below, or write their own.
type Scale struct {
	// Rise is 0 for a known block that has the usual mean, and more for a worse one.
	Rise func(block Level, usual float64) float64
	// Floor is the least limit of a rise, and above 0. With too little past, it is the only one.
	Floor float64
	// Chance is the rise that a block may have only because it has few events, as a canary's has; nil: Rise allows for that.
	Chance func(block Level, usual float64) float64
	// Enough is the count from which a mean is worth comparing.
	Enough float64
	// IsFall says that less is worse.
	IsFall bool
	// Say continues "nothing …" or "it seldom …" for a block's mean.
	Say func(mean, usual float64) string
}

const (
	// leastFactor is how much real gauges and means drift within any bake.
	leastFactor = 1.1
	// ManyRequests make a mean of durations about normal. So many neither come nor stay away by chance.
	ManyRequests = 30
	// meanDeviations can be few, because several blocks in a row must have them. A share's come in bursts.
	meanDeviations, shareDeviations = 2.5, 4
	// tiny stands in for 0 in a ratio, as a part of the other side.
	tiny = 1e-3
)

// Gauge is for readings, which count 1 each. Its rise is the logarithm of a factor.
func Gauge() Scale {
	return Scale{
		Rise:  func(block Level, usual float64) float64 { return logRatio(block.Mean(), usual) },
		Floor: math.Log(leastFactor),
		Say: func(mean, usual float64) string {
			return "rose by more than " + formatChange(math.Expm1(logRatio(mean, usual)))
		},
	}
}

// Mean is like Gauge for the mean of events, such as durations. spread is the standard deviation of one event, in means.
func Mean(spread float64) Scale {
	weight := func(block Level) float64 { return math.Sqrt(min(1, block.Count/ManyRequests)) }
	s := Gauge()
	s.Enough = ManyRequests
	s.Rise = func(block Level, usual float64) float64 { return weight(block) * logRatio(block.Mean(), usual) }
	s.Chance = func(block Level, _ float64) float64 {
		return weight(block) * math.Log1p(meanDeviations*spread/math.Sqrt(block.Count))
	}
	return s
}

// Share is for bad events of all events, or of seconds. Its rise is in standard deviations of two blocks.
func Share() Scale {
	return Scale{
		Rise: func(block Level, usual float64) float64 {
			return 2 * math.Sqrt(2*block.Count) * (math.Sqrt(block.Mean()) - math.Sqrt(usual))
		},
		Floor: shareDeviations,
		Say:   func(mean, _ float64) string { return "rose above " + quantity.Format(mean, quantity.UnitRatio) },
	}
}

// ProvenShare is for a share that another test has shown to be no chance. Its rise is what is left of that of the square root
// without chance, so that blocks of any size can be compared.
func ProvenShare() Scale {
	s := Share()
	s.Rise = func(block Level, usual float64) float64 {
		return math.Sqrt(block.Mean()) - math.Sqrt(usual) - 1/math.Sqrt(block.Count)
	}
	s.Floor = tiny
	return s
}

// Reversed returns the scale on which less is worse.
func (s Scale) Reversed() Scale {
	rise := s.Rise
	s.Rise = func(block Level, usual float64) float64 { return -rise(block, usual) }
	s.Say = func(mean, usual float64) string {
		return "fell by more than " + formatChange(-math.Expm1(logRatio(mean, usual)))
	}
	s.IsFall = true
	return s
}

// compare puts the better level first.
func (s Scale) compare(a, b Level) int {
	if s.IsFall {
		return cmp.Compare(b.Mean(), a.Mean())
	}
	return cmp.Compare(a.Mean(), b.Mean())
}

func logRatio(a, b float64) float64 {
	if a == b {
		return 0
	}
	return math.Log(max(a, tiny*b) / max(b, tiny*a))
}

// formatChange rounds up to whole per cent, so that "more than" stays true.
func formatChange(part float64) string {
	return quantity.FormatNumber(max(1, math.Ceil(100*part-tiny))) + "%"
}
