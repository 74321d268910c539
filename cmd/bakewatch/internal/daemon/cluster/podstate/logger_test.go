package podstate_test

import (
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
)

func TestTheLogIsThatOfTheMainContainerOrOfOneThatCrashes(t *testing.T) {
	for name, c := range map[string]struct {
		pod
		want podstate.Logger
	}{
		"beside a sidecar":      {pod{sidecar: startsIn(1)}, podstate.Logger{Name: "shop", IsRunning: true}},
		"it waits to restart":   {pod{main: crashLoop}, podstate.Logger{Name: "shop", HasCrashed: true, IsCrashInPreviousRun: true}},
		"its migration crashes": {pod{init: crashLoop, main: waits("PodInitializing", "")}, podstate.Logger{Name: "migrate", HasCrashed: true, IsCrashInPreviousRun: true}},
		"it has never run":      {pod{main: noTag}, podstate.Logger{Name: "shop"}},
	} {
		got, hasLog := podstate.View{Workload: "shop"}.FindLogger(c.read("a", "2", 250), "2")
		if got != c.want || hasLog != (c.want.IsRunning || c.want.HasCrashed) {
			t.Errorf("%s: got %+v, %v", name, got, hasLog)
		}
	}
}
