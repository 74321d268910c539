package kubelet

import (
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
	syncTime     = 12 * time.Second // a pod's status shows a pull's back-off only at the kubelet's next sync
	exitShownFor = 2 * time.Second  // then its status shows the back-off. Without a probe, that would take syncTime
)

// TimeToCrash is how old a pod of the behavior crash is at its first exit.
const TimeToCrash = startTime + 2*time.Second

type container struct {
	Name          string `json:"name"`
	Image         string `json:"image"`
	MessagePolicy string `json:"terminationMessagePolicy"`
}

func (c container) behavior() string { return c.Image[strings.LastIndex(c.Image, "-")+1:] }

// containerState is a container at one instant.
type containerState struct {
	state, lastState object
	lastExit         object // one of these two
	restarts         int
	hasRun, ready    bool
	runningSince     time.Time // zero unless it runs
	readyChanged     time.Time
	events           []event
	finalPhase       string // of its pod, once that has stopped
}

// exit is how each run of a container ends.
type exit struct {
	after           time.Duration
	code            int
	reason, message string // the message is the end of its log
}

var exitsByBehavior = map[string]exit{
	"crash":  {TimeToCrash - startTime, 1, "Error", "panic: DATABASE_URL is not set\n"},
	"unlive": {14 * time.Second, 0, "Completed", ""},
	"oom":    {2 * time.Minute, 137, "OOMKilled", ""},
}

var reasonsByFinalPhase = map[string]string{"Succeeded": "PodCompleted", "Failed": "PodFailed"}

func (p pod) fits() bool { return p.Spec.Containers[0].behavior() != "huge" }

func (p pod) statusAt(now time.Time) (status object, events []event) {
	created := p.CreationTimestamp.Time
	if !p.fits() {
		w := warning("FailedScheduling", fmt.Sprintf("0/%d nodes are available: %[1]d Insufficient memory.", nodeCount))
		return object{"conditions": []object{condition("PodScheduled", created, "Unschedulable", w.message)}}, []event{w}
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
		if s.finalPhase != "" {
			phase, reason = s.finalPhase, reasonsByFinalPhase[s.finalPhase]
		}
		events = append(events, s.events...)
	}
	message := fmt.Sprint("containers with unready status: ", unready)
	return object{"phase": phase, "startTime": p.CreationTimestamp, "containerStatuses": statuses, "conditions": []object{
		condition("Initialized", created, "", ""), condition("Ready", changed, reason, message),
		condition("ContainersReady", changed, reason, message), condition("PodScheduled", created, "", ""),
	}}, events
}

// condition is true unless it has a reason.
func condition(kind string, since time.Time, reason, message string) object {
	c := object{"type": kind, "status": "True", "lastTransitionTime": metav1.NewTime(since)}
	if reason != "" {
		c["status"], c["reason"], c["message"] = "False", reason, message
	}
	return c
}
