package course

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// instance is one process, or all that an address has had since it got the version.
type instance struct {
	Life
	startedAt time.Time // with the version; zero: it hasn't
}

// fleet divides a Book's requests between old and new instances.
type fleet struct {
	Roster[instance, *instance]
	control rules.ControlGroupKind
	// startsTell says that a deployment replaces these instances, and that no label tells their version.
	startsTell bool
	// keepsStandby says that the old instances run on without users after the rollout.
	keepsStandby  bool
	firstStartAt  time.Time
	hasStartTimes bool
}

func newFleet(c Config) fleet {
	d := c.Deployment
	f := fleet{control: rules.DefaultControls(d.Strategy)[0], keepsStandby: d.Strategy == rules.StrategyBlueGreen}
	f.startsTell = !c.IsOfProxy && d.Strategy != rules.StrategyFeatureToggle && !d.ShouldWatchAgain
	f.Rollout = RolloutOf(d)
	return f
}

func (f *fleet) learn(past *picture.Past) {
	f.startsTell = f.startsTell && !past.Fleet.LabelsTellVersion && past.Before != nil
	f.Rollout.Learn(past)
	for i := 1; i < len(past.Recent); i++ {
		f.follow(past.Recent[i], past.Recent[i-1].At)
	}
}

// follow takes a step, and when it began.
func (f *fleet) follow(step *picture.Step, from time.Time) {
	f.Advance(step.At)
	for k := range step.Fleet.Shares {
		share := &step.Fleet.Shares[k]
		if known := f.Find(share.ID); known != nil && share.HasRestarted && f.isOld(known) { // its requests so far stay old
			f.Forget(share.ID)
		}
		isKnown := f.Find(share.ID) != nil
		i := f.SeeShare(share)
		if isKnown {
			continue
		}
		f.addTarget(i, step.Fleet.Instances)
		if i.IsNew && share.IsVersion {
			i.startedAt = from
			f.firstStartAt = cmp.Or(f.firstStartAt, from)
		}
	}
}

func (f *fleet) addTarget(i *instance, targets []picture.Instance) {
	at, isFound := slices.BinarySearchFunc(targets, i.Name, func(t picture.Instance, name string) int { return strings.Compare(t.Name, name) })
	if isFound {
		i.Host, i.Pod = targets[at].Host, targets[at].Pod
		f.hasStartTimes = f.hasStartTimes || !targets[at].Process.StartedAt.IsZero()
	}
}

func (f *fleet) isOld(i *instance) bool { return f.startsTell && i.startedAt.IsZero() }

// isNew takes all instances until one has started, because some deployments replace no process.
func (f *fleet) isNew(i *instance) bool { return !f.isOld(i) || f.firstStartAt.IsZero() }

// isSplit reports whether starts have shown which instances have the version.
func (f *fleet) isSplit() bool { return f.startsTell && !f.firstStartAt.IsZero() }
