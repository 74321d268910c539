package kubelet

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	firstBackOff = 10 * time.Second
	maxBackOff   = 5 * time.Minute
	startTime    = 2 * time.Second  // of a container, and of its next try
	readyTime    = 3 * time.Second  // until the readiness probe passes
	syncTime     = 12 * time.Second // a pod's status shows a back-off only at the kubelet's next sync
)

// TimeToCrash is how old a pod of the behavior crash is at its first exit.
const TimeToCrash = startTime + 2*time.Second

type container struct {
	Name  string `json:"name"`
	Image string `json:"image"`
}

func (c container) behavior() string { return c.Image[strings.LastIndex(c.Image, "-")+1:] }

// warning is an Event.
type warning struct{ reason, message string }

// containerState is a container at one instant.
type containerState struct {
	state, lastState object
	restarts         int
	hasRun, ready    bool
	runningSince     time.Time // zero unless it runs
	readyChanged     time.Time
	warning          warning
}

// exit is how each run of a container ends.
type exit struct {
	after           time.Duration
	code            int
	reason, message string
}

var exitsByBehavior = map[string]exit{
	"crash": {TimeToCrash - startTime, 1, "Error", "panic: DATABASE_URL is not set"},
	"oom":   {2 * time.Minute, 137, "OOMKilled", ""},
}

func (p pod) fits() bool { return p.Spec.Containers[0].behavior() != "huge" }

func (p pod) statusAt(now time.Time) (status object, w warning) {
	created := p.CreationTimestamp.Time
	if !p.fits() {
		w = warning{"FailedScheduling", fmt.Sprintf("0/%d nodes are available: %[1]d Insufficient memory.", nodeCount)}
		return object{"conditions": []object{condition("PodScheduled", created, "Unschedulable", w.message)}}, w
	}
	phase, changed, reason := "Running", created, ""
	var statuses []object
	var unready []string
	for _, c := range p.Spec.Containers {
		s := p.stateAt(c, now)
		statuses = append(statuses, object{
			"name": c.Name, "image": c.Image, "imageID": "", "ready": s.ready, "started": !s.runningSince.IsZero(),
			"restartCount": s.restarts, "state": s.state, "lastState": s.lastState,
		})
		if !s.hasRun {
			phase = "Pending"
		}
		if !s.ready {
			unready, reason = append(unready, c.Name), "ContainersNotReady"
		}
		if s.readyChanged.After(changed) {
			changed = s.readyChanged
		}
		w = cmp.Or(w, s.warning)
	}
	message := fmt.Sprint("containers with unready status: ", unready)
	return object{"phase": phase, "startTime": p.CreationTimestamp, "containerStatuses": statuses, "conditions": []object{
		condition("Initialized", created, "", ""), condition("Ready", changed, reason, message),
		condition("ContainersReady", changed, reason, message), condition("PodScheduled", created, "", ""),
	}}, w
}

// condition is true unless it has a reason.
func condition(kind string, since time.Time, reason, message string) object {
	c := object{"type": kind, "status": "True", "lastTransitionTime": metav1.NewTime(since)}
	if reason != "" {
		c["status"], c["reason"], c["message"] = "False", reason, message
	}
	return c
}

func (p pod) stateAt(c container, now time.Time) containerState {
	start := p.CreationTimestamp.Add(startTime)
	s := containerState{state: waiting("ContainerCreating", "")}
	switch {
	case c.behavior() == "nomount":
		s.warning = warning{"FailedMount", `MountVolume.SetUp failed for volume "settings" : configmap "settings" not found`}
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
		return containerState{state: waiting("ErrImagePull", failure), warning: warning{"Failed", fmt.Sprintf("Failed to pull image %q: %s", c.Image, failure)}}
	}
	message := fmt.Sprintf("Back-off pulling image %q: ErrImagePull: %s", c.Image, failure)
	return containerState{state: waiting("ImagePullBackOff", message), warning: warning{"Failed", "Error: ImagePullBackOff"}}
}

// runState goes through the container's runs. The first restart has no back-off.
func (p pod) runState(c container, start, now time.Time) containerState {
	s := containerState{hasRun: true}
	e, exits := exitsByBehavior[c.behavior()]
	for backOff := time.Duration(0); exits && now.Sub(start) >= e.after; backOff = min(max(2*backOff, firstBackOff), maxBackOff) {
		end := start.Add(e.after)
		if e.after > readyTime {
			s.readyChanged = end
		}
		s.state = object{"terminated": object{
			"exitCode": e.code, "reason": e.reason, "message": e.message, "startedAt": metav1.NewTime(start), "finishedAt": metav1.NewTime(end),
		}}
		if start = end.Add(backOff + startTime); now.Before(start) {
			if now.Sub(end) >= syncTime {
				name := fmt.Sprintf("%s_%s(%s)", p.Name, p.Namespace, p.UID)
				s.lastState = s.state
				s.state = waiting("CrashLoopBackOff", fmt.Sprintf("back-off %s restarting failed container=%s pod=%s", backOff, c.Name, name))
				s.warning = warning{"BackOff", fmt.Sprintf("Back-off restarting failed container %s in pod %s", c.Name, name)}
			}
			return s
		}
		s.lastState = s.state
		s.restarts++
	}
	s.state, s.runningSince = object{"running": object{"startedAt": metav1.NewTime(start)}}, start
	if c.behavior() == "unready" {
		s.warning = warning{"Unhealthy", "Readiness probe failed: HTTP probe failed with statuscode: 503"}
	} else if now.Sub(start) >= readyTime {
		s.ready, s.readyChanged = true, start.Add(readyTime)
	}
	return s
}

func waiting(reason, message string) object {
	return object{"waiting": object{"reason": reason, "message": message}}
}
