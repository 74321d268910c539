package cause

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

const (
	// maxWeeks are read for one watch. So many callers that get worse at once need no more proof than the first ones.
	maxWeeks = 10
	// weekTimeout is below the default interval, because a query takes a slot that a rule may need.
	weekTimeout = 10 * time.Second
)

// callerLook reads the callers of one watch, outside the loop. It asks for each step once.
type callerLook struct {
	finder    *Finder
	schedule  schedule
	directory *directory
	plan      *rules.Plan
	release   *callers.Release
	periods   picture.Periods

	sums   *reading // of the callers, and the service itself
	others *reading // of the services that may show another cause; nil until a caller is worse
	weeks  map[symptom]yardstick.Series
}

// callerRise is a caller's trouble that came with the release, and isn't ordinary.
type callerRise struct {
	guard.Neighbor
	around callers.Surroundings
}

// run returns the rises of callers that the watch hasn't noted or has seen recover, and the noted findings that have ended.
func (l *callerLook) run(noted []callers.Finding, at time.Time) (rises []callerRise, ended []callers.Finding, err error) {
	defer panics.Into(&err)
	if l.sums == nil {
		l.sums, l.weeks = l.newReading(append(l.listCallers(), l.plan.Service)), map[symptom]yardstick.Series{}
	}
	err = l.read(l.sums, at)
	for _, t := range l.sums.listTracks() {
		i := slices.IndexFunc(noted, func(f callers.Finding) bool { return f.Caller == t.Service })
		hasRisen := slices.ContainsFunc(rises, func(r callerRise) bool { return r.Name == t.Service })
		switch {
		case t.Service == l.plan.Service, hasRisen:
		case i >= 0:
			ended = appendIfEnded(ended, noted[i], t)
		default:
			if rise, isFound := l.release.FindRise(t, at); isFound && !l.isOrdinary(rise, at) {
				rises = append(rises, callerRise{Neighbor: rise})
			}
		}
	}
	if len(rises) > 0 {
		err = cmp.Or(err, l.addSurroundings(rises, at))
	}
	return rises, ended, err
}

func appendIfEnded(ended []callers.Finding, f callers.Finding, t *course.Track) []callers.Finding {
	if !f.EndedAt.IsZero() {
		return ended
	}
	f.EndedAt = callers.FindEnd(t, f)
	if f.EndedAt.IsZero() {
		return ended
	}
	return append(ended, f)
}

func (l *callerLook) listCallers() []string {
	all := slices.Compact(slices.Sorted(slices.Values(l.directory.callers[l.plan.Service])))
	if len(all) > callers.Max {
		l.finder.Loop.Log.Warn("a service has too many callers, so only the first by name are read", "service", l.plan.Service, "callers", len(all), "limit", callers.Max)
	}
	return all[:min(len(all), callers.Max)]
}

// newReading has the errors and the mean duration of each service, errors first.
func (l *callerLook) newReading(services []string) *reading {
	step := max(time.Second, (l.release.Minute / course.StepsPerMinute).Truncate(time.Second))
	r := &reading{topic: topic{schedule: l.schedule, from: l.release.Steps[0].From.Truncate(step).Add(-lookbackSteps * step), step: step}}
	for _, m := range []picture.Measure{picture.Errors, picture.MeanDuration} {
		for _, service := range services {
			if source := l.findSource(service, m); source != nil {
				r.addTrack(source, course.Track{Service: service, Measure: m, Step: step})
			}
		}
	}
	return r
}

// findSource returns nil if the service has no plan, or no such rule.
func (l *callerLook) findSource(service string, m picture.Measure) *read.NeighborSource {
	plan := l.directory.plans[service]
	if service == l.plan.Service {
		plan = l.plan
	}
	if plan == nil {
		return nil
	}
	for _, source := range servicehealth.SourcesOf(*plan, l.schedule.environment) {
		if source.Measure == m {
			return source
		}
	}
	return nil
}

// read sends one query at a time for all watches, so that rules don't queue behind them.
func (l *callerLook) read(r *reading, at time.Time) (err error) {
	for _, p := range r.parts {
		l.inTurn(func() { l.finder.readPart(r.topic, p, at) })
		err = cmp.Or(err, p.failed.Err)
	}
	return err
}

func (l *callerLook) inTurn(query func()) {
	l.finder.callerSlot <- struct{}{}
	defer func() { <-l.finder.callerSlot }()
	if l.finder.Loop.Err() == nil {
		query()
	}
}

// listTracks leaves out those that couldn't be read to their end.
func (r *reading) listTracks() (all []*course.Track) {
	for _, p := range r.parts {
		for i := range p.tracks {
			if p.failed.Err == nil {
				all = append(all, &p.tracks[i])
			}
		}
	}
	slices.SortStableFunc(all, func(a, b *course.Track) int { return cmp.Compare(a.Measure, b.Measure) })
	return all
}

// isOrdinary is also true while the caller's week can't be read. The next look tries again.
func (l *callerLook) isOrdinary(rise guard.Neighbor, at time.Time) bool {
	key := symptom{rise.Name, rise.Measure}
	week, isRead := l.weeks[key]
	if !isRead && len(l.weeks) < maxWeeks {
		var err error
		week, err = l.readWeek(l.findSource(rise.Name, rise.Measure))
		if err != nil && evaluate.IsServerAway(rules.QueryResult{Err: err}) {
			return true
		}
		l.weeks[key] = week
	}
	return l.release.IsOrdinary(rise, week, at)
}

func (l *callerLook) readWeek(source *read.NeighborSource) (week yardstick.Series, err error) {
	end := l.release.Steps[0].From.Add(-time.Minute).Truncate(picture.CoarseRow)
	sum, count := source.TotalsQueries(picture.CoarseRow)
	b := evaluate.Batch{From: end.Add(picture.CoarseRow - picture.Week), To: end, Step: picture.CoarseRow, Timeout: weekTimeout}
	results := make([][]rules.QueryResult, 2)
	l.inTurn(func() { results = l.finder.Queries.Run(b, []rules.Query{sum, count}, make(chan struct{}, 1)) })
	week = yardstick.Series{End: end, Step: b.Step}
	for i := range min(len(results[0]), len(results[1])) {
		err = cmp.Or(err, results[0][i].Err, results[1][i].Err)
		level := picture.Level{Sum: firstValue(results[0][i]), Count: firstValue(results[1][i])}
		week.Points = append(week.Points, yardstick.Point{Level: level, Mark: l.periods.Mark(b.From.Add(time.Duration(i)*b.Step), b.Step)})
	}
	return week, err
}

func firstValue(r rules.QueryResult) float64 {
	if len(r.Samples) == 0 {
		return 0
	}
	return r.Samples[0].Value
}

// addSurroundings reads the services that this release can't have broken: the callers' other dependencies, and a sample of the rest.
func (l *callerLook) addSurroundings(rises []callerRise, at time.Time) error {
	d := l.directory
	if l.others == nil {
		var names []string
		for _, rise := range rises[:min(len(rises), maxWeeks)] {
			names = append(names, d.listDependencies(rise.Name, d.plans[rise.Name].DependsOn)...)
		}
		for _, p := range d.sample {
			names = append(names, p.Service)
		}
		affected := d.findCallers(l.plan.Service)
		names = slices.DeleteFunc(names, func(name string) bool { return affected[name] || name == l.plan.Service })
		l.others = l.newReading(slices.Compact(slices.Sorted(slices.Values(names))))
	}
	err := l.read(l.others, at)
	var troubles []guard.Neighbor
	for _, t := range l.others.listTracks() {
		troubles = append(troubles, guard.NeighborsOf(t)...)
	}
	for i := range rises {
		rise := &rises[i]
		dependencies := d.listDependencies(rise.Name, d.plans[rise.Name].DependsOn)
		for _, n := range troubles {
			n.Tie.IsDependency = slices.Contains(dependencies, n.Name)
			rise.around.Neighbors = append(rise.around.Neighbors, n)
		}
		for _, t := range l.sums.listTracks() {
			if t.Service == l.plan.Service && t.Measure == rise.Measure {
				rise.around.Own = t
			}
		}
	}
	return err
}
