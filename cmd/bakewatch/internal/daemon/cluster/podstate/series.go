package podstate

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	containerCreating = "ContainerCreating"
	podInitializing   = "PodInitializing"
	nodeNotReady      = "NodeNotReady"
)

type writer struct {
	View
	samples []rules.Sample
}

// Series returns the samples of all metrics. The label __name__ tells them apart.
func Series(v View) []rules.Sample {
	w := &writer{View: v}
	if v.Problem.IsUnread {
		v.Problem.Kind = "unread"
	}
	if v.Problem.Kind != "" {
		w.add("problem", 1, "reason", string(v.Problem.Kind), "message", v.Problem.Text)
		return w.samples
	}
	for _, r := range v.Revisions {
		w.addRefusal(r)
		peers := v.listPeers(r)
		for _, p := range r.Pods {
			if len(p.containers) > 0 && (!p.isEnding || p.obstacle.reason == "Evicted") {
				w.addPod(p, r.Version, peers)
			}
		}
	}
	w.addNeighbors()
	return w.samples
}

func (w *writer) add(metric string, value float64, namesAndValues ...string) map[string]string {
	labels := map[string]string{"__name__": MetricPrefix + "_" + metric}
	for pair := range slices.Chunk(namesAndValues, 2) {
		labels[pair[0]] = pair[1]
	}
	w.samples = append(w.samples, rules.Sample{Labels: labels, Value: value})
	return labels
}

// addRefusal tells of a quota or an admission policy. A controller tries again after 1,000s at most.
func (w *writer) addRefusal(r Revision) {
	refusal := findWarning(slices.Concat(r.Warnings, w.Warnings), w.At.Add(-20*time.Minute), "FailedCreate")
	if refusal.Reason != "" && r.Version != "" && !slices.ContainsFunc(r.Pods, func(p Pod) bool { return p.startedAt.After(refusal.LastAt) }) {
		w.add("problem", 1, "reason", refusal.Reason, "message", refusal.Message, "version", r.Version)
	}
}

// findWarning returns the latest one that says more than that something has failed.
func findWarning(warnings []Warning, since time.Time, reasons ...string) (found Warning) {
	for _, w := range warnings {
		isVague := strings.HasPrefix(w.Message, "Error: ") || strings.HasPrefix(w.Message, "Unable to attach or mount")
		if slices.Contains(reasons, w.Reason) && !isVague && !w.LastAt.Before(later(since, found.LastAt)) {
			found = w
		}
	}
	return found
}

// listPeers returns a pod of each other version.
func (v View) listPeers(of Revision) (peers []Pod) {
	for _, r := range v.Revisions {
		if r.Version != of.Version && len(r.Pods) > 0 {
			peers = append(peers, r.Pods[0])
		}
	}
	return peers
}

func (w *writer) addPod(p Pod, version string, peers []Pod) {
	c, isSidecar := w.chooseContainer(p, version, peers)
	ready, probe := 1.0, Warning{}
	if !p.isReady {
		warnings := w.WarningsOf(p.Name)
		ready, probe = 0, findWarning(warnings, p.startedAt, "Unhealthy")
		if s := w.explainWaiting(p, c, warnings); s.reason != "" {
			w.add("waiting", 1, "pod", p.Name, "reason", s.reason, "message", s.message)
		}
	}
	labels := w.add("ready", ready, "pod", p.Name, "version", version, "node", p.node, "container", c.name, "message", probe.Message)
	if isSidecar {
		labels["sidecar"] = "true"
	}
	addSeconds := func(of string, from, to time.Time) {
		if !from.IsZero() {
			w.add("seconds", max(0, to.Sub(from).Seconds()), "pod", p.Name, "of", of)
		}
	}
	addSeconds("age", p.startedAt, w.At)
	addSeconds("readiness", p.readyChangedAt, w.At)
	addSeconds("first readiness", p.firstReadyAt, w.At)
	addSeconds("run", c.runsSince, w.At)
	w.add("seconds", float64(c.probeSeconds), "pod", p.Name, "of", "probe")
	if !p.isReady && w.Deadline > 0 {
		w.add("seconds", w.Deadline.Seconds(), "pod", p.Name, "of", "deadline")
	}
	if last := c.crash; last != nil {
		labels := w.add("crashes", float64(last.count), "pod", p.Name, "reason", last.reason, "exit_code", strconv.FormatInt(last.exitCode, 10), "message", last.message)
		if kill, isKilled := findProbeKill(w.WarningsOf(p.Name), p, c); isKilled {
			labels["probe"], labels["probe_message"] = kill.reason, kill.message
		}
		addSeconds("crash", last.at, w.At)
		addSeconds("lifetime", last.startedAt, last.at)
	}
}

// explainWaiting is for a pod that isn't ready. It returns nothing if the container runs, and only fails its probe.
func (v View) explainWaiting(p Pod, c container, warnings []Warning) status {
	switch node, isKnown := v.Node(p.node); {
	case p.obstacle.reason != "":
		return p.obstacle
	case isKnown && !node.IsReady, !isKnown && findWarning(warnings, p.readyChangedAt, nodeNotReady).Reason != "":
		return status{nodeNotReady, p.node}
	case node.IsUnderPressure:
		return status{"NodeUnderPressure", p.node}
	case c.isInit && c.waiting.reason == "":
		return status{reason: podInitializing}
	case c.waiting.reason == "ImagePullBackOff" && !strings.Contains(c.waiting.message, ": "):
		if w := findWarning(warnings, p.startedAt, "Failed"); w.Reason != "" {
			return status{c.waiting.reason, w.Message}
		}
	case c.isBeingCreated() && !p.hasSandbox && findWarning(warnings, p.startedAt, "Pulling").Reason == "": // volumes come before images
		if w := findWarning(warnings, p.startedAt, "FailedMount", "FailedAttachVolume", "FailedCreatePodSandBox"); w.Reason != "" {
			return status{w.Reason, w.Message}
		}
	}
	return c.waiting
}

func (c container) isBeingCreated() bool {
	return c.waiting.reason == containerCreating || c.waiting.reason == podInitializing
}

// chooseContainer returns the one that is worst off. Among equals that fail, a sidecar may be what the others lack.
func (v View) chooseContainer(p Pod, version string, peers []Pod) (worst container, isSidecar bool) {
	image, highest, hasSidecarLoop := v.findMainImage(p, version), -1, false
	for _, c := range p.containers {
		isUnchanged := len(peers) == 0 || slices.ContainsFunc(peers, func(peer Pod) bool {
			return slices.ContainsFunc(peer.containers, func(other container) bool { return other.image == c.image })
		})
		rank, isOwn := 2*c.rankTrouble(v.At), c.image == image || c.isInTemplate && !isUnchanged
		if isOwn == (c.isBeingCreated() || c.isFine) {
			rank++
		}
		hasSidecarLoop = hasSidecarLoop || !isOwn && c.mayCrashAgain(v.At) && c.crash.count >= 2
		if rank > highest {
			worst, isSidecar, highest = c, !isOwn, rank
		}
	}
	return worst, isSidecar || hasSidecarLoop
}

func (c container) mayCrashAgain(at time.Time) bool {
	return c.crash != nil && (c.runsSince.IsZero() || at.Sub(c.runsSince) < 2*min(c.crash.at.Sub(c.crash.startedAt), 7*time.Minute)+time.Minute)
}

func (c container) rankTrouble(at time.Time) int {
	switch {
	case c.isInit && c.isFine:
		return 0
	case c.isBeingCreated():
		return 4
	case c.waiting.reason != "", !c.isFine && c.mayCrashAgain(at):
		return 6
	case !c.isFine:
		return 5
	case c.mayCrashAgain(at):
		return 2
	}
	return 1
}

// findMainImage returns the image that names the version, or "".
func (v View) findMainImage(p Pod, version string) string {
	lasting := slices.DeleteFunc(slices.Clone(p.containers), func(c container) bool { return c.isInit })
	tag, _ := rules.SplitConfiguration(version)
	for _, isMain := range []func(container) bool{
		func(c container) bool { return c.name == v.Container || len(lasting) == 1 },
		func(c container) bool { return c.name == p.defaultContainer },
		func(c container) bool { return c.name == v.Workload },
		func(c container) bool { return rules.IsSameVersion(c.image, tag) },
	} {
		if i := slices.IndexFunc(lasting, isMain); i >= 0 {
			return lasting[i].image
		}
	}
	return ""
}
