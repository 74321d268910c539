package picturetest

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// Count returns the whole events of a span, at an even rate a second.
func Count(rate float64, age, span time.Duration) float64 {
	return math.Floor(rate*age.Seconds()) - math.Floor(rate*(age-span).Seconds())
}

// Failing returns so many requests a second, of which a share fails.
func Failing(rate, share float64) Traffic {
	return func(age, span time.Duration) (t picture.Traffic) {
		t.Answers = picture.Answers{All: Count(rate, age, span), Failed: Count(rate*share, age, span), HasSeries: true}
		t.IsScraped = true
		return t
	}
}

// Taking returns 20 requests a second that all take so long. Without edges, they are in a summary.
func Taking(seconds float64, edges ...float64) Traffic {
	return func(age, span time.Duration) (t picture.Traffic) {
		count := Count(20, age, span)
		t.Durations = picture.Durations{Count: count, Seconds: count * seconds, HasSeries: true}
		if edges != nil {
			counts := make([]float64, len(edges)+1)
			place, _ := slices.BinarySearch(edges, seconds)
			counts[place] = count
			t.Durations.Buckets = picture.NewBuckets(edges, counts...)
		}
		return t
	}
}

// With returns traffic whose counts are changed.
func (t Traffic) With(change func(*picture.Counts)) Traffic {
	return func(age, span time.Duration) picture.Traffic {
		traffic := t.at(age, span)
		change(&traffic.Counts)
		return traffic
	}
}

// Routes returns the sum of some, and its split.
func Routes(byName map[string]Traffic) Traffic {
	return func(age, span time.Duration) (sum picture.Traffic) {
		split := &picture.Split{Parts: map[string]*picture.Part{}}
		for name, traffic := range byName {
			split.Parts[name] = &picture.Part{Counts: traffic(age, span).Counts}
			sum.Add(&split.Parts[name].Counts)
		}
		sum.AnswersBy = map[picture.Division]*picture.Split{picture.ByRoute: split}
		sum.DurationsBy = sum.AnswersBy
		return sum
	}
}
