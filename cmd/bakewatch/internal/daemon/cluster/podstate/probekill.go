package podstate

import (
	"regexp"
	"slices"
	"strings"
)

// Killing is the reason of the Event with which the kubelet stops a container. Nothing else tells that a probe was the cause.
const Killing = "Killing"

var probeKill = regexp.MustCompile(`^(?:Init c|C)ontainer (\S+) failed (liveness|startup) probe`)

// exitCodesOfStop are those of a clean stop, of SIGKILL and of SIGTERM.
var exitCodesOfStop = []int64{0, 137, 143}

// IsProbeKill reports whether the kubelet has stopped a container because of a probe.
func (w Warning) IsProbeKill() bool { return w.Reason == Killing && probeKill.MatchString(w.Message) }

// findProbeKill returns the probe that caused a container's last crash, and why it failed. A pod's Events are throttled, so
// the last kill may have none. An earlier one counts if the container ended like one that is stopped.
func findProbeKill(warnings []Warning, p Pod, c container) (kill status, isKilled bool) {
	last := c.crash
	if last.reason == "OOMKilled" {
		return status{}, false
	}
	since := last.startedAt
	if slices.Contains(exitCodesOfStop, last.exitCode) {
		since = p.startedAt
	}
	for _, w := range warnings {
		match := probeKill.FindStringSubmatch(w.Message)
		if w.Reason == Killing && match != nil && match[1] == c.name && !w.LastAt.Before(since) {
			kill.reason, since = match[2], w.LastAt
		}
	}
	if kill.reason == "" {
		return status{}, false
	}
	failures := slices.DeleteFunc(slices.Clone(warnings), func(w Warning) bool { return !strings.HasPrefix(strings.ToLower(w.Message), kill.reason) })
	_, kill.message, _ = strings.Cut(findWarning(failures, p.startedAt, "Unhealthy").Message, ": ")
	return kill, true
}
