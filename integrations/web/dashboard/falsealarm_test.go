package dashboard

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// expectFalseAlarmOffer looks at the pages of the watch and of its release.
func (l *testLane) expectFalseAlarmOffer(t *testing.T, watch uint64, when string, want bool) {
	t.Helper()
	for _, path := range []string{fmt.Sprint("/watches/", watch), fmt.Sprint("/releases/", watch)} {
		page := l.fetchHTML(path, "ben")
		if !strings.Contains(page, "<main") || strings.Contains(page, fmt.Sprintf(`href="watches/%d/wrong"`, watch)) != want {
			t.Errorf("%s: %s should offer a report: %t", when, path, want)
		}
	}
}

func TestFalseAlarmIsOfferedFromTheEndOfTheWatchUntilItIsReported(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*testLane){
		"rolled back": func(l *testLane) {
			l.breach()
			l.endRollback(actions.ResultDone)
			l.wait(11 * time.Minute)
			l.measure(rules.VerdictHealthy, 0.003)
		},
		"left live": func(l *testLane) {
			l.wait(time.Hour)
			l.breachAndOnlyNotify()
			l.wait(24 * time.Hour)
		},
		"replaced during its breach": func(l *testLane) {
			l.breachAndOnlyNotify()
			l.deploy("2.4.1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newFixture().addService("shop")
			watch, path := l.OpenWatch.Seq, l.watchPath()
			l.expectFalseAlarmOffer(t, watch, "open", false)
			l.expectTextsInOrder(t, path+"/wrong", "shop 2.4.0 can’t be reported now", "still open")

			end(l)
			l.expectFalseAlarmOffer(t, watch, "ended", true)
			l.expectTextsInOrder(t, path+"/wrong", "Report shop 2.4.0 as a false alarm?", "Why", "as ben")
			unknown := l.fetchHTML(path+"/wrong", "")
			if strings.Contains(unknown, "<form") || !strings.Contains(unknown, fmt.Sprint("bakewatch false-alarm ", watch)) {
				t.Error("an unknown viewer gets a form, or no command")
			}
			if strings.Contains(l.fetchHTMLByPersonalLink(t, path), "/wrong") {
				t.Error("a personal link offers a report")
			}

			l.apply(watcher.LaneInput{FalseAlarmReport: &watcher.PersonRequest{RequestedBy: "ben", Reason: hostileText, FalseAlarmWatchSeq: watch}})
			l.expectFalseAlarmOffer(t, watch, "reported", false)
			l.expectTextsInOrder(t, path, "It was reported as a false alarm.")
			l.expectTextsInOrder(t, path+"/wrong", "already reported")
			l.expectTextsInOrder(t, fmt.Sprint("/releases/", watch), "false alarm", "<img src=x>") // a tag would have been removed
		})
	}
}

func TestWatchWithoutAnAlarmOffersNoReport(t *testing.T) {
	t.Parallel()
	l := newFixture().addService("shop")
	watch := l.OpenWatch.Seq
	l.wait(time.Hour)
	l.measure(rules.VerdictHealthy, 0.003)
	l.expectTextsInOrder(t, fmt.Sprint(WatchPathPrefix, watch), "Passed")
	l.expectFalseAlarmOffer(t, watch, "passed", false)
}
