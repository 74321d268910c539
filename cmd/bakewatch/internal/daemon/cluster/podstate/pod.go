package podstate

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/internal/logpattern"
)

// Pod is what is kept of a pod.
type Pod struct {
	Name string

	workload, node, defaultContainer string
	startedAt, readyChangedAt        time.Time
	firstReadyAt                     time.Time // zero: no earlier state was ready
	isReady, isEnding, hasSandbox    bool
	obstacle                         status // outside its containers
	containers                       []container
}

// status is a reason and its message. It is zero if there is nothing to say.
type status struct{ reason, message string }

type container struct {
	name, image                  string
	isInit, isInTemplate, isFine bool // an init container is fine when it is done, any other when it is ready
	probeSeconds                 int64
	runsSince                    time.Time
	waiting                      status
	crash                        *crash // the last one
}

type crash struct {
	status
	count, exitCode int64
	startedAt, at   time.Time
}

// Follow takes the pod's state before. The cluster keeps only the last change of readiness, which may be the end of a blip.
func (p *Pod) Follow(before Pod) {
	p.firstReadyAt = before.firstReadyAt
	if p.firstReadyAt.IsZero() && before.isReady && !p.readyChangedAt.Equal(before.readyChangedAt) {
		p.firstReadyAt = before.readyChangedAt
	}
}

// NameWorkload returns the value of the label workload.
func NameWorkload(namespace, name string) string { return name + "." + namespace }

// Read keeps nothing that refers to the object.
func Read(u *unstructured.Unstructured) Pod {
	metadata, spec, state := object(u.Object).child("metadata"), object(u.Object).child("spec"), object(u.Object).child("status")
	ready := state.find("conditions", "type", "Ready")
	hash := cmp.Or(metadata.child("labels").text("pod-template-hash"), metadata.child("labels").text("rollouts-pod-template-hash"))
	p := Pod{
		Name: u.GetName(), node: spec.text("nodeName"), defaultContainer: metadata.child("annotations").text("kubectl.kubernetes.io/default-container"),
		workload:  NameWorkload(u.GetNamespace(), strings.TrimSuffix(strings.TrimSuffix(u.GetGenerateName(), "-"), "-"+hash)),
		startedAt: later(metadata.time("creationTimestamp"), state.time("startTime")),
		isReady:   ready.text("status") == "True", hasSandbox: state.find("conditions", "type", "PodReadyToStartContainers").text("status") == "True" || state.text("podIP") != "",
		isEnding: u.GetDeletionTimestamp() != nil || state.text("phase") == "Failed" || state.text("phase") == "Succeeded" ||
			state.find("conditions", "type", "DisruptionTarget").text("status") == "True",
	}
	p.readyChangedAt = later(p.startedAt, ready.time("lastTransitionTime"))
	p.readContainers(u.Object, "initContainers", "initContainerStatuses")
	p.readContainers(u.Object, "containers", "containerStatuses")
	switch scheduled := state.find("conditions", "type", "PodScheduled"); {
	case state.text("reason") == "Evicted":
		p.obstacle = state.status()
	case scheduled.text("status") == "False":
		p.obstacle = scheduled.status()
	case p.isReady || slices.ContainsFunc(p.containers, func(c container) bool { return !c.isFine }):
	case ready.text("reason") == "ReadinessGatesNotReady":
		p.obstacle = ready.status()
	default: // the node controller changes only the pod's condition
		p.obstacle = status{reason: nodeNotReady}
	}
	return p
}

func (p *Pod) readContainers(pod object, specs, statuses string) {
	for _, spec := range pod.child("spec").list(specs) {
		c := container{name: spec.text("name"), image: spec.text("image"), isInit: specs == "initContainers" && spec.text("restartPolicy") != "Always"}
		c.probeSeconds = spec.child("readinessProbe").number("initialDelaySeconds") + spec.child("readinessProbe").number("periodSeconds")
		startup := spec.child("startupProbe")
		c.probeSeconds += startup.number("initialDelaySeconds") + startup.number("failureThreshold")*startup.number("periodSeconds")
		// The API server records the owners of fields before a webhook injects its containers.
		c.isInTemplate = slices.ContainsFunc(pod.child("metadata").list("managedFields"), func(owner object) bool {
			return owner.child("fieldsV1").child("f:spec").child("f:" + specs)[`k:{"name":"`+c.name+`"}`] != nil
		})
		c.readStatus(pod.child("status").find(statuses, "name", c.name))
		p.containers = append(p.containers, c)
	}
}

func (c *container) readStatus(s object) {
	state, last, count := s.child("state"), s.child("lastState").child("terminated"), s.number("restartCount")
	c.isFine, c.runsSince, c.waiting = s["ready"] == true && !c.isInit, state.child("running").time("startedAt"), state.child("waiting").status()
	switch ended := state.child("terminated"); {
	case ended != nil && c.isInit && ended.number("exitCode") == 0:
		c.isFine = true
		return
	case ended != nil:
		c.waiting, last = status{reason: "Terminated"}, ended
	case state["running"] == nil && !c.isFine:
		c.waiting.reason = cmp.Or(c.waiting.reason, containerCreating)
	}
	if c.waiting.reason != "" {
		count++ // restartCount lags until it runs again
	}
	if last != nil && !strings.HasSuffix(last.text("reason"), "Unknown") { // that is left by a node that has rebooted
		c.crash = &crash{readTermination(last), count, last.number("exitCode"), last.time("startedAt"), last.time("finishedAt")}
	}
}

// readTermination keeps only the pattern of the program's last error, because it reaches the journal and every channel.
func readTermination(terminated object) status {
	reason := terminated.text("reason")
	hasRun := reason != "StartError" && reason != "ContainerCannotRun" // otherwise the words are the runtime's
	if !hasRun {
		return terminated.status()
	}
	lines := strings.Split(terminated.text("message"), "\n")
	return status{reason, logpattern.NewCrash("", "", lines).LastMessage}
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
