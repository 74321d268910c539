package guard

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// Symptom is trouble that is timed instead of tested, such as an instance that is down, or an alert that fires.
// A part that is zero holds nothing back.
type Symptom struct {
	// Lasted is for how long it has gone on. Patience is how long it must last at least: mostly the rule's `for`.
	Lasted, Patience time.Duration
	// Age is how long after a start it was last seen, and TimeToStart how long that start may take.
	Age, TimeToStart time.Duration
	// UsualLength is for how long the service has it without a deployment.
	UsualLength time.Duration

	// IsOfAddedInstance says that the instance came after the rollout, beside others of the version that serve.
	IsOfAddedInstance bool
	// IsBeingCreated says that the pod's containers don't run yet.
	IsBeingCreated bool
	// IsBesideOldPods says that the pod hasn't been ready in this run, and that the previous version serves meanwhile.
	IsBesideOldPods bool
	// WarmSlowBlocks is Slowdown.Warm, for a mean or a median that is beyond its yardstick.
	WarmSlowBlocks int

	Missing  MissingAnswers
	Restarts RecentRestarts
	Growth   Growth
}

// MissingAnswers says which good answers a Symptom lacks.
type MissingAnswers struct {
	Minute time.Duration // that of Release
	// AreOfPart says that a route or an instance lacks them, and that they aren't known to be a grave part of the service's.
	AreOfPart       bool
	AreOfSmallRoute bool
	// MayBeDemand says that the whole service gets fewer requests, and answers those well.
	MayBeDemand bool
}

// RecentRestarts are more than the service usually has.
type RecentRestarts struct {
	Restarts
	// AreRepeated says that the same instances died again.
	AreRepeated bool
	// SinceLast is the time since the last one, less the time that it takes to see the next.
	SinceLast time.Duration
}

// Growth is that of an instance's memory or file handles.
type Growth struct {
	// Age is the instance's. TimeLeft is how long it has at this rate, until the harm.
	Age, TimeLeft time.Duration
	// Baked is how much of the Bake will be over once the growth has lasted.
	Baked, Bake time.Duration
}

// IsOnHold reports whether any guard wants to see more of the symptom. Until then it is no breach, and no one is asked.
func IsOnHold(s Symptom) (isOnHold bool) {
	for i := range guards {
		if g := &guards[i]; g.hold != nil && g.Name.Applies(g.hold(s)) {
			isOnHold = true
		}
	}
	return isOnHold
}

// briefSymptom outlasts a few failed scrapes, or a restart.
func briefSymptom(s Symptom) bool { return s.Patience > 0 && s.Lasted < s.Patience }

// timeToStart lets a version load its data, or crash until its dependencies are up.
func timeToStart(s Symptom) bool { return s.TimeToStart > 0 && s.Age < s.TimeToStart }

// usualLength outlasts the pauses of a service or a route, and its bursts of refusals.
func usualLength(s Symptom) bool { return s.UsualLength > 0 && s.Lasted < s.UsualLength }

// addedInstance lets an autoscaler's instance wait for its host. The version has shown that it starts.
func addedInstance(s Symptom) bool { return s.IsOfAddedInstance && s.Age < picture.MaxDowntime }

// podBeingCreated leaves time for a large image, or for an init container.
func podBeingCreated(s Symptom) bool {
	return s.IsBeingCreated && s.Lasted < patiencesToCreate*s.Patience
}

// oldPodsServe waits twice as long for a start, because that costs users nothing.
func oldPodsServe(s Symptom) bool { return s.IsBesideOldPods && s.Lasted < 2*s.Patience }

// partialLoss outlasts the draining of an instance, and the restart of a route's caller.
func partialLoss(s Symptom) bool {
	return s.Missing.AreOfPart && s.Lasted < DrainMinutes*s.Missing.Minute
}

// smallRoute waits twice as long as for another route, because its few callers may all pause.
func smallRoute(s Symptom) bool {
	if !s.Missing.AreOfSmallRoute {
		return false
	}
	s.Lasted /= 2
	return briefSymptom(s) || partialLoss(s)
}

// dipInDemand waits for users to come back.
func dipInDemand(s Symptom) bool {
	return s.Missing.MayBeDemand && s.Lasted < dipMinutes*s.Missing.Minute
}

// nextRestart waits for one more run after harmless restarts at the same age. Otherwise a version could pass between two crashes.
func nextRestart(s Symptom) bool {
	r := s.Restarts
	if !r.LoseNothing || !r.AreAtSameAge {
		return false
	}
	mayBeginLoop := r.AreRepeated || r.Uptime <= CrashLoopEnd
	return mayBeginLoop && r.SinceLast <= r.Uptime
}

// mayLevelOff gives a cache as long to get full as the harm of a leak allows: a third of the way there, or nearly the whole bake.
func mayLevelOff(s Symptom) bool {
	g := s.Growth
	if 2*g.Age >= g.TimeLeft {
		return false
	}
	hasBakeTimeLeft := g.Baked.Seconds() < lateInBake*g.Bake.Seconds()
	startedLate := g.Age.Seconds() < mostOfBake*g.Bake.Seconds()
	return hasBakeTimeLeft || startedLate
}

// barelyWarm holds a slowdown back just after the warm-up, because a start may end a little later than it should.
func barelyWarm(s Symptom) bool { return s.WarmSlowBlocks > 0 && s.WarmSlowBlocks < SlowBlocksToClaim }
