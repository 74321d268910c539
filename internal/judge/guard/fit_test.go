package guard

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// newCaseWithNeighbors fails 60% of its requests since a minute after its deployment, and so does each neighbor.
func newCaseWithNeighbors(like Neighbor, count int) *Case {
	since := time.Unix(1e9, 0)
	c := &Case{Account: course.Account{
		Claim:   course.Claim{Measure: picture.Errors, Since: since, At: since.Add(time.Hour), Now: picture.Level{Sum: 600, Count: 1000}},
		Release: course.Release{DeployedAt: since.Add(-time.Minute), Minute: time.Minute},
	}}
	like.Measure, like.Since, like.Level = c.Measure, c.Since, c.Now
	for i := range count {
		like.Name = string(rune('a' + i))
		c.Neighbors = append(c.Neighbors, like)
	}
	return c
}

func TestWhoCanExcuse(t *testing.T) {
	t.Parallel()
	const ours, shared = rules.CauseThisDeployment, rules.CauseUnknown
	for name, c := range map[string]struct {
		like  Neighbor
		count int
		want  rules.BreachCause
	}{
		"one stranger":                         {Neighbor{}, 1, shared},
		"two strangers":                        {Neighbor{}, 2, shared},
		"two that are going back":              {Neighbor{IsGoingBack: true}, 2, ours},
		"callers":                              {Neighbor{Tie: Tie{IsCaller: true}}, 9, ours},
		"a few bad releases":                   {Neighbor{HasBadRelease: true}, 3, ours},
		"too many for bad releases":            {Neighbor{HasBadRelease: true}, 4, shared},
		"the same bad release":                 {Neighbor{Tie: Tie{IsOfSameRelease: true}, HasBadRelease: true}, 9, ours},
		"a dependency with a bad release":      {Neighbor{Tie: Tie{IsDependency: true}, HasBadRelease: true}, 1, rules.CauseDependency},
		"a dependency in the same bad release": {Neighbor{Tie: Tie{IsDependency: true, IsOfSameRelease: true}, HasBadRelease: true}, 1, ours},
	} {
		if got := Weigh(newCaseWithNeighbors(c.like, c.count)).attribute(); got.Cause != c.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestOutageThatMetAnotherServiceFirstMayHitThisOneFarHarder(t *testing.T) {
	t.Parallel()
	const ours, shared = rules.CauseThisDeployment, rules.CauseUnknown
	for name, row := range map[string]struct {
		ownAge, lead time.Duration
		failing      float64
		want         rules.BreachCause
	}{
		"it spreads":                 {10 * time.Minute, time.Minute, 0.12, shared},
		"the other may be a caller":  {10 * time.Minute, 0, 0.12, ours},
		"the other has a few errors": {10 * time.Minute, time.Minute, 0.03, ours},
		"the version is young":       {3 * time.Minute, time.Minute, 0.12, ours},
	} {
		c := newCaseWithNeighbors(Neighbor{}, 1)
		c.Release.DeployedAt = c.Since.Add(-row.ownAge)
		other := &c.Neighbors[0]
		other.Since = c.Since.Add(-row.lead)
		other.Level.Sum = row.failing * other.Level.Count
		if got := Weigh(c).attribute(); got.Cause != row.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestNeighborsCountByOrderAndSize(t *testing.T) {
	t.Parallel()
	const ours, shared = rules.CauseThisDeployment, rules.CauseUnknown
	for name, row := range map[string]struct {
		count       int
		beganAtOnce bool
		lead        time.Duration
		part        float64
		want        rules.BreachCause
	}{
		"one failed in the same scrape":          {1, false, 0, 0.3, shared},
		"one failed later":                       {1, false, -time.Minute, 1, ours},
		"two failed later":                       {2, false, -time.Minute, 1, shared},
		"one failed before the first request":    {1, true, time.Minute, 0.3, shared},
		"one failed alike with the first one":    {1, true, 0, 1, shared},
		"one failed less with the first request": {1, true, 0, 0.3, ours},
		"many failed after the first request":    {9, true, -time.Minute, 1, ours},
	} {
		c := newCaseWithNeighbors(Neighbor{}, row.count)
		c.Course.FirstAt, c.Course.BeganAtOnce = c.Since, row.beganAtOnce
		for i := range c.Neighbors {
			n := &c.Neighbors[i]
			n.Since, n.Level.Sum = c.Since.Add(-row.lead), row.part*n.Level.Sum
		}
		if got := Weigh(c).attribute(); got.Cause != row.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestOnlyABusyControlOverrulesADependency(t *testing.T) {
	t.Parallel()
	for requests, want := range map[float64]rules.BreachCause{45: rules.CauseDependency, 900: rules.CauseThisDeployment} {
		c := newCaseWithNeighbors(Neighbor{Tie: Tie{IsDependency: true}}, 1)
		c.Old = course.Old{Level: picture.Level{Sum: 0, Count: requests}, New: c.Now}
		if got := Weigh(c).attribute(); got.Cause != want {
			t.Errorf("%v requests: %s", requests, got)
		}
	}
}

func TestTroubleElsewhereThatDoesNotFitChangesNothing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 14))
		minutes := func(least int) time.Duration { return time.Duration(least+r.IntN(50)) * time.Minute }
		c := newCaseWithNeighbors(Neighbor{}, 1+r.IntN(20))
		for i := range c.Neighbors {
			n := &c.Neighbors[i]
			n.Tie.IsDependency = r.IntN(2) == 0
			switch r.IntN(6) {
			case 0:
				n.Since = n.Since.Add(minutes(3))
			case 1:
				n.Since = n.Since.Add(-minutes(6))
			case 2:
				n.Level.Sum *= r.Float64() / 5
			case 3:
				n.EndedAt = c.At.Add(-minutes(3))
			case 4: // the same symptom, but the version has had it from its first request, and they didn't fail first
				n.Tie, n.Measure = Tie{}, []picture.Measure{picture.Rejections, picture.InstancesDown, picture.Crashes}[r.IntN(3)]
			default:
				n.Tie, n.Measure = Tie{}, []picture.Measure{picture.SlowRequests, picture.MeanDuration, picture.MissingRequests, picture.Alerts}[r.IntN(4)]
			}
		}
		if limits := Weigh(c).Limits; len(limits) > 0 {
			t.Errorf("seed %d: %s", seed, limits[0].Reason)
		}
	}
}

func TestLostAnswersOfAnyKindAreOneSymptom(t *testing.T) {
	t.Parallel()
	kinds := []picture.Measure{picture.Errors, picture.Rejections, picture.InstancesDown, picture.Crashes}
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 15))
		c := newCaseWithNeighbors(Neighbor{}, 2+r.IntN(5))
		c.Measure, c.Course.FirstAt = kinds[r.IntN(len(kinds))], c.Since
		hadServed, didOthersFailFirst := r.IntN(2) == 0, r.IntN(2) == 0
		c.Course.Clean = pick(hadServed, time.Minute, 0)
		others := slices.DeleteFunc(slices.Clone(kinds), c.Measure.IsLike)
		for i := range c.Neighbors {
			c.Neighbors[i].Measure, c.Neighbors[i].Since = others[r.IntN(len(others))], c.Since.Add(-pick(didOthersFailFirst, time.Minute, 0))
		}
		if isShared := Weigh(c).attribute().SharedOutage != nil; isShared != (hadServed || didOthersFailFirst) {
			t.Errorf("seed %d: it had served: %t, the others failed first: %t, shared: %t", seed, hadServed, didOthersFailFirst, isShared)
		}
	}
}

func TestAnotherDeploymentTakesTheBlameOnlyAtTheOnset(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		ownAge, age time.Duration
		isRead      bool
		want        rules.BreachCause
	}{
		"a flag long after the version":          {20 * time.Minute, 0, false, rules.CauseOtherDeployment},
		"a flag with the version":                {0, 0, false, rules.CauseUnknown},
		"a flag long before the trouble":         {30 * time.Minute, 10 * time.Minute, false, rules.CauseThisDeployment},
		"a healthy dependency with the version":  {0, 0, true, rules.CauseThisDeployment},
		"a healthy dependency after the version": {6 * time.Minute, 0, true, rules.CauseUnknown},
	} {
		c := newCaseWithNeighbors(Neighbor{}, 0)
		c.Release.DeployedAt = c.Since.Add(-row.ownAge)
		c.Environment.Deployments = []Deployment{{Name: "other", At: c.Since.Add(-row.age), IsRead: row.isRead}}
		if got := Weigh(c).attribute(); got.Cause != row.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}
