package podstate_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

// Times are seconds since the deployment.
const (
	forever = 1_000_000
	dayAgo  = -86_400
)

type obj = map[string]any

func instant(second int) time.Time { return time.Unix(1_800_000_000+int64(second), 0) }
func stamp(second int) string      { return instant(second).UTC().Format(time.RFC3339) }

// process returns a container's status, and when its readiness last changed.
type process func(born, now int) (status obj, changed int)

func startsIn(seconds int) process { return crashes{readyIn: seconds}.run }

// crashes has runs of so many seconds between from and until, with the kubelet's pauses.
type crashes struct {
	from, until, after, readyIn int
	reason, message             string
	isClean                     bool
}

func (c crashes) run(born, now int) (obj, int) {
	status, start, changed := obj{"ready": false}, born, born
	code := int64(137)
	if c.isClean {
		code = 0
	}
	for count, pause := 0, 0; ; count, pause = count+1, min(max(10, 2*pause), 300) {
		end := max(start+c.after, c.from)
		if status["restartCount"] = int64(count); start >= c.until || c.after == 0 || end > now {
			if status["state"] = (obj{"running": obj{"startedAt": stamp(start)}}); now >= start+c.readyIn {
				status["ready"], changed = true, start+c.readyIn
			}
			return status, changed
		}
		if start+c.readyIn < end {
			changed = end
		}
		status["lastState"] = obj{"terminated": obj{"reason": cmp.Or(c.reason, "Error"), "message": c.message, "exitCode": code, "startedAt": stamp(start), "finishedAt": stamp(end)}}
		if start = end + pause + 1; start > now {
			status["state"] = obj{"waiting": obj{"reason": "CrashLoopBackOff"}}
			return status, changed
		}
	}
}

var crashLoop = crashes{until: forever, after: 2, readyIn: 10, message: "no DATABASE_URL"}.run

// restartsAt has no back-off.
func restartsAt(times ...int) process {
	return func(born, now int) (obj, int) {
		status := obj{"ready": true}
		for i, at := range times {
			if now >= at {
				status["restartCount"] = int64(i + 1)
				status["lastState"] = obj{"terminated": obj{"reason": "Error", "exitCode": int64(1), "startedAt": stamp(born), "finishedAt": stamp(at)}}
				born = at
			}
		}
		status["state"] = obj{"running": obj{"startedAt": stamp(born)}}
		return status, born
	}
}

func waits(reason, message string) process {
	return func(born, _ int) (obj, int) {
		return obj{"ready": false, "state": obj{"waiting": obj{"reason": reason, "message": message}}}, born
	}
}

// failsProbe takes the times at which readiness flips.
func failsProbe(flips ...int) process {
	return func(born, now int) (obj, int) {
		status, changed := startsIn(5)(born, now)
		for i, at := range flips {
			if now >= at {
				status["ready"], changed = i%2 == 1, at
			}
		}
		return status, changed
	}
}

type pod struct {
	born, lostAt, endsAt, probe int
	seenAt                      int // once before; 0: never
	main, sidecar, init         process
	sidecarImage                string // a sidecar without an image is injected
	node                        string
	status                      obj // replaces the kubelet's
}

func (p pod) times(n int) []pod { return slices.Repeat([]pod{p}, n) }

func (p pod) read(name, version string, now int) podstate.Pod {
	spec, status, owned := obj{"nodeName": cmp.Or(p.node, name)}, obj{"startTime": stamp(p.born)}, obj{`k:{"name":"shop"}`: obj{}}
	ready, changed := "True", p.born
	add := func(kind, name, image string, run process) {
		if run == nil {
			return
		}
		s, at := run(p.born, now)
		if s["name"], changed = name, max(changed, at); s["ready"] != true {
			ready = "False"
		}
		specs, _ := spec[kind+"s"].([]any)
		statuses, _ := status[kind+"Statuses"].([]any)
		status[kind+"Statuses"], spec[kind+"s"] = append(statuses, s), append(specs, obj{
			"name": name, "image": image,
			"startupProbe": obj{"periodSeconds": int64(1), "failureThreshold": int64(p.probe)},
		})
	}
	if p.main == nil {
		p.main = startsIn(5)
	}
	add("initContainer", "migrate", "shop:"+version, p.init)
	add("container", "proxy", cmp.Or(p.sidecarImage, "proxy:"+version), p.sidecar)
	add("container", "shop", "shop:"+version, p.main)
	if p.sidecarImage != "" {
		owned[`k:{"name":"proxy"}`] = obj{}
	}
	if p.lostAt > 0 && now >= p.lostAt {
		ready, changed = "False", p.lostAt
	}
	if status["conditions"] = []any{obj{"type": "Ready", "status": ready, "lastTransitionTime": stamp(changed)}}; p.status != nil {
		status = p.status
	}
	metadata := obj{"name": name, "generateName": name, "creationTimestamp": stamp(p.born), "managedFields": []any{obj{"fieldsV1": obj{"f:spec": obj{"f:containers": owned}}}}}
	if p.endsAt > 0 && now >= p.endsAt {
		metadata["deletionTimestamp"] = stamp(p.endsAt)
	}
	return podstate.Read(&unstructured.Unstructured{Object: obj{"metadata": metadata, "spec": spec, "status": status}})
}

// world has one healthy old pod, unless it says otherwise. Each of the others is a workload.
type world struct {
	fresh, old, others                       []pod
	finishedAt, seenSince, pullsAt, deadline int
	node                                     *podstate.Node
	warning                                  podstate.Warning
}

func (w world) view(now int) podstate.View {
	if w.seenSince > 0 && now < w.seenSince {
		return podstate.View{Problem: podstate.Problem{Kind: podstate.Unseen, IsUnread: true}}
	}
	read := func(pods []pod, prefix, version string) (all []podstate.Pod) {
		for i, p := range pods {
			if p.born <= now {
				state := p.read(fmt.Sprint(prefix, i), version, now)
				if p.seenAt != 0 {
					state.Follow(p.read(state.Name, version, p.seenAt))
				}
				all = append(all, state)
			}
		}
		return all
	}
	if w.warning.LastAt = instant(1); w.old == nil {
		w.old = []pod{{born: dayAgo}}
	}
	warnings := []podstate.Warning{w.warning}
	if w.pullsAt > 0 && now >= w.pullsAt {
		warnings = append(warnings, podstate.Warning{Reason: "Pulling", LastAt: instant(w.pullsAt)})
	}
	return podstate.View{
		At: instant(now), Workload: "shop", Deadline: time.Duration(w.deadline) * time.Second, Others: slices.Values(read(w.others, "other-", "7")),
		Revisions:  []podstate.Revision{{Version: "1", Pods: read(w.old, "old-", "1")}, {Version: "2", Pods: read(w.fresh, "new-", "2"), Warnings: warnings}},
		Node:       func(string) (podstate.Node, bool) { return *cmp.Or(w.node, &podstate.Node{}), w.node != nil },
		WarningsOf: func(string) []podstate.Warning { return warnings },
	}
}

func (w world) answer(r *judge.Rule, now int) []rules.QueryResult {
	samples, got := podstate.Series(w.view(now)), make([]rules.QueryResult, len(r.Queries))
	for i, q := range r.Queries {
		metric, _, _ := strings.Cut(q.Expand().PromQLTemplate, "{")
		got[i].Samples = slices.DeleteFunc(slices.Clone(samples), func(s rules.Sample) bool { return s.Labels["__name__"] != metric })
	}
	return got
}

// judge returns the first breach with the most power, or else the last evaluation.
func (w world) judge(t *testing.T) (result string, at int, e rules.Evaluation) {
	t.Helper()
	plan := judge.Start(judge.Config{
		Plan: &rules.Plan{Rules: []rules.RuleSpec{{Kind: rules.KindPods}}}, Build: kinds.BuildRules,
		Deployment: rules.Deployment{Version: "2", PreviousVersion: "1", OccurredAt: instant(0)},
	})
	plan.FollowRollout(rules.Rollout{EndedAt: instant(cmp.Or(w.finishedAt, forever))})
	r := plan.Rules[0]
	for now := -15; now <= 900 && result != "auto"; now += 15 {
		r.Add(instant(now), w.answer(r, now))
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		weighed := plan.Combine(nil)[0]
		weighed.MaxPower = min(weighed.MaxPower, weighed.Attribution.Cause.MaxPower())
		switch {
		case weighed.Verdict == rules.VerdictBreached && (e.Verdict != rules.VerdictBreached || weighed.MaxPower > e.MaxPower):
			result, at, e = weighed.MaxPower.String(), now, weighed
		case e.Verdict != rules.VerdictBreached:
			result, at, e = weighed.Verdict.String(), now, weighed
		}
	}
	return result, at, e
}
