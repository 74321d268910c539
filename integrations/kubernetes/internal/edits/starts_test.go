package edits

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// cluster is a workload with one ConfigMap, whose pods are all replaced at each start.
type cluster struct {
	starts        Starts
	template      Template
	content, read string
	restarts      int
	restartsCount bool
	now           time.Time
	isByRollback  bool
}

func newCluster() *cluster {
	c := &cluster{content: "a", read: "a", restartsCount: true}
	c.start(Template{Configuration: "1", Pods: "1"})
	return c
}

func (c *cluster) start(t Template) { c.add(Start{Template: t}) }

// restartInPlace is Argo's.
func (c *cluster) restartInPlace() {
	c.add(Start{Template: c.template, EvictsBefore: c.now.Add(time.Minute)})
}

// drain replaces the pods without a start.
func (c *cluster) drain() { c.read, c.now = c.content, c.now.Add(time.Minute) }

func (c *cluster) add(next Start) {
	t := next.Template
	applied := Applied{Before: c.read, After: c.content, IsRestart: c.starts.MayBeRestart(t), IsByRollback: c.isByRollback, OldestStart: c.now}
	c.now = c.now.Add(time.Minute)
	next.At = c.now
	if c.read != c.content {
		applied.Edits = []Edit{{Name: "settings", From: c.read, To: c.content}}
	}
	c.starts = c.starts.With(next, applied, c.restartsCount)
	c.template, c.read = t, c.content
}

func (c *cluster) restart() {
	c.restarts++
	t := c.template
	t.RestartedAt = fmt.Sprint(c.restarts)
	c.start(t)
}

// reload restarts the pods by a change of the template that counts.
func (c *cluster) reload() {
	c.start(Template{Configuration: c.template.Pods + " with " + c.content, Pods: c.template.Pods})
}

func (c *cluster) name() string { return c.nameOf(c.template) }

func (c *cluster) nameOf(t Template) string {
	r := c.starts.ReleaseOf(t)
	return r.Configuration + "/" + r.Data
}

func (c *cluster) endWait() { c.starts = c.starts.EndWait() }

func TestOnlyARestartThatAppliesAnEditIsARelease(t *testing.T) {
	c := newCluster()
	first := c.template
	expectEdit := func(from string) {
		if edits := c.starts.Last().Release.Edits; len(edits) != 1 || edits[0].From != from {
			t.Errorf("it would undo %v, and not go back to %s", edits, from)
		}
	}
	for _, step := range []struct {
		what string
		do   func()
		want string
	}{
		{"a plain restart", c.restart, "1/"},
		{"a restart during a watch", func() { c.content = "b"; c.restart() }, "1/"},
		{"a plain one after it", c.restart, "1/"},
		{"the end of that watch", c.endWait, "1/b"},
		{"a plain restart of the new release", func() { c.restart(); c.endWait() }, "1/b"},
		{"a revert, which never waits", func() { c.content = "a"; c.restart() }, "1/"},
		{"a rollout that gets stuck", func() { c.content = "b"; c.restart(); c.endWait(); c.read = "a" }, "1/b"},
		{"its revert", func() { c.content = "a"; c.restart() }, "1/"},
		{"a reloader", func() { c.content = "c"; c.reload(); c.endWait() }, "1 with c/"},
		{"the reloader's answer to a restore", func() { c.content = "a"; c.start(first); c.reload() }, "1/"},
		{"an edit that waits, and its revert", func() {
			c.start(first)
			c.content = "f"
			c.restart()
			c.content = "a"
			c.restart()
			c.endWait()
		}, "1/"},
		{"another edit", func() { c.content = "g"; c.restart(); c.endWait() }, "1/g"},
		{"the one that has waited before", func() { c.content = "f"; c.restart(); c.endWait(); expectEdit("g") }, "1/f"},
		{"older contents wait for the watch", func() { c.content = "a"; c.restart() }, "1/f"},
		{"and then have their old name", c.endWait, "1/"},
		{"an image with an edit", func() { c.content = "e"; c.start(Template{Configuration: "2", Pods: "2"}) }, "2/"},
		{"a plain restart beside its old pods", func() { c.read = "a"; c.restart(); c.endWait() }, "2/"},
		{"without the key", func() { c.restartsCount, c.content = false, "d"; c.restart(); c.endWait() }, "2/"},
	} {
		step.do()
		if c.name() != step.want || c.nameOf(first) != "1/" {
			t.Fatalf("%s: got %s, want %s; the first pods are %s", step.what, c.name(), step.want, c.nameOf(first))
		}
	}
}

func TestAReturnToTheContentsOfTheLiveReleaseIsOneIfItsPodsHadOthers(t *testing.T) {
	c := newCluster()
	c.content = "b"
	c.restart()
	c.endWait()
	c.restart()
	passed := c.name()
	c.content = "c"
	c.drain()
	c.content = "b"
	c.restart()
	c.endWait()
	if edits := c.starts.Last().Release.Edits; c.name() == passed || len(edits) != 1 || edits[0].From != "c" {
		t.Fatalf("%s follows %s with the edits %v", c.name(), passed, edits)
	}
	c.content = "c"
	c.restart()
	if c.name() != passed {
		t.Errorf("its revert is called %s, want %s", c.name(), passed)
	}
}

func TestARollbackThatKeepsANewerEditStillLeavesTheRelease(t *testing.T) {
	c := newCluster()
	c.content = "b"
	c.restartInPlace()
	c.endWait()
	c.content, c.isByRollback = "c", true
	c.restart()
	if c.name() != "1/" {
		t.Errorf("got %s", c.name())
	}
}

func TestRestartsNeverRenameOtherPodsOrInterruptAWatch(t *testing.T) {
	for seed := range uint64(300) {
		random, c := rand.New(rand.NewPCG(seed, 0)), newCluster()
		announced := map[string]bool{c.name(): true}
		for range maxStarts - 1 {
			before, name, was, createdAt := c.template, c.name(), c.read, c.now
			c.content = string(rune('a' + random.IntN(3)))
			if random.IntN(4) == 0 {
				image := fmt.Sprint(2 + c.restarts)
				c.restarts++
				c.start(Template{Configuration: image, Pods: image, RestartedAt: before.RestartedAt})
				announced[c.name()] = true
				continue
			}
			[]func(){c.restart, c.restartInPlace}[random.IntN(2)]()
			if !announced[c.name()] || was == c.content && c.name() != name {
				t.Fatalf("seed %d: a restart has begun the release %s after %s", seed, c.name(), name)
			}
			if old := c.starts.ReleaseOfPod(before, createdAt); old.Configuration+"/"+old.Data != name {
				t.Fatalf("seed %d: the old pods of %s now belong to %v", seed, name, old)
			}
			if random.IntN(2) == 0 {
				c.endWait()
				announced[c.name()] = true
			}
		}
		stored, _ := json.Marshal(c.starts)
		name := c.name()
		c.starts = nil
		if err := json.Unmarshal(stored, &c.starts); err != nil || c.name() != name {
			t.Fatalf("seed %d: %s is %s after storing: %v", seed, name, c.name(), err)
		}
	}
}
