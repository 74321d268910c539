package serving

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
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
	// endsWithRecovery is for an earlier release's trouble. What comes after its end is the next one's.
	endsWithRecovery bool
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

// MeterTerms say where a Meter begins.
type MeterTerms struct {
	Focus            picture.Focus
	Interval, Minute time.Duration
	// Known is what has been counted so far, if anything. Without trouble in it, the meter counts after From.
	Known            *Count
	From             time.Time
	EndsWithRecovery bool
}

// NewMeter catches up with the past. It returns nil for durations without a bucket that tells slow requests.
func NewMeter(t MeterTerms, past *picture.Past) *Meter {
	m := &Meter{interval: t.Interval, minute: t.Minute, at: t.From, endsWithRecovery: t.EndsWithRecovery}
	m.count.Edge = t.Focus.Edge
	if t.Known.HadTrouble() {
		m.count, m.at, m.hasData = *t.Known, t.Known.Until, true
	}
	m.Focus = picture.Focus{Measure: picture.Errors}
	if t.Focus.Measure.IsOfDurations() {
		m.Focus = picture.Focus{Measure: picture.SlowRequests, Edge: m.count.Edge}
	}
	if m.Measure == picture.SlowRequests && m.Edge == 0 {
		return nil
	}
	m.learnUsual(past)
	m.addMinutesBeforeRecent(past)
	for _, step := range past.Recent {
		m.Add(step)
	}
	return m
}

func (m *Meter) learnUsual(past *picture.Past) {
	m.healthy = m.sumOrdinaryMinutes(past.HealthySteps())
	if m.count.Usual == nil && m.healthy.Count >= enoughRequests {
		m.count.Usual = new(m.healthy.Mean())
	}
	m.most = addDrift(m.Measure, *cmp.Or(m.count.Usual, new(0.0)))
}

// sumOrdinaryMinutes leaves out trouble that no watch has marked, such as an outage or a version without an event.
func (m *Meter) sumOrdinaryMinutes(steps []*picture.Step) (sum picture.Level) {
	var minutes []picture.Level
	for chunk := range slices.Chunk(steps, max(1, int(m.minute/m.interval))) {
		var minute picture.Level
		for _, step := range chunk {
			minute = minute.Plus(m.of(Known(&step.Whole)))
		}
		if minute.Count > 0 {
			minutes = append(minutes, minute)
		}
	}
	slices.SortFunc(minutes, func(a, b picture.Level) int { return cmp.Compare(a.Mean(), b.Mean()) })
	for _, minute := range minutes {
		if !m.isAbove(minute, addDrift(m.Measure, minutes[len(minutes)/2].Mean())) {
			sum = sum.Plus(minute)
		}
	}
	return sum
}

// addMinutesBeforeRecent is for trouble that has gone on for longer than the past has steps.
func (m *Meter) addMinutesBeforeRecent(past *picture.Past) {
	if len(past.Recent) == 0 {
		return
	}
	length := past.Minutes.Duration
	until := past.Recent[0].At.Add(length / 2)
	for i := range past.Minutes.List {
		if row := &past.Minutes.List[i]; row.At.Sub(m.at) >= length/2 && row.At.Before(until) {
			m.add(row.At, stretch{Level: m.of(&row.Counts), length: length, hasGaps: !row.Answers.HasSeries && !row.Durations.HasSeries})
		}
	}
}

// Add takes the steps in order, and passes over those that it has had. It takes nil.
func (m *Meter) Add(step *picture.Step) {
	if m == nil || !step.At.After(m.at) {
		return
	}
	s := stretch{Level: m.of(Known(&step.Whole)), length: m.interval}
	instances := step.Fleet.Instances
	hasRestarted := slices.ContainsFunc(instances, func(i picture.Instance) bool { return len(i.Process.Restarts) > 0 })
	s.hasGaps = step.Whole.Err(m.Measure) != nil || !step.Whole.IsScraped || step.Skipped > 0 || hasRestarted
	isAnyUp := slices.ContainsFunc(instances, func(i picture.Instance) bool { return !i.IsDown || i.PodState == picture.PodReady })
	if len(instances) > 0 && !isAnyUp && s.Count == 0 && m.Measure == picture.Errors {
		s.unserved, s.hasGaps = m.interval, true
	}
	m.add(step.At, s)
}

func (m *Meter) add(at time.Time, s stretch) {
	if m.endsWithRecovery && !m.isOpen() {
		return
	}
	if missed := at.Sub(m.at) - s.length; missed > s.length {
		s.hasGaps = s.hasGaps || missed > picture.LongestScrape || m.hasData
	}
	m.at, m.hasData = at, m.hasData || s.Count > 0
	m.lastMinute = append(m.lastMinute[max(0, len(m.lastMinute)+1-max(1, int(m.minute/s.length))):], s)
	m.rising = m.rising.plus(s)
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
	}
	c.Until, c.Bad, c.Requests = m.at, c.Bad+added.Sum, c.Requests+added.Count
	c.Unserved += rules.Duration(added.unserved)
	c.HasGaps = c.HasGaps || added.hasGaps
	m.calm, m.rising = stretch{}, stretch{}
	var minute stretch
	for _, s := range m.lastMinute {
		minute = minute.plus(s)
	}
	if minute.Count >= course.MinRequests && minute.Mean() > c.Peak {
		c.Peak, c.PeakAt = minute.Mean(), m.at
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
	return &c
}
