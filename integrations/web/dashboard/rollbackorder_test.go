package dashboard

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// breachAndOnlyNotify is a breach whose evidence allows no more than a message.
func (l *testLane) breachAndOnlyNotify() {
	l.breach(func(e *rules.Evaluation) { e.MaxPower = rules.PowerNotify })
}

func TestBreachWithoutAQuestionHasAButtonThatSaysWhatTheCommandDoes(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		plan                  func(*rules.Plan)
		button, start, submit string
	}{
		"the plan may roll back": {func(*rules.Plan) {}, "Roll back 2.4.0 to 2.3.9…", "starts at once", "Roll back to 2.3.9 as ben"},
		"the plan needs votes":   {askOnCall, "Ask for votes to roll back 2.4.0 to 2.3.9…", "needs votes", "Ask to roll back to 2.3.9 as ben"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newFixture().addService("shop", test.plan)
			path := l.watchPath()
			if strings.Contains(l.fetchHTML(path, "ben"), path[1:]+"/rollback") {
				t.Error("there is a button before the breach")
			}
			l.breachAndOnlyNotify()
			l.expectTextsInOrder(t, path, "Breached", test.button)
			l.expectTextsInOrder(t, path+"/rollback", "Roll back shop 2.4.0 to 2.3.9?", test.start, "Why?", test.submit)
			if strings.Contains(l.fetchHTML(path+"/rollback", "ben"), "<img") {
				t.Error("a text isn't escaped")
			}
			unknown := l.fetchHTML(path, "")
			if strings.Contains(unknown, path[1:]+"/rollback") || !strings.Contains(unknown, "bakewatch rollback") {
				t.Error("an unknown viewer gets a button, or no command")
			}
		})
	}
}

func TestBreachHasNoButtonIfAnOrderWouldBeRefusedOrAQuestionIsOpen(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*rules.Plan){
		"a question is open":          askOnCall,
		"the rollback has started":    func(*rules.Plan) {},
		"the version can't be undone": func(p *rules.Plan) { p.Rollbacks[0].IsDeploymentReversible = new(false) },
		"the plan has no rollback":    func(p *rules.Plan) { p.Rollbacks = nil },
	} {
		l := newFixture().addService("shop", change)
		l.breach()
		path := l.watchPath()
		if strings.Contains(l.fetchHTML(path, "ben"), path[1:]+"/rollback") || strings.Contains(l.fetchHTML(path+"/rollback", "ben"), "<form") {
			t.Errorf("%s, but there is a button or a form", name)
		}
	}
}

func TestPlanThatOnlyAlertsHasAButtonExactlyIfItTakesTheCommand(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*rules.Plan){
		"its authority notifies": func(p *rules.Plan) { p.Authorities = []rules.AuthorityClause{{Power: rules.PowerNotify}} },
		"it has no authority":    func(p *rules.Plan) { p.Authorities = nil },
		"its rule is in shadow":  func(p *rules.Plan) { p.Rules[0].EnforcementMode = rules.ModeShadow },
		"it has voters, in shadow": func(p *rules.Plan) {
			askOnCall(p)
			p.Rules[0].EnforcementMode = rules.ModeShadow
		},
		"it has voters, and its rule only notifies": func(p *rules.Plan) {
			askOnCall(p)
			p.Authorities = append([]rules.AuthorityClause{{Power: rules.PowerNotify, RuleNames: []string{"errors"}}}, p.Authorities...)
		},
		"it notifies before it asks": func(p *rules.Plan) {
			askOnCall(p)
			p.Authorities = append([]rules.AuthorityClause{{Power: rules.PowerNotify}}, p.Authorities...)
		},
	} {
		l := newFixture().addService("shop", change)
		l.breach()
		refusal := l.CheckRollbackRequest(watcher.LaneInput{Now: l.now, RollbackRequest: &watcher.PersonRequest{RequestedBy: "ben"}})
		hasButton := strings.Contains(l.fetchHTML(l.watchPath(), "ben"), l.watchPath()[1:]+"/rollback")
		if hasButton != (refusal == nil) {
			t.Errorf("%s: button: %t, refusal: %v", name, hasButton, refusal)
		}
	}
}

func TestOrderDuringABreachNamesLongVersionsInFull(t *testing.T) {
	t.Parallel()
	const good, bad = "0123456789abcdef0123456789abcdef01234567", "fedcba9876543210fedcba9876543210fedcba98"
	l := newFixture().addService("shop")
	for _, next := range []string{good, bad} {
		l.wait(time.Hour)
		l.measure(rules.VerdictHealthy, 0.003)
		l.deploy(next)
	}
	l.breachAndOnlyNotify()
	page := l.fetchHTML(l.watchPath()+"/rollback", "ben")
	if !strings.Contains(page, `name="from" value="`+bad+`"`) || !strings.Contains(page, `name="to" value="`+good+`"`) {
		t.Error(page)
	}
}

func (l *testLane) fetchHTMLByPersonalLink(t *testing.T, path string) string {
	t.Helper()
	response, viewer := httptest.NewRecorder(), Viewer{Person: "ben", OnlyQuestion: 1}
	if err := l.ServeWatchPage(response, httptest.NewRequest("GET", "/answer/token", nil), viewer, strings.TrimPrefix(path, WatchPathPrefix)); err != nil {
		t.Fatal(err)
	}
	return response.Body.String()
}

func TestPersonalLinkOffersNoRollbackDuringABreach(t *testing.T) {
	t.Parallel()
	l := newFixture().addService("shop")
	l.breachAndOnlyNotify()
	if strings.Contains(l.fetchHTMLByPersonalLink(t, l.watchPath()), l.watchPath()[1:]+"/rollback") {
		t.Error("there is a button")
	}
}
