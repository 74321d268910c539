package dashboard

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestButtonLeadsToAPageThatNamesBothVersionsWhileTheyAreTrue(t *testing.T) {
	t.Parallel()
	l := newFixture().addService("shop")
	l.ListLanes = func(ctx context.Context) ([]watcher.LaneView, error) {
		lanes, err := l.listLanes(ctx)
		lanes[0].LiveVersion = l.Ledger.History().Expected().Version
		return lanes, err
	}
	l.Sources.OfferRollback = func(context.Context, rules.LaneID) *watcher.RollbackOffer {
		past, err := l.FindWatchToReopen()
		if l.OpenWatch != nil || err != nil {
			return nil
		}
		offer := l.OfferRollback(past, watcher.LaneInput{Now: l.now, PlanToReopen: l.plan})
		offer.Doubt = hostileText
		return &offer
	}
	pass := func() {
		l.wait(time.Hour)
		l.measure(rules.VerdictHealthy, 0.003)
	}
	path := l.watchPath()
	pass()
	l.expectTextsInOrder(t, path, "passed", "Roll back 2.4.0 to 2.3.9…")
	l.expectTextsInOrder(t, "/services/shop", "Roll back 2.4.0 to 2.3.9…")
	l.expectTextsInOrder(t, path+"/rollback", "Roll back shop 2.4.0 to 2.3.9?", "starts at once", "Why?", "as ben")
	if page := l.fetchHTML(path+"/rollback", "ben"); !strings.Contains(page, `name="from" value="2.4.0"`) || strings.Contains(page, "<img") || strings.Contains(page, "hx-get") {
		t.Error("the form lacks its version, a text isn't escaped, or the page updates itself")
	}
	if page := l.fetchHTML(path+"/rollback", ""); strings.Contains(page, "<form") || !strings.Contains(page, "--from 2.4.0 --to 2.3.9") {
		t.Error("an unknown viewer gets a form, or no command")
	}

	l.deploy("2.5.0")
	pass()
	l.expectTextsInOrder(t, path+"/rollback", "shop 2.4.0 can’t be rolled back now", "2.5.0 is live")
	if strings.Contains(l.fetchHTML(path, "ben"), "Roll back") {
		t.Error("the old watch still has a button")
	}
}
