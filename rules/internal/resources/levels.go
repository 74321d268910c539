package resources

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const ordinaryRise = " Such a rise is ordinary for this service."

// judgeMemory lets the peaks of instances count together, although each collects its garbage at another time.
func (e *evidence) judgeMemory(own, control []*instance) finding {
	beside := usageOf(control)
	var worst finding
	common := findCommon(own, func(i *instance) finding {
		f := e.judgeMemoryOf(i, beside)
		if f.grade == harmful {
			i.bloatedAt, worst = i.SeenAt, f
		}
		return f
	})
	for _, i := range slices.Concat(common.affected, common.fine) {
		if i.SeenAt.Sub(i.bloatedAt) <= swingSteps*e.step {
			worst.affected = append(worst.affected, i)
		} else {
			worst.fine = append(worst.fine, i)
		}
	}
	if worst.grade == harmful && len(worst.affected) >= len(worst.fine) {
		return worst
	}
	if held := e.judgeHeldMemory(own, beside); held.grade == harmful {
		return held
	}
	return common
}

// judgeHeldMemory compares what lasts with what lasted. So an earlier burst excuses nothing, and one instance is enough.
func (e *evidence) judgeHeldMemory(own []*instance, control usage) finding {
	if e.heldMemory == 0 || !e.isBeyond(memory, usageOf(own)[memory].mean(), e.recent[memory].mean()) {
		return finding{}
	}
	return findWorst(own, func(i *instance) finding {
		held := i.curve.since(e.ageOf(i) - patientSteps*e.step).least(memory)
		usual := max(e.heldMemory*e.recent.roomFor(i), e.expect(memory, i, control).mean)
		allowed := max(harmfulMemory*usual, usual+minExtraBytes)
		if float32(held) <= float32(allowed) {
			return finding{grade: ordinary}
		}
		text := fmt.Sprintf("Instance %q holds %s of memory. Usual: %s.", i.Name, memory.format(i.now[memory]), memory.format(usual))
		return finding{gauge: memory, grade: harmful, share: held / allowed, text: text}
	})
}

func (e *evidence) judgeMemoryOf(i *instance, control usage) finding {
	now := i.now[memory]
	if now == 0 || e.recent[memory].count == 0 {
		return finding{}
	}
	usual := e.expect(memory, i, control)
	// A version may take at its start what earlier ones took over days.
	allowed := harmfulMemory * max(usual.peak, e.recent[memory].peak())
	f := finding{gauge: memory, grade: ordinary, share: min(1, now/allowed)}
	f.text = fmt.Sprintf("Memory: %s. %s: up to %s.", memory.format(now), usual.whose, memory.format(usual.peak))
	switch {
	case !isDearerMemory(now, usual):
	case !e.isBeyond(memory, now, usual.peak):
		f.text += ordinaryRise
	case float32(now) > float32(allowed): // as exactly as peaks are kept
		f.grade, f.share = harmful, now/allowed
	default:
		f.grade = dearer
	}
	return f
}

func isDearerMemory(now float64, usual expectation) bool {
	return now > max(dearerMemory*usual.peak, usual.peak+minExtraBytes)
}

// judgeHandles finds those that can't grow any more.
func (e *evidence) judgeHandles(own, control []*instance) finding {
	beside := usageOf(control)
	return findWorst(own, func(i *instance) finding {
		if !e.knowsHandles(i) {
			return finding{}
		}
		now, allowed, usual := i.now[handles], fullHandles*i.maxHandles, e.expect(handles, i, beside)
		if now <= allowed || !e.isBeyond(handles, now, max(usual.peak, e.recent[handles].peak())) {
			return finding{gauge: handles, grade: ordinary, share: min(1, now/allowed), text: fmt.Sprintf("File handles: %s of %s.", handles.format(now), handles.format(i.maxHandles))}
		}
		text := fmt.Sprintf("File handles run out: %s of %s are open. %s: up to %s.", handles.format(now), handles.format(i.maxHandles), usual.whose, handles.format(usual.peak))
		return finding{gauge: handles, grade: harmful, share: now / allowed, text: text}
	})
}

func (e *evidence) knowsHandles(i *instance) bool {
	return i.now[handles] > 0 && i.maxHandles > 0 && e.recent[handles].count > 0
}

// judgeCPU takes all busy instances together.
func (e *evidence) judgeCPU(own, control []*instance) finding {
	busy := slices.DeleteFunc(slices.Clone(own), func(i *instance) bool { return i.now[cpu] == 0 || i.now[load] < minLoad })
	if len(busy) == 0 || e.recent[cpu].count == 0 {
		return finding{}
	}
	all, usual := usageOf(busy), e.expectCores(busy, usageOf(control))
	now, requests := all[cpu].mean(), all[load].mean()
	written := e.settings.RegressionMargin.Factor
	allowed := max(usual*cmp.Or(written, dearerCPU), usual+minExtraCores)
	f := finding{gauge: cpu, grade: ordinary, share: min(1, now/allowed)}
	f.text = fmt.Sprintf("A request takes %s of CPU. Usual at this load: up to %s.",
		quantity.Format(now/requests, quantity.UnitSeconds), quantity.Format(usual/requests, quantity.UnitSeconds))
	switch {
	case now <= allowed:
	case written == 0 && !e.isBeyond(cpu, now, usual):
		f.text += ordinaryRise
	case e.limitsCPU():
		f.grade, f.share, f.affected = harmful, now/allowed, busy
	default:
		f.grade = dearer
	}
	return f
}

// limitsCPU reports whether people have asked for this rule. Users don't feel more CPU.
func (e *evidence) limitsCPU() bool {
	return e.settings.Origin == "" || e.settings.Severity > rules.SeverityInfo
}

// expectCores is for an average instance. It is the most of: the time before, earlier ones of the same age, and other versions now.
func (e *evidence) expectCores(busy []*instance, control usage) (usual float64) {
	count := float64(len(busy))
	for _, i := range busy {
		usual += max(e.recent.coresFor(i.now[load])+e.extraCoresAtAge(i), control.coresFor(i.now[load])) / count
	}
	if len(busy) < e.countBefore { // the leader may be among the few
		usual += max(0, e.recent[cpu].peak()-usual) / count
	}
	return usual
}

// extraCoresAtAge is what earlier instances needed beyond the usual while they were as young, as for compiling.
func (e *evidence) extraCoresAtAge(i *instance) float64 {
	young := e.atAge(e.ageOf(i))
	return max(0, young[cpu].mean()-e.recent.coresFor(young[load].mean())) * young.loadFactor(i.now[load])
}
