package course

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// startMargin leaves room for a start that is somewhat slower than any before.
	startMargin = 1.25
	// Spikes are a habit if there were so many in a day. At a start fewer do, because the journal may not know the earlier starts.
	spikesOfHabit, spikesOfStarts = 3, 2
	// rememberedReleases is for how many deployments a cold start is expected again.
	rememberedReleases = 20
)

// EarlierStarts is what is known of the starts of a service's good versions. Each part may be missing.
type EarlierStarts struct {
	Past *picture.Past
	// Counter counts the bad requests of an instance, of which a warm one has up to WarmShare; nil: Cold stays unknown.
	Counter   Counter
	WarmShare float64
	// Journal has the first minutes of earlier releases, oldest first. It reaches further back than Past.
	Journal []rules.StartupRecord
}

// UsualStart is what to expect of the next start: first a gap in which nothing serves, and then some cold minutes.
type UsualStart struct {
	// Downtime is the longest that was likely a start, and MaxDowntime the longest that may have been one.
	// A page waits only for the first, and a rollback for the second.
	Downtime, MaxDowntime time.Duration
	// Gap is for how long all requests usually fail.
	Gap time.Duration
	// UsualShare of the requests fail at other times.
	UsualShare float64
	Cold       ColdStart
	Journal    RecordedStarts

	spikes []spike
}

// spike is some minutes with far more failures than usual.
type spike struct {
	mark         picture.Mark
	peak, failed float64
	// lost is for how long all requests would have had to fail instead.
	lost time.Duration
}

func (s spike) length() time.Duration { return time.Duration(float64(s.lost) / s.peak) }

// TimeToStart returns how long a start may take, if earlier ones took so long.
func TimeToStart(usual time.Duration) time.Duration {
	return time.Duration(startMargin * float64(usual))
}

// LearnStart says how a service usually starts.
func LearnStart(earlier EarlierStarts) (s UsualStart) {
	s.Journal = earlier.Journal[max(0, len(earlier.Journal)-rememberedReleases):]
	past := earlier.Past
	if past == nil {
		return s
	}
	for _, down := range listStartDowntimes(past) {
		if down.Mark.IsLikelyStart(down.Duration) {
			s.Downtime = max(s.Downtime, down.Duration)
		}
		if down.Mark.IsHealthy() {
			s.MaxDowntime = max(s.MaxDowntime, down.Duration)
		}
	}
	s.UsualShare = findUsualShare(past.UsualSteps())
	s.Gap = findUsualGap(s.findSpikes(past.Minutes.List, past.Minutes.Duration))
	s.spikes = s.findSpikes(past.Minutes.Last(picture.Day), past.Minutes.Duration)
	for _, starts := range past.Fleet.Starts {
		s.spikes = append(s.spikes, s.findSpikes(sumByAge(starts), time.Minute)...)
	}
	s.spikes = slices.DeleteFunc(s.spikes, func(one spike) bool { return one.failed < MinRequests || !one.mark.IsLikelyStart(one.length()) })
	if earlier.Counter != nil {
		s.Cold = findColdStart(&past.Fleet, earlier.Counter, earlier.WarmShare)
	}
	return s
}

// findUsualShare takes the middle one of five blocks, so that trouble of the last minutes isn't usual.
func findUsualShare(steps []*picture.Step) float64 {
	const blocks = 5
	var shares []float64
	for block := range slices.Chunk(steps, len(steps)/blocks+1) {
		var sum picture.Level
		for _, step := range block {
			sum = sum.Plus(failuresOf(step.Whole.Answers))
		}
		if sum.Count > 0 {
			shares = append(shares, sum.Mean())
		}
	}
	if len(shares) == 0 {
		return 0
	}
	slices.Sort(shares)
	return shares[(len(shares)-1)/2]
}

func failuresOf(a picture.Answers) picture.Level {
	return picture.Level{Sum: a.Failed + a.FailedAtCallers, Count: max(a.All, a.Failed) + a.FailedAtCallers}
}

// sumByAge returns the first minutes of instances that started together.
func sumByAge(starts []*picture.Start) (rows []picture.Row) {
	for _, start := range starts {
		for i := range start.Minutes {
			if i == len(rows) {
				rows = append(rows, picture.Row{})
			}
			rows[i].Mark = max(rows[i].Mark, start.Mark, picture.Starting)
			rows[i].Answers.Add(start.Minutes[i].Answers)
		}
	}
	return rows
}

// findSpikes takes only those that have ended.
func (s *UsualStart) findSpikes(rows []picture.Row, each time.Duration) (all []spike) {
	var open spike
	for i := range rows {
		row := failuresOf(rows[i].Answers)
		if row.Mean() >= s.UsualShare+TroubledShare {
			open = spike{max(open.mark, rows[i].Mark), max(open.peak, row.Mean()), open.failed + row.Sum, open.lost + time.Duration(row.Mean()*float64(each))}
			continue
		}
		if open.failed >= MinBadEvents && open.mark.IsHealthy() && open.lost <= picture.MaxDowntime {
			all = append(all, open)
		}
		open = spike{}
	}
	return all
}

// Spike returns how long those last that have at least half of this share of failures.
func (s *UsualStart) Spike(share float64) (anyTime, atStart time.Duration) {
	var lengths []time.Duration
	for _, one := range s.spikes {
		switch {
		case 2*one.peak < share:
		case one.mark == picture.Starting:
			atStart = max(atStart, one.length())
		default:
			lengths = append(lengths, one.length())
		}
	}
	return reachedBy(spikesOfHabit, lengths), max(atStart, reachedBy(spikesOfStarts, lengths))
}

// findUsualGap takes the last start that the journal knows, or what has recurred.
func findUsualGap(spikes []spike) (last time.Duration) {
	var gaps []time.Duration
	for _, one := range spikes {
		gaps = append(gaps, min(one.lost, picture.MaxUnmarkedDowntime))
		if one.mark == picture.Starting {
			last = one.lost
		}
	}
	return max(last, reachedBy(spikesOfStarts, gaps))
}

func reachedBy(count int, lengths []time.Duration) time.Duration {
	if len(lengths) < count {
		return 0
	}
	slices.Sort(lengths)
	return lengths[len(lengths)-count]
}
