package resources

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// growth looks for a leak of memory or handles, at one step.
type growth struct {
	*evidence

	gauge       gauge
	control     usage
	controlRate float64
	// isProven says that it is a breach already. Then only its end counts, and no longer its shape.
	isProven bool
}

func (e *evidence) judgeGrowth(of gauge, s *streak, own, control []*instance) finding {
	g := growth{evidence: e, gauge: of, control: usageOf(control), isProven: s.isBreach()}
	for _, i := range control {
		g.controlRate += i.curve.findTrend(of).rate() / float64(len(control))
	}
	return findCommon(own, g.judge)
}

func (g growth) judge(i *instance) finding {
	isKnown := i.now[g.gauge] > 0 && g.recent[g.gauge].count > 0 && (g.gauge == memory || g.knowsHandles(i))
	if !isKnown || g.ageOf(i) < growthSteps*g.step {
		return finding{}
	}
	t, usual := g.findTrend(i), g.expect(g.gauge, i, g.control)
	if !t.isEven {
		return finding{grade: ordinary}
	}
	earlier := g.findEarlierTrend(g.gauge, t.toAge)
	if !g.isProven && !t.keepsPace(earlier) || !g.isNew(i, t, earlier, usual) {
		return finding{grade: ordinary}
	}
	// Memory has no known limit, so it may gain as much as it had.
	left, room := i.now[memory], t.from
	if g.gauge == handles {
		left = max(0, i.maxHandles-i.now[handles])
		room = left
	}
	gain := t.rate() * horizon.Seconds()
	if gain < room {
		return finding{grade: ordinary}
	}
	timeLeft := time.Duration(left / t.rate() * float64(time.Second))
	if !g.isProven && guard.IsOnHold(g.symptomOf(i, timeLeft)) {
		return finding{grade: ordinary}
	}
	return finding{
		gauge: g.gauge, grade: harmful, share: (t.to + gain) / (t.to + room), text: g.describe(i, t, timeLeft, usual),
		since: i.SeenAt.Add(t.fromAge - g.ageOf(i)),
	}
}

// findTrend returns that of an instance's life or, for growth that began late, of its last minutes. These must reach far
// beyond all before them, which garbage doesn't.
func (g growth) findTrend(i *instance) trend {
	whole := i.curve.findTrend(g.gauge)
	if whole.isEven {
		return whole
	}
	late := i.curve.since(g.ageOf(i) - growthSteps*g.step).findTrend(g.gauge)
	if late.to > lateGrowth*i.curve.peakUntil(g.gauge, late.fromAge) {
		return late
	}
	return whole
}

// isNew is false for growth that the service often has, that other instances have too, that only catches up with them, or
// that follows the load.
func (g growth) isNew(i *instance, t, earlier trend, usual expectation) bool {
	earlierRate := earlier.rate() * g.recent.roomFor(i)
	switch {
	case g.gauge == memory && t.to-t.from < minGrownBytesAt(t.toAge), !g.isBeyond(g.gauge, t.to, t.from):
		return false
	case t.rate() < newGrowth*max(earlierRate, g.controlRate), t.latest < minGrowth*usual.mean:
		return false
	}
	ofLoad := g.meanLoad.since(i.SeenAt.Sub(g.deployedAt) - (t.toAge - t.fromAge)).findTrend(load)
	loadRises := ofLoad.isEven || ofLoad.factor() > loadDrift
	return !loadRises || t.factor()-1 > newGrowth*(ofLoad.factor()-1)
}

// minGrownBytesAt allows for a young runtime, whose heap grows evenly to its size. A short bake doesn't hurry that.
func minGrownBytesAt(age time.Duration) float64 {
	if age < runtimeYouth {
		return minExtraBytes
	}
	return minGrownBytes
}

// symptomOf returns the guards' facts about an instance's growth.
func (g growth) symptomOf(i *instance, timeLeft time.Duration) guard.Symptom {
	baked := i.SeenAt.Sub(g.deployedAt) + g.timingOfGrowth().patience
	return guard.Symptom{Growth: guard.Growth{Age: g.ageOf(i), TimeLeft: timeLeft, Baked: baked, Bake: g.bake}}
}

func (g growth) describe(i *instance, t trend, timeLeft time.Duration, usual expectation) string {
	subject, outlook := "Memory keeps", "it doubles"
	if g.gauge == handles {
		subject, outlook = "File handles keep", "all "+handles.format(i.maxHandles)+" are used up"
	}
	return fmt.Sprintf("%s growing: from %s to %s in %s. At this rate, %s in %s. %s: up to %s.",
		subject, g.gauge.format(t.from), g.gauge.format(t.to), rules.Duration((t.toAge - t.fromAge).Round(g.step)),
		outlook, rules.Duration(max(g.step, timeLeft.Round(g.step))), usual.whose, g.gauge.format(usual.peak))
}
