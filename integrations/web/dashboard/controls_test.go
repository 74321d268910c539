package dashboard

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestWatchPageAndReportFollowAControl(t *testing.T) {
	const answer = "The old one fails too."
	l := newFixture().addService("checkout", askOnCall, func(p *rules.Plan) {
		p.SeriesSelection.VersionLabel, p.Rollbacks[0].StartsControl, p.Rules[0].Kind = "version", true, "error-rate"
	})
	path := l.watchPath()
	l.breach()
	l.apply(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: l.evaluations, RulesWantingControl: []string{l.plan.Rules[0].Name}}})
	l.expectTextsInOrder(t, path, "One instance of 2.3.9 as a control, since", "control 2.3.9: no answer yet", "is starting as a control")

	l.wait(time.Minute)
	l.breach(func(e *rules.Evaluation) {
		e.Control, e.Reasoning = control.Reading{Result: control.AsBad, Text: answer}, &rules.Reasoning{Blame: answer}
	})
	if count := strings.Count(l.fetchHTML(path, "ben"), answer); count != 1 {
		t.Errorf("the page has the answer %d times", count)
	}

	l.apply(l.newVote("ana", authority.ChoiceRollBack))
	l.endRollback(actions.ResultDone)
	l.wait(11 * time.Minute)
	l.measure(rules.VerdictHealthy, 0)
	l.expectTextsInOrder(t, path, "was rolled back", ": as bad.", "control 2.3.9: as bad")
	l.expectTextsInOrder(t, strings.Replace(path, "watches", "releases", 1), "start one instance of 2.3.9 as a control", answer)
}
