//go:build long

package draw

import (
	"strings"
	"testing"
)

func TestSlowCohortIsSwitchedOff(t *testing.T) {
	t.Parallel()
	r := judge(t, newWorld(find(0, 1, `fault=slowdown distraction=none strategy=feature-toggle .* rate=\d\d.*versions=true`)[0]))
	if !r.isRolledBack() || !r.isPaged() || !strings.Contains(r.Story(), "without the feature") {
		t.Errorf("%s\n%s", r, r.Story())
	}
}

func TestMisleadingControlsAndStartsAreJudgedRight(t *testing.T) {
	t.Parallel()
	for name, seed := range map[string]uint64{
		"an instance that is restarted in place is scraped before its first request": 222,
		"the cohort without the feature has all probes":                              244,
		"a cold start has nearly faded when the wait ends":                           370,
		"the last old instance ends just before a dependency fails":                  516,
		"a third of the hosts are gone for good":                                     2026,
		"a rollout goes on while all services are down":                              2174,
		"a host that is 1ms slower doubles the tail":                                 6288,
		"old instances leave soon after an overload begins":                          6471,
		"trouble begins four minutes before a flag":                                  8135,
		"the next stage starts as cold as the canary":                                8454,
		"a slower host doubles the last bucket":                                      8460,
		"a scanner hits one cohort less than the other":                              1000165,
		"a few errors follow a faded start":                                          1000317,
		"the load rises seconds after the old instance has left":                     1000835,
		"a standby answers only probes while a dependency fails":                     573,
		"the last errors of a start are too few to fall":                             1100469,
		"ordinary errors follow those of a probe":                                    1100538,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if r := judge(t, newWorld(New(seed))); r.Mistake() != "" {
				t.Errorf("%s\n%s", r, r.Story())
			}
		})
	}
}
