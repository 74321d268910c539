package kubelet

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// liveState is that of a pod that isn't deleted.
func (p pod) liveState(c container, now time.Time) containerState {
	start := p.CreationTimestamp.Add(startTime)
	s := containerState{state: waiting("ContainerCreating", "")}
	switch {
	case c.behavior() == "nomount":
		s.events = []event{warning("FailedMount", `MountVolume.SetUp failed for volume "settings" : configmap "settings" not found`)}
	case now.Before(start):
	case c.behavior() == "missing":
		return pullState(c, now.Sub(start))
	default:
		return p.runState(c, start, now)
	}
	return s
}

// pullState alternates between the failure and the back-off.
func pullState(c container, sinceTry time.Duration) containerState {
	for backOff := firstBackOff; sinceTry >= syncTime+backOff; backOff = min(2*backOff, maxBackOff) {
		sinceTry -= syncTime + backOff
	}
	failure := fmt.Sprintf("rpc error: code = NotFound desc = failed to pull and unpack image %q: failed to resolve reference %[1]q: %[1]s: not found", c.Image)
	if sinceTry < syncTime {
		return containerState{state: waiting("ErrImagePull", failure), events: []event{
			warning("Failed", fmt.Sprintf("Failed to pull image %q: %s", c.Image, failure)), warning("Failed", "Error: ErrImagePull"),
		}}
	}
	backOff := fmt.Sprintf("Back-off pulling image %q", c.Image)
	return containerState{state: waiting("ImagePullBackOff", backOff+": ErrImagePull: "+failure), events: []event{
		normal("BackOff", backOff), warning("Failed", "Error: ImagePullBackOff"),
	}}
}

// runState goes through the container's runs. The first restart has no back-off.
func (p pod) runState(c container, start, now time.Time) containerState {
	s := containerState{hasRun: true}
	e, exits := exitsByBehavior[c.behavior()]
	if c.MessagePolicy != "FallbackToLogsOnError" {
		e.message = ""
	}
	for backOff := time.Duration(0); exits && now.Sub(start) >= e.after; backOff = min(max(2*backOff, firstBackOff), maxBackOff) {
		end := start.Add(e.after)
		if e.after > readyTime {
			s.readyChanged = end
		}
		s.state = terminated(e, start, end)
		s.lastExit = s.state
		start = end.Add(backOff + startTime)
		if now.Before(start) {
			if c.behavior() == "unlive" {
				s.events = []event{
					warning("Unhealthy", "Liveness probe failed: HTTP probe failed with statuscode: 404"),
					normal("Killing", fmt.Sprintf("Container %s failed liveness probe, will be restarted", c.Name)),
				}
			}
			if now.Sub(end) >= exitShownFor {
				name := fmt.Sprintf("%s_%s(%s)", p.Name, p.Namespace, p.UID)
				s.lastState = s.state
				s.state = waiting("CrashLoopBackOff", fmt.Sprintf("back-off %s restarting failed container=%s pod=%s", backOff, c.Name, name))
				s.events = []event{warning("BackOff", fmt.Sprintf("Back-off restarting failed container %s in pod %s", c.Name, name))}
			}
			return s
		}
		s.lastState = s.state
		s.restarts++
	}
	s.state, s.runningSince = object{"running": object{"startedAt": metav1.NewTime(start)}}, start
	if c.behavior() == "unready" {
		s.events = []event{warning("Unhealthy", "Readiness probe failed: HTTP probe failed with statuscode: 503")}
	} else if now.Sub(start) >= readyTime {
		s.ready, s.readyChanged = true, start.Add(readyTime)
	}
	return s
}

func waiting(reason, message string) object {
	return object{"waiting": object{"reason": reason, "message": message}}
}
