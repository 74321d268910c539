package losses

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

// slotsOfDay begin at the deployment, and repeat.
const slotsOfDay = int(picture.Day / picture.CoarseRow)

func slotOf(age time.Duration) int { return int(max(0, age)/picture.CoarseRow) % slotsOfDay }

// middleOf returns an age within the slot.
func middleOf(slot int) time.Duration {
	return time.Duration(slot)*picture.CoarseRow + picture.CoarseRow/2
}

// Forecast is the least demand to expect, in requests a second. Only that tells a hang from the night.
type Forecast struct {
	IsKnown bool
	// The service works as usual with the part Depth of that, and with less for as long as Pause.
	Depth float64
	Pause time.Duration
	Rate  float64   // before the deployment
	slots []float32 // by earlier days; NaN or nil: none tells
}

// minRecentSteps are needed for a level. With fewer, a bad version was live, or no instance was.
const minRecentSteps = 8

func newForecast(recent, week yardstick.Series, deployedAt time.Time) Forecast {
	usual := recent.Usual(fallScale())
	if older := week.Usual(fallScale()); len(meansOf(recent)) < minRecentSteps && older.IsKnown() {
		usual = older
	}
	f := Forecast{IsKnown: usual.IsKnown(), Rate: usual.Mean()}
	if like := f.findLikeDays(week, deployedAt); len(like) > 0 {
		f.slots = make([]float32, slotsOfDay)
		for slot := range f.slots {
			f.slots[slot] = float32(findLowest(week, like, deployedAt.Add(middleOf(slot))))
		}
	}
	return f
}

type earlierDay struct {
	ago   time.Duration
	scale float64
}

// findLikeDays ignores a day that began far quieter, such as the Sunday before a Monday, and scales down one that began busier.
func (f *Forecast) findLikeDays(week yardstick.Series, deployedAt time.Time) (days []earlierDay) {
	for ago := picture.Day; ago <= picture.Week; ago += picture.Day {
		began, isKnown := lowestNear(week, deployedAt.Add(-ago-picture.CoarseRow/2), 0)
		if !isKnown { // the past begins just there
			began, isKnown = lowestNear(week, deployedAt.Add(-ago+picture.CoarseRow/2), 0)
		}
		switch {
		case !isKnown, began < CollapsedShare*f.Rate:
		case began > f.Rate && f.Rate > 0:
			days = append(days, earlierDay{ago, f.Rate / began})
		default:
			days = append(days, earlierDay{ago, 1})
		}
	}
	return days
}

// findLowest leaves out the quietest of several days, which may have had an outage, unless that was a week ago.
func findLowest(week yardstick.Series, days []earlierDay, at time.Time) float64 {
	var rates []float64
	weekly := math.Inf(1)
	for _, d := range days {
		rate, isKnown := lowestNear(week, at.Add(-d.ago), picture.CoarseRow)
		if !isKnown {
			continue
		}
		rate += math.Sqrt(rate / week.Step.Seconds()) // chance alone makes the lowest of several counts so much lower
		rates = append(rates, d.scale*rate)
		if d.ago == picture.Week {
			weekly = d.scale * rate
		}
	}
	if len(rates) == 0 {
		return math.NaN()
	}
	slices.Sort(rates)
	return min(weekly, rates[min(1, len(rates)-1)])
}

// RateAt also reports whether earlier days confirm the rate.
func (f *Forecast) RateAt(age time.Duration) (rate float64, isConfirmed bool) {
	if f.slots == nil {
		return f.Rate, false
	}
	switch rate := float64(f.slots[slotOf(age)]); {
	case math.IsNaN(rate):
		return f.Rate, false
	case f.Rate == 0:
		return rate, true
	default:
		return min(rate, f.Rate), true
	}
}
