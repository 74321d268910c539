package course

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// Account is a claim, and its own measure at other times and in other places of its service. Whatever is zero is unknown.
type Account struct {
	Claim
	Release Release
	// Incident is the same harm under the releases just before.
	Incident picture.Incident
	Course   Course
	Start    Start
	Before   Before
	Old      Old
	Control  Control
	WarmUp   WarmUp
	AtMax    AtMax
	// Instances are those of the version, over the same time as Claim.Now.
	Instances []Instance
	Load      Load
}

// CameWithVersion reports whether the version hadn't shown that it does well before the trouble began.
func (c *Account) CameWithVersion() bool { return c.Course.Clean < c.Release.Minute/2 }

// AreOldFine reports whether only the version suffers, beside a control in the same minutes. Then nothing that both share is the cause.
func (c *Account) AreOldFine() bool {
	scale := c.ScaleOf(c.Old.New)
	// Trouble that comes later may hit a control less, as when its requests include the probes.
	lesser := Scale{Measure: c.Measure, Usual: c.Usual, Trouble: scale.At(Alike)}
	isTouched := !c.CameWithVersion() && lesser.Suffers(c.Old.Level)
	return scale.Suffers(c.Old.New) && scale.IsFine(c.Old.Level) && !isTouched
}

// Claim says that a version is worse than is ordinary for its service.
type Claim struct {
	Measure picture.Measure
	Edge    float64 // in seconds, for SlowRequests
	Part    string  // a route; empty: all requests
	// At is the evaluated instant, and Since is when the trouble began.
	At, Since time.Time
	// Now is the version in the last minutes of the trouble. Usual is what its mean would be without that.
	Now   picture.Level
	Usual float64
	// LacksUsual says that Usual is 0 only because there is no past.
	LacksUsual bool
	// Delay is how much longer the affected requests take; nil: it is unknown, or the claim isn't about durations.
	Delay *time.Duration
	// MeanDelay is the same for all requests together; nil: the mean is unknown.
	MeanDelay *time.Duration
	// Slowdown is the most that the median, the mean or the Quantile has grown, as a factor; 0: unknown.
	Slowdown, Quantile float64
	// IsMild says that requests take less than a quarter longer, and that the Quantile has grown little more.
	IsMild bool
	// IsUnproven is that of its Breach.
	IsUnproven bool
	// IsWritten says that the plan sets this limit or its severity. Then the team has said what harm is, but not whose fault.
	IsWritten bool
	// HasOwnClock says that the plan also says when to act, as with `for`.
	HasOwnClock bool
}

// Course is how the trouble went over time.
type Course struct {
	// Clean is for how long the version had done well before it, with about the share of the work that it has now.
	Clean time.Duration
	// IsClear says that some minutes show it by themselves.
	IsClear bool
	// TurnedUnready says that the rule pods saw ready ones begin to fail their probes together, without crashing.
	TurnedUnready bool
	// EndedAt is zero while it goes on.
	EndedAt time.Time
	// MayBeEvicted says that only some instances went down, and that it is unknown whether their hosts are well.
	MayBeEvicted bool
	// MayBeDraining says that a part of the requests finds no instance while the rollout still ends old ones.
	MayBeDraining bool
	// HasAlertStopped says that no alert of the claim fires any more.
	HasAlertStopped bool
	// Returns counts how often it came back since FirstAt.
	Returns int
	FirstAt time.Time
	// FirstStart is how long it lasted the first time, if that began with the first work and has ended.
	FirstStart time.Duration
	// BeganAtOnce says that it has been there from the version's first request.
	BeganAtOnce bool
	// Life goes through all of the version's time, and Lately through its last minutes, unless an instance has started in those.
	// They are by FadingBy, whose usual mean is FadesTo.
	Life, Lately Line
	// Latest is the trouble's last minute, and Earlier the few before that. Opening is the version's first two minutes, or its first half.
	Latest, Earlier, Opening picture.Level
	FadingBy                 picture.Measure
	FadesTo                  float64
}

// Start is about a version that may only need more time.
type Start struct {
	// IsPending says that it isn't up yet, and nothing worse: nothing has crashed, and no image is missing.
	IsPending bool
	Served    Served
	// ArePodsUndecided says that the rule pods sees trouble too, and needs more time to tell its kind.
	ArePodsUndecided bool
	// UsualGap is how long earlier starts had this trouble. Deadline is how long the deployment tool itself waits.
	UsualGap, Deadline time.Duration
	Obstacle           Obstacle
	// HasSucceeded says that the trouble is only in some of the version's starts.
	HasSucceeded bool
}

// WarmUp is for how long earlier starts had the claim's trouble, and how long its rule tolerates that.
type WarmUp struct{ Usual, Allowed time.Duration }

// Obstacle is what keeps instances from running at all, if that isn't a known mistake of the release.
type Obstacle uint8

// The obstacles. A rule quotes the words that it has them from.
const (
	NoObstacle      Obstacle = iota
	ClusterObstacle          // room, a node, a volume or a registry is missing
	DeniedAccess             // to the image
	UnknownObstacle
)

// Served says who gets answers while a version starts.
type Served uint8

// Who is served.
const (
	SomeServed Served = iota
	AllServed         // by older instances
	NoneServed
)

// Before is the service in the last minutes before the deployment.
type Before struct {
	Level picture.Level
	// Steady is its last minutes as a whole. WasGrowing says that they had clearly more than those before them.
	Steady     picture.Level
	WasGrowing bool
	// OfTarget is the same before the first release of the Incident.
	OfTarget picture.Level
	// IsBadByRule is the word of a rule that has looked by itself, and IsUnreadable says that it couldn't.
	IsBadByRule, IsUnreadable bool
	Outage                    Outage
}

// Outage is the last one before the deployment, beside the trouble of all the version's requests.
type Outage struct {
	EndedAt time.Time
	// Times is the size of that trouble, in that of the outage. BeganWell says that the version's first requests were without it.
	Times     float64
	BeganWell bool
}

// Old is the instances that don't have the version, or another control group.
type Old struct {
	Name string // such as "1.4.0"; empty: no label tells
	// Level is of the last minutes of the trouble in which they served. New is the version in the same minutes.
	Level, New picture.Level
	// Off and On are the cohorts of a feature toggle, since it was switched. They may send different requests.
	Off, On picture.Level
	// FailsRequests is for a claim about durations. It keeps a quick version from being called fine.
	FailsRequests bool
	// AreGone says that the rule can no longer compare with them. Only texts need that.
	AreGone bool
	// IsServing says that they had requests in the last minute.
	IsServing bool
	// IsMixedIn says that neither a label nor a start tells their requests from the version's.
	IsMixedIn bool
	// IsAlone says that no instance has the version yet.
	IsAlone bool
	// FailedFirst says that they had the trouble before the version's first request.
	FailedFirst bool
	// IsAffected is the word of a rule that has looked by itself. It counts where no Level can tell.
	IsAffected bool
}

// Instance is one of the version.
type Instance struct {
	Name, Host string
	Level      picture.Level
	// AtOnset is its level in the first minutes of the claim's trouble.
	AtOnset picture.Level
	// Since is when its own trouble began.
	StartedAt, Since time.Time
	IsHostGone       bool
}

// Load is the requests of all versions.
type Load struct {
	// Before is the minutes before the trouble, AtOnset its first minutes, and Now its last.
	Before, AtOnset, Now Flow
	// Usual is the most requests a second that the hour or this time of day leads to expect, and RoseAt is since when there are more.
	Usual  float64
	RoseAt time.Time
	// These say whether most failures are on routes that had good answers before the deployment. Without routes, neither is set.
	IsOnKnownRoutes, IsOffKnownRoutes bool
}

// Flow is the requests of a span.
type Flow struct {
	Requests, Failed float64
	Span             time.Duration
}

// Rate is in requests a second.
func (f Flow) Rate() float64 { return picture.Level{Sum: f.Requests, Count: f.Span.Seconds()}.Mean() }

// FailureRate is in failed requests a second.
func (f Flow) FailureRate() float64 {
	return picture.Level{Sum: f.Failed, Count: f.Span.Seconds()}.Mean()
}
