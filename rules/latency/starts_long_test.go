//go:build long

package latency_test

import (
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestWarmUpFollowsInstancesAndEarlierStarts(t *testing.T) {
	unknown, clean := []startingPod{{from: -60}}, podsEvery(35, 3, startingPod{from: -105, to: -70})
	steady := podsEvery(0, 6, startingPod{from: -130})
	slow := slices.Concat(steady, podsEvery(40, 2, startingPod{from: -90, to: -65, coldFor: 9, coldShare: 0.1}))
	badReleases := slices.Concat(steady, podsEvery(40, 2, startingPod{from: -90, to: -78, share: 0.1}))
	oneOutage := slices.Concat(steady, []startingPod{{from: -70, to: -40, coldFor: 12, coldShare: 0.1}})
	rolling := podsEvery(2, 7, startingPod{to: 20, coldFor: 1.5, coldShare: 0.45})
	slowStart, failing := []startingPod{{to: 20, coldFor: 12, coldShare: 0.15}}, podsEvery(0, 2, startingPod{to: 20, share: 0.05})
	for name, c := range map[string]struct {
		measure          string
		past, pods       []startingPod
		earliest, latest float64 // of the rollback; 0: it isn't even blamed
	}{
		"pods fail one by one at first":       {"errors", unknown, rolling, 0, 0},
		"pods are slow one by one":            {"tail", unknown, rolling, 0, 0},
		"a summary is slow pod by pod":        {"mean", unknown, rolling, 0, 0},
		"the only pod is replaced":            {"errors", unknown, podsEvery(9, 2, startingPod{to: 9, coldFor: 2, coldShare: 0.3}), 0, 0},
		"starts always fail for long":         {"errors", slow, slowStart, 0, 0},
		"starts are always slow for long":     {"tail", slow, slowStart, 0, 0},
		"a summary is always slow for long":   {"mean", slow, slowStart, 0, 0},
		"a start is far worse than those":     {"errors", slow, []startingPod{{to: 20, share: 0.7}}, 5, 7},
		"starts were clean":                   {"errors", clean, failing, 2, 3},
		"callers may have seen more":          {"callers", clean, failing, 5, 6},
		"one clean start says little":         {"errors", unknown, failing, 5, 6},
		"bad releases are no usual starts":    {"errors", badReleases, podsEvery(0, 6, slowStart[0]), 5, 7},
		"nor is an outage during one start":   {"errors", oneOutage, slowStart, 5, 7},
		"autoscaling doesn't excuse the warm": {"errors", unknown, podsEvery(1, 9, startingPod{to: 20, coldFor: 1, coldShare: 0.4, share: 0.1}), 5, 7},
		"a crash loop isn't excused for ever": {"errors", unknown, podsEvery(2, 9, startingPod{to: 2, share: 0.2}), 5, 12},
	} {
		t.Run(name, func(t *testing.T) {
			question, rollback, last := judgeStarts(t, c.measure, slices.Concat(c.past, c.pods), 18, 1)
			isPassed := question == 0 && last.BakeEndVerdictIfInconclusive == rules.VerdictHealthy
			if rollback < c.earliest || rollback > c.latest || c.latest == 0 && !isPassed {
				t.Errorf("asked at minute %v, rolled back at %v, would end as %v: %s", question, rollback, last.BakeEndVerdictIfInconclusive, last.Reason)
			}
		})
	}
}
