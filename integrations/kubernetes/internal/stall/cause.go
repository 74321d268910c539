// Package stall says why the pods of a rollback's target don't start, and whether that has lasted. It does no IO.
package stall

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// How long a cause must last to be more than a hiccup.
const (
	startPatience  = 45 * time.Second // the kubelet has tried three times
	createPatience = time.Minute      // stopping pods count in a quota for their grace period
	nodePatience   = 2 * time.Minute  // an autoscaler adds a node
	crashPatience  = 10 * time.Second // shorter than the kubelet's pause after minRestarts
)

// minRestarts lets a container crash twice, as one does that starts before its proxy.
const minRestarts = 2

// Cause is why a pod doesn't run. It is zero if nothing shows that.
type Cause struct {
	Text  string // a sentence
	Blame Blame

	id       string // stays the same while the cause lasts, unlike Kubernetes' words
	patience time.Duration
}

// Clause is the Text of a cause that isn't zero, for the middle of a sentence.
func (c Cause) Clause() string {
	return strings.ToLower(c.Text[:1]) + strings.TrimSuffix(c.Text[1:], ".")
}

func (c Cause) withBlame(b Blame) Cause {
	c.Blame = b
	return c
}

type condition struct{ Type, Status, Reason, Message string }

type container struct {
	Name         string
	RestartCount int
	State        struct {
		Waiting    condition
		Terminated termination
	}
	LastState struct{ Terminated termination }
}

// termination leaves out the message, which may be the container's log.
type termination struct {
	Reason   string
	ExitCode int
}

type status struct {
	Replicas                                 int
	Conditions                               []condition
	InitContainerStatuses, ContainerStatuses []container
}

func readStatus(o *unstructured.Unstructured) status {
	var read struct{ Status status }
	text, _ := o.MarshalJSON()      // it was read from JSON
	_ = json.Unmarshal(text, &read) // what can't be read shows no cause
	return read.Status
}

func newCause(id, what string, why condition, patience time.Duration) Cause {
	text := strings.TrimRight(what+": "+why.Reason+": "+why.Message, ":. ") + "."
	return Cause{Text: text, id: id, patience: patience}
}

// OfPod returns what the pod's status shows.
func OfPod(pod *unstructured.Unstructured) Cause {
	s, name := readStatus(pod), pod.GetName()
	for _, c := range s.Conditions {
		if c.Type == "PodScheduled" && c.Status == "False" {
			return newCause("node "+name, "Pod "+name+" can't be scheduled", c, nodePatience)
		}
	}
	for _, c := range slices.Concat(s.InitContainerStatuses, s.ContainerStatuses) {
		waiting := c.State.Waiting
		hasCrashed := waiting.Reason == "CrashLoopBackOff" || c.State.Terminated.ExitCode != 0
		switch {
		case hasCrashed && c.RestartCount >= minRestarts:
			end := cmp.Or(c.State.Terminated, c.LastState.Terminated)
			why := condition{Reason: end.Reason, Message: fmt.Sprintf("container %s exited with code %d", c.Name, end.ExitCode)}
			return newCause("crash "+name, "Pod "+name+" keeps crashing", why, crashPatience).withBlame(OnVersion)
		case !hasCrashed && !slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, waiting.Reason):
			return newCause("start "+name, "Pod "+name+" can't start", waiting, startPatience).withBlame(blameWaiting(waiting))
		}
	}
	return Cause{}
}

// OfReplicaSet returns why its pods are refused, as by a quota. Each pod that gets through starts the wait anew.
func OfReplicaSet(set *unstructured.Unstructured) Cause {
	s := readStatus(set)
	for _, c := range s.Conditions {
		if c.Type == "ReplicaFailure" && c.Reason == failedCreate {
			return newCause(fmt.Sprint("create ", s.Replicas), cannotCreate, c, createPatience)
		}
	}
	return Cause{}
}

const failedCreate, cannotCreate = "FailedCreate", "Its pods can't be created"

// OfEvents returns what only the events of one pod, StatefulSet or DaemonSet show. A later event means that it has moved on.
func OfEvents(events []unstructured.Unstructured) Cause {
	if len(events) == 0 {
		return Cause{}
	}
	read := func(event unstructured.Unstructured, path ...string) string {
		text, _, _ := unstructured.NestedString(event.Object, path...)
		return text
	}
	last := slices.MaxFunc(events, func(a, b unstructured.Unstructured) int {
		// A name ends in the event's first time, which is finer than a second.
		return cmp.Or(cmp.Compare(read(a, "lastTimestamp"), read(b, "lastTimestamp")), cmp.Compare(a.GetName(), b.GetName()))
	})
	why, name := condition{Reason: read(last, "reason"), Message: read(last, "message")}, read(last, "involvedObject", "name")
	switch why.Reason {
	case failedCreate:
		return newCause("create", cannotCreate, why, createPatience)
	case "FailedMount":
		return newCause("mount "+name, "Pod "+name+" can't start", why, startPatience)
	case "FailedAttachVolume", "FailedCreatePodSandBox": // a disk or an address may still be on its way to the node
		return newCause("setup "+name, "Pod "+name+" can't start", why, nodePatience)
	}
	return Cause{}
}
