package kubelet

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A deleted pod stays for so long. If it was ready, it still says so.
const (
	stopTime     = 3 * time.Second // its program takes 2s to end
	idleStopTime = time.Second     // no container runs
)

// findStop returns when a pod was deleted, and when its containers have ended. Both are zero unless it is deleted.
func (p pod) findStop() (deleted, stopped time.Time) {
	if p.DeletionTimestamp == nil || p.DeletionGracePeriodSeconds == nil {
		return deleted, stopped
	}
	deleted = p.DeletionTimestamp.Add(-time.Duration(*p.DeletionGracePeriodSeconds) * time.Second)
	for _, c := range p.Spec.Containers {
		if !p.liveState(c, deleted).runningSince.IsZero() {
			return deleted, deleted.Add(stopTime)
		}
	}
	return deleted, deleted.Add(idleStopTime)
}

func (p pod) hasStopped(now time.Time) bool {
	_, stopped := p.findStop()
	return !stopped.IsZero() && !now.Before(stopped)
}

func (p pod) stateAt(c container, now time.Time) containerState {
	deleted, stopped := p.findStop()
	if deleted.IsZero() {
		return p.liveState(c, now)
	}
	s := p.liveState(c, deleted)
	if now.Before(stopped) {
		return s
	}
	end := containerState{hasRun: s.hasRun, restarts: s.restarts, readyChanged: s.readyChanged, finalPhase: "Failed"}
	switch {
	case !s.runningSince.IsZero():
		end.state, end.lastState = terminated(exit{reason: "Completed"}, s.runningSince, stopped), s.lastState
		end.finalPhase, end.readyChanged = "Succeeded", stopped
		end.events = []event{normal("Killing", "Stopping container "+c.Name)}
	case s.hasRun:
		end.state = s.lastExit
		if exitsByBehavior[c.behavior()].code == 0 {
			end.finalPhase = "Succeeded"
		}
	default:
		lost := exit{code: 137, reason: "ContainerStatusUnknown", message: "The container could not be located when the pod was terminated"}
		end.state = terminated(lost, time.Time{}, time.Time{})
	}
	return end
}

func terminated(e exit, start, end time.Time) object {
	return object{"terminated": object{
		"exitCode": e.code, "reason": e.reason, "message": e.message, "startedAt": metav1.NewTime(start), "finishedAt": metav1.NewTime(end),
	}}
}
