package yardstick

import (
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	// A limit is margin times the rise that only one bake in twenty exceeds. The largest rise would be an outage's.
	margin, seldom = 2, 0.95
	// What comes every day needs less room, if it comes within sameTime.
	dailyMargin, sameTime = 1.5, 30 * time.Minute
	// Rare spikes that came twice may come again. They widen a limit only so far that they hide no large rise.
	spikeMargin, maxSpikeWidening = 1.25, 2
	// minMoves are two hours. Fewer say little about what is ordinary.
	minMoves = 12
)

// Config says what a Yardstick is for.
type Config struct {
	Scale      Scale
	DeployedAt time.Time
	Bake       time.Duration
	// NeedsTwoDays takes a rise at this time yesterday for an outage even if no other day is known.
	NeedsTwoDays bool
}

func (c Config) bake() time.Duration { return min(max(c.Bake, leastBake), picture.Day) }

// Past is one measure before a deployment.
type Past struct {
	// Week reaches as far back as is known, best by five minutes.
	Week Series
	// Minutes may add a finer view of its end, which shows short bursts.
	Minutes Series
}

// PastOf takes one measure of a picture's rows.
func PastOf(past *picture.Past, measure func(*picture.Row) Level) Past {
	lastDay := picture.Rows{Duration: past.Minutes.Duration, List: past.Minutes.Last(picture.Day)}
	return Past{SeriesOf(past.Week, measure), SeriesOf(lastDay, measure)}
}

// Yardstick is how far a measure rises when nothing is wrong. It keeps none of the past.
type Yardstick struct {
	// Usual is the mean before the deployment, if HasUsual.
	Usual    float64
	HasUsual bool
	// IsKnown is false if there is so little past that the limits are hardly more than the floor.
	IsKnown bool

	scale Scale
	span  time.Duration
	bake  time.Duration // that it has pretended
	marks [len(windows)]mark
}

// mark is what is ordinary for one window.
type mark struct {
	limit  float64
	ofPast float32 // the limit without the floor
	// The move from usual to mean is the largest of all or, if one was beyond the limit, a rare one.
	mean, usual float32
	isLargest   bool
}

func newMark(ofPast, floor float64, rare, largest move) mark {
	m := mark{limit: max(ofPast, floor), ofPast: float32(ofPast)}
	m.isLargest = largest.rise <= m.limit
	shown := rare
	if m.isLargest {
		shown = largest
	}
	m.mean, m.usual = float32(shown.mean), float32(shown.usual)
	return m
}

// WithoutFloors returns the yardstick of a mean that only its past limits, and the drift that any gauge has.
func (y *Yardstick) WithoutFloors() Yardstick {
	bare := *y
	bare.scale.Chance = nil
	for k, m := range y.marks {
		bare.marks[k].limit = max(float64(m.ofPast), math.Log(leastFactor))
	}
	return bare
}

// Learn never fails. Without a past, its limits are the floor.
func Learn(c Config, past Past) Yardstick { return c.learn(past, c.pretend(past.Week)) }

func (c Config) learn(past Past, ofWeek [len(windows)]moves) Yardstick {
	usual := past.Week.Usual(c.Scale)
	y := Yardstick{Usual: usual.Mean(), HasUsual: usual.IsKnown(), scale: c.Scale, span: past.Week.span(), bake: c.bake()}
	ofMinutes := c.pretend(past.Minutes)
	for k, w := range windows {
		all := ofWeek[k]
		releases := all.where(func(m move) bool { return m.isRelease })
		rare, largest := c.findRare(all), all.largest()
		if w.isSpike() {
			rare = moves{rare, c.findRare(ofMinutes[k])}.largest()
			largest = moves{largest, ofMinutes[k].largest()}.largest()
		}
		ofPast := max(margin*rare.rise, margin*c.findRare(releases).rise, dailyMargin*c.findDaily(all))
		if w.isSpike() {
			second := all.withoutWorst(c.bake() + pretendEvery).largest()
			ofPast = max(ofPast, min(spikeMargin*second.rise, maxSpikeWidening*max(ofPast, c.Scale.Floor)))
		}
		y.marks[k] = newMark(ofPast, c.Scale.Floor, rare, largest)
		y.IsKnown = y.IsKnown || len(all) >= minMoves
	}
	return y
}

func (c Config) findRare(all moves) move {
	return all.withoutWorst(c.bake() + pretendEvery).quantile(seldom)
}

// findDaily returns the rise that this time had on two earlier days, or a week ago. One day will do if no other is known.
func (c Config) findDaily(all moves) float64 {
	var days moves
	var weekly move
	for ago := picture.Week; ago > 0; ago -= picture.Day {
		then := c.DeployedAt.Add(-ago)
		from, to := all.findNear(then, sameTime)
		near := all[from:to]
		if len(near) > 0 {
			days = append(days, near.largest())
		}
		if ago == picture.Week {
			weekly = near.largest()
		}
	}
	if len(days) > 1 || c.NeedsTwoDays {
		days = days.withoutWorst(0)
	}
	return max(days.largest().rise, weekly.rise)
}
