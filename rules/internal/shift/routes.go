package shift

import (
	"cmp"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules"
)

const maxRoutes = 500

// route is what is usual for some requests. It is zero for one that had too few.
type route struct {
	mean  float64   // in seconds; 0: unknown
	above []float32 // the share above each edge
}

// routes tell what to expect of any mix of requests.
type routes struct {
	whole route
	// byName is nil if the whole service is one route.
	byName   map[string]route
	division picture.Division
	// areTooMany says that a finer division exists, but can't be used.
	areTooMany bool
}

// learn takes the finest division that has at most maxRoutes.
func (rs *routes) learn(past *picture.Past, edges []float64) {
	for _, d := range []picture.Division{picture.ByKind, picture.ByRoute} {
		err, exists := past.DurationsBy[d]
		if !exists {
			continue
		}
		names := listRoutes(past.Splits, d)
		if err != nil || len(names) == 0 {
			rs.areTooMany = true
			continue
		}
		rs.division, rs.byName = d, map[string]route{}
		kept := findKept(past)
		for name := range names {
			rs.byName[name] = learnRoute(past.Splits, d, name, edges, kept)
		}
		return
	}
}

// listRoutes returns nil if they are too many, or unreadable.
func listRoutes(rows []*picture.Step, d picture.Division) map[string]bool {
	names := map[string]bool{}
	for _, row := range rows {
		split := row.Whole.Split(picture.MeanDuration, d)
		for name := range split.Parts {
			if row.Mark.IsHealthy() {
				names[name] = true
			}
		}
		if len(names) > maxRoutes || split.Err != nil && rules.VerdictForError(split.Err) == rules.VerdictBlind {
			return nil
		}
	}
	return names
}

func learnRoute(rows []*picture.Step, d picture.Division, name string, edges []float64, kept float64) route {
	var all picture.Durations
	means := yardstick.Series{Step: picture.CoarseRow, Points: make([]yardstick.Point, len(rows))}
	for i, row := range rows {
		means.Points[i].Mark = row.Mark
		if part := row.Whole.Split(picture.MeanDuration, d).Parts[name]; part != nil && row.Mark.IsHealthy() {
			means.Points[i].Level = timingOf(&part.Durations)
			all.Add(&part.Durations)
		}
	}
	if all.Requests() < yardstick.ManyRequests {
		return route{}
	}
	return route{mean: findUsual(means, kept).Mean(), above: sharesAbove(all.Buckets, edges)}
}

// timed is the requests of one route.
type timed struct {
	yardstick.Level
	usual route
}

// findMix compares with the whole service if nearly all routes are new, because then they were renamed.
func (rs *routes) findMix(traffic *picture.Traffic) (mix []timed, areNew bool, err error) {
	const leastKnown = 0.1
	whole := []timed{{yardstick.Level{Sum: traffic.Durations.Seconds, Count: traffic.Durations.Requests()}, rs.whole}}
	if rs.byName == nil {
		return whole, false, traffic.MeanErr
	}
	split := traffic.Split(picture.MeanDuration, rs.division)
	var all, known float64
	for _, name := range slices.Sorted(maps.Keys(split.Parts)) {
		durations := &split.Parts[name].Durations
		usual, isKnown := rs.byName[name]
		mix = append(mix, timed{yardstick.Level{Sum: durations.Seconds, Count: durations.Requests()}, usual})
		all += durations.Requests()
		if isKnown {
			known += durations.Requests()
		}
	}
	if known < leastKnown*all {
		mix, areNew = whole, true
	}
	return mix, areNew, cmp.Or(traffic.MeanErr, split.Err)
}

// timingOf is unknown for a sum of 0, which is one that isn't exported.
func timingOf(d *picture.Durations) yardstick.Level {
	if d.Seconds == 0 {
		return yardstick.Level{}
	}
	return yardstick.Level{Sum: d.Seconds, Count: d.Count}
}

func sharesAbove(b picture.Buckets, edges []float64) []float32 {
	shares, total := slices.Repeat([]float32{1}, len(edges)), b.Total()
	for i := 0; total > 0 && i < len(edges); i++ {
		shares[i] = float32(b.MaybeAbove(edges[i]) / total)
	}
	return shares
}
