package replay

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
)

// view writes the picture of one rule. It is to a recording what the reader is to a server.
type view struct {
	measure        RecordedMeasure
	durations      DurationSeries
	routeDurations map[string]CountsSeries
	routes         []string
	periods        picture.Periods
	begin          time.Time
	isOfDurations  bool
}

func (r ServiceRecording) viewOf(spec rules.RuleSpec) (v view) {
	v.begin, _ = r.TimeRange()
	if i := slices.IndexFunc(r.Measures, func(m RecordedMeasure) bool { return m.RuleName == spec.Name }); i >= 0 {
		v.measure = r.Measures[i]
	}
	if spec.Kind == "latency" {
		v.durations, v.routeDurations, v.isOfDurations = r.Durations, r.RouteDurations, true
	}
	for _, bad := range r.UnhealthyPeriods {
		v.periods.Bad = append(v.periods.Bad, rules.TimeRange{From: bad.From.Add(-rules.MaxDeployAnnouncementDelay), To: bad.To})
	}
	for _, d := range r.KnownDeployments {
		v.periods.Starting = append(v.periods.Starting, rules.PeriodAroundDeployment(d.DeployedAt))
	}
	v.routes = slices.AppendSeq(slices.Collect(maps.Keys(v.measure.Routes)), maps.Keys(v.routeDurations))
	slices.Sort(v.routes)
	v.routes = slices.Compact(v.routes)
	return v
}

// recentLength is how much of the past a rule wants by evaluation.
const recentLength = 30*time.Minute + rules.MaxDeployAnnouncementDelay

func (v *view) past(deployedAt time.Time, interval time.Duration) *picture.Past {
	row := max(time.Minute, interval)
	end := deployedAt.Add(-rules.MaxDeployAnnouncementDelay).Truncate(row)
	p := &picture.Past{
		Recent: v.steps(deployedAt.Truncate(interval), recentLength, interval), Minutes: v.week(end, row),
		AnswersBy: divisionsOf(v.routes), DurationsBy: divisionsOf(v.routes),
	}
	if before := p.Between(time.Time{}, end); len(before) > 0 {
		p.Before = before[len(before)-1]
	}
	if v.isOfDurations {
		p.Week = v.week(end, picture.CoarseRow)
	}
	if len(v.routes) > 0 {
		p.Splits = v.steps(end, picture.Day, picture.CoarseRow)
	}
	return p
}

func divisionsOf(routes []string) map[picture.Division]error {
	switch {
	case len(routes) == 0:
		return nil
	case len(routes) > picture.MaxParts:
		return map[picture.Division]error{picture.ByRoute: picture.ErrTooManyParts}
	}
	return map[picture.Division]error{picture.ByRoute: nil}
}

// countSpans returns how many fit into the length before end, as far as the recording reaches.
func (v *view) countSpans(end time.Time, length, span time.Duration) int {
	return max(0, int((min(length, end.Sub(v.begin))+span-1)/span))
}

func (v *view) week(end time.Time, span time.Duration) picture.Rows {
	rows := make([]picture.Row, v.countSpans(end, picture.Week, span))
	for i := range slices.Backward(rows) {
		rows[i] = picture.Row{At: end, Mark: v.periods.Mark(end, span), Counts: v.counts(end.Add(-span), end)}
		end = end.Add(-span)
	}
	return picture.Rows{Duration: span, List: rows}
}

func (v *view) steps(end time.Time, length, span time.Duration) []*picture.Step {
	steps := make([]*picture.Step, v.countSpans(end, length, span))
	for i := range slices.Backward(steps) {
		steps[i] = v.step(end, span)
		steps[i].Mark = v.periods.Mark(end, span)
		end = end.Add(-span)
	}
	return steps
}

// step gives all requests to the version, because a recording doesn't tell versions apart.
func (v *view) step(at time.Time, span time.Duration) *picture.Step {
	from := at.Add(-span)
	all := picture.Traffic{Counts: v.counts(from, at)}
	all.AnswersBy = v.splitByRoute(from, at)
	all.DurationsBy = all.AnswersBy
	return &picture.Step{At: at, Whole: all, Version: all}
}

// counts has no answers unless the whole period was recorded.
func (v *view) counts(from, to time.Time) picture.Counts {
	c := picture.Counts{Durations: v.durations.between(from, to)}
	if events, isRecorded := v.measure.TimeSeries.CountsBetween(from, to); isRecorded {
		v.addEvents(&c, events)
	}
	return c
}

func (v *view) addEvents(to *picture.Counts, events EventCounts) {
	if v.isOfDurations {
		to.Durations = withSlow(to.Durations, events)
	} else {
		to.Answers = picture.Answers{All: events.Total, Failed: events.Bad, HasSeries: true}
	}
}

func (v *view) splitByRoute(from, to time.Time) map[picture.Division]*picture.Split {
	if len(v.routes) == 0 || len(v.routes) > picture.MaxParts {
		return nil
	}
	parts := make(map[string]*picture.Part, len(v.routes))
	for _, route := range v.routes {
		counts := picture.Counts{Durations: DurationSeries(v.routeDurations[route]).between(from, to)}
		if series, isRecorded := v.measure.Routes[route]; isRecorded {
			v.addEvents(&counts, series.sumBetween(from, to))
		}
		if counts.Requests() > 0 {
			name := read.RouteName(route)
			if parts[name] == nil {
				parts[name] = &picture.Part{}
			}
			parts[name].Add(&counts)
		}
	}
	return map[picture.Division]*picture.Split{picture.ByRoute: {Parts: parts}}
}
