package dashboard

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

func TestWatchPageLeadsWithRoutesAndKeepsThemAfterTheRollback(t *testing.T) {
	l := newFixture().addService("checkout", askOnCall)
	path := l.watchPath()
	l.breach(func(e *rules.Evaluation) {
		e.Reason = "POST /pay fails 100% (412 of 412). It never failed before. The errors are status 503 (new). In all: " + e.Reason
		e.Breakdown = &rules.Breakdown{JudgedCount: 20, Parts: []rules.Part{
			{Name: "POST /pay", BadEvents: 412, TotalEvents: 412, IsWorse: true, ComparedWith: rules.ControlPreviousVersion, OldTotalEvents: 900},
			{Label: "tenant", Name: "<marquee>"},
		}}
	})
	table := []string{"Route or label", "POST /pay", "worse", "0 of 900, same minutes", "412 of 412", "tenant=", "new or rarely called", "no requests", "Showing 2 of 20."}
	l.expectTextsInOrder(t, path, append([]string{"checkout 2.4.0: POST /pay fails 100%", "It never failed before.", "status 503 (new)."}, table...)...)
	if page := l.fetchHTML(path, "ben"); strings.Contains(page, "<marquee") || !strings.Contains(page, "&lt;marquee") {
		t.Error("the name isn't escaped")
	}
	l.apply(l.newVote("ana", authority.ChoiceRollBack))
	l.endRollback(actions.ResultDone)
	l.deploy("3.0.0")
	l.expectTextsInOrder(t, path, table...)
}

func TestHeadlineNamesTheKindOfErrorsOfTheWholeService(t *testing.T) {
	l := newFixture().addService("checkout", askOnCall)
	l.breach(func(e *rules.Evaluation) { e.Reason += " The errors are java.io.IOException (new)." })
	l.expectTextsInOrder(t, l.watchPath(), "The errors are java.io.IOException (new).", "Roll back to 2.3.9")
}
