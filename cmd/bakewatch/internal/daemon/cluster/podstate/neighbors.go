package podstate

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// maxNeighbors are enough to show an outage.
	maxNeighbors = 20
	// maxLead is how much earlier a neighbor's trouble may begin. The guards ask for a closer fit.
	maxLead = 15 * time.Minute
	// workloadsPerFailure allows for the few that always fail in a large cluster.
	workloadsPerFailure = 200
	// sameRollout is how far apart a tool starts the workloads of one release.
	sameRollout = 30 * time.Second
)

// failure is what a pod may have in common with those of other workloads. Running out of its own memory isn't.
type failure struct {
	since          time.Time // zero: there is none
	registry       string    // empty: it has its images
	image, message string    // of the pull
	hasCrashed     bool
	// backOffs is how much earlier it may have begun: a pod without a probe is ready during each run.
	backOffs time.Duration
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
			return failure{since: p.readyChangedAt, registry: registry, image: c.image, message: c.waiting.message}
		case c.isFine, c.crash != nil && (c.crash.reason == "OOMKilled" || c.crash.count >= crashesOfOldLoop):
		case c.mayCrashAgain(at) && c.crash.count >= 2, c.runsSince.IsZero() && c.crash != nil:
			return failure{since: p.readyChangedAt, hasCrashed: true, backOffs: c.crash.estimateLoop()}
		case c.runsSince.IsZero():
		case p.readyChangedAt.After(c.runsSince.Add(time.Second)), at.Sub(c.runsSince).Seconds() > float64(max(120, c.probeSeconds)):
			return failure{since: p.readyChangedAt}
		}
	}
	return failure{}
}

// estimateLoop returns the time since the first crash. The kubelet restarts at once, and then waits for 10s, 20s, 40s and so on.
func (c *crash) estimateLoop() (sum time.Duration) {
	var pause time.Duration
	for range c.count - 1 {
		sum += pause + min(c.at.Sub(cmp.Or(c.startedAt, c.at)), time.Minute)
		pause = min(max(10*time.Second, 2*pause), 5*time.Minute)
	}
	return sum
}

// neighbor is another workload, with the earliest failure of its pods.
type neighbor struct {
	failure
	name          string
	pods, failing int
	proven        int // of the failing pods: they had run well, and didn't come with the lane's
}

// addNeighbors tells of other workloads that fail while the lane's pods do.
func (w *writer) addNeighbors() {
	own, isTroubled := w.findNewestTroubledPod()
	if !isTroubled {
		return
	}
	for _, n := range w.findNeighbors(own) {
		if n.registry != "" { // only pods that start meet a registry, so neither their share nor their onset tells anything
			w.add("neighbors", float64(n.failing), "workload", n.name, "trouble", "pull", "message", n.message)
			continue
		}
		trouble, symptom := "start", "unready"
		if 2*n.proven >= n.failing {
			trouble = "run"
		}
		if n.hasCrashed {
			symptom = "crash"
		}
		w.add("neighbors", float64(n.failing), "workload", n.name, "trouble", trouble, "symptom", symptom, "pods", strconv.Itoa(n.pods))
		w.add("seconds", max(0, w.At.Sub(n.since).Seconds()), "workload", n.name, "of", "trouble")
	}
}

func (v View) findNewestTroubledPod() (newest Pod, isFound bool) {
	for _, r := range v.Revisions {
		for _, p := range r.Pods {
			isBetweenCrashes := !p.isEnding && slices.ContainsFunc(p.containers, func(c container) bool { return c.mayCrashAgain(v.At) })
			if (isBetweenCrashes || !p.findFailure(v.At).since.IsZero()) && p.startedAt.After(newest.startedAt) {
				newest, isFound = p, true
			}
		}
	}
	return newest, isFound
}

// findNeighbors returns those whose onset is closest to the pod's.
func (v View) findNeighbors(own Pod) (found []neighbor) {
	ours, byName := own.findFailure(v.At), map[string]neighbor{}
	for p := range v.Others {
		n, f := byName[p.workload], p.findFailure(v.At)
		if !p.isEnding {
			n.pods++
		}
		isOtherPull := f.image != ours.image
		isRecent := f.registry == "" && own.readyChangedAt.Sub(f.since) < maxLead
		if f.registry == ours.registry && (isOtherPull || isRecent) {
			n.add(p, f, own)
		}
		byName[p.workload] = n
	}
	for _, n := range byName {
		if n.failing > 0 {
			found = append(found, n)
		}
	}
	if len(found) <= len(byName)/workloadsPerFailure {
		return nil
	}
	distance := func(n neighbor) time.Duration { return own.readyChangedAt.Sub(n.since).Abs() }
	slices.SortFunc(found, func(a, b neighbor) int {
		return cmp.Or(cmp.Compare(distance(a), distance(b)), cmp.Compare(a.name, b.name))
	})
	return found[:min(len(found), maxNeighbors)]
}

func (n *neighbor) add(p Pod, f failure, own Pod) {
	if n.failing == 0 || f.since.Before(n.since) {
		n.name, n.failure = p.workload, f
	}
	n.failing++
	if own.startedAt.Sub(p.startedAt) > sameRollout && f.since.Add(-f.backOffs).Sub(p.startedAt) > time.Minute {
		n.proven++
	}
}
