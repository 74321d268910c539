package grave

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
)

// habit is the failures that a service has with good versions.
type habit struct {
	usual             float64
	spikes            []spike
	knownRoutes       map[string]bool // have had good answers
	wasBadVersionLive bool
}

// spike is some minutes with far more failures than usual.
type spike struct {
	mark picture.Mark
	peak float64
	// lost is for how long all requests would have had to fail instead.
	lost time.Duration
}

func (h *habit) learn(past *picture.Past) {
	h.usual, h.wasBadVersionLive = findUsualShare(past.HealthySteps()), past.WasBadVersionLive
	h.learnSpikes(past.Minutes.Last(picture.Day), past.Minutes.Duration)
	for _, starts := range past.Fleet.Starts {
		h.learnSpikes(sumStarts(starts), time.Minute)
	}
	h.knownRoutes = map[string]bool{}
	for _, step := range past.Splits {
		for name, part := range step.Whole.Split(picture.Errors, picture.ByRoute).Parts {
			if name != "" && part.Answers.All > part.Answers.Failed && len(h.knownRoutes) < picture.MaxParts {
				h.knownRoutes[name] = true
			}
		}
	}
}

// findUsualShare takes the middle one of five blocks, so that trouble of the last minutes isn't usual.
func findUsualShare(steps []*picture.Step) float64 {
	const blocks = 5
	var shares []float64
	for block := range slices.Chunk(steps, len(steps)/blocks+1) {
		var sum flow
		for _, step := range block {
			sum = sum.plus(flowOf(step.Whole.Answers, 0))
		}
		if sum.all > 0 {
			shares = append(shares, sum.share())
		}
	}
	if len(shares) == 0 {
		return 0
	}
	slices.Sort(shares)
	return shares[(len(shares)-1)/2]
}

// sumStarts returns the first minutes of instances that started together.
func sumStarts(starts []*picture.Start) (rows []picture.Row) {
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

// learnSpikes takes only those that have ended.
func (h *habit) learnSpikes(rows []picture.Row, each time.Duration) {
	var s spike
	for i := range rows {
		row := flowOf(rows[i].Answers, each)
		if row.failed >= minRequests && row.share() >= h.usual+troubledShare {
			s = spike{max(s.mark, rows[i].Mark), max(s.peak, row.share()), s.lost + time.Duration(row.share()*float64(each))}
			continue
		}
		if s.peak > 0 && s.mark.IsLikelyStart(s.length()) {
			h.spikes = append(h.spikes, s)
		}
		s = spike{}
	}
}

func (s spike) length() time.Duration { return time.Duration(float64(s.lost) / s.peak) }

// findUsualSpike returns how long those last that have at least half of this share.
func (h *habit) findUsualSpike(share float64) (anyTime, atStart time.Duration) {
	var lengths []time.Duration
	for _, s := range h.spikes {
		switch {
		case 2*s.peak < share:
		case s.mark == picture.Starting:
			atStart = max(atStart, s.length())
		default:
			lengths = append(lengths, s.length())
		}
	}
	slices.Sort(lengths)
	reachedBy := func(count int) time.Duration {
		if len(lengths) < count {
			return 0
		}
		return lengths[len(lengths)-count]
	}
	return reachedBy(spikesOfHabit), max(atStart, reachedBy(spikesOfStarts))
}

func (h *habit) countStrays(t *picture.Traffic) (failed float64) {
	if len(h.knownRoutes) == 0 {
		return 0
	}
	for name, part := range t.Split(picture.Errors, picture.ByRoute).Parts {
		if !h.knownRoutes[name] {
			failed += part.Answers.Failed
		}
	}
	return failed
}
