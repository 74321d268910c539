package dashboard

import (
	"context"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// fixture is a dashboard over the real state machine. It plays the loop, Prometheus and the journal.
type fixture struct {
	*Dashboard
	now     time.Time
	plans   []rules.Plan
	lanes   []*testLane
	journal []watcher.Entry
}

type testLane struct {
	watcher.Lane
	*fixture
	plan        *rules.Plan
	curve       rules.CurveRecorder
	evaluations []rules.Evaluation
}

var askOnCall = watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)

func newFixture() *fixture {
	f := &fixture{now: time.Date(2026, 5, 1, 2, 0, 0, 0, time.UTC)}
	f.Dashboard = New(Sources{
		ListLanes: f.listLanes, ReadWatch: f.readWatch, History: NewHistory(f.now),
		ListPlans: func() PlanSet { return PlanSet{Plans: f.plans} },
		QueryURL: func(_, query string, _ time.Time) string {
			return "https://prometheus.example/?q=" + url.QueryEscape(query)
		},
		Now: func() time.Time { return f.now },
	})
	f.History.MarkCaughtUp()
	return f
}

func (f *fixture) listLanes(context.Context) (views []watcher.LaneView, _ error) {
	for _, l := range f.lanes {
		view := watcher.LaneView{Lane: l.ID, PastWatches: l.Ledger.PastWatches, LastEntrySeq: l.LastEntrySeq, Candidates: l.Candidates, PendingApprovals: l.ListPendingApprovals()}
		if l.OpenWatch != nil {
			view.OpenWatch = new(l.OpenWatch.ToView(l.ID))
			view.OpenWatch.Evaluations = l.evaluations
		}
		views = append(views, view)
	}
	return views, nil
}

func (f *fixture) readWatch(_ context.Context, watch uint64) (entries []watcher.Entry, _ error) {
	if watch > uint64(len(f.journal)) || f.journal[watch-1].Kind != watcher.EntryWatchOpened {
		return nil, watcher.ErrNotFound
	}
	for _, e := range f.journal[watch-1:] {
		if e.Lane != f.journal[watch-1].Lane {
			continue
		}
		if entries = append(entries, e); e.Kind == watcher.EntryWatchOpened && e.Seq != watch {
			break
		}
	}
	return entries, nil
}

// addService lets 2.3.9 pass an hour ago. Now eve deploys 2.4.0.
func (f *fixture) addService(name string, changes ...func(*rules.Plan)) *testLane {
	l := &testLane{Lane: watcher.Lane{ID: rules.LaneID{Service: name, Environment: "production"}}, fixture: f, plan: watchertest.NewPlan(changes...)}
	l.plan.Service, l.plan.Owner, l.plan.File = name, "team-"+name[:1], name+".toml"
	f.lanes, f.plans = append(f.lanes, l), append(f.plans, *l.plan)
	f.now = f.now.Add(-time.Hour)
	l.deploy("2.3.9")
	f.now = f.now.Add(time.Hour)
	l.measure(rules.VerdictHealthy, 0.003)
	l.deploy("2.4.0")
	return l
}

// hostileText is in every free text of the fixture.
const hostileText = `"><img src=x>`

func (l *testLane) deploy(version string) {
	l.curve, l.evaluations = rules.CurveRecorder{}, nil
	l.apply(watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Plan: l.plan, Deployment: rules.Deployment{
		EventID: fmt.Sprint(len(l.journal)), Service: l.ID.Service, Environment: l.ID.Environment, Version: version, Step: rules.DeploymentFinished,
		OccurredAt: l.now, DeployedBy: "eve", Notes: hostileText, Links: map[string]string{hostileText: "https://ci.example/" + hostileText, "x": "javascript:alert(1)"},
	}}})
}

func (l *testLane) measure(verdict rules.Verdict, share float64, changes ...func(*rules.Evaluation)) {
	e := rules.Evaluation{
		Verdict: verdict, MaxPower: rules.PowerAuto, EvaluatedInstant: l.now, MeasuredValue: &share, Limit: new(0.01), Unit: "ratio", TotalEvents: 1000, PromQL: rules.NewQueryText(hostileText),
		Reason:      fmt.Sprintf("%.1f%% of requests fail (%.0f of 1,000). %s.", 100*share, 1000*share, hostileText),
		Comparisons: []rules.ComparisonResult{{ControlKind: rules.ControlPreviousVersion, ControlLevelOrLimit: 0.003, ControlTotalEvents: 3000}},
	}
	for _, change := range changes {
		change(&e)
	}
	l.curve.Record(e)
	e.Curve, l.evaluations = l.curve.Curve(), nil
	for _, rule := range l.plan.Rules {
		e.RuleName = rule.Name
		l.evaluations = append(l.evaluations, e)
	}
	if w := l.OpenWatch; w != nil {
		l.apply(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: w.Seq, VerifiesRollback: w.RollbackResult != nil, Evaluations: l.evaluations}})
	}
}

// breach also delivers the question, if there is one.
func (l *testLane) breach(changes ...func(*rules.Evaluation)) {
	l.measure(rules.VerdictBreached, 0.041, changes...)
	if q := l.question(); q != nil {
		l.apply(watcher.LaneInput{NotificationDelivery: &watcher.NotificationDelivery{
			Channel: "pager", Audience: actions.AudiencePage, NotifiedEntrySeq: q.CurrentLevelNotificationSeq, Receipt: "1",
		}})
	}
}

func (l *testLane) question() *authority.Question {
	if l.OpenWatch == nil {
		return nil
	}
	return l.OpenWatch.Question
}

func (l *testLane) newVote(person string, choice authority.VoteChoice) watcher.LaneInput {
	vote := authority.Vote{Person: person, Choice: choice, Reason: hostileText, At: l.now, Proof: authority.IdentityProof{Method: authority.AuthOIDC}}
	if q := l.question(); q != nil {
		vote.QuestionSeq = q.QuestionSeq
	}
	return watcher.LaneInput{Now: l.now, Vote: &vote}
}

func (l *testLane) endRollback(status actions.RollbackResultStatus) {
	if w := l.OpenWatch; w != nil && w.RollbackIntent != nil {
		l.apply(watcher.LaneInput{RollbackResult: &actions.RollbackResult{IdempotencyKey: w.RollbackIntent.IdempotencyKey, Status: status, FailureOrDoubtReason: hostileText}})
	}
}

func (l *testLane) wait(d time.Duration) {
	l.now = l.now.Add(d)
	l.apply(watcher.LaneInput{})
}

func (l *testLane) apply(in watcher.LaneInput) {
	in.Now = l.now
	for e, ok := l.NextEntry(in); ok; e, ok = l.NextEntry(in) {
		e.Seq = uint64(len(l.journal) + 1)
		l.journal, l.Lane = append(l.journal, e), l.WithEntryApplied(e)
		l.History.AddEntry(e)
	}
}

func (l *testLane) watchPath() string { return fmt.Sprint(WatchPathPrefix, l.OpenWatch.Seq) }

func (f *fixture) newHandler(person string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc(AssetsPattern, ServeAsset)
	for _, pattern := range PagePatterns() {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := f.ServePage(w, r, Viewer{Person: person}); err != nil {
				fmt.Fprint(w, "error: ", err)
			}
		})
	}
	return mux
}

func (f *fixture) fetchHTML(path, person string) string {
	response := httptest.NewRecorder()
	f.newHandler(person).ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))
	return response.Body.String()
}

var tagsAndSpacePattern = regexp.MustCompile(`(<[^>]*>|\s)+`)

// expectTextsInOrder looks at the page as ben reads it.
func (f *fixture) expectTextsInOrder(t *testing.T, path string, texts ...string) {
	t.Helper()
	rest := html.UnescapeString(tagsAndSpacePattern.ReplaceAllString(f.fetchHTML(path, "ben"), " "))
	for _, text := range texts {
		_, after, found := strings.Cut(rest, text)
		if !found {
			t.Errorf("%s: want %q in: %.1500s", path, text, rest)
			return
		}
		rest = after
	}
}
