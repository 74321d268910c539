// Package grave finds harm that a person must hear of, whoever is to blame: no instance serves, or a quarter of the users'
// requests newly fail. It looks at the whole service, and knows neither verdicts nor power.
//
// Start reading at Monitor, then failures.go, downtime.go and rollback.go.
package grave

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// Monitor follows one service through a deployment. Call Learn once, and then Add at each evaluation.
type Monitor struct {
	interval time.Duration
	at       time.Time
	scrapes  scrapes
	failures failures
	downtime downtime
	rollback rollback
	// rateBefore is UsualRate at the deployment.
	rateBefore float64
}

// NewMonitor takes the time between steps.
func NewMonitor(interval time.Duration) *Monitor {
	return &Monitor{interval: interval, scrapes: scrapes{counts: map[time.Duration]int{}}}
}

// Learn takes what came before the first step. Without it, all harm is new.
func (m *Monitor) Learn(past *picture.Past) {
	m.failures.learn(past)
	m.rollback.labelsTell = past.Fleet.LabelsTellVersion
	m.downtime.learn(past, m.failures.UsualStart)
	for _, step := range past.Recent {
		m.Add(step)
	}
	m.rateBefore = m.UsualRate()
}

// Add takes each step once, however often it is called.
func (m *Monitor) Add(step *picture.Step) {
	if !step.At.After(m.at) {
		return
	}
	m.at = step.At
	m.scrapes.add(step)
	m.failures.add(step, m.interval)
	m.downtime.add(step, m.interval)
	m.addToRollback(step)
}

// Terms are what the plan and the events tell.
type Terms struct {
	DeployedAt time.Time
	Rollout    rules.Rollout
	// Interval is between evaluations, and Settle is how far they are behind the present.
	Interval, Settle time.Duration
	// WarmUp and Limit are those that the plan sets, if any. Limit is a share of the requests.
	WarmUp time.Duration
	Limit  float64
	// AreRetries says that the failures are tried again.
	AreRetries bool
}

// Failures returns nil unless a quarter more of the requests fail than usual. That may have begun before the deployment.
// After FollowRollback, it must also be clearly more than before that.
func (m *Monitor) Failures(t Terms) *rules.GraveHarm {
	if m.rollback.beganAt.IsZero() {
		return t.schedule(m.failures.find(t, m.scrapeInterval()), m.at, m.scrapeInterval())
	}
	ended := t
	ended.Rollout.EndedAt = t.DeployedAt // find waits for a fix to roll out
	found := m.rollback.keepIfWorse(m.failures.find(ended, m.scrapeInterval()), m.failures.last(picture.LongestScrape), t)
	return m.rollback.schedule(found, t, m.at, m.scrapeInterval())
}

// UsualRate returns the requests a second of the last minutes without trouble, or 0.
func (m *Monitor) UsualRate() float64 { return m.failures.demand.rate() }

// CountedFailures is Failures for steps that may lack series. The requests that are missing from the usual rate count as
// successful. Without any such rate, failures alone mean nothing.
func (m *Monitor) CountedFailures(t Terms, usualRate float64) *rules.GraveHarm {
	usualRate = cmp.Or(usualRate, max(m.rateBefore, m.UsualRate()))
	seen := m.failures.lastOfRun(window)
	seen.all = max(seen.all, usualRate*seen.seconds)
	harm := m.Failures(t)
	hasNoScale := usualRate == 0 && seen.failed == seen.all
	if harm == nil || hasNoScale || !m.failures.hasGraveShare(seen) {
		return nil
	}
	harm.Text += " Prometheus calls this data incomplete, so it causes no rollback."
	return harm
}

// Downtime returns nil unless no instance serves.
func (m *Monitor) Downtime(t Terms) *rules.GraveHarm {
	if !m.rollback.beganAt.IsZero() {
		return m.rollback.schedule(m.downtime.find(t), t, m.at, m.scrapeInterval())
	}
	return t.schedule(m.downtime.find(t), m.at, m.scrapeInterval())
}

func (m *Monitor) scrapeInterval() time.Duration { return max(m.interval, m.scrapes.interval) }

// Pods is a rule that knows from Kubernetes whether anyone is served.
type Pods interface {
	// Downtime says since when no pod of any version is ready, or zero, and how long earlier starts had that.
	Downtime() (since time.Time, usual time.Duration)
}

// OfPods is Monitor.Downtime for a service without a picture.
func OfPods(pods Pods, at time.Time, t Terms) *rules.GraveHarm {
	since, usual := pods.Downtime()
	if since.IsZero() {
		return nil
	}
	return t.schedule(&finding{text: "No pod is ready.", seenAt: since.Add(t.Interval), usualAtStart: usual}, at, t.Interval)
}

// Answers is a rule that knows which good answers are lost without an error.
type Answers interface {
	// GraveLoss describes a quarter of them that is lost for longer than is ordinary. Otherwise since is zero.
	GraveLoss() (text string, since time.Time)
}

// OfAnswers is Monitor.Failures for those.
func OfAnswers(answers Answers, at time.Time, t Terms) *rules.GraveHarm {
	text, since := answers.GraveLoss()
	if since.IsZero() {
		return nil
	}
	return t.schedule(&finding{text: text, seenAt: since.Add(t.Interval)}, at, t.Interval)
}

// finding is harm of a grave size, however short.
type finding struct {
	text         string
	seenAt       time.Time // the first step that had it
	beganAt      time.Time // about as much, if that is known
	mayHaveEnded bool      // by the last scrape
	// The service is known to have it for so long, at any time or at a start.
	usual, usualAtStart time.Duration
}

// schedule lets a page wait for as long as the deadline allows. Most harm ends by then, or a rule's page says what is done about it.
func (t Terms) schedule(f *finding, at time.Time, scrape time.Duration) *rules.GraveHarm {
	if f == nil {
		return nil
	}
	since := latest(f.seenAt.Add(-t.Interval), t.DeployedAt)
	unseen := t.Settle + t.Interval + scrape*3/2 // the first scrape may have too little of it
	patience := t.Interval + max(scrape, (deadline-unseen).Truncate(t.Interval))
	usual := f.usual
	if t.isStarting(since) {
		usual = max(usual, f.usualAtStart)
	}
	timeToSeeEnd := max(patience/2, t.Interval+scrape)
	dueAt := latest(since.Add(patience), since.Add(usual+timeToSeeEnd), t.DeployedAt.Add(t.WarmUp))
	return &rules.GraveHarm{Text: f.text, Since: latest(cmp.Or(f.beganAt, since), t.DeployedAt), IsDue: !at.Before(dueAt) && !f.mayHaveEnded}
}

func (t Terms) isStarting(at time.Time) bool { return !t.Rollout.HasEndedBy(at.Add(-startLag)) }

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// scrapes finds their interval: the most common time between two moves of one instance's counter.
type scrapes struct {
	interval time.Duration // 0: unknown
	counts   map[time.Duration]int
	id       string
	movedAt  time.Time
}

func (s *scrapes) add(step *picture.Step) {
	gap := step.At.Sub(s.movedAt)
	isLost := gap > picture.LongestScrape
	i := slices.IndexFunc(step.Fleet.Shares, func(share picture.Share) bool { return share.Requests() > 0 && (isLost || share.ID == s.id) })
	if i < 0 {
		return
	}
	if !isLost {
		s.counts[gap]++
	}
	if s.counts[gap] > s.counts[s.interval] {
		s.interval = gap
	}
	s.id, s.movedAt = step.Fleet.Shares[i].ID, step.At
}
