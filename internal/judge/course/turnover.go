package course

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// maxFollowedLabels of one service mean that its label doesn't hold versions.
	maxFollowedLabels = 30
	// departedMemory outlasts the default roll_out, and the past that is read before it.
	departedMemory = 90 * time.Minute
	// A standby gets at most standbyShare of the busiest instance's requests, which allows for health checks.
	// After minMissedRequests, that is no chance.
	standbyShare, minMissedRequests = 0.2, 50
)

// Turnover follows which instances and version labels come and go. It is the witness of when a rollout really happened.
// Call Learn once, and then Add with each step.
type Turnover struct {
	// CountsFrom and Version are those of the judged deployment. LabelsTell says that labels show its instances.
	CountsFrom time.Time
	Version    string
	LabelsTell bool
	// FirstAt and At are the first and the last step with an instance or a label; zero: there was none.
	FirstAt, At time.Time
	// HasStartTimes says that a restart in place can't be missed.
	HasStartTimes bool
	// EmptySince is set while no instance is up.
	EmptySince time.Time
	// HasLabelChanged says that the last week has had more than one.
	HasLabelChanged bool

	interval  time.Duration
	isOfProxy bool
	strategy  rules.DeploymentStrategy
	// leadsSince is when the version got most of the requests; zero: others have them.
	leadsSince      time.Time
	failedWhileIdle float64
	members         map[string]*member // by name
	own             Presence
	labels          map[string]*Presence
}

// Change is when something new came. It is zero for what was there from the first step.
type Change struct {
	// SeenAt is when it showed. BeganAt is earlier if a downtime led up to that.
	BeganAt, SeenAt time.Time
}

// Presence is the last time in which a label was in the metrics.
type Presence struct {
	Label string
	Change
	// IsThere is about the last step.
	IsThere bool
	// absentFor counts only the time in which others were there.
	absentFor time.Duration
	wasThere  bool
}

// member is one name of an instance.
type member struct {
	pod                         string
	came, restarted             Change
	seenAt, servedAt, downSince time.Time
	startedAt                   time.Time // of its last process, if the metrics have that
	// idleSince is set while it gets next to no requests. missed counts those that the others have got since.
	idleSince time.Time
	missed    float64
	// switchedAt is when it last got users after a time on standby.
	switchedAt time.Time
}

// NewTurnover returns one that has seen nothing.
func NewTurnover(c Config) *Turnover {
	d := c.Deployment
	return &Turnover{
		CountsFrom: d.OccurredAt, Version: d.Version, interval: c.Interval, isOfProxy: c.IsOfProxy, strategy: d.Strategy,
		members: map[string]*member{}, labels: map[string]*Presence{},
	}
}

// Learn takes the last half hour, and the labels of the week.
func (t *Turnover) Learn(past *picture.Past) {
	t.LabelsTell = past.Fleet.LabelsTellVersion
	for _, step := range past.Recent {
		t.Add(step)
	}
	t.HasLabelChanged = len(past.Fleet.Labels) > 1
	if since := findTakeover(past); t.own.wasThere && t.own.SeenAt.IsZero() {
		t.own.Change = Change{BeganAt: since, SeenAt: since}
	}
}

// Add skips a step that couldn't be read.
func (t *Turnover) Add(step *picture.Step) {
	f := &step.Fleet
	if f.Err != nil || !step.At.After(t.At) {
		return
	}
	now := Change{BeganAt: step.At.Add(-t.interval), SeenAt: step.At.Add(-t.interval)}
	if !t.EmptySince.IsZero() && now.SeenAt.Sub(t.EmptySince) <= picture.MaxUnmarkedDowntime {
		now.BeganAt = t.EmptySince
	}
	if t.FirstAt.IsZero() {
		now = Change{}
	}
	if slices.ContainsFunc(f.Instances, func(i picture.Instance) bool { return !i.IsDown }) {
		t.EmptySince = time.Time{}
	} else {
		t.EmptySince = cmp.Or(t.EmptySince, now.SeenAt)
	}
	if len(f.Instances)+len(f.Shares) == 0 {
		return
	}
	t.FirstAt, t.At = cmp.Or(t.FirstAt, step.At), step.At
	for i := range f.Instances {
		t.addInstance(&f.Instances[i], now)
	}
	t.addLoads(f, now)
	t.addLabels(f, now)
	t.addLead(step, now)
	maps.DeleteFunc(t.members, func(_ string, m *member) bool { return t.At.Sub(m.seenAt) > departedMemory })
}

func (t *Turnover) addInstance(i *picture.Instance, now Change) {
	m := t.members[i.Name]
	switch {
	case m == nil:
		m = &member{pod: i.Pod, came: now}
		t.members[i.Name] = m
	case m.pod != i.Pod: // a new pod can get the address of an old one
		m.pod, m.restarted = i.Pod, now
	case i.Process.IsReplaced && !t.repeatsStart(m, i):
		m.restarted = Change{BeganAt: cmp.Or(m.downSince, now.BeganAt), SeenAt: now.SeenAt}
	}
	m.seenAt, m.startedAt = t.At, cmp.Or(i.Process.StartedAt, m.startedAt)
	if i.IsDown {
		m.downSince = cmp.Or(m.downSince, now.SeenAt)
	} else {
		m.downSince = time.Time{}
	}
	t.HasStartTimes = t.HasStartTimes || !i.Process.StartedAt.IsZero()
}

// repeatsStart is for the first step after a late event, which reports the rollout's start once more.
func (t *Turnover) repeatsStart(m *member, i *picture.Instance) bool {
	isKnown := !m.startedAt.IsZero() && m.startedAt.Equal(i.Process.StartedAt)
	return isKnown && m.startedAt.Before(t.CountsFrom.Add(-eventLag)) && !m.seenAt.After(t.CountsFrom)
}

func (t *Turnover) addLoads(f *picture.Fleet, now Change) {
	loads, all, busiest := map[string]float64{}, 0.0, 0.0
	for i := range f.Shares {
		name, requests := f.Shares[i].Instance, f.Shares[i].Requests()
		loads[name] += requests
		all, busiest = all+requests, max(busiest, loads[name])
	}
	for name, m := range t.members {
		if loads[name] > 0 {
			m.servedAt = t.At
		}
		if loads[name] > standbyShare*busiest {
			if t.isOnStandby(m) {
				m.switchedAt = now.SeenAt
			}
			m.idleSince, m.missed = time.Time{}, 0
		} else {
			m.idleSince, m.missed = cmp.Or(m.idleSince, now.SeenAt), m.missed+all
		}
	}
}

func (t *Turnover) addLabels(f *picture.Fleet, now Change) {
	var served time.Duration // the last step, if any label was there
	for _, p := range t.labels {
		if p.IsThere {
			served = t.interval
		}
	}
	t.own.begin(served)
	for _, p := range t.labels {
		p.begin(served)
	}
	for i := range f.Instances {
		if f.Instances[i].Version == picture.ThisVersion {
			t.own.see(t.findChangeOf(f.Instances[i].Name, now))
		}
	}
	for i := range f.Shares {
		share := &f.Shares[i]
		if share.IsVersion && t.LabelsTell {
			t.own.see(t.findChangeOf(share.Instance, now))
		}
		if share.Label != "" && t.labels[share.Label] == nil && len(t.labels) < maxFollowedLabels {
			t.labels[share.Label] = &Presence{Label: share.Label}
		}
		if p := t.labels[share.Label]; p != nil {
			p.see(t.findChangeOf(share.Instance, now))
		}
	}
}

// findChangeOf dates a label that shows only with the first request by the start of its instance.
func (t *Turnover) findChangeOf(instance string, now Change) Change {
	m := t.members[instance]
	if m == nil || t.isOfProxy {
		return now
	}
	if start := cmp.Or(m.restarted, m.came); now.SeenAt.Sub(start.SeenAt) <= picture.MaxDowntime {
		return start
	}
	return now
}

func (p *Presence) begin(othersServed time.Duration) {
	if !p.IsThere {
		p.absentFor += othersServed
	}
	p.IsThere = false
}

// see takes a label that was gone for longer than a crash lasts for a new arrival.
func (p *Presence) see(change Change) {
	if !p.wasThere || p.absentFor > maxRolloutPause {
		p.Change = change
	}
	p.IsThere, p.wasThere, p.absentFor = true, true, 0
}

// FindVersion returns the last presence of the judged version, and whether it counts as this deployment's: it goes on, or began after its event.
func (t *Turnover) FindVersion() (p Presence, hasCome bool) {
	isLast := t.own.wasThere && t.own.absentFor <= maxRolloutPause && len(t.ListLabels()) == 0 // as in a crash loop
	return t.own, t.own.IsThere || isLast || t.own.SeenAt.After(t.CountsFrom.Add(-eventLag))
}

// ListLabels returns those of the last step, oldest first.
func (t *Turnover) ListLabels() (all []Presence) {
	for _, p := range t.labels {
		if p.IsThere {
			all = append(all, *p)
		}
	}
	slices.SortFunc(all, func(a, b Presence) int { return cmp.Or(a.SeenAt.Compare(b.SeenAt), cmp.Compare(a.Label, b.Label)) })
	return all
}

// SeesInstances is false if there are none, and for those of a proxy.
func (t *Turnover) SeesInstances() bool { return !t.isOfProxy && len(t.members) > 0 }
