package grave

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// downtime follows the time, up to now, without any sign that an instance of any version serves.
type downtime struct {
	usualAtStart time.Duration
	sleeps       bool // all instances are often down
	// hasServed tells instances that went down from targets that never had metrics.
	hasServed bool
	demand    flow // of the last minute with instances
	gap       gap
}

type gap struct {
	seenAt   time.Time // zero: some instance serves
	down     int       // 0: Prometheus lists none
	atProxy  flow
	isUnread bool // in the last step
	// unreadyAt is when instances that are up last failed a health check; zero: none is up.
	unreadyAt time.Time
}

func (d *downtime) learn(past *picture.Past, starts course.UsualStart) {
	d.hasServed = past.WasBadVersionLive || len(past.Recent) == 0
	d.usualAtStart = starts.Downtime
	d.sleeps = past.Sleeps()
}

func (d *downtime) add(step *picture.Step, interval time.Duration) {
	serves := func(i picture.Instance) bool { return !i.IsDown || i.PodState == picture.PodReady }
	switch instances := step.Fleet.Instances; {
	case step.Fleet.Err != nil, step.Whole.AnswersErr != nil:
		d.gap.isUnread = true
	case step.Whole.Requests() == 0 && step.Whole.Probes.Failed > 0:
		d.gap = gap{seenAt: cmp.Or(d.gap.seenAt, step.At), unreadyAt: step.At}
	case step.Whole.Requests() == 0 && step.At.Sub(d.gap.unreadyAt) < picture.LongestScrape: // the next check will tell
	case slices.ContainsFunc(instances, serves), len(instances) == 0 && step.Whole.IsScraped:
		d.gap, d.hasServed = gap{}, d.hasServed || len(instances) > 0
		if step.Whole.Answers.HasSeries {
			d.demand = d.demand.followedBy(flowOf(step.Whole.Answers, interval), picture.LongestScrape)
		}
	default:
		atProxy := d.gap.atProxy.followedBy(flowOf(step.Proxy.Answers, interval), picture.LongestScrape)
		d.gap = gap{seenAt: cmp.Or(d.gap.seenAt, step.At), down: len(instances), atProxy: atProxy}
	}
}

func (d *downtime) find(t Terms) *finding {
	if d.gap.seenAt.IsZero() || !d.hasServed && d.gap.unreadyAt.IsZero() || !d.areUsersWaiting(t) {
		return nil
	}
	text := "No instance serves: Prometheus lists none."
	if n := d.gap.down; n > 0 {
		text = fmt.Sprintf("No instance serves: 0 of %d are up.", n)
	}
	if !d.gap.unreadyAt.IsZero() {
		text = "No instance serves: health checks fail, and no user gets an answer."
	}
	return &finding{text: text, seenAt: d.gap.seenAt, mayHaveEnded: d.gap.isUnread, usualAtStart: d.usualAtStart}
}

// areUsersWaiting tells an outage from failing scrapes, missing data and a service that rests.
func (d *downtime) areUsersWaiting(t Terms) bool {
	switch g := d.gap; {
	case g.atProxy.all >= course.MinRequests:
		return g.atProxy.share() >= guard.GraveShare
	case d.sleeps:
		return false
	case !g.unreadyAt.IsZero():
		return d.demand.rate() >= busyRate
	case g.down == 0: // only a rollout explains that better than missing data does
		return d.demand.rate() >= busyRate && t.Rollout.Stage == "" && !t.Rollout.HasEndedBy(g.seenAt)
	}
	isDemandKnown := d.demand.seconds > 0
	return !isDemandKnown || d.demand.all >= course.MinRequests
}
