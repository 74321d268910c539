package yardstick

import (
	"math"
	"slices"
	"time"
)

const (
	// scatterLag is far enough for readings of a smoothed gauge to differ, and near enough that a change of level touches few pairs.
	scatterLag = 3
	// Three in four pairs of normal readings differ by less than so many standard deviations.
	pairDeviations = 1.63
)

// LearnBrief is for the last readings of a gauge, where a longer past is missing or doesn't apply. It takes them for one
// pretended bake, and their scatter for chance. Each stands for one minute of the Meter, and has a count of 1.
// A burst among them widens only the windows that it fills, so a rise that lasts longer is still found.
func LearnBrief(scale Scale, readings []Point, usual float64) Yardstick {
	worst, _ := scale.findMove(readings, usual, 1, 1)
	scatter := min(scale.findScatter(readings), margin*worst.rise) // dips to the better side excuse no rise
	scale.Chance = func(block Level, _ float64) float64 {
		return meanDeviations * scatter / math.Sqrt(max(1, block.Count))
	}
	y := Yardstick{Usual: usual, HasUsual: len(readings) > 0, scale: scale, bake: time.Duration(math.MaxInt64)} // no drift is known
	for k, w := range windows {
		largest, _ := scale.findMove(readings, usual, w.minutes, w.blocks)
		y.marks[k] = newMark(margin*largest.rise, scale.Floor, largest, largest)
	}
	return y
}

// findScatter returns the standard deviation of a reading, as a rise. A spike hardly changes it.
func (s Scale) findScatter(readings []Point) float64 {
	var differences []float64
	for i := scatterLag; i < len(readings); i++ {
		differences = append(differences, math.Abs(s.Rise(readings[i].Level, readings[i-scatterLag].Mean())))
	}
	if len(differences) == 0 {
		return 0
	}
	slices.Sort(differences)
	doubt := float64(len(readings)) / float64(len(differences)) // few readings show only a part of it
	return doubt * differences[len(differences)*3/4] / pairDeviations
}
