package losses

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules"
)

// Learn is called once, before the first step.
func (f *Finder) Learn(past *picture.Past) {
	if past.IsNoCounter { // several processes at one address seem to have served far more
		return
	}
	f.total.learn(past)
	f.learnRequests(past)
	f.refusals.learn(past)
	f.routes.learn(past)
	f.fleet.learn(past)
}

func (f *Finder) learnRequests(past *picture.Past) {
	recent := f.ratesOf(f.rowsOf(past.Recent))
	days := yardstick.Past{Week: f.ratesOf(past.Week), Minutes: f.ratesOf(lastDayOf(past))}
	floor := fallenShare
	if lengthOf(days.Week) < picture.Day/2 {
		floor = min(floor, max(CollapsedShare, math.Exp(-unseenDrifts*f.total.drift)))
	}
	y := f.learnFalls(days, floor)

	usual := newForecast(recent, days.Week, f.deployedAt)
	calm := findCalmShare(days.Week, usual.Rate)
	usual.Depth = min(CollapsedShare, depthOf(&y), max(leastShare, partShare*calm))
	for _, s := range []yardstick.Series{recent, days.Minutes} {
		usual.Pause = max(usual.Pause, yardstick.LearnSpell(s, usual.Depth*usual.Rate, partShare*usual.Rate))
	}
	f.forecast = usual
	f.fall.begin(&y, calm*usual.Rate, lengthOf(days.Week))
}

// learnFalls takes any fall for ordinary that leaves the floor, as a part of the usual answers.
func (b *bake) learnFalls(past yardstick.Past, floor float64) yardstick.Yardstick {
	scale := fallScale()
	scale.Floor = -math.Log(floor)
	return yardstick.Learn(yardstick.Config{Scale: scale, DeployedAt: b.deployedAt}, past)
}

func fallScale() yardstick.Scale {
	scale := yardstick.Gauge().Reversed()
	scale.Rise = func(block yardstick.Level, usual float64) float64 {
		return math.Log((usual*block.Count + strayAnswers) / (block.Sum + strayAnswers))
	}
	return scale
}

// depthOf returns the least part of the usual answers that is ordinary.
func depthOf(y *yardstick.Yardstick) float64 { return max(leastShare, math.Exp(-y.Limit())) }

// findCalmShare returns the part of a mean that is left once a surge of the last hours ends. Without a surge, it is 1.
func findCalmShare(s yardstick.Series, mean float64) float64 {
	means := meansOf(s)
	if len(means) == 0 {
		return 1
	}
	means = means[max(0, len(means)-1-int(recentHours/s.Step)):]
	slices.Sort(means)
	if calm := means[len(means)/2]; calm > 0 && calm < recoveredShare*mean {
		return calm / mean
	}
	return 1
}

// findEndOfOld returns until when oldOf surely lacks the version, which may have been announced late.
func (b *bake) findEndOfOld(past *picture.Past) time.Time {
	if b.TellsVersionsApart {
		return b.deployedAt
	}
	earliest := b.deployedAt.Add(-rules.MaxDeployAnnouncementDelay)
	if past.Previous != nil && past.HasUntoldDoubt { // otherwise what that release lost would be excused, and never told
		earliest = past.Previous.At
	}
	mayBeNew := func(i picture.Instance) bool {
		return i.Process.StartedAt.IsZero() || i.Process.StartedAt.After(earliest)
	}
	end := earliest
	for _, step := range past.Between(earliest, b.deployedAt) {
		if len(step.Fleet.Instances) == 0 || slices.ContainsFunc(step.Fleet.Instances, mayBeNew) {
			break
		}
		end = step.At
	}
	return end
}

// oldOf is for a step before the deployment.
func (c *Config) oldOf(step *picture.Step) *picture.Traffic {
	if c.TellsVersionsApart {
		return &step.Others
	}
	return &step.Whole
}

func lastDayOf(past *picture.Past) picture.Rows {
	return picture.Rows{Duration: past.Minutes.Duration, List: past.Minutes.Last(picture.Day)}
}

func (c *Config) rowsOf(steps []*picture.Step) picture.Rows {
	rows := picture.Rows{Duration: c.Interval}
	for _, step := range steps {
		rows.List = append(rows.List, picture.Row{At: step.At, Mark: step.Mark, Counts: step.Whole.Counts})
	}
	return rows
}

// ratesOf returns requests a second. Missing series are no requests, as when a service scales to zero, but not before its first series.
func (c *Config) ratesOf(rows picture.Rows) yardstick.Series {
	hasBegun := false
	return yardstick.SeriesOf(rows, func(row *picture.Row) yardstick.Level {
		if !hasBegun { // the first count of a series may be its whole past
			_, hasBegun = c.Requests(&row.Counts)
			return yardstick.Level{}
		}
		return yardstick.Level{Sum: c.count(&row.Counts).all, Count: rows.Duration.Seconds()}
	})
}

func isUsable(p yardstick.Point) bool { return p.IsKnown() && p.Mark.IsHealthy() }

// meansOf has those of good versions.
func meansOf(s yardstick.Series) (means []float64) {
	for _, p := range s.Points {
		if isUsable(p) {
			means = append(means, p.Mean())
		}
	}
	return means
}

func lengthOf(s yardstick.Series) time.Duration { return time.Duration(len(meansOf(s))) * s.Step }

// lowestNear returns the least mean from a span before an instant to as long after it.
func lowestNear(s yardstick.Series, at time.Time, span time.Duration) (lowest float64, isKnown bool) {
	if len(s.Points) == 0 {
		return 0, false
	}
	lowest = math.Inf(1)
	middle, reach := len(s.Points)-1-int(s.End.Sub(at)/s.Step), int(span/s.Step)
	for i := max(0, middle-reach); i <= middle+reach && i < len(s.Points); i++ {
		if isUsable(s.Points[i]) {
			lowest, isKnown = min(lowest, s.Points[i].Mean()), true
		}
	}
	return lowest, isKnown
}
