package guard_test

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// taking returns a thousand requests: fast ones, and so many in each bucket from 10ms up.
func taking(mean time.Duration, slower ...float64) picture.Counts {
	counts := make([]float64, 6)
	counts[0] = 1000
	for i, n := range slower {
		counts[i+1] = n
		counts[0] -= n
	}
	buckets := picture.NewBuckets([]float64{0.01, 0.025, 0.1, 0.25, 1}, counts...)
	return picture.Counts{Durations: picture.Durations{Count: 1000, Seconds: 1000 * mean.Seconds(), Buckets: buckets}}
}

func withExport(c picture.Counts, mean time.Duration) picture.Traffic {
	export := &picture.Part{Counts: picture.Counts{Durations: picture.Durations{Count: 25, Seconds: 25 * mean.Seconds()}}}
	split := &picture.Split{Parts: map[string]*picture.Part{"/export": export}}
	return picture.Traffic{Counts: c, DurationsBy: map[picture.Division]*picture.Split{picture.ByRoute: split}}
}

func TestASlowdownIsHarmIfItCanBeFelt(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		usual, now picture.Counts
		edge       float64
		export     time.Duration
		want       []guard.Reach
	}{
		"4ms become 6ms":                 {taking(4*ms, 5), taking(6*ms, 120), 0.01, 0, []guard.Reach{guard.Remark}},
		"the same without a sum":         {taking(0, 5), taking(0, 120), 0.01, 0, []guard.Reach{guard.Remark}},
		"the same beside a slow route":   {taking(4*ms, 5), taking(6*ms, 120), 0.01, 200 * ms, nil},
		"all cross an edge by a hair":    {taking(248*ms, 0, 0, 990, 10), taking(252*ms, 0, 0, 100, 900), 0.25, 0, []guard.Reach{guard.Remark}},
		"a small shift fills the tail":   {taking(30*ms, 400, 500, 5), taking(35*ms, 300, 600, 15), 0.1, 0, []guard.Reach{guard.Remark}},
		"4ms become 8ms, with a tail":    {taking(4*ms, 5), taking(8*ms, 250, 3), 0.025, 0, []guard.Reach{guard.Remark}},
		"a slower host doubles the tail": {taking(63*ms, 240, 624, 131, 5), taking(74*ms, 164, 656, 169, 11), 0.25, 0, []guard.Reach{guard.Remark}},
		"that tail without the shift":    {taking(63*ms, 240, 624, 131, 5), taking(68*ms, 239, 620, 130, 11), 0.25, 0, nil},
		"more tail than the shift gives": {taking(63*ms, 240, 624, 131, 5), taking(80*ms, 164, 649, 167, 20), 0.25, 0, nil},
		"6% take 200ms longer":           {taking(40*ms, 400, 570, 22, 8), taking(52*ms, 376, 536, 68, 20), 0.25, 0, nil},
		"4ms become 60ms":                {taking(4*ms, 5), taking(60*ms, 0, 1000), 0.01, 0, nil},
		"one in a hundred takes 500ms":   {taking(4*ms, 5), taking(9*ms, 5, 0, 0, 10), 0.01, 0, nil},
		"some are beyond all buckets":    {taking(0, 5), taking(0, 5, 0, 0, 0, 50), 0.01, 0, nil},
		"the tail grows, the mean falls": {taking(50*ms, 0, 1000), taking(40*ms, 950, 0, 0, 50), 0.1, 0, nil},
	} {
		before := &picture.Step{At: deployedAt.Add(-5 * minute), Whole: withExport(c.usual, 5*ms)}
		b := course.NewBook(course.Config{Deployment: deployment, Interval: minute, Minute: minute})
		b.Learn(&picture.Past{Before: before, Recent: []*picture.Step{before}, Splits: []*picture.Step{before}})
		now := withExport(c.now, cmp.Or(c.export, 5*ms))
		b.Add(&picture.Step{At: deployedAt.Add(minute), Whole: now, Version: now}, true)
		claim := newCase(minute, picture.SlowRequests, 0)
		claim.Edge = c.edge
		b.Testify(&claim.Account, "")
		claim.IsMild = false // a thousand requests can't show that most of these are more
		var got []guard.Reach
		for _, l := range guard.Weigh(claim).Limits {
			got = append(got, l.Reach)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the limits are %v, want %v. The delay is %v", name, got, c.want, claim.Delay)
		}
	}
}
