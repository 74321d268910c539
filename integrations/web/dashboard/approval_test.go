package dashboard

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestOpenApprovalHasButtonsOnlyForThoseWhoMayUseThem(t *testing.T) {
	f := newFixture()
	l := f.addService("checkout", askOnCall, func(p *rules.Plan) {
		p.Ready = &rules.ReadySpec{Phases: []rules.ReleasePhase{{Name: "test", RequiredVotesByGroup: map[string]int{"oncall": 1}}}}
	})
	d := rules.Deployment{Service: "checkout", Environment: "production", Version: "2.5.0", DeployedBy: "ana", Goal: hostileText}
	l.apply(watcher.LaneInput{Candidate: &watcher.CandidateInput{Version: d.Version, Plan: *l.plan, Preparation: &watcher.Preparation{Deployment: d, IsReadyRequest: true}}})
	path := fmt.Sprint(WatchPathPrefix, l.Candidates[0].Seq)
	f.expectTextsInOrder(t, "/", "checkout 2.5.0 waits for its release to production.")
	f.expectTextsInOrder(t, path, "Approve checkout 2.5.0?", "Goal: "+hostileText, `Phase "test" needs approval by 1 of oncall.`)
	for person, want := range map[string]int{"ben": 2, "ana": 1, "mallory": 0} {
		if got := strings.Count(f.fetchHTML(path, person), `name="choice"`); got != want {
			t.Errorf("%s sees %d buttons, want %d", person, got, want)
		}
	}
}
