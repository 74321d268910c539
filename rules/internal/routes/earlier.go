package routes

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/picture"
)

// learnLastMinutes takes those that are in no baseline, because the new version may have served in them. Where versions
// can be told apart, the others' show whether a part was in trouble already.
func (s *Split) learnLastMinutes(steps []*picture.Step) {
	rows := make([]sample, len(steps))
	for i, step := range steps {
		rows[i], _ = s.count(&step.Others)
	}
	for _, p := range s.parts {
		counts := column(rows, p.name, p.edge)
		for i := len(counts) - 2; i >= 0; i-- { // since each minute, so that a small part has enough requests
			counts[i] = counts[i].Plus(counts[i+1])
		}
		p.usual.shareJustBefore = worstShare(counts, p.baseline.NullShare)
	}
}

func (f Finding) beganEarlier() bool {
	return f.part.usual != nil && f.part.counts(0).BadShare() < 3*f.part.usual.shareJustBefore
}

func (f Finding) describeEarlierTrouble() string {
	return f.Name() + " was already in trouble before the deployment."
}

// EarlierTrouble returns a sentence if most of the sum's excess is in parts whose trouble began before the deployment.
func EarlierTrouble(all []Finding) string {
	isEarlier := func(f Finding) bool { return f.beganEarlier() && f.AskReason != "" }
	first := slices.IndexFunc(all, isEarlier)
	if first < 0 {
		return ""
	}
	earlier, other := 0.0, 0.0
	for _, f := range all {
		switch {
		case f.split != all[first].split:
		case isEarlier(f):
			earlier += f.part.excess()
		default:
			other += f.part.excess()
		}
	}
	if earlier < other {
		return ""
	}
	return all[first].describeEarlierTrouble()
}
