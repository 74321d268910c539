package cli

import (
	"strings"
	"testing"
)

func TestPretendedDeploymentIsBlamedForTroubleThatNoReleaseCaused(t *testing.T) {
	skipSlowReplay(t)
	for name, past := range map[string][]pastVersion{
		"without a known deployment": {{"1.1", 0, 300, 0.002}},
		"after a deployment":         {{"1.0", 0, 240, 0.002}, {"1.1", 240, 300, 0.002}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReplayTest(t, "http://127.0.0.1:9")
			writePastMetrics(t, r.metricsFile, append(past, pastVersion{"1.1", 300, 368, 0.002}, pastVersion{"1.1", 368, 470, 0.5}))
			r.replayFile("--since", "4h", "--pretend", "10", "--enforce")
			if want := "shop: 1 of 3 flagged, 1 paged, 1 rolled back."; !strings.Contains(r.stdout.String(), want) {
				t.Errorf("%q is missing in:\n%s", want, r.stdout.String())
			}
		})
	}
}

func TestReplayGoesByReplacedInstancesIfTheLabelNeverChanges(t *testing.T) {
	skipSlowReplay(t)
	r := newReplayTest(t, "http://127.0.0.1:9")
	writePastMetrics(t, r.metricsFile, []pastVersion{{"0.1.0", 0, 120, 0.002}, {"0.1.0", 121, 400, 0.002}, {"0.1.0", 401, 470, 0.2}})
	r.replayFile("--pretend", "2", "--enforce")
	r.expectStdoutContains("The label version stayed at 0.1.0", "20% of requests fail", "false=1 healthy=1 unclear=0", "shop: 0 of 2 flagged, 0 paged")
}
