package course

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// beforeLength reaches beyond the minutes in which the version may have been live unannounced.
	beforeLength = rules.MaxDeployAnnouncementDelay + 3*time.Minute
	// usualRows of five minutes say what is usual for a route.
	usualRows = 6
	// hoursAhead of yesterday cover a bake and its extensions.
	hoursAhead = 2 * time.Hour
)

// past is what a Book keeps of the time before the deployment.
type past struct {
	usual period
	// beforeIncident is the last minute of the version that served before a picture.Incident, if that is recent.
	beforeIncident period
	// before has the last minutes. Their version is whatever isn't known to be the deployed one.
	before     periods
	labelsTell bool
	peakRate   float64
	usualGap   time.Duration
	outage     picture.Outage
	ofOutage   tally
}

// Learn takes what came before the first step.
func (b *Book) Learn(from *picture.Past) {
	b.fleet.learn(from)
	b.past.labelsTell = from.Fleet.LabelsTellVersion
	b.edges = from.Layout().Edges()
	if b.edges == nil && from.Before != nil {
		b.edges = from.Before.Whole.Durations.Buckets.Edges()
	}
	b.learnUsual(from)
	b.learnLastMinutes(from)
	b.learnBeforeIncident(from)
	b.learnOutage(from)
	b.past.peakRate = findPeakRate(from)
	b.past.usualGap = LearnStart(EarlierStarts{Past: from}).Gap
}

func (b *Book) learnUsual(from *picture.Past) {
	usual := &b.past.usual
	for _, step := range from.UsualSteps() {
		usual.version.add(b.tallyTraffic(&step.Whole))
	}
	rows := slices.DeleteFunc(slices.Clone(from.Splits), func(s *picture.Step) bool { return !s.Mark.IsHealthy() })
	for _, row := range rows[max(0, len(rows)-usualRows):] {
		b.addRoutes(usual, &row.Whole, false)
	}
}

func (b *Book) learnLastMinutes(from *picture.Past) {
	earlier := func(step *picture.Step) *picture.Traffic {
		if b.past.labelsTell {
			return &step.Others
		}
		return &step.Whole
	}
	var minutes periods
	for i := 1; i < len(from.Recent); i++ {
		step := from.Recent[i]
		age := from.Recent[len(from.Recent)-1].At.Sub(step.At)
		if age >= beforeLength || step.At.Before(from.RestoredAt) {
			continue
		}
		p := &period{from: from.Recent[i-1].At, to: step.At, whole: b.tallyTraffic(&step.Whole), version: b.tallyTraffic(earlier(step))}
		length := time.Minute
		if age < time.Minute { // trouble may have begun seconds before the deployment
			length /= 4
		}
		if len(minutes) == 0 || p.from.Equal(p.from.Truncate(length)) || minutes.last(0).span() >= length {
			minutes = append(minutes, p)
		} else {
			minutes[len(minutes)-1].join(p)
		}
	}
	for _, step := range from.LastMinutes {
		if i := slices.IndexFunc(minutes, func(p *period) bool { return !p.to.Before(step.At) }); i >= 0 && step.At.Sub(from.RestoredAt) >= time.Minute {
			b.addRoutes(minutes[i], earlier(step), false)
		}
	}
	b.past.before = minutes
}

// learnBeforeIncident goes by the first start of that rollout, because its event may have come at its end.
func (b *Book) learnBeforeIncident(from *picture.Past) {
	deployedAt := from.Incident.DeployedAt
	end := deployedAt.Add(-rules.MaxDeployAnnouncementDelay)
	rollout := from.Between(end, deployedAt.Add(maxRolloutPause))
	if first := slices.IndexFunc(rollout, hasStart); first >= 0 {
		end = rollout[first].At.Add(-b.interval)
	}
	for _, step := range from.Between(end.Add(-b.minute), end) {
		b.past.beforeIncident.version.add(b.tallyTraffic(&step.Whole))
	}
}

// findPeakRate takes the last half hour, and yesterday from this time on. Each by its median, so that a spike isn't usual.
func findPeakRate(from *picture.Past) float64 {
	const halfHour = 30 * time.Minute
	rows := from.Week
	if rows.Duration == 0 {
		return 0
	}
	day, size := rows.Last(picture.Day), max(1, int(halfHour/rows.Duration))
	peak := medianRequests(wholeRows(rows).Last(halfHour))
	if len(rows.List) >= int(picture.Day/rows.Duration) {
		for some := range slices.Chunk(day[:hoursAhead/rows.Duration], size) {
			peak = max(peak, medianRequests(some))
		}
	}
	if minutes := wholeRows(from.Minutes); peak == 0 && minutes.Duration > 0 {
		return medianRequests(minutes.Last(halfHour)) / minutes.Duration.Seconds()
	}
	return peak / rows.Duration.Seconds()
}

// wholeRows begin after the first requests, which may fill only a part of their row.
func wholeRows(rows picture.Rows) picture.Rows {
	first := slices.IndexFunc(rows.List, func(r picture.Row) bool { return r.Requests() > 0 })
	rows.List = rows.List[first+1:]
	return rows
}

func medianRequests(rows []picture.Row) float64 {
	if len(rows) == 0 {
		return 0
	}
	counts := make([]float64, len(rows))
	for i := range rows {
		counts[i] = rows[i].Requests()
	}
	return median(counts)
}
