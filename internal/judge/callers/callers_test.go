package callers

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const step = time.Minute / course.StepsPerMinute

// isNamed plays a caller with 10 requests a second, of which 30% fail from one time until another. The release is at 0.
func isNamed(random *rand.Rand, from, until time.Duration) bool {
	deployedAt := time.Date(2026, 1, 12, 12, 0, 0, 0, time.UTC)
	r := Release{Release: course.ReleaseOf(&rules.Plan{}, rules.Deployment{OccurredAt: deployedAt})}
	track := &course.Track{Service: "web", Measure: picture.Errors, Step: step}
	for age := -18 * time.Minute; age <= 20*time.Minute; age += step {
		share, level := 0.002, picture.Level{Count: 150}
		if age > from && age <= until {
			share = 0.3
		}
		for range int(level.Count) {
			if random.Float64() < share {
				level.Sum++
			}
		}
		at := deployedAt.Add(age)
		track.Add(at, level)
		r.Follow(rules.Rollout{EndedAt: deployedAt}, time.Time{}, at)
		if _, isFound := r.FindRise(track, at); isFound && r.IsLookDue(at) {
			return true
		}
	}
	return false
}

func TestOnlyLastingTroubleThatBeginsWithTheReleaseIsNamed(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		between := func(least, most time.Duration) time.Duration {
			return least + time.Duration(random.Int64N(int64(most-least)))
		}
		for name, c := range map[string]struct {
			from, until time.Duration
			want        bool
		}{
			"with it":   {between(0, 2*time.Minute), time.Hour, true},
			"before it": {between(-12*time.Minute, -2*time.Minute), time.Hour, false},
			"later":     {between(4*time.Minute, 12*time.Minute), time.Hour, false},
			"briefly":   {0, between(step, 2*time.Minute), false},
		} {
			if got := isNamed(rand.New(rand.NewPCG(seed, 1)), c.from, c.until); got != c.want {
				t.Errorf("seed %d, %s (%v to %v): named = %v", seed, name, c.from, c.until, got)
			}
		}
	}
}
