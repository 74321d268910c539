package picture

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Past is what a service did before a deployment. All lists are oldest first, and begin where its data does.
type Past struct {
	// Recent has a step for each evaluation of at least 35 minutes, up to the deployment. They have no splits.
	Recent []*Step
	// Before is the last of them that is surely from before the deployment; nil: it is unknown.
	Before *Step
	// Previous is a later one that has only older instances too, because another deployment came just before; nil: none did.
	Previous *Step
	// Seam has the whole service from the last of them that ends before the watch's first step, up to that step. A watch is evaluated
	// at other instants than its past. It is nil if they are the same, or if it wasn't asked for.
	Seam *Step
	// LastHealthy is like Recent, but from before a bad version that filled most of that; nil: none did.
	LastHealthy []*Step
	// LastMinutes follow Before by the minute, and have only splits: of other versions or, if nothing tells them apart, of the whole service.
	LastMinutes []*Step

	// Minutes cover a day, or a week if a rule needs that many. A very large service has longer rows.
	Minutes Rows
	// Week has a row for every five minutes. Before the last day, they have only the requests and their mean duration.
	Week Rows
	// Splits has a step for every five minutes of a day, with only the splits of the whole service.
	Splits []*Step
	// AnswersBy and DurationsBy have the divisions that exist, each with the reason why it can't be read, if any.
	AnswersBy, DurationsBy map[Division]error

	Fleet   FleetPast
	Related map[Relation]*Past

	// IsNative says that the histogram has no buckets of its own, so that the reader chose their edges.
	IsNative bool
	// IsNoCounter says that the requests fall too often to be counted.
	IsNoCounter bool
	// WasBadVersionLive is about the last minutes before the deployment.
	WasBadVersionLive bool
	// These are as in Periods.
	RestoredAt         time.Time
	Incident           Incident
	HasUntoldDoubt     bool
	WasPreviousExcused bool

	// Outage is set by course.MarkOutage.
	Outage Outage

	// These say why rows are missing. ComparisonErr is set if the selectors take only the deployment's own series.
	AnswersErr, DurationsErr, ComparisonErr error
}

// Err says why rows of a measure are missing.
func (p *Past) Err(m Measure) error {
	if m.IsOfDurations() {
		return p.DurationsErr
	}
	return p.AnswersErr
}

// Between returns the recent steps after from, up to to.
func (p *Past) Between(from, to time.Time) []*Step {
	return slices.DeleteFunc(slices.Clone(p.Recent), func(s *Step) bool { return !s.At.After(from) || s.At.After(to) })
}

// UpToBefore returns the steps of the span that ends with Before.
func (p *Past) UpToBefore(span time.Duration) []*Step {
	if p.Before == nil {
		return nil
	}
	return p.Between(p.Before.At.Add(-span), p.Before.At)
}

// HealthySteps returns those of good versions in the last half hour that had enough of them.
func (p *Past) HealthySteps() []*Step {
	return slices.DeleteFunc(slices.Concat(p.LastHealthy, p.UpToBefore(30*time.Minute)), func(s *Step) bool { return !s.Mark.IsHealthy() })
}

// Layout returns the buckets that good versions last had. The service may be scaled to zero now.
func (p *Past) Layout() Buckets {
	for _, row := range slices.Backward(p.Minutes.Last(Day)) {
		if row.Mark.IsHealthy() && !row.Durations.Buckets.IsEmpty() {
			return row.Durations.Buckets
		}
	}
	return Buckets{}
}

// Divisions returns those of a measure.
func (p *Past) Divisions(m Measure) map[Division]error {
	if m.IsOfDurations() {
		return p.DurationsBy
	}
	return p.AnswersBy
}

// FleetPast is how instances started and ended in the last week.
type FleetPast struct {
	// LabelsTellVersion says that labels show which processes are those of the deployment.
	LabelsTellVersion bool
	// Labels has the first and the last row of the week in which each version label had requests.
	Labels map[string]rules.TimeRange
	// OwnLabel is that of the deployment, if it is among them.
	OwnLabel string
	// Err says why the last day lacks its instances.
	Err error

	// Starts has some occasions on which instances started.
	Starts [][]*Start
	// Youths follow the start of the oldest and the youngest instance, with their Usage.
	Youths [][]*Step
	// Usage has a row for each CoarseRow, up to a week.
	Usage []UsageRow
	// Downtimes are how long instances were down that then stayed up.
	Downtimes               []Downtime
	StartsErr, DowntimesErr error
	FirstRun                FirstRun
}

// FirstRun is the beginning of a service's past, as exact as its rows.
type FirstRun struct {
	// ListedAt is when it first had instances, and UpAt when one of them served. StartedAt is of that process; zero: unknown.
	ListedAt, UpAt, StartedAt time.Time
}

// UsageRow is what the instances of all versions needed up to an instant. Each figure is 0 if it is unknown.
type UsageRow struct {
	At   time.Time
	Mark Mark
	// Cores are those of all instances together.
	Cores float64
	// Bytes and Handles are those of an average instance, at their lowest. That leaves out garbage.
	Bytes, Handles float64
}

// Start is an instance's first minutes with requests.
type Start struct {
	Mark    Mark
	Minutes []Counts
}

// MaxDowntime is the longest that may have been a start. A longer one was an outage.
const MaxDowntime = 15 * time.Minute

// MaxUnmarkedDowntime is the longest that is more likely a start than an outage, if the journal knows of no deployment then.
const MaxUnmarkedDowntime = 5 * time.Minute

// IsLikelyStart reports whether a gap of this length, at a time with this mark, was a start and no outage.
func (m Mark) IsLikelyStart(gap time.Duration) bool {
	return m.IsHealthy() && gap <= MaxUnmarkedDowntime || m == Starting && gap <= MaxDowntime
}

// Sleeps reports whether all instances are down so often that it is no outage, but the way the service runs.
func (p *Past) Sleeps() bool {
	const share, leastPast = 0.2, 2 * time.Hour
	var known, asleep time.Duration
	for _, row := range p.Minutes.Last(Day) {
		if !row.HasInstances || !row.Mark.IsHealthy() {
			continue
		}
		known += p.Minutes.Duration
		if row.AreAllDown {
			asleep += p.Minutes.Duration
		}
	}
	return asleep.Seconds() >= share*max(known, leastPast).Seconds()
}

// Downtimes are read once in a DowntimeStep, for a span that has room for the whole of one.
const (
	DowntimeStep = 30 * time.Minute
	DowntimeSpan = DowntimeStep + MaxDowntime
)

// Downtime is the longest of the DowntimeSpan up to SeenAt.
type Downtime struct {
	Mark     Mark
	Duration time.Duration
	SeenAt   time.Time
}

// Covers reports whether an instant is in that span.
func (d Downtime) Covers(at time.Time) bool {
	return !at.After(d.SeenAt) && d.SeenAt.Sub(at) < DowntimeSpan
}

// The lengths of a Past's parts.
const (
	Day       = 24 * time.Hour
	Week      = 7 * Day
	CoarseRow = 5 * time.Minute
)

// Rows follow each other without a gap.
type Rows struct {
	Duration time.Duration // of each
	List     []Row
}

// Row is what the whole service did up to an instant.
type Row struct {
	At   time.Time
	Mark Mark
	Counts
	// Departures are instances that are no longer listed.
	Departures int
	// Restarts are of instances, or how often a proxy lost backends.
	Restarts int
	// Starts are instances that came or restarted, and Down those that didn't answer. Coarsen keeps neither.
	Starts, Down             int
	HasInstances, AreAllDown bool
}

// Last returns the newest rows.
func (r Rows) Last(span time.Duration) []Row {
	if r.Duration == 0 {
		return nil
	}
	return r.List[max(0, len(r.List)-int(span/r.Duration)):]
}

// Coarsen adds up rows to at least this duration, counting from the end. Each sum has the worst mark of its rows.
func (r Rows) Coarsen(duration time.Duration) Rows {
	if r.Duration == 0 || r.Duration >= duration {
		return r
	}
	size := int((duration + r.Duration - 1) / r.Duration)
	sums := make([]Row, (len(r.List)+size-1)/size)
	for i := range r.List {
		row, sum := &r.List[i], &sums[len(sums)-1-(len(r.List)-1-i)/size]
		sum.At, sum.Mark = row.At, max(sum.Mark, row.Mark)
		sum.Add(&row.Counts)
		sum.Restarts += row.Restarts
		sum.Departures += row.Departures
		sum.HasInstances = sum.HasInstances || row.HasInstances
	}
	return Rows{time.Duration(size) * r.Duration, sums}
}
