package resources

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	memoryFactor   = 1.25
	minExtraMemory = 32 << 20
	// maxHarmlessMemoryFactor is for memory that doesn't grow. A larger cache or another runtime stays below it.
	maxHarmlessMemoryFactor = 4
	// minGrowth is a share of the usual memory.
	minGrowth = 0.05
	// maxLikeLoad is how many times as busy as earlier starts an instance may be. Beyond it, caches fill sooner.
	maxLikeLoad = 1.5
)

// low is the least memory from an age until the next low. Unlike peaks, it doesn't depend on when garbage is collected.
type low struct {
	age   time.Duration
	bytes float64
}

// recordMemory keeps about 30 lows, which cover the last two thirds of the instance's life.
func (i *instance) recordMemory(age, step time.Duration) {
	switch last := len(i.lows) - 1; {
	case i.bytes == 0:
	case last >= 0 && age-i.lows[last].age < max(step/2, age/30):
		i.lows[last].bytes = min(i.lows[last].bytes, i.bytes)
	default:
		i.lows = append(slices.DeleteFunc(i.lows, func(l low) bool { return l.age < age/3 }), low{age, i.bytes})
	}
}

// steadyGrowth returns the lowest points of the first and the last third. A single step up isn't steady.
func (i *instance) steadyGrowth() (from, to low, isSteady bool) {
	var thirds [3]low
	n := len(i.lows)
	if n < len(thirds) {
		return from, to, false
	}
	for k := range thirds {
		thirds[k] = slices.MinFunc(i.lows[k*n/3:(k+1)*n/3], func(a, b low) int { return cmp.Compare(a.bytes, b.bytes) })
	}
	from, to = thirds[0], thirds[2]
	least := max(0, to.bytes-from.bytes) / 5
	return from, to, min(thirds[1].bytes-from.bytes, to.bytes-thirds[1].bytes, i.bytes-to.bytes) > least
}

// judgeMemory returns the finding that at least half of the instances reach.
func (e *evidence) judgeMemory(own []*instance, control usage) finding {
	var all []finding
	for _, i := range own {
		if i.bytes > 0 && e.recent.peak > 0 {
			all = append(all, e.judgeMemoryOf(i, control))
		}
	}
	if len(all) == 0 {
		return finding{}
	}
	slices.SortStableFunc(all, func(a, b finding) int { return cmp.Compare(a.share, b.share) })
	return all[len(all)/2]
}

func (e *evidence) judgeMemoryOf(i *instance, control usage) finding {
	age := e.ageOf(i)
	usual, whose := max(e.recent.peak*e.recent.loadFactor(i), e.peakUntil(age)), "Earlier instances"
	if like := e.atAge(age); like.peak > 0 && like.loadFactor(i) <= maxLikeLoad && !i.bornAt.IsZero() {
		usual, whose = e.peakUntil(age+2*e.step), "Earlier instances of that age"
	}
	if control.peak > max(usual, (1+minGrowth)*e.recent.peak) {
		usual, whose = control.peak, "Older instances in the same minutes"
	}
	share := i.bytes / max(usual*memoryFactor, usual+minExtraMemory)
	from, to, isSteady := i.steadyGrowth()
	usualGrowth := e.peakUntil(to.age) - e.peakUntil(from.age)
	if share > 1 && isSteady && to.bytes-from.bytes >= 1.5*usualGrowth+minGrowth*usual {
		return finding{share: share, text: fmt.Sprintf("Memory keeps growing: from %s to %s in %s. %s: up to %s.",
			formatBytes(from.bytes), formatBytes(i.bytes), rules.Duration((age - from.age).Round(time.Second)), whose, formatBytes(usual))}
	}
	text := fmt.Sprintf("Memory: %s. %s: up to %s.", formatBytes(i.bytes), whose, formatBytes(usual))
	// A version may take at its start what earlier ones took over days.
	if i.bytes > maxHarmlessMemoryFactor*max(usual, e.recent.peak) {
		return finding{share: share, text: text}
	}
	return finding{share: min(share, 1), text: text, isRemark: share > 1}
}

func formatBytes(n float64) string { return quantity.Format(n, quantity.UnitBytes) }
