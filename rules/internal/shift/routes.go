package shift

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// learnRoutes takes the finest division that has at most maxRoutes. Without one, the whole service is one route.
func (s *Survey) learnRoutes(past *picture.Past) {
	days := routeDays{}
	for _, row := range past.Week.Last(day) {
		if row.Mark.IsHealthy() {
			days.add(map[string]*picture.Part{"": {Counts: row.Counts}})
		}
	}
	for _, d := range []picture.Division{picture.ByKind, picture.ByRoute} {
		err, exists := past.DurationsBy[d]
		if !exists {
			continue
		}
		divided, errOfDay := sumRoutes(past.Splits, d)
		if cmp.Or(err, errOfDay) == nil && len(divided) > 0 && len(divided) <= maxRoutes {
			days, s.division, s.isDivided = divided, d, true
			break
		}
		s.isMixUnknown = true
	}
	s.routes = map[string]*route{}
	var all timing
	for _, name := range slices.Sorted(maps.Keys(days)) {
		r := days[name]
		if r.count == 0 {
			continue
		}
		if len(past.LastHealthy) > 0 && r.first.mean() > r.recent.mean() { // the last row may be of a quieter hour
			r.recent = r.first
		}
		s.routes[name] = &route{mean: r.mean(), count: r.count, recent: r.recent, above: s.whole.above}
		if len(days) > 1 {
			s.routes[name].above = sharesAbove(r.buckets, s.edges)
		}
		if r.mean() > 0 {
			all, s.whole.recent = all.plus(r.timing), s.whole.recent.plus(r.recent)
		}
	}
	s.whole.mean, s.whole.count = all.mean(), all.count
	if all.count == 0 && len(s.routes) > 0 {
		s.note = badSumNote
	}
}

// routeDay is a route's rows of the last day, without those of bad versions.
type routeDay struct {
	timing
	first, recent timing // the row of this time yesterday, and the last one
	buckets       picture.Buckets
}

type routeDays map[string]*routeDay

func (days routeDays) add(parts map[string]*picture.Part) {
	for _, r := range days {
		r.recent = timing{}
	}
	for name, part := range parts {
		r := cmp.Or(days[name], &routeDay{first: timingOf(&part.Durations)})
		days[name] = r
		r.recent = timingOf(&part.Durations)
		r.buckets.Add(part.Durations.Buckets)
		if !math.IsNaN(r.recent.sum) || r.sum == 0 {
			r.timing = timing{r.count + r.recent.count, r.sum + r.recent.count*r.recent.mean()}
		}
	}
}

func sumRoutes(rows []*picture.Step, d picture.Division) (days routeDays, err error) {
	days = routeDays{}
	for _, row := range rows {
		split := row.Whole.Split(picture.MeanDuration, d)
		if split.Err != nil && rules.VerdictForError(split.Err) == rules.VerdictBlind {
			return nil, split.Err
		}
		if row.Mark.IsHealthy() && len(days) <= maxRoutes {
			days.add(split.Parts)
		}
	}
	return days, nil
}

func timingOf(d *picture.Durations) timing { return timing{d.Count, d.Seconds} }

func sharesAbove(b picture.Buckets, edges []float64) []float32 {
	shares, total := slices.Repeat([]float32{1}, len(edges)), b.Total()
	for i := 0; total > 0 && i < len(edges); i++ {
		shares[i] = float32(b.MaybeAbove(edges[i]) / total)
	}
	return shares
}
