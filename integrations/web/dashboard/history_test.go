package dashboard

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// historyTest is the dashboard of a standby.
type historyTest struct {
	*Dashboard
	t     *testing.T
	now   time.Time
	plans PlanSet
	lanes map[rules.LaneID]watcher.Lane
	seq   uint64
}

func newHistoryTest(t *testing.T) *historyTest {
	h := &historyTest{t: t, now: time.Date(2026, 5, 1, 9, 0, 0, 0, time.UTC), lanes: map[rules.LaneID]watcher.Lane{}}
	h.plans.Explain = func(rules.Plan) PlanExplanation {
		return PlanExplanation{Rules: []string{"It is breached above 1%.\n"}}
	}
	h.Dashboard = New(Sources{
		History: NewHistory(h.now), ListPlans: func() PlanSet { return h.plans }, Now: func() time.Time { return h.now },
		ListLanes: func(context.Context) ([]watcher.LaneView, error) { return nil, errors.New("not active") },
	})
	h.History.MarkCaughtUp()
	return h
}

func (h *historyTest) deploy(service, environment, version string, step rules.DeploymentStep) {
	const hostile = "<img src=x>"
	h.seq, h.now = h.seq+1, h.now.Add(time.Minute)
	d := rules.Deployment{
		EventID: fmt.Sprint("event-", h.seq), Service: service, Environment: environment, Version: version, Step: step,
		Notes: hostile, KnownIssues: []string{hostile}, Commit: hostile, Goal: hostile, InstructionsByAudience: map[string]string{rules.AudienceUsers: hostile},
		Evidence: []rules.TestResult{{Kind: rules.TestSecurity, Summary: hostile, Link: "javascript:alert(1)"}, {Kind: rules.TestFunctional, Link: "https://ci.example/1"}},
	}
	h.announce(d, watchertest.NewPlan())
}

func (h *historyTest) announce(d rules.Deployment, plan *rules.Plan) {
	lane := h.lanes[d.LaneID()]
	lane.ID = d.LaneID()
	e, _ := lane.NextEntry(watcher.LaneInput{Now: h.now, DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: plan}})
	e.Seq = h.seq
	h.lanes[lane.ID] = lane.WithEntryApplied(e)
	h.History.AddEntry(e)
}

func (h *historyTest) get(path string) string {
	mux, response := http.NewServeMux(), httptest.NewRecorder()
	for _, pattern := range PagePatterns() {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, h.ServePage(w, r, Viewer{})) })
	}
	mux.ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))
	return response.Body.String()
}

// expectPage also finds the texts in an error.
func (h *historyTest) expectPage(path string, texts ...string) {
	h.t.Helper()
	body := h.get(path)
	for _, text := range texts {
		if !strings.Contains(body, text) {
			h.t.Errorf("%s lacks %q:\n%s", path, text, body)
		}
	}
	if len(body) > 300_000 || strings.Contains(body, "<img src=x") || strings.Contains(body, "javascript:") {
		h.t.Errorf("%s is too large (%d bytes), or has HTML from an event", path, len(body))
	}
}

func TestPagesShowNoFiguresWhileTheJournalIsBeingRead(t *testing.T) {
	h := newHistoryTest(t)
	h.History, h.plans.Plans = NewHistory(h.now), []rules.Plan{*watchertest.NewPlan()}
	h.deploy("checkout", "production", "1", rules.DeploymentFinished)
	for _, path := range []string{"/services", "/services/checkout", "/plans", "/report", "/releases", "/releases/1"} {
		h.expectPage(path, "still reading the journal")
	}
	h.History.SetProgress(0.42)
	h.expectPage("/releases", "42% are read")
	h.expectPage("/releases.csv", "try again")
	h.History.MarkCaughtUp()
	h.expectPage("/plans", "It is breached above 1%.", "0 of 1")
}

func TestPagesWithoutHistorySayWhatToDo(t *testing.T) {
	h := newHistoryTest(t)
	for path, text := range map[string]string{
		"/services?page=9": "bakewatch announce", "/report": "bakewatch announce", "/plans": "No plan is in force",
		"/services/x": "not found", "/releases/7": "not found", "/report?since=soon": "such as 30d",
		"/releases": "bakewatch announce", "/releases?from=Tuesday": "not a day such as",
	} {
		h.expectPage(path, text)
	}
}

func TestServicePageShowsFiftyDeploymentsAndWhyAVersionIsQuarantined(t *testing.T) {
	h := newHistoryTest(t)
	h.deploy("team/shop", "dev", "next", rules.DeploymentFinished)
	for i := range 60 {
		h.deploy("team/shop", "production", fmt.Sprint("1.", i), rules.DeploymentFinished)
	}
	h.deploy("team/shop", "production", "1.58", rules.DeploymentRolledBackToVersion)
	h.expectPage("/services/team%2Fshop", "of the last 49", "1 in progress", "1.58</strong> live", "Quarantined", "people chose 1.58", `href="services/team%2Fshop?environment=dev"`)
	h.expectPage("/services/team%2Fshop?environment=dev", "next</strong> live")
	h.expectPage("/releases/61", "1.59 was rolled back", "went back to 1.58", "&lt;img", "For users", `href="https://ci.example/1"`)
}

func TestThousandsOfServicesAndPlansAreSearchedAndPaged(t *testing.T) {
	h := newHistoryTest(t)
	for i := range 2000 {
		name := fmt.Sprintf("s%04d", i)
		h.plans.Plans = append(h.plans.Plans, *watchertest.NewPlan(func(p *rules.Plan) { p.Service, p.File = name, name+".toml" }))
		h.plans.Mistakes = append(h.plans.Mistakes, Mistake{Place: name + ".toml:3:1", Message: strings.Repeat("wrong ", 40)})
		h.deploy(name, "production", "1", rules.DeploymentFinished)
	}
	h.plans.StaleFiles = []string{"s1999.toml"}
	h.expectPage("/services?q=S1&page=2", "101 to 200 of 1,000", "s1150", `href="services?page=3&amp;q=S1"`)
	h.expectPage("/releases?sort=name&page=20", "1,901 to 2,000 of 2,000", "s1999")
	h.expectPage("/plans", "2,000 mistakes", "s1999", "The file is invalid")
	h.expectPage("/plans?service=s1234", "1 mistake ", "s1234.toml:3:1")
	h.plans.Unprotected = []Mistake{{Place: "Deployment shop/web", Message: "<b>"}, {Place: "Deployment eu/web"}}
	h.expectPage("/plans?q=shop", "not protected: 1", "shop/web", "&lt;b&gt;")
	h.expectPage("/report?all", "2,000 deployments", "1 to 100 of 2,000")
}

func TestReportFilesNeedNoServer(t *testing.T) {
	h := newHistoryTest(t)
	h.deploy("shop", "production", "2", rules.DeploymentFinished)
	h.deploy("shop", "production", "1", rules.DeploymentRolledBackToVersion)
	var files strings.Builder
	var history *report.History
	h.History.Read(func(releases *report.History) { history = releases })
	if err := errors.Join(WriteReportFile(&files, history.BuildReport(report.Scope{To: h.now})), WriteReleaseFile(&files, history.FindRelease("1"), time.UTC)); err != nil {
		t.Fatal(err)
	}
	if found := regexp.MustCompile(`href="[^#h].*|url\([^d#].*|<(script|link|form|img).*`).FindString(files.String()); found != "" {
		t.Errorf("found %s", found)
	}
}

func TestServicePageShowsWhereEachVersionStands(t *testing.T) {
	h := newHistoryTest(t)
	h.ListEnvironments = func(rules.LaneID) (lanes []*watcher.Lane) {
		for _, l := range h.lanes {
			lanes = append(lanes, &l)
		}
		return lanes
	}
	h.deploy("checkout", "ohio", "2", rules.DeploymentFinished)
	h.deploy("checkout", "tokyo", "2", rules.DeploymentFinished)
	h.deploy("checkout", "tokyo", "1", rules.DeploymentRolledBackToVersion)
	const in = "</p></dt>\n          <dd><span>"
	h.expectPage("/services/checkout", "Rolled back"+in+"tokyo</span>", "Being watched"+in+"ohio <small>live", "Not watched"+in+"ohio</span>")
}

func TestServicesPageHidesRetiredServicesUntilTheyAreDeployedAgain(t *testing.T) {
	h := newHistoryTest(t)
	h.deploy("cart", "production", "1", rules.DeploymentStarted)
	h.expectPage("/services", ">cart</a>")
	apply := func(in watcher.LaneInput) {
		h.seq, in.Now = h.seq+1, h.now
		lane := h.lanes[rules.LaneID{Service: "cart", Environment: "production"}]
		e, _ := lane.NextEntry(in)
		e.Seq = h.seq
		h.lanes[lane.ID] = lane.WithEntryApplied(e)
		h.History.AddEntry(e)
	}
	apply(watcher.LaneInput{CancelRequest: &watcher.PersonRequest{RequestedBy: "ana"}})
	h.expectPage("/services", "Retired services are hidden (1)")
	h.expectPage("/services?q=cart", ">cart</a>")
	h.expectPage("/services/cart", "cart")
	apply(watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: rules.Deployment{EventID: "2", Service: "cart", Version: "2", Step: rules.DeploymentFinished}}})
	h.expectPage("/services", ">cart</a>")
}
