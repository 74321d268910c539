package course

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// An outage has errorFactor times the usual errors and leastErrorRise more, or takes delayFactor times as long and leastDelay longer.
	errorFactor, leastErrorRise = 5, 0.01
	delayFactor, leastDelay     = 2, 0.02
	// GraveShare of the requests beyond the usual ones always pages, and never becomes usual.
	GraveShare = 0.25
	// An outage spoils what is usual if it ended within freshOutage, so that the history doesn't show its end, or lasted as long.
	freshOutage = 10 * time.Minute
	// In a history of less than shortPast, an outage may fill half of the time.
	shortPast = 2 * time.Hour
)

// MarkOutage keeps the trouble just before a deployment from being usual, and notes it in the past. That is trouble which has
// ended, and trouble that goes on if it is grave, or if the deployment says that it fixes something.
func MarkOutage(past *picture.Past, deployedAt time.Time, isFix bool) {
	for _, m := range []picture.Measure{picture.Errors, picture.MeanDuration} {
		found := newLeadUp(past, m, deployedAt).findOutage(isFix)
		if found.Length() > past.Outage.Length() {
			past.Outage = found
		}
	}
	past.MarkRowsOfOutage()
}

// leadUp is one measure of the day before a deployment. The times of bad versions are empty.
type leadUp struct {
	Series
	rows       []picture.Row
	recent     int // the first row of the last half hour
	deployedAt time.Time
}

func newLeadUp(past *picture.Past, m picture.Measure, deployedAt time.Time) *leadUp {
	l := &leadUp{Series: Series{Measure: m, Minute: time.Minute}, deployedAt: deployedAt}
	if len(past.Recent) < 2 || past.Err(m) != nil {
		return l
	}
	steps := picture.Rows{Duration: past.Recent[1].At.Sub(past.Recent[0].At)}
	for _, step := range past.Recent[1:] { // the first count of a series may be its whole past
		steps.List = append(steps.List, picture.Row{At: step.At, Mark: step.Mark, Counts: step.Whole.ReadableCounts()})
	}
	day := picture.Rows{Duration: past.Minutes.Duration, List: past.Minutes.Last(picture.Day)}
	l.Usual = l.findCalm(day)
	day.List = slices.DeleteFunc(slices.Clone(day.List), func(r picture.Row) bool { return r.At.After(past.Recent[0].At) })
	l.add(day)
	l.recent = len(l.rows)
	l.add(steps.Coarsen(time.Minute))
	return l
}

func (l *leadUp) add(rows picture.Rows) {
	for _, row := range rows.List {
		l.rows = append(l.rows, row)
		l.Points = append(l.Points, Point{l.levelOf(&row), rows.Duration})
	}
}

func (l *leadUp) levelOf(row *picture.Row) picture.Level {
	switch {
	case !row.Mark.IsHealthy():
	case l.Measure == picture.Errors:
		return failuresOf(row.Answers)
	case row.Durations.Seconds > 0:
		return picture.Level{Sum: row.Durations.Seconds, Count: row.Durations.Count}
	}
	return picture.Level{}
}

// findCalm returns the mean that half of the day kept to, or -1 if the day is unknown.
func (l *leadUp) findCalm(day picture.Rows) float64 {
	var means []float64
	coarse := day.Coarsen(picture.CoarseRow)
	for i := range coarse.List {
		if level := l.levelOf(&coarse.List[i]); level.Count > 0 {
			means = append(means, level.Mean())
		}
	}
	slices.Sort(means)
	switch {
	case len(means) == 0:
		return -1
	case time.Duration(len(means))*coarse.Duration < shortPast:
		return means[len(means)/4]
	}
	return means[len(means)/2]
}

func (l *leadUp) findOutage(isFix bool) picture.Outage {
	if l.Usual < 0 {
		return picture.Outage{}
	}
	lately := l.Series
	lately.Points = l.Points[l.recent:]
	for _, e := range lately.withoutBlips(lately.findEpisodes()) {
		e.begin, e.end = l.reach(e.scale, l.recent+e.begin, -1), l.recent+e.end
		found := picture.Outage{From: l.rows[e.begin].At.Add(-l.Points[e.begin].Span), To: l.rows[e.end-1].At, HasEnded: l.hasEnded(e)}
		if l.isOutage(e, found) && l.isUnusual(e, found, isFix) {
			return found
		}
	}
	return picture.Outage{}
}

// hasEnded takes any time that was fine, because the version may have been live before its event.
func (l *leadUp) hasEnded(e episode) bool {
	for end := e.end + 1; end <= len(l.Points); end++ {
		after := l.Points[e.end:end].Sum()
		if e.scale.IsFine(after.Level) && after.Mean() < e.scale.At(TroubledPart) {
			return true
		}
	}
	return false
}

// isOutage is false for a slight rise, and for the start of an earlier version.
func (l *leadUp) isOutage(e episode, found picture.Outage) bool {
	if l.beginsWithStart(e) && found.Length() <= picture.MaxDowntime {
		return false
	}
	level := l.during(e).Level
	if l.Measure == picture.Errors {
		return level.Sum >= lastingEvents && level.Mean() >= min(l.Usual+GraveShare, max(errorFactor*l.Usual, l.Usual+leastErrorRise))
	}
	return level.Mean() >= max(delayFactor*l.Usual, l.Usual+leastDelay)
}

// beginsWithStart skips the empty time of a bad version, whose last requests fall into the start of its fix.
func (l *leadUp) beginsWithStart(e episode) bool {
	for _, row := range l.rows[e.begin:e.end] {
		if row.Mark != picture.Bad {
			return row.Mark == picture.Starting
		}
	}
	return false
}

func (l *leadUp) isUnusual(e episode, found picture.Outage, isFix bool) bool {
	if found.HasEnded {
		return l.deployedAt.Sub(found.To) <= freshOutage || found.Length() >= freshOutage
	}
	mayBeOfVersion := l.deployedAt.Sub(found.From) <= rules.MaxDeployAnnouncementDelay
	isGrave := l.Measure == picture.Errors && e.scale.Trouble-l.Usual >= GraveShare
	return !mayBeOfVersion && (isGrave || isFix)
}

// learnOutage keeps its last minutes, which a return would be like.
func (b *Book) learnOutage(from *picture.Past) {
	b.past.outage = from.Outage
	for _, step := range from.Between(from.Outage.To.Add(-min(from.Outage.Length(), searchMinutes*time.Minute)), from.Outage.To) {
		b.past.ofOutage.add(b.tallyTraffic(&step.Whole))
	}
}

// describeOutage leaves out a blip. That says little about what comes next.
func (v *view) describeOutage() Outage {
	now := Scale{Measure: v.kind, Usual: v.measure(v.past.usual.version).Mean(), Trouble: v.measure(v.now.sum(ofVersion)).Mean()}
	rise := v.measure(v.past.ofOutage).Mean() - now.Usual
	if v.past.outage.Length() < lastingMinutes*time.Minute || rise <= 0 {
		return Outage{}
	}
	first := v.measure(v.periods.served(v.ofNew()).first(v.minute / 2).sum(v.ofNew()))
	return Outage{EndedAt: v.past.outage.To, Times: (now.Trouble - now.Usual) / rise, BeganWell: now.IsFine(first)}
}
