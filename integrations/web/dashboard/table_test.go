package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"html"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/releasetable"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// newFleetTest begins on Friday, 1 May. ledger 1.10 and cart 2 are bad.
func newFleetTest(t *testing.T) *historyTest {
	h := newHistoryTest(t)
	owners := map[string]string{"ledger": "pay", "tax": "pay", "cart": "shop & co", "mail": "core"}
	for service, owner := range owners {
		h.plans.Plans = append(h.plans.Plans, *watchertest.NewPlan(func(p *rules.Plan) { p.Service, p.Owner = service, owner }))
	}
	for _, line := range []string{
		"0 ledger production 1.9 aaaaaaa1", "0 cart production 1 bbbbbbb1", "4 ledger production 1.10 ccccccc1", "4 ledger production 1.9 back",
		"4 tax production 1.12 ddddddd", "17 cart production 2 eeeeeee1", "17 cart production 1 back", "18 ledger staging 1.11 fffffff1",
	} {
		var day int
		d := rules.Deployment{Step: rules.DeploymentFinished, Notes: "=cmd() <img src=x>", DeployedBy: "eve"}
		if _, err := fmt.Sscan(line, &day, &d.Service, &d.Environment, &d.Version, &d.Commit); err != nil {
			t.Fatal(err)
		}
		if d.Commit == "back" {
			d.Step, d.Commit = rules.DeploymentRolledBackToVersion, ""
		}
		h.seq++
		h.now = time.Date(2026, 5, 1+day, 9, int(h.seq), 0, 0, time.UTC)
		d.EventID, d.OccurredAt = fmt.Sprint("event-", h.seq), h.now
		h.announce(d, watchertest.NewPlan(func(p *rules.Plan) { p.Service, p.Owner = d.Service, owners[d.Service] }))
	}
	return h
}

var rowNamePattern = regexp.MustCompile(`<th scope="row" class="name"><a href="([^"?]*)[^"]*">([^<]*)`)

// expectRows takes the names of the rows, and of releases their numbers.
func (h *historyTest) expectRows(path, want string) {
	h.t.Helper()
	h.expectPage(path)
	var names []string
	for _, row := range rowNamePattern.FindAllStringSubmatch(h.get(path), -1) {
		number, isRelease := strings.CutPrefix(row[1], "releases/")
		if isRelease {
			row[2] = number
		}
		names = append(names, row[2])
	}
	if got := strings.Join(names, " "); got != want {
		h.t.Errorf("%s has the rows %q, want %q", path, got, want)
	}
}

func TestReleasesAreFilteredSortedAndSearched(t *testing.T) {
	h := newFleetTest(t)
	for query, want := range map[string]string{
		"": "8 7 6 5 4 3 2 1", "sort=-when": "1 2 3 4 5 6 7 8", "sort=nonsense": "8 7 6 5 4 3 2 1",
		"owner=pay&from=2026-05-05&to=2026-05-05": "5 4 3", "environment=staging": "8", "service=ledger&sort=version": "8 3 4 1",
		"outcome=Any+bad+one": "6 3", "outcome=Rolled+back&owner=shop+%26+co": "6",
		"q=ccccc": "3", "q=ddddddd0123456789": "5", "q=EVE+cart": "7 6 2", "owner=nobody": "",
	} {
		h.expectRows("/releases?"+query, want)
	}
	h.expectPage("/releases?q=aaaaaaa", "Live now:", "ledger 1.9 in production", "=cmd() &lt;img")
	h.expectPage("/releases?q=ccccccc", "None of these versions is live now")
	h.expectPage("/releases?sort=name&page=1", `aria-sort="ascending"><a href="releases?sort=-name">`, `href="releases?from=2026-04-01&amp;sort=name">This quarter`)
	if table := h.get("/releases.csv?outcome=Any+bad+one&sort=-when"); !regexp.MustCompile(`^watch,.*\n3,.*,'=cmd.*\n6,.*\n<nil>$`).MatchString(table) {
		t.Errorf("got %s", table)
	}
}

func TestLinkedCSVHasTheMarkThatExcelNeeds(t *testing.T) {
	h := newFleetTest(t)
	linkPattern := regexp.MustCompile(`href="([^"]*)">CSV<`)
	for _, path := range []string{"/releases", "/releases?owner=pay&page=2", "/report"} {
		link := html.UnescapeString(linkPattern.FindStringSubmatch(h.get(path))[1])
		if table := h.get("/" + link); !strings.HasPrefix(table, "\xef\xbb\xbfwatch,") {
			t.Errorf("%s begins with %.10q", link, table)
		}
	}
	if table := h.get("/releases.csv"); !strings.HasPrefix(table, "watch,") {
		t.Errorf("programs get %.10q", table)
	}
}

func TestServicesAreFilteredSortedAndSearched(t *testing.T) {
	h := newFleetTest(t)
	h.ForecastLanes = func(context.Context, []rules.LaneID) map[rules.LaneID]*watcher.Protection {
		t.Error("a list has asked other servers")
		return nil
	}
	h.GlanceAtLanes = func(_ context.Context, ids []rules.LaneID) map[rules.LaneID]*watcher.Protection {
		found := map[rules.LaneID]*watcher.Protection{}
		for _, id := range ids {
			found[id] = &watcher.Protection{Power: cmp.Or(map[string]rules.Power{"tax": rules.PowerNotify, "cart": rules.PowerAsk}[id.Service], rules.PowerAuto)}
		}
		return found
	}
	for query, want := range map[string]string{
		"": "cart ledger tax mail", "sort=-name": "tax mail ledger cart", "owner=pay&sort=-in:production": "tax ledger", "sort=if-bad": "tax cart ledger mail",
		"show=unprotected": "tax", "show=baking": "cart ledger tax", "show=attention": "", "q=fffffff1": "ledger", "q=ccccccc1": "", "environment=staging&owner=pay": "ledger",
	} {
		h.expectRows("/services?"+query, want)
	}
	h.expectPage("/services?owner=pay", `<td class="in">1.11</td><td class="in">1.9</td>`, "Unprotected <strong>1", "Only alerts", "1 of the last 3 releases were bad")
}

func TestPlansAreLinesUntilOneIsChosen(t *testing.T) {
	h := newFleetTest(t)
	h.expectRows("/plans", "cart ledger mail tax")
	h.expectRows("/plans?owner=pay", "ledger tax")
	for path, want := range map[string]int{"/plans": 0, "/plans?service=tax": 1, "/plans?details=all": 4} {
		if got := strings.Count(h.get(path), "It is breached above 1%."); got != want {
			t.Errorf("%s explains %d plans, want %d", path, got, want)
		}
	}
}

func TestTeamStaysChosenOnEveryLinkToAPage(t *testing.T) {
	h := newFleetTest(t)
	links := regexp.MustCompile(`<a [^>]*href="([^"]*)"`)
	for _, path := range []string{"/services", "/releases", "/plans", "/report", "/services/cart", "/releases/6"} {
		for _, link := range links.FindAllStringSubmatch(h.get(path+"?owner=shop+%26+co"), -1) {
			address, err := url.Parse(html.UnescapeString(link[1]))
			if err != nil || !slices.Equal(address.Query()["owner"], []string{"shop & co"}) {
				t.Errorf("%s links to %s", path, link[1])
			}
		}
	}
	h.expectPage("/services?owner=nobody", `href="services?owner=">Show all`)
}

func TestReportCountsByWeekAndTeam(t *testing.T) {
	h := newFleetTest(t)
	h.expectPage("/report",
		"<h1>5 releases, 2 were bad.", "2 were rolled back",
		"<title>27 Apr: 2 released, 0 bad", "<title>4 May: 2 released, 1 bad, 1 rolled back", "<title>11 May: 0 released", "<title>18 May: 1 released, 1 bad",
		">pay</a></th><td>3</td><td>1</td><td>1</td>", "Not known: Lead time for changes, ",
	)
	h.expectRows("/report", "6 3")
	h.expectPage("/report?owner=pay", "<h1>3 releases, 1 was bad.", "releases.csv?bom=1&amp;environment=production&amp;from=2026-05-01&amp;owner=pay")
	h.expectPage("/report?since=3d", "Releases each day")
	if strings.Contains(h.get("/report"), `class="unknown"`) {
		t.Error("a figure that isn't known has a tile")
	}
}

func TestLongRestoreDoesNotFlattenTheOthers(t *testing.T) {
	restoredAfter := func(d time.Duration) periodTally {
		return periodTally{Tally: releasetable.Tally{Restore: d, RestoredCount: 1}}
	}
	bars := drawReportCharts([]periodTally{restoredAfter(5 * time.Minute), restoredAfter(30 * time.Minute), restoredAfter(2000 * time.Hour)})[1].Bars
	if short, longer := bars[0].Parts[0].Height, bars[1].Parts[0].Height; longer < short+10 || bars[2].Parts[0].Y != 0 {
		t.Errorf("got %+v", bars)
	}
}

func TestServicesBeginWithWhatIsBroken(t *testing.T) {
	f := newFixture()
	f.addService("accounts").measure(rules.VerdictHealthy, 0.003)
	f.addService("mail").measure(rules.VerdictBlind, 0)
	f.addService("promotions", func(p *rules.Plan) { p.Authorities = []rules.AuthorityClause{{Power: rules.PowerNotify}} }).breach()
	failed := f.addService("search")
	failed.breach()
	failed.endRollback(actions.ResultFailed)
	f.addService("tax", askOnCall).breach()
	f.now = f.now.Add(6 * time.Minute)
	f.expectTextsInOrder(t, "/services", "Needs attention 4", "tax", "Needs an answer", "promotions", "4.1% of requests fail, for 6 min",
		"search", "Rollback failed", "mail", "Can’t read the metrics", "accounts", "Healthy so far")
	if got := strings.Count(f.fetchHTML("/services", "ben"), `class="is-broken"`); got != 3 {
		t.Errorf("%d rows are red", got)
	}
}

func TestBreachStaysOnTopWhilePrometheusIsDown(t *testing.T) {
	f := newFixture()
	f.addService("accounts").measure(rules.VerdictBlind, 0)
	broken := f.addService("promotions", func(p *rules.Plan) { p.Authorities = []rules.AuthorityClause{{Power: rules.PowerNotify}} })
	broken.breach()
	broken.measure(rules.VerdictBlind, 0)
	f.expectTextsInOrder(t, "/services", "promotions", "4.1% of requests fail, when last measured", "accounts")
	f.expectTextsInOrder(t, "/", "promotions", "When last measured: 4.1% of requests fail.", "accounts")
	f.expectTextsInOrder(t, "/releases?sort=failed", "promotions", "ongoing", "accounts")
}
