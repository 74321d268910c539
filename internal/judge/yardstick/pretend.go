package yardstick

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	pretendEvery = 10 * time.Minute
	// leastBake also holds for shorter ones, which can be extended.
	leastBake = 30 * time.Minute
	// maxBlocks bounds the work for a long bake. Beyond it, only some of its windows are looked at.
	maxBlocks = 150
)

// window is blocks in a row. Its rise is that of the least one, so a burst has none.
type window struct{ minutes, blocks int }

// windows let a large rise show soon, and one that lasts show among large bursts. The shortest is first.
var windows = [...]window{{minutes: 1, blocks: 2}, {minutes: 2, blocks: 3}, {minutes: 5, blocks: 2}, {minutes: 5, blocks: 4}}

func (w window) block() time.Duration { return time.Duration(w.minutes) * time.Minute }

// isSpike reports whether the window fits into one row of a week.
func (w window) isSpike() bool { return time.Duration(w.blocks)*w.block() <= picture.CoarseRow }

// move is the largest rise after one deployment, pretended or real.
type move struct {
	at                time.Time
	rise, mean, usual float64
	isRelease         bool
}

func byRise(a, b move) int { return cmp.Compare(a.rise, b.rise) }

// moves are in the order of time.
type moves []move

// pretend returns the moves of each window.
func (c Config) pretend(s Series) (all [len(windows)]moves) {
	s = s.withUsualStarts()
	for k := range all {
		all[k] = make(moves, 0, len(s.Points)/s.pointsIn(pretendEvery))
	}
	for i := 1; i < len(s.Points) && s.Step > 0; i++ {
		isRelease := s.Points[i].Mark == picture.Starting && s.Points[i-1].Mark != picture.Starting
		if !isRelease && (len(s.Points)-i)%s.pointsIn(pretendEvery) != 0 {
			continue
		}
		bake := s.Points[i:]
		for isRelease && len(bake) > 0 && bake[0].Mark == picture.Starting { // a cold start must not hide what lasts
			bake = bake[1:]
		}
		bake = bake[:min(len(bake), s.pointsIn(c.bake()))]
		if !slices.ContainsFunc(bake, Point.IsKnown) {
			continue
		}
		usual := s.usualBefore(i, picture.Day, c.Scale)
		if !usual.IsKnown() {
			continue
		}
		for k, w := range windows {
			size := s.pointsIn(w.block())
			blocks := int(math.Ceil(float64(w.blocks) * float64(w.block()) / float64(time.Duration(size)*s.Step)))
			if m, isKnown := c.Scale.findMove(bake, usual.Mean(), size, blocks); isKnown {
				m.at, m.isRelease = s.beginOf(i), isRelease
				all[k] = append(all[k], m)
			}
		}
	}
	return all
}

// findMove returns the largest rise that so many blocks in a row have, each of size points.
func (s Scale) findMove(bake []Point, usual float64, size, blocks int) (largest move, isKnown bool) {
	largest = move{mean: usual, usual: usual}
	stride := size * (1 + len(bake)/size/maxBlocks)
	for from := 0; from+size*blocks <= len(bake); from += stride {
		least := move{rise: math.Inf(1), usual: usual}
		for i := 0; i < blocks && least.rise > largest.rise; i++ {
			block := sumUsual(bake[from+i*size:][:size])
			rise := 0.0
			if block.IsKnown() {
				rise, isKnown = s.Rise(block, usual), true
			}
			if rise < least.rise {
				least.rise, least.mean = rise, block.Mean()
			}
		}
		if least.rise > largest.rise {
			largest = least
		}
	}
	return largest, isKnown
}

func (ms moves) where(is func(move) bool) (some moves) {
	for _, m := range ms {
		if is(m) {
			some = append(some, m)
		}
	}
	return some
}

// largest is zero if there are none.
func (ms moves) largest() move {
	if len(ms) == 0 {
		return move{}
	}
	return slices.MaxFunc(ms, byRise)
}

// withoutWorst leaves out the largest, and those near enough to have seen the same trouble.
func (ms moves) withoutWorst(near time.Duration) moves {
	from, to := ms.findNear(ms.largest().at, near)
	return slices.Concat(ms[:from], ms[to:])
}

// findNear returns the bounds of those within a span of an instant.
func (ms moves) findNear(at time.Time, span time.Duration) (from, to int) {
	from = sort.Search(len(ms), func(i int) bool { return at.Sub(ms[i].at) <= span })
	to = sort.Search(len(ms), func(i int) bool { return ms[i].at.Sub(at) > span })
	return from, to
}

// quantile is zero if there are none.
func (ms moves) quantile(q float64) move {
	if len(ms) == 0 {
		return move{}
	}
	rises := make([]float64, len(ms))
	for i := range ms {
		rises[i] = ms[i].rise
	}
	slices.Sort(rises)
	rise := rises[int(q*float64(len(ms)))]
	return ms[slices.IndexFunc(ms, func(m move) bool { return m.rise == rise })]
}
