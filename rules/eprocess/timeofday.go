package eprocess

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	slotMinutes = 5
	slotsPerDay = minutesPerDay / slotMinutes
	// slackSlots is how much earlier or later daily trouble may come, and dailyFactor how much worse it may be.
	slackSlots  = 2
	dailyFactor = 1.5
)

// timeOfDay has the times at which a service is worse than its null. Slots count from the end of the history.
type timeOfDay [slotsPerDay]struct {
	usual float32 // the share that half of the days reached, and at least two; 0: they kept to the null
	once  float32 // that of the only day that is known. It may have been an outage
}

// learnTimeOfDay returns nil if no time stands out.
func (b Baseline) learnTimeOfDay(rows []Counts, o BaselineOptions) *timeOfDay {
	var t timeOfDay
	var days []float32
	shares := b.sharesAboveNull(rows, o)
	for slot := range t {
		days = days[:0]
		for ago := slotsPerDay - 1 - slot; ago < len(shares); ago += slotsPerDay {
			if worst := slices.Max(shares[max(0, ago-slackSlots):min(len(shares), ago+slackSlots+1)]); worst >= 0 {
				days = append(days, worst)
			}
		}
		if slices.Sort(days); len(days) == 1 {
			t[slot].once = days[0]
		} else if len(days) > 1 {
			t[slot].usual = days[min(len(days)/2, len(days)-2)]
		}
	}
	if t == (timeOfDay{}) {
		return nil
	}
	return new(t)
}

// sharesAboveNull has a value for each slot, newest first: its share if that is clearly above the null, -1 without events, or 0.
func (b Baseline) sharesAboveNull(rows []Counts, o BaselineOptions) []float32 {
	rowsPerSlot := slotMinutes / o.rowMinutes()
	shares := make([]float32, int(math.Ceil(float64(len(rows))/rowsPerSlot)))
	for ago := range shares {
		switch c := SumLast(rows[:len(rows)-int(float64(ago)*rowsPerSlot)], o.rowsInMinutes(slotMinutes)); {
		case !c.hasEvents():
			shares[ago] = -1
		case isClearlyAbove(c, b.NullShare, b.Dispersion):
			shares[ago] = float32(c.BadShare())
		}
	}
	return shares
}

// isClearlyAbove asks for three standard deviations, and for more than a stray cluster.
func isClearlyAbove(c Counts, share, dispersion float64) bool {
	return c.Bad > share*c.Total+3*math.Sqrt(dispersion*share*c.Total)+2*dispersion
}

// SharesAt returns what earlier days had at this time after the deployment, or 0 if they kept to the null. usual has recurred. once
// is of a history that has this time only once.
func (b Baseline) SharesAt(elapsed time.Duration) (usual, once float64) {
	if b.timeOfDay == nil {
		return 0, 0
	}
	slot := b.timeOfDay[(max(0, elapsed)+rules.MaxDeployAnnouncementDelay)/(slotMinutes*time.Minute)%slotsPerDay]
	return float64(slot.usual), float64(slot.once)
}

// dailyIncrease returns by which share the null is higher at this time after the deployment.
func (b Baseline) dailyIncrease(t Tolerance) float64 {
	usual, once := b.SharesAt(t.Elapsed)
	if t.IsDaily {
		usual = max(usual, once)
	}
	if increase := dailyFactor*usual - b.NullShare; guard.TimeOfDay.Applies(increase > 0) {
		return increase
	}
	return 0
}

// IsOneDayEnough reports whether more days would add little to these rows, for a watch of this length. They add much if the
// day has few bad events besides an outage, or had trouble at the time of the watch.
func IsOneDayEnough(rows []Counts, o BaselineOptions, watch time.Duration) bool {
	if usual, _ := withoutOutages(rows, o); !Sum(usual).IsKnown() || Sum(usual).Bad < EnoughBadEvents {
		return false
	}
	b, _ := EstimateBaseline(rows, o)
	if b.Dispersion > 1.5 && b.SampleCounts.Bad < 4*EnoughBadEvents { // it takes longer to see the larger bursts
		return false
	}
	for elapsed := time.Duration(0); elapsed < watch; elapsed += slotMinutes * time.Minute {
		if _, once := b.SharesAt(elapsed); once > dailyFactor*b.NullShare {
			return false
		}
	}
	return true
}

// isLikeYesterday reports whether the only known day had half to twice this share, at this time.
func (t *testWithOnsets) isLikeYesterday(elapsed time.Duration) bool {
	_, once := t.baseline.SharesAt(elapsed)
	size, _ := t.mostLikelySize()
	share := t.onsets[size].badStepCounts.BadShare()
	return share < 2*once && once < 2*share
}
