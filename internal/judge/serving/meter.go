package serving

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// Meter adds up one measure of the whole service, from the first step with trouble to the last. No ruling depends on it.
type Meter struct {
	gauge
	count    Count
	interval time.Duration
	minute   time.Duration
	at       time.Time // of the last step
	// calm is the time since the last trouble, and rising the steps after that which may turn out to be more of it.
	calm, rising stretch
	lastMinute   []stretch
	hasData      bool
	edges        edges
	// empty is the last steps in which no scrape fell.
	empty stretch
	// usualDown instances never answer. usualGood is in answers a second.
	usualDown int
	usualGood float64
	// endsWithRecovery is for an earlier release's trouble, which went on at knownUntil. What comes after its end is the next one's.
	endsWithRecovery bool
	knownUntil       time.Time
}

// stretch is some steps in a row.
type stretch struct {
	picture.Level
	length, unserved time.Duration
	hasGaps          bool
}

func (s stretch) plus(more stretch) stretch {
	return stretch{s.Plus(more.Level), s.length + more.length, s.unserved + more.unserved, s.hasGaps || more.hasGaps}
}

// Add takes the steps in order, and passes over those that it has had. It takes nil.
func (m *Meter) Add(step *picture.Step) {
	if m == nil || !step.At.After(m.at) {
		return
	}
	m.add(step.At, m.measure(step, m.interval))
}

func (m *Meter) measure(step *picture.Step, length time.Duration) stretch {
	s := stretch{Level: m.of(Known(&step.Whole)), length: length}
	instances := step.Fleet.Instances
	hasRestarted := slices.ContainsFunc(instances, func(i picture.Instance) bool { return len(i.Process.Restarts) > 0 })
	s.hasGaps = step.Whole.Err(m.Measure) != nil || !step.Whole.IsScraped || step.Skipped > 0 || hasRestarted || countDown(step) > m.usualDown
	isAnyUp := slices.ContainsFunc(instances, func(i picture.Instance) bool { return !i.IsDown || i.PodState == picture.PodReady })
	if len(instances) > 0 && !isAnyUp && s.Count == 0 && m.Measure == picture.Errors {
		s.unserved, s.hasGaps = length, true
	}
	return s
}

func (m *Meter) add(at time.Time, s stretch) {
	if m.endsWithRecovery && at.After(m.knownUntil) && !m.isOpen() {
		return
	}
	if missed := at.Sub(m.at) - s.length; missed > s.length {
		s.hasGaps = s.hasGaps || missed > picture.LongestScrape || m.hasData
	}
	m.at, m.hasData = at, m.hasData || s.Count > 0
	m.lastMinute = append(m.lastMinute[max(0, len(m.lastMinute)+1-max(1, int(m.minute/s.length))):], s)
	m.rising, m.empty = m.rising.plus(s), m.empty.plus(s)
	if s.Count > 0 || s.unserved > 0 {
		m.edges.add(m.empty)
		m.empty = stretch{}
	}
	goesOn := m.count.HadTrouble() && m.calm.Count == 0
	switch {
	case s.unserved > 0 && (goesOn || m.rising.unserved > m.minute): // a shorter one may be a restart in place
		m.commit()
	case s.Count == 0: // no scrape fell into it
	case s.Mean() > m.most && (goesOn || m.suffers(m.rising.Level)):
		m.commit()
	case m.rising.Mean() <= m.most:
		m.count.HasGaps = m.count.HasGaps || goesOn && m.rising.hasGaps // the trouble may have gone on in it
		m.calm, m.rising = m.calm.plus(m.rising), stretch{}
	}
}

// commit counts everything up to the last step as a part of the incident.
func (m *Meter) commit() {
	c, added := &m.count, m.rising
	if c.HadTrouble() {
		added = added.plus(m.calm)
	} else {
		c.From = m.at.Add(-added.length)
		m.edges.begin(added.length)
	}
	m.edges.extend(m.at.Sub(c.From))
	c.Until, c.Bad, c.Requests = m.at, c.Bad+added.Sum, c.Requests+added.Count
	c.Unserved += rules.Duration(added.unserved)
	c.HasGaps = c.HasGaps || added.hasGaps
	m.calm, m.rising = stretch{}, stretch{}
	var minute stretch
	for _, s := range m.lastMinute {
		minute = minute.plus(s)
	}
	if minute.Count >= course.MinRequests && min(1, minute.Mean()) > c.Peak {
		c.Peak, c.PeakAt = min(1, minute.Mean()), m.at
	}
}

// isOpen is true until some minutes have had enough requests to show the trouble, and haven't.
func (m *Meter) isOpen() bool {
	share := max(m.most, m.count.Bad/max(1, m.count.Requests))
	isOver := m.calm.length >= nowMinutes*m.minute && m.calm.Count*share >= enoughEvents
	return m.count.HadTrouble() && !isOver
}

// Count returns nil before any request was seen. It takes nil.
func (m *Meter) Count() *Count {
	if m == nil || !m.hasData {
		return nil
	}
	c := m.count
	c.Bad, c.Requests, c.IsOpen = math.Round(c.Bad), math.Round(c.Requests), m.isOpen()
	c.HasGaps = c.HasGaps || !c.HadTrouble() && m.calm.plus(m.rising).hasGaps
	usual, lasted := *cmp.Or(c.Usual, new(0.0)), c.Until.Sub(c.From)
	if m.edges.first != nil {
		c.CalmAtFirst = rules.Duration(m.edges.findCalmPart(m.edges.first, usual, lasted))
	}
	if m.edges.last != nil {
		c.CalmAtLast = rules.Duration(m.edges.findCalmPart(m.edges.last, usual, lasted))
	}
	return &c
}

// CountReplacing is Count for refusals. It returns nil unless they took the place of good answers, as a scanner's don't.
func (m *Meter) CountReplacing() *Count {
	c := m.Count()
	if !c.HadTrouble() {
		return nil
	}
	added, isKnown := c.BeyondUsual()
	expected := m.usualGood * c.Until.Sub(c.From).Seconds()
	lost := expected - (c.Requests - c.Bad)
	// Clients that try again make more refusals than there were good answers.
	if !isKnown || added < guard.MinHarmEvents || lost < min(mostPart*added, halfPart*expected) {
		return nil
	}
	return c
}
