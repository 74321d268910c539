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

func TestPlotShowsTheRouteOfTheHeadlineOrSaysThatItIsTheSum(t *testing.T) {
	for want, figures := range map[string][]rules.Figure{
		`aria-label="POST /&lt;b&gt;: failed requests: 100% with 2.4.0"`: {{Title: "POST /<b>: failed requests", Value: 1, Unit: "ratio", IsSubject: true}},
		", all together: 4.1% with 2.4.0":                                nil,
	} {
		l := newFixture().addService("checkout", askOnCall)
		l.breach(func(e *rules.Evaluation) {
			e.Figures, e.Breakdown = figures, &rules.Breakdown{Parts: []rules.Part{{Name: "POST /<b>", BadEvents: 9, TotalEvents: 9, IsWorse: true}}}
		})
		for _, path := range []string{"/", l.watchPath()} {
			if page := l.fetchHTML(path, "ben"); !strings.Contains(page, want) || strings.Contains(page, "<b>:") {
				t.Errorf("%s lacks %s, or has markup", path, want)
			}
		}
	}
}

func TestRuleThatHasMeasuredNothingHasNoPlot(t *testing.T) {
	for sign, isListed := range map[rules.Sign]bool{rules.SignNotJudged: false, rules.SignNeverHadData: true} {
		l := newFixture().addService("checkout")
		l.measure(rules.VerdictNoData, 0, func(e *rules.Evaluation) { e.MeasuredValue, e.Sign = nil, sign })
		page := l.fetchHTML("/", "ben")
		if strings.Contains(page+l.fetchHTML(l.watchPath(), "ben"), `class="plot`) || strings.Contains(page, "<strong>No data</strong>") != isListed {
			t.Errorf("%s: %s", sign, page)
		}
	}
}

func TestHeadlineComparesWithTheSameMinutesSinceTheOnset(t *testing.T) {
	l := newFixture().addService("checkout", askOnCall)
	l.breach(func(e *rules.Evaluation) {
		e.ValueSinceOnset = new(1.0)
		e.Reason = "100% of requests fail (80 of 80). Counted since 01:59 UTC. 2.3.9, same minutes: 90% (72 of 80)."
	})
	l.expectTextsInOrder(t, l.watchPath(), "fails 100% of requests", "2.3.9, same minutes: 90%", "Roll back to 2.3.9")
}
