package effect

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const halfHour = 30 * time.Minute

// halfHours has the typical figures of good versions, by the Unix time at which each half hour ends.
type halfHours map[int64]block

func (h halfHours) at(end time.Time) *block { return new(h[end.Unix()]) }

func (h halfHours) ends() (all []time.Time) {
	for _, end := range slices.Sorted(maps.Keys(h)) {
		all = append(all, time.Unix(end, 0).UTC())
	}
	return all
}

func ceil(at time.Time, step time.Duration) time.Time { return at.Add(step - 1).Truncate(step) }

func toHalfHours(rows picture.Rows, usage []picture.UsageRow) halfHours {
	byRow := map[int64]block{}
	for _, row := range rows.List {
		if row.Mark.IsHealthy() {
			var b block
			b.addCounts(&row.Counts)
			byRow[ceil(row.At, picture.CoarseRow).Unix()] = b
		}
	}
	for _, row := range usage {
		if b := byRow[row.At.Unix()]; row.Mark.IsHealthy() {
			b.addUsage(picture.Usage{Cores: row.Cores, Bytes: row.Bytes, Handles: row.Handles, RequestsPerSecond: b.requests() / max(rows.Duration, picture.CoarseRow).Seconds()})
			byRow[row.At.Unix()] = b
		}
	}
	all := halfHours{}
	for second := range byRow {
		end := ceil(time.Unix(second, 0), halfHour)
		if _, isDone := all[end.Unix()]; isDone {
			continue
		}
		var its []block
		for ago := time.Duration(0); ago < halfHour; ago += picture.CoarseRow {
			its = append(its, byRow[end.Add(-ago).Unix()])
		}
		all[end.Unix()] = typical(its)
	}
	return all
}

// findBusyEnd returns when the busiest stretch of a day next ends, or zero without a day of requests.
func (h halfHours) findBusyEnd(deployedAt time.Time) (end time.Time) {
	ends := h.ends()
	if len(ends) == 0 || deployedAt.Sub(ends[0]) < picture.Day-halfHour {
		return end
	}
	most, first := 0.0, firstLookedAt(deployedAt).Add(lasting)
	for at := first; at.Sub(first) < picture.Day; at = at.Add(halfHour) {
		requests := 0.0
		for day := picture.Day; day <= picture.Week; day += picture.Day {
			for ago := time.Duration(0); ago < lasting; ago += halfHour {
				requests += h.at(at.Add(-day - ago)).requests()
			}
		}
		if requests > most {
			most, end = requests, at
		}
	}
	return end
}
