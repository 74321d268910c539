package yardstick

import (
	"maps"
	"slices"
)

// LearnFamily returns a yardstick for each of several measures, which together are wrong about as seldom as one alone.
// It takes the worst of all, each as a part of its own limit, for one measure. The series must end at the same time.
func LearnFamily(c Config, pasts []Past) []Yardstick {
	family := make([]Yardstick, len(pasts))
	worst := map[int64]move{}
	for i, past := range pasts {
		byWindow := c.pretend(past.Week)
		family[i] = c.learn(past, byWindow)
		for k, all := range byWindow {
			for _, m := range all {
				m.rise = max(m.rise/family[i].marks[k].limit, worst[m.at.Unix()].rise)
				worst[m.at.Unix()] = m
			}
		}
	}
	inOrder := slices.SortedFunc(maps.Values(worst), func(a, b move) int { return a.at.Compare(b.at) })
	widening := max(1, margin*c.findRare(inOrder).rise)
	for i := range family {
		for k := range windows {
			family[i].marks[k].limit *= widening
		}
	}
	return family
}
