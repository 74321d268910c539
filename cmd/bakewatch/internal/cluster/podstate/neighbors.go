package podstate

import (
	"strings"
	"time"
)

// failure is what a pod may have in common with those of other workloads. Running out of its own memory isn't.
type failure struct {
	since       time.Time // zero: there is none
	registry    string    // empty: it has its images
	mayBeOutage bool      // of the registry, which may have begun long ago
}

func (p Pod) findFailure(at time.Time) failure {
	const crashesOfOldLoop = 9 // they take a quarter of an hour
	if p.isReady || p.isEnding || p.obstacle.reason != "" {
		return failure{}
	}
	for _, c := range p.containers {
		switch {
		case strings.Contains(c.waiting.reason, "ImagePull"):
			registry, _, hasPath := strings.Cut(c.image, "/")
			if !hasPath || !strings.ContainsAny(registry, ".:") {
				registry = "docker.io"
			}
			return failure{p.readyChangedAt, registry, !strings.Contains(c.waiting.message, "not found") && !strings.Contains(c.waiting.message, "manifest unknown")}
		case c.isFine, c.crash != nil && (c.crash.reason == "OOMKilled" || c.crash.count >= crashesOfOldLoop):
		case c.crash != nil && c.crash.count >= 2, c.runsSince.IsZero() && c.crash != nil:
			return failure{since: p.readyChangedAt}
		case c.runsSince.IsZero():
		case p.readyChangedAt.After(c.runsSince.Add(time.Second)), at.Sub(c.runsSince).Seconds() > float64(max(120, c.probeSeconds)):
			return failure{since: p.readyChangedAt}
		}
	}
	return failure{}
}

// addNeighbors counts the other workloads that began to fail with the lane's pods. In a large cluster, a few always do.
func (w *writer) addNeighbors() {
	var own failure
	var startedAt time.Time
	for _, r := range w.Revisions {
		for _, p := range r.Pods {
			if f := p.findFailure(w.At); !f.since.IsZero() && p.startedAt.After(startedAt) {
				own, startedAt = f, p.startedAt
			}
		}
	}
	if own.since.IsZero() {
		return
	}
	type tally struct{ pods, failing, older int }
	byWorkload := map[string]tally{}
	for p := range w.Others {
		t := byWorkload[p.workload]
		if f := p.findFailure(w.At); f.registry == own.registry && (own.since.Sub(f.since) < 10*time.Minute || own.mayBeOutage && f.mayBeOutage) {
			if t.failing++; p.startedAt.Before(startedAt) && f.since.Sub(p.startedAt) > time.Minute {
				t.older++
			}
		}
		t.pods++
		byWorkload[p.workload] = t
	}
	counts := map[string]int{}
	for _, t := range byWorkload {
		switch {
		case t.failing == 0:
		case own.registry != "":
			counts["pull"]++
		case 2*t.older > t.pods:
			counts["run"]++
		default:
			counts["start"]++
		}
	}
	for trouble, n := range counts {
		w.add("neighbors", float64(max(0, n-len(byWorkload)/200)), "trouble", trouble)
	}
}
