package course

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	// farShorter is a factor. Starts of one service differ less, and one scrape more or less doesn't make it.
	farShorter = 4
	// startsOfHabit show how a service starts. One may have been lucky.
	startsOfHabit = 2
	// sameStart is the pause up to which instances start on one occasion, as in a rolling restart.
	sameStart = 3 * time.Minute
)

// pastStart is an occasion on which instances started.
type pastStart struct {
	at          time.Time
	took        time.Duration // at most
	isOfRelease bool
}

// listStartDowntimes leaves out those that the service's other starts show to be outages.
func listStartDowntimes(past *picture.Past) (kept []picture.Downtime) {
	starts := listStarts(past)
	for _, down := range past.Fleet.Downtimes {
		down.Duration = sinceFirstRun(down, past.Fleet.FirstRun, starts)
		if !isOutage(down, starts) {
			kept = append(kept, down)
		}
	}
	return kept
}

// sinceFirstRun takes away the time in which a new service was listed, and had no process yet.
func sinceFirstRun(down picture.Downtime, first picture.FirstRun, starts []pastStart) time.Duration {
	from := slices.MaxFunc([]time.Time{first.ListedAt, down.SeenAt.Add(-picture.DowntimeSpan)}, time.Time.Compare)
	if !from.Before(first.UpAt) {
		return down.Duration
	}
	var ofProcess time.Duration
	switch {
	case !first.StartedAt.IsZero():
		ofProcess = first.UpAt.Sub(first.StartedAt)
	case len(starts) == 0 && down.Duration <= picture.MaxUnmarkedDowntime: // it may be the only known start
		return down.Duration
	}
	var ofRestarts time.Duration
	if slices.ContainsFunc(starts, func(s pastStart) bool { return down.Covers(s.at) }) {
		ofRestarts = down.Duration - first.UpAt.Sub(from)
	}
	return min(down.Duration, max(ofProcess, ofRestarts))
}

// isOutage is true if other starts were far shorter. It is false if the latest ones were as long.
// A release may do more than a restart, such as a migration, so only other releases speak against its downtime.
func isOutage(down picture.Downtime, starts []pastStart) bool {
	isShort := func(s pastStart) bool { return farShorter*s.took <= down.Duration }
	isOfRelease := slices.ContainsFunc(starts, func(s pastStart) bool { return s.isOfRelease && down.Covers(s.at) && !isShort(s) })
	if isOfRelease {
		starts = slices.DeleteFunc(slices.Clone(starts), func(s pastStart) bool { return !s.isOfRelease })
	}
	short := slices.DeleteFunc(slices.Clone(starts), func(s pastStart) bool { return !isShort(s) })
	return len(short) >= startsOfHabit && slices.ContainsFunc(starts[len(starts)-startsOfHabit:], isShort)
}

// listStarts returns those of good versions after the service's first run, oldest first.
func listStarts(past *picture.Past) (all []pastStart) {
	day := picture.Rows{Duration: past.Minutes.Duration, List: past.Minutes.Last(picture.Day)}
	older := picture.Rows{Duration: past.Week.Duration, List: past.Week.List[:len(past.Week.List)-len(past.Week.Last(picture.Day))]}
	for _, rows := range []picture.Rows{older, day} {
		for i, row := range rows.List {
			if row.Starts+row.Restarts == 0 || !row.Mark.IsHealthy() || !row.At.After(past.Fleet.FirstRun.UpAt) {
				continue
			}
			s := pastStart{at: row.At, took: findTimeToStart(rows, i, past.Fleet.Downtimes), isOfRelease: row.Mark == picture.Starting}
			if last := len(all) - 1; last >= 0 && s.at.Sub(all[last].at) <= sameStart {
				s.took, s.isOfRelease = max(s.took, all[last].took), s.isOfRelease || all[last].isOfRelease
				all = all[:last]
			}
			all = append(all, s)
		}
	}
	return all
}

// findTimeToStart joins two rough figures: a downtime may be that of another start nearby, and rows are a minute or more apart.
func findTimeToStart(rows picture.Rows, index int, downtimes []picture.Downtime) (took time.Duration) {
	row := rows.List[index]
	for _, down := range downtimes {
		if down.SeenAt.Sub(row.At).Abs() <= picture.DowntimeStep {
			took = max(took, down.Duration)
		}
	}
	if row.Starts == 0 { // a proxy's loss of backends has no exact time
		return took
	}
	var least time.Duration
	for i := index - 1; i >= 0 && rows.List[i].Down > row.Down; i-- {
		least += rows.Duration
	}
	if row.Down > 0 { // others are still starting, or always down
		return max(took, least)
	}
	return min(max(took, least), least+rows.Duration)
}
