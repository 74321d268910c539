package course

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// eventLag is how much earlier than its event a rollout may begin.
	eventLag = time.Minute
	// maxRolloutPause is the longest between the starts of one rollout.
	maxRolloutPause = 3 * time.Minute
	// forgetAfter outlasts gaps in an instance's scrapes.
	forgetAfter = 10 * time.Minute
)

// instance is one process, or all that an address has had since it got the version.
type instance struct {
	name, host string
	startedAt  time.Time // zero: before the book begins
	seenAt     time.Time
}

// fleet knows which instances have the version if no label tells: those that have started since its rollout began.
type fleet struct {
	byID    map[string]*instance
	control rules.ControlGroupKind
	// startsTell says that a deployment replaces these instances, and that no label tells their version.
	startsTell bool
	// keepsStandby says that the old instances run on without users after the rollout.
	keepsStandby bool

	// rolloutFrom is the earliest that an instance can have got the version, and firstStartAt when one first did.
	rolloutFrom, firstStartAt time.Time
	hasStartTimes             bool
}

func newFleet(c Config) fleet {
	d := c.Deployment
	f := fleet{byID: map[string]*instance{}, control: rules.DefaultControls(d.Strategy)[0]}
	f.startsTell = !c.IsOfProxy && d.Strategy != rules.StrategyFeatureToggle && !d.ShouldWatchAgain
	f.keepsStandby = d.Strategy == rules.StrategyBlueGreen
	f.rolloutFrom = d.OccurredAt.Add(-rules.MaxDeployAnnouncementDelay)
	if d.Step == rules.DeploymentStarted || d.Strategy == rules.StrategyFeatureToggle { // a switch takes no time
		f.rolloutFrom = d.OccurredAt.Add(-eventLag)
	}
	return f
}

// learn follows a rollout back to its beginning, because its event may have come at its end.
func (f *fleet) learn(past *picture.Past) {
	f.startsTell = f.startsTell && !past.Fleet.LabelsTellVersion && past.Before != nil
	var next time.Time
	for _, step := range slices.Backward(past.Recent) {
		hasStart := slices.ContainsFunc(step.Fleet.Shares, func(s picture.Share) bool { return s.IsNew || s.HasRestarted })
		isOfRollout := step.At.After(f.rolloutFrom) || !next.IsZero() && next.Sub(step.At) <= maxRolloutPause && step.Mark == picture.Usual
		if hasStart && isOfRollout {
			next = step.At
		}
	}
	if !next.IsZero() && !next.After(f.rolloutFrom) {
		f.rolloutFrom = next.Add(-time.Nanosecond)
	}
	for i := 1; i < len(past.Recent); i++ {
		f.follow(past.Recent[i], past.Recent[i-1].At)
	}
}

// follow takes a step, and when it began.
func (f *fleet) follow(step *picture.Step, from time.Time) {
	for i := range step.Fleet.Shares {
		share := &step.Fleet.Shares[i]
		known := f.byID[share.ID]
		hasStarted := step.At.After(f.rolloutFrom) && (known == nil || share.HasRestarted && f.isOld(known))
		if known == nil || hasStarted {
			known = f.meet(share.Instance, step.Fleet.Instances)
			f.byID[share.ID] = known
		}
		if hasStarted && share.IsVersion {
			known.startedAt = from
			f.firstStartAt = cmp.Or(f.firstStartAt, from)
		}
		known.seenAt = step.At
	}
	maps.DeleteFunc(f.byID, func(_ string, i *instance) bool { return step.At.Sub(i.seenAt) > forgetAfter })
}

func (f *fleet) meet(name string, targets []picture.Instance) *instance {
	at, isFound := slices.BinarySearchFunc(targets, name, func(i picture.Instance, name string) int { return strings.Compare(i.Name, name) })
	if !isFound {
		return &instance{name: name}
	}
	target := &targets[at]
	f.hasStartTimes = f.hasStartTimes || !target.Process.StartedAt.IsZero()
	return &instance{name: cmp.Or(target.Pod, name), host: target.Host}
}

func (f *fleet) isOld(i *instance) bool { return f.startsTell && i.startedAt.IsZero() }

// isNew takes all instances until one has started, because some deployments replace no process.
func (f *fleet) isNew(i *instance) bool { return !f.isOld(i) || f.firstStartAt.IsZero() }

// isSplit reports whether starts have shown which instances have the version.
func (f *fleet) isSplit() bool { return f.startsTell && !f.firstStartAt.IsZero() }
