package dashboard

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestServicesSayWhatHappensToABadRelease(t *testing.T) {
	f := newFixture()
	f.plans = []rules.Plan{{Service: "mail"}}
	f.AssessProtection = func(id rules.LaneID) *watcher.Protection {
		return &watcher.Protection{Outcome: "would only be reported", DependsOn: "a target", NextStep: "Add to " + id.Service, Line: "reversible = true"}
	}
	f.expectTextsInOrder(t, "/services", "mail", "May stay live")
	f.expectTextsInOrder(t, "/services/mail", "A bad release would only be reported", "That depends on a target.", "Add to mail", "reversible = true")
}

func TestWatchThatEndedBeforeMidnightSaysYesterday(t *testing.T) {
	f := newFixture()
	f.addService("mail")
	if (endedWatch{PastWatch: &watcher.PastWatch{ClosedAt: f.now.Add(-time.Minute)}, now: f.now}).WasYesterday() {
		t.Error("a minute ago is yesterday")
	}
	f.now = f.now.Add(22*time.Hour + time.Minute)
	f.expectTextsInOrder(t, "/", "Ended in the last 24 hours", "yesterday", "mail")
}
