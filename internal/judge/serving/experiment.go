package serving

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Result says why a service hasn't recovered after a rollback. It is stored.
type Result string

// The results.
const (
	Partial   Result = "partial"   // the bad version still serves a part
	Better    Result = "better"    // but not healthy
	Unchanged Result = "unchanged" // as bad as before, or worse
	Unhealthy Result = "unhealthy" // in a way that says nothing about the release
)

// UnlessWorse is for the doubt about the blame. A rollback that made things worse says nothing about that.
func (r Result) UnlessWorse(isWorse bool) Result {
	if isWorse {
		return ""
	}
	return r
}

// The topics of notes about what a rollback has led to, and about what an incident has cost.
const (
	TopicWorse     = "worse-since-rollback"
	TopicCannotYet = "cannot-tell-yet"
	TopicTotals    = "incident-totals"
)

// WorseText begins the text of all grave harm that is found after a rollback has begun.
const WorseText = "It is worse since the rollback."

// SignRemembers is that of a query whose range still covers the minutes of a bad version.
const SignRemembers rules.Sign = "remembers"

// Finding is what an experiment shows now. The zero value is no trouble.
type Finding struct {
	// Result is empty if it is unknown how bad the trouble was before.
	Result Result
	// Rule has found the trouble; empty: none has.
	Rule string
	// Remains says in a sentence how much the bad version still serves, and where. Harm has the whole service's figures then.
	Remains, Harm string
	// IsTargetUnseen means that the trouble may still be that of the bad version.
	IsTargetUnseen bool
	// IsWorse means that it is clearly more than before the rollback.
	IsWorse bool
	// IsClear means that waiting is unlikely to change it.
	IsClear bool
}

// These are in course.Release.Minute.
const (
	// steadyMinutes outlast the pause between two steps of most rollouts.
	steadyMinutes = 3
	// keptMinutes let a quiet service gather some requests.
	keptMinutes = 10
)

// Rollback is what an Experiment is about.
type Rollback struct {
	From     string
	Strategy rules.DeploymentStrategy
	// BeganAt is zero for a fallback, which replaces nothing.
	BeganAt, EndedAt time.Time
	Interval, Minute time.Duration
	// Verify is how long the result may take.
	Verify time.Duration
	// HadStartedWell is about the version that goes. It shows that the service needs no time to start.
	HadStartedWell bool
}

// Experiment follows the whole service after a rollback, with no filter for a version.
type Experiment struct {
	Rollback
	labelsTell, hasStartTimes bool
	// before is the last minute before it, and justBefore the last step of that with requests.
	before, justBefore picture.Counts
	// badBefore is the part of that minute which a label gives to the bad version.
	badBefore picture.Counts
	steps     steps
	// latest is also set by the first step, which has requests from before.
	latest step
	// hasStarted has the shares whose process has started since the rollback began.
	hasStarted map[string]bool
	// movedAt is when the target was first seen to serve, or when an instance last came or went after that; zero: it wasn't seen.
	movedAt time.Time
	// aloneAt is when the target had last got the service to itself; zero: the bad version is still there.
	aloneAt time.Time
	crashes crashes
}

type step struct {
	at    time.Time
	whole picture.Counts
	// bad are the requests of the version that should be gone, and target those of the one that should serve.
	bad, target  picture.Counts
	badInstances []string
	isBadGone    bool // with all its series
}

// steps are in order.
type steps []step

func (ss steps) last(span time.Duration) steps {
	first := slices.IndexFunc(ss, func(s step) bool { return ss[len(ss)-1].at.Sub(s.at) < span })
	return ss[max(0, first):]
}

func (ss steps) sum() (sum step) {
	for i := range ss {
		sum.whole.Add(&ss[i].whole)
		sum.bad.Add(&ss[i].bad)
		sum.target.Add(&ss[i].target)
	}
	return sum
}

// NewExperiment returns one that has yet to learn.
func NewExperiment(r Rollback) *Experiment {
	return &Experiment{Rollback: r, hasStarted: map[string]bool{}}
}

// Learn comes before Add.
func (x *Experiment) Learn(past *picture.Past) {
	x.labelsTell = past.Fleet.LabelsTellVersion
	for _, s := range past.Between(x.BeganAt.Add(-x.Minute), x.BeganAt) {
		x.before.Add(Known(&s.Whole))
		x.badBefore.Add(Known(&s.Previous))
		if s.Whole.Requests() > 0 {
			x.justBefore = *Known(&s.Whole)
		}
	}
	for _, s := range past.Between(x.BeganAt, x.EndedAt) {
		x.noteStarts(s)
	}
	for _, s := range past.Recent {
		x.hasStartTimes = x.hasStartTimes || slices.ContainsFunc(s.Fleet.Instances, func(i picture.Instance) bool { return !i.Process.StartedAt.IsZero() })
	}
}

func (x *Experiment) noteStarts(s *picture.Step) (hasAny bool) {
	for i := range s.Fleet.Shares {
		if share := &s.Fleet.Shares[i]; x.hasJustStarted(s, share) {
			x.hasStarted[share.ID], hasAny = true, true
		}
	}
	return hasAny
}

// hasJustStarted prefers the start time. The first step also reports earlier restarts, and misses one between the past and itself.
func (x *Experiment) hasJustStarted(s *picture.Step, share *picture.Share) bool {
	isReported := share.IsNew || share.HasRestarted
	i := slices.IndexFunc(s.Fleet.Instances, func(i picture.Instance) bool { return i.Name == share.Instance && !i.Process.StartedAt.IsZero() })
	if i < 0 {
		return isReported
	}
	startedAt := s.Fleet.Instances[i].Process.StartedAt
	if isReported {
		return !startedAt.Before(x.BeganAt.Add(-x.Interval))
	}
	return startedAt.After(x.BeganAt) && !x.hasStarted[share.ID]
}

// Add takes each step once.
func (x *Experiment) Add(s *picture.Step) {
	hasMoved := x.noteStarts(s) || s.Fleet.Departures > 0
	next := x.divide(s)
	x.latest = next
	x.crashes.add(s, x.BeganAt)
	if x.movedAt.IsZero() && x.isTargetServing(&next) || !x.movedAt.IsZero() && hasMoved {
		x.movedAt = s.At
	}
	x.followDeparture(&next)
	if s.At.Sub(x.EndedAt) >= x.Interval {
		x.steps = append(x.steps.last(keptMinutes*x.Minute), next)
	}
}

// divide goes by the labels or, without them, by which processes have started.
func (x *Experiment) divide(s *picture.Step) step {
	next, bad := step{at: s.At}, map[string]bool{}
	next.whole.Add(Known(&s.Whole))
	if x.BeganAt.IsZero() || x.Strategy == rules.StrategyFeatureToggle {
		return next
	}
	if x.labelsTell {
		next.bad.Add(Known(&s.Previous))
		next.target.Add(Known(&s.Version))
		next.isBadGone = !s.Previous.IsScraped && s.Previous.Requests() == 0
	}
	for i := range s.Fleet.Shares {
		switch share := &s.Fleet.Shares[i]; {
		case share.Requests() == 0, x.labelsTell && !share.IsPrevious:
		case x.labelsTell:
			bad[share.Instance] = true
		case x.hasStarted[share.ID]:
			next.target.Add(&share.Counts)
		default:
			next.bad.Add(&share.Counts)
			bad[share.Instance] = true
		}
	}
	delete(bad, "")
	next.badInstances = slices.Collect(maps.Keys(bad))
	return next
}

// isTargetServing takes the executor's word where the metrics can't show it.
func (x *Experiment) isTargetServing(s *step) bool {
	startsNothing := x.Strategy == rules.StrategyFeatureToggle || x.Strategy == rules.StrategyBlueGreen && !x.labelsTell
	if startsNothing || !x.labelsTell && !x.hasStartTimes {
		return s.whole.Requests() > 0
	}
	return s.target.Requests() > 0
}

// isSteadyFor is false for a fallback, whose effect may take any time.
func (x *Experiment) isSteadyFor(span time.Duration) bool {
	return !x.BeganAt.IsZero() && !x.movedAt.IsZero() && len(x.steps) > 0 && x.steps[len(x.steps)-1].at.Sub(x.movedAt) >= span
}

// splitSteady returns the last minute, and the steady time before it.
func (x *Experiment) splitSteady() (latest, earlier step) {
	all, last := x.steps.last(steadyMinutes*x.Minute), x.steps.last(x.Minute)
	return last.sum(), all[:len(all)-len(last)].sum()
}

// FindEndOfProgress returns until when a rollback that replaces the bad version step by step counts as going on, or zero.
func (x *Experiment) FindEndOfProgress() time.Time {
	isSlow := slices.ContainsFunc(x.steps, func(s step) bool { return s.bad.Requests() > 0 && s.at.Sub(x.EndedAt) >= x.Minute })
	if !isSlow || x.movedAt.IsZero() {
		return time.Time{}
	}
	latest, earlier := x.splitSteady()
	if isClearlyLess(latest.badShare(), earlier.badShare(), false) { // traffic can move while all instances stay
		return x.latest.at.Add(steadyMinutes * x.Minute)
	}
	return x.movedAt.Add(steadyMinutes * x.Minute)
}

// IsBadVersionGone is false if no label tells that.
func (x *Experiment) IsBadVersionGone() bool { return x.latest.isBadGone }

// standbyShare of the requests may be the health checks of a slot that has no users.
const standbyShare = 0.5

// FindRemains returns zero unless the bad version still serves. Without a label, only trouble that is limited to old processes shows that.
func (x *Experiment) FindRemains(trials []*Trial) Finding {
	// A few steps with enough requests soon forget the last ones of a complete rollback.
	recent := x.steps.lastWithEnough(x.Minute, func(c *picture.Counts) bool { return RealShare*c.Requests() >= course.MinRequests })
	latest, earlier := x.splitSteady()
	isTroubled := slices.ContainsFunc(trials, (*Trial).isOnlyOfBadVersion)
	least := RealShare
	if x.Strategy == rules.StrategyBlueGreen {
		least = standbyShare
	}
	hasRealShare := x.labelsTell && latest.badShare().Mean() >= least
	if x.latest.isBadGone || recent.sum().badShare().Sum == 0 || !hasRealShare && !isTroubled {
		return Finding{}
	}
	isFalling := isClearlyLess(latest.badShare(), earlier.badShare(), false)
	found := Finding{Result: Partial, Remains: x.describeRemains(latest.badShare().Mean()), IsClear: x.isSteadyFor(steadyMinutes*x.Minute) && !isFalling}
	for _, t := range trials {
		found.Harm = cmp.Or(found.Harm, t.describeHarm(&latest.whole))
	}
	return found
}

func (s step) badShare() picture.Level {
	return picture.Level{Sum: s.bad.Requests(), Count: s.whole.Requests()}
}

// lastWithEnough returns the fewest at the end whose sum is enough, but no more than a span.
func (ss steps) lastWithEnough(span time.Duration, isEnough func(*picture.Counts) bool) steps {
	ss = ss.last(span)
	var sum picture.Counts
	for i := len(ss) - 1; i > 0; i-- {
		sum.Add(&ss[i].whole)
		if isEnough(&sum) {
			return ss[i:]
		}
	}
	return ss
}

// maxNamedInstances keeps a page short.
const maxNamedInstances = 3

func (x *Experiment) describeRemains(share float64) string {
	var names []string
	for _, s := range x.steps.last(x.Minute) {
		for _, name := range s.badInstances {
			names = append(names, fmt.Sprintf("%.80q", name))
		}
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if more := len(names) - maxNamedInstances; more > 0 {
		names = append(names[:maxNamedInstances], fmt.Sprint(more, " more"))
	}
	where, size := "", quantity.Format(share, quantity.UnitRatio)
	if len(names) > 0 {
		where = ", on " + rules.JoinAnd(names)
	}
	if !x.labelsTell {
		return fmt.Sprintf("Only processes that the rollback hasn't replaced are still degraded. They serve %s of the requests%s.", size, where)
	}
	return fmt.Sprintf("%s still serves %s of the requests%s.", cmp.Or(x.From, "The bad version"), size, where)
}
