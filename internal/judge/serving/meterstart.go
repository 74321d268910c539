package serving

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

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
	known := t.Known
	if !known.HadTrouble() {
		return startMeter(t, past, Count{Edge: t.Focus.Edge}, t.From)
	}
	// The past has other instants than a watch, so to go on from what is known would count some scrapes twice.
	if isInSteps(known, past) {
		anew := startMeter(t, past, Count{Edge: known.Edge, Usual: known.Usual}, known.From)
		if anew != nil && anew.count.HadTrouble() && anew.count.Bad >= halfPart*known.Bad { // or Prometheus has lost it
			return anew
		}
	}
	return startMeter(t, past, *known, known.Until)
}

func startMeter(t MeterTerms, past *picture.Past, count Count, from time.Time) *Meter {
	m := &Meter{interval: t.Interval, minute: t.Minute, count: count, at: from, hasData: count.HadTrouble(), endsWithRecovery: t.EndsWithRecovery}
	if t.Known != nil {
		m.knownUntil = t.Known.Until
	}
	switch {
	case t.Focus.Measure.IsOfDurations():
		m.Focus = picture.Focus{Measure: picture.SlowRequests, Edge: m.count.Edge}
	case t.Focus.Measure == picture.Rejections:
		m.Measure = picture.Rejections
	default:
		m.Measure = picture.Errors
	}
	if m.Measure == picture.SlowRequests && m.Edge == 0 {
		return nil
	}
	m.learnUsual(past)
	m.catchUp(past)
	return m
}

// isInSteps reports whether the past can be read for all of some trouble, so that it can be counted anew.
func isInSteps(known *Count, past *picture.Past) bool {
	isMissing := func(step *picture.Step) bool {
		return step.Whole.AnswersErr != nil || step.Whole.BucketsErr != nil || step.Skipped > 0
	}
	return len(past.Recent) > 0 && past.Recent[0].At.Before(known.From) && !slices.ContainsFunc(past.Between(known.From, known.Until), isMissing)
}

// catchUp ends where the watch's own steps begin.
func (m *Meter) catchUp(past *picture.Past) {
	m.addMinutesBeforeRecent(past)
	for _, step := range past.Recent {
		isCounted, isOfWatch := !step.At.After(m.at), past.Seam != nil && step.At.After(past.Seam.At)
		if isCounted || isOfWatch {
			continue
		}
		s := m.measure(step, m.interval)
		if rest := step.At.Sub(m.at); rest < m.interval && m.count.HadTrouble() { // the known count has had its beginning
			part := float64(rest) / float64(m.interval)
			s.Level, s.length, s.unserved = picture.Level{Sum: part * s.Sum, Count: part * s.Count}, rest, min(rest, s.unserved)
		}
		m.add(step.At, s)
	}
	if seam := past.Seam; seam != nil && seam.At.After(m.at) {
		m.add(seam.At, m.measure(seam, min(m.interval, seam.At.Sub(m.at))))
	}
}

func (m *Meter) learnUsual(past *picture.Past) {
	steps := past.HealthySteps()
	m.healthy = m.sumOrdinaryMinutes(steps)
	if m.count.Usual == nil && m.healthy.Count >= enoughRequests {
		m.count.Usual = new(m.healthy.Mean())
	}
	drifting := m.Measure
	if drifting == picture.Rejections { // whether they do harm is decided for the whole incident
		drifting = picture.Errors
	}
	m.most = addDrift(drifting, *cmp.Or(m.count.Usual, new(0.0)))
	m.edges.scrape = learnScrape(steps, m.interval)
	for _, step := range steps {
		all := m.of(Known(&step.Whole))
		m.usualGood += (all.Count - all.Sum) / float64(len(steps)) / m.interval.Seconds()
	}
	if len(steps) > 0 {
		m.usualDown = countDown(steps[len(steps)-1])
	}
}

func countDown(step *picture.Step) (count int) {
	for i := range step.Fleet.Instances {
		if step.Fleet.Instances[i].IsDown {
			count++
		}
	}
	return count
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
