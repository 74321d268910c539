package draw

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
)

// telling is how Bakewatch learns of a story. The zero value is the plain telling: versions such as 1.1, the events
// started and finished from one tool, no live command, and a daemon and a server that never fail.
type telling struct {
	naming    naming
	live      liveCommand
	sending   sending
	mark      mark
	restartAt int // 0: never
	outage    serverOutage
	timeTelling
}

type naming string

const (
	withPrefix   naming = "v1.1"
	byCommit     naming = "commits"
	byDate       naming = "dates"
	withDigest   naming = "tags with digests"
	onlySettings naming = "only settings change"
)

// spellings are what the pipeline, another tool and the metrics call one version.
type spellings struct{ announced, other, label string }

func (n naming) spell(version string) spellings {
	_, minor, _ := strings.Cut(version, ".")
	switch {
	case n == withPrefix:
		return spellings{"v" + version, version, "v" + version}
	case n == byCommit:
		return spellings{commitOf(version), "sha-" + commitOf(version), commitOf(version)}
	case n == byDate:
		date := "2026-01-1" + minor
		return spellings{date, "shop:" + date, date}
	case n == withDigest:
		return spellings{version + "@" + n.digestOf(version), "shop:" + version, version}
	case n == onlySettings && version != oldVersion:
		name := rules.NameConfiguration(oldVersion, "c"+minor)
		return spellings{name, "v" + name, oldVersion}
	}
	return spellings{version, "registry.example.com/shop:" + version, version}
}

func commitOf(version string) string {
	return fmt.Sprintf("%.20x", sha256.Sum256([]byte("commit "+version)))
}

func (n naming) digestOf(version string) string {
	if n == onlySettings {
		version = oldVersion
	}
	return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(version)))
}

func (n naming) artifactOf(version string) string {
	return "registry.example.com/shop@" + n.digestOf(version)
}

// liveCommand is what the executor says is live. None of them lies.
type liveCommand string

const (
	liveAsAnnounced     liveCommand = "the announced name"
	liveInOtherSpelling liveCommand = "another spelling"
	liveAsLabel         liveCommand = "the version label" // which lacks the settings
	liveAsDigest        liveCommand = "the digest"
	liveWithoutAnswer   liveCommand = "nothing"
)

type sending string

const (
	onlyFinished  sending = "one event"
	eachTwice     sending = "each twice"
	startedLast   sending = "out of order"
	detailsAtEnd  sending = "details at the end"
	pipelineFirst sending = "the pipeline, then a tool"
	toolFirst     sending = "a tool, then the pipeline"
)

// mark says when the story's last release is called irreversible.
type mark string

const (
	markedFirst     mark = "in the first event"
	markedInStep    mark = "in a later step"
	markedInRepeat  mark = "in a second event"
	markedAndDenied mark = "first, and denied later"
	markedAfterPass mark = "after the pass"
)

// serverOutage is a time in which the metrics server answers no query well.
type serverOutage struct {
	span
	reason rules.QueryErrorReason
}

// deployedBy is in the pipeline's events.
const deployedBy = "eve"

// sentEvent reaches the daemon at a second, which needn't be the event's own time.
type sentEvent struct {
	at int
	rules.Deployment
}

// listEvents returns those of a rollout, in the order in which they arrive.
func (t telling) listEvents(v version, strategy rules.DeploymentStrategy, rollout span, isLast bool) []sentEvent {
	names := t.naming.spell(v.name)
	bare := func(sender, name string, step rules.DeploymentStep, at int) sentEvent {
		return sentEvent{at, rules.Deployment{
			EventID: sender + "-" + v.name, Service: watched, Environment: watchedLane.Environment, Version: name,
			Step: step, Strategy: strategy, OccurredAt: harness.TimeOf(at),
		}}
	}
	detailed := func(step rules.DeploymentStep, at int) sentEvent {
		e := bare("pipeline", names.announced, step, at)
		e.Commit = commitOf(v.name)
		e.Artifact = t.naming.artifactOf(v.name)
		e.DeployedBy = deployedBy
		return e
	}
	started := detailed(rules.DeploymentStarted, rollout.from)
	finished := detailed(rules.DeploymentFinished, rollout.until)
	toolStarted := bare("tool", names.other, rules.DeploymentStarted, rollout.from)
	toolFinished := bare("tool", names.other, rules.DeploymentFinished, rollout.until)

	events := []sentEvent{started, finished}
	switch t.sending {
	case onlyFinished:
		events = []sentEvent{finished}
	case eachTwice:
		events = []sentEvent{started, started, finished, finished}
	case startedLast:
		started.at = finished.at
		events = []sentEvent{finished, started}
	case detailsAtEnd:
		events[0] = bare("pipeline", names.announced, rules.DeploymentStarted, rollout.from)
	case pipelineFirst:
		events = []sentEvent{started, toolStarted, finished, toolFinished}
	case toolFirst:
		events = []sentEvent{toolStarted, started, toolFinished, finished}
	}
	events = t.retime(events, isLast)
	if !isLast || t.mark == "" {
		return events
	}

	repeat := bare("migration", names.announced, events[0].Step, events[0].at+tick)
	repeat.IsReversible = new(t.mark == markedAndDenied)
	switch t.mark {
	case markedFirst:
		events[0].IsReversible = new(false)
	case markedInStep:
		events[len(events)-1].IsReversible = new(false)
	case markedInRepeat:
		events = append(events, repeat)
	case markedAndDenied:
		events[0].IsReversible = new(false)
		events = append(events, repeat)
	case markedAfterPass:
		late := bare("migration", names.announced, rules.DeploymentFinished, rollout.from+releaseInterval-minute)
		late.IsReversible = new(false)
		events = append(events, late)
	}
	slices.SortStableFunc(events, func(a, b sentEvent) int { return a.at - b.at })
	return events
}

// String names what differs from the plain telling.
func (t telling) String() string {
	var parts []string
	add := func(name, value string) {
		if value != "" {
			parts = append(parts, name+": "+value)
		}
	}
	add("names", string(t.naming))
	add("live prints", string(t.live))
	add("events", string(t.sending))
	add("irreversible", string(t.mark))
	if t.restartAt != 0 {
		add("restart", duration(t.restartAt).String())
	}
	if o := t.outage; o.reason != "" {
		add("server", fmt.Sprintf("%s from %s to %s", o.reason, duration(o.from), duration(o.until)))
	}
	t.describeTime(add)
	return cmp.Or(strings.Join(parts, "; "), "plain")
}
