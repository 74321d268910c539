package pods

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// excuse is a sign that a symptom has another cause. It holds for as long as the version has the symptom: the pods that
// gave the sign may be gone, or may have recovered while the version's still back off.
type excuse struct {
	most   rules.Power
	reason string
	seenAt time.Time
}

// family joins the symptoms that a missing dependency can have.
func (s symptom) family() symptom {
	if s == unready || s == neverReady {
		return crashing
	}
	return s
}

func (e *evidence) collectExcuses() {
	maps.DeleteFunc(e.excuses, func(s symptom, x excuse) bool {
		return e.at.Sub(x.seenAt) > maxCrashGap && !slices.ContainsFunc(e.own, func(p *pod) bool { return p.symptom.family() == s })
	})
	add := func(s symptom, most rules.Power, reason string) {
		if known, is := e.excuses[s]; !is || most <= known.most {
			e.excuses[s] = excuse{most, reason, e.at}
		}
	}
	suffering := where(e.earlier, e.suffers)
	for _, p := range suffering {
		if 4*len(suffering) >= len(e.earlier) || e.deployedAt.Sub(p.startedAt) < maxLearnedStart {
			add(p.symptom.family(), rules.PowerNotify, "Pods of the previous version fail too.")
		}
	}
	if e.neighbors["run"] >= 1 || e.neighbors["start"] >= 2 {
		add(crashing, rules.PowerNotify, "Pods of other workloads began to fail in the same minutes.")
	}
	for _, p := range e.own {
		if n := e.neighbors["pull"]; p.symptom == noImage && (n >= 2 || n >= 1 && !says(missingImage, p.pullError)) {
			add(noImage, rules.PowerNotify, "Other workloads can't pull from that registry either.")
		}
		if p.labels["sidecar"] != "" && p.hasCrashed() && p.isLasting {
			add(crashing, rules.PowerAsk, sidecarReason)
		}
	}
}

const sidecarReason = "A container fails that isn't known to be part of this release."

// suffers is quick to say yes, because the previous version's pods may soon be gone.
func (e *evidence) suffers(p *pod) bool {
	switch p.symptom {
	case crashing, outOfMemory:
		return p.crashes.total >= 2 && (!p.isReady || p.crashes.lastAt.Sub(p.startedAt) >= p.timeToStart) || !p.isReady && e.at.Sub(p.readyChangedAt) >= e.patience/4
	case neverReady:
		return e.at.Sub(p.since) >= max(e.patience/2, e.longestStart*5/4)
	case unready, noImage, noConfig:
		return e.at.Sub(p.since) >= e.patience/8
	default:
		return false
	}
}

// findReasonToAsk returns "" if the failing pods are proof enough.
func (e *evidence) findReasonToAsk(failing []*pod) string {
	all := func(is func(*pod) bool) bool { return len(where(failing, is)) == len(failing) }
	fine, node := where(e.own, func(p *pod) bool { return p.symptom == "" }), failing[0].labels["node"]
	isOnNode := func(p *pod) bool { return p.labels["node"] == node }
	switch {
	case all(func(p *pod) bool { return p.labels["sidecar"] != "" }):
		return sidecarReason
	case 4*len(fine) > 3*len(e.own):
		return "Most pods are fine, so their nodes may be the cause."
	case len(failing) > 1 && len(fine) > 0 && all(isOnNode) && !slices.ContainsFunc(fine, isOnNode):
		return "They share a node, and pods on other nodes are fine."
	case len(fine) > 0 && all(func(p *pod) bool { return !p.wasReady && !p.hasCrashed() }),
		!e.rollout.HasEndedBy(e.firstStartAt) && all(func(p *pod) bool { return p.symptom != outOfMemory && e.rollout.HasEndedBy(p.startedAt) }):
		return "Other pods of this version have started well."
	case all(func(p *pod) bool { return p.symptom == noImage && says(deniedImage, p.pullError) }):
		return "The registry denies access, so credentials may have expired."
	case !e.doesEarlierServe() && all(func(p *pod) bool { return p.symptom == noImage && !says(missingImage, p.pullError) }):
		return "It isn't known whether the registry works."
	}
	return ""
}
