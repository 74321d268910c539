package dashboard

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/record"
	"github.com/bakewatch/bakewatch/watcher/report"
)

func (l *testLane) pass() {
	l.now = l.now.Add(time.Hour)
	l.measure(rules.VerdictHealthy, 0.003)
}

func TestAgeIsThatOfThePass(t *testing.T) {
	f := newFixture()
	f.addService("mail").pass()
	f.now = f.now.Add(8 * time.Minute)
	f.expectTextsInOrder(t, "/services", "mail", "Passed 8 min ago")
}

func TestAgeIsThatOfTheRollback(t *testing.T) {
	f := newFixture()
	l := f.addService("mail")
	l.wait(5 * time.Minute)
	l.breach()
	l.endRollback(actions.ResultDone)
	for range 10 {
		f.now = f.now.Add(2 * time.Minute)
		l.measure(rules.VerdictHealthy, 0.003)
	}
	f.expectTextsInOrder(t, "/services", "mail", "Rolled back 20 min ago")

	// The history doesn't have the time of a report.
	f.History.Edit(func(h *report.History, _ *record.RuleRecordBuilder) {
		h.ListLanes("mail")[0].NewestRelease().IsFalseAlarm = true
	})
	f.expectTextsInOrder(t, "/services", "mail", "False alarm, deployed 25 min ago")
}

func TestServicePageLeadsWithItsOpenWatch(t *testing.T) {
	f := newFixture()
	l := f.addService("mail")
	f.AssessProtection = func(rules.LaneID) *watcher.Protection {
		return &watcher.Protection{Power: rules.PowerAuto, Outcome: "would be rolled back", Target: "2.4.0"}
	}
	l.measure(rules.VerdictHealthy, 0.003)
	f.expectTextsInOrder(t, "/services/mail", "2.4.0 in production: Healthy so far", "left. Rollback target: 2.3.9.", "Its releases", "A bad release after 2.4.0 would be rolled back")
	page := f.fetchHTML("/services/mail", "ben")
	beforeTitle, _, _ := strings.Cut(page, "<h1>")
	if !strings.Contains(beforeTitle, `href="`+l.watchPath()[1:]+`"`) || strings.Contains(page, "back to 2.4.0") {
		t.Errorf("want a link to the watch first, and no rollback to the version that bakes: %s", page)
	}

	l.pass()
	f.expectTextsInOrder(t, "/services/mail", "A bad release would be rolled back", "The rollback target would be 2.4.0.")
	if strings.Contains(f.fetchHTML("/services/mail", "ben"), `class="waiting`) {
		t.Error("it leads with a watch that has ended")
	}
}

func TestServicePageShowsAnApprovalRequestOnce(t *testing.T) {
	f := newFixture()
	f.addService("mail", askOnCall).breach()
	if got := strings.Count(f.fetchHTML("/services/mail", "ben"), `class="waiting`); got != 1 {
		t.Errorf("got %d lines about the watch", got)
	}
}

func TestStandbyLeadsToTheOpenWatch(t *testing.T) {
	h := newHistoryTest(t)
	h.deploy("checkout", "production", "1", rules.DeploymentFinished)
	h.expectPage("/services/checkout", `class="waiting plain rolling" href="watches/1"`, "In progress")
}
