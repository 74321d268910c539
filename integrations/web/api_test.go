package web_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// fakeDesk records its calls, and returns returnedView and returnedError.
type fakeDesk struct {
	mu            sync.Mutex
	returnedView  watcher.WatchView
	returnedError error
	recordedCalls []string
}

func (d *fakeDesk) recordCallAndReturnWatch(format string, args ...any) (watcher.WatchView, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.recordedCalls = append(d.recordedCalls, fmt.Sprintf(format, args...))
	return d.returnedView, d.returnedError
}

func (d *fakeDesk) copyRecordedCalls() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.recordedCalls)
}

func (d *fakeDesk) ListLanes(context.Context) ([]watcher.LaneView, error) {
	return []watcher.LaneView{{Lane: d.returnedView.Lane, LiveVersion: "2.4.0", OpenWatch: &d.returnedView}}, d.returnedError
}

func (d *fakeDesk) ShowWatch(_ context.Context, ref watcher.WatchRef) (watcher.WatchView, error) {
	if ref.NumberEventIDOrService == "nothing" {
		return watcher.WatchView{}, fmt.Errorf("no watch %q: %w", ref.NumberEventIDOrService, watcher.ErrNotFound)
	}
	return d.returnedView, d.returnedError
}

func (d *fakeDesk) RecordVote(_ context.Context, ref watcher.WatchRef, v authority.Vote) (watcher.WatchView, error) {
	v.Person = v.Proof.Subject
	if d.returnedView.Question != nil {
		d.returnedView.Question.Votes = append(d.returnedView.Question.Votes, v)
	}
	return d.recordCallAndReturnWatch("answer %s %d %s %q by %s", ref.NumberEventIDOrService, v.QuestionSeq, v.Choice, v.Reason, v.Proof)
}

func (d *fakeDesk) CancelWatch(_ context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	return d.recordCallAndReturnWatch("cancel %s in %q: %s by %s", ref.NumberEventIDOrService, ref.Environment, reason, by)
}

func (d *fakeDesk) OpenRollbackQuestion(_ context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	if ref.WholeRelease {
		reason += " release"
	}
	return d.recordCallAndReturnWatch("rollback %s: %s by %s", ref.NumberEventIDOrService, reason, by)
}

func (d *fakeDesk) ReportFalseAlarm(_ context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	return d.recordCallAndReturnWatch("wrong %s: %s by %s", ref.NumberEventIDOrService, reason, by)
}

func (d *fakeDesk) DisarmRollbacks(_ context.Context, o watcher.RollbackArmingOrder) error {
	_, err := d.recordCallAndReturnWatch("disarm %q: %s by %s, force %t", o.Service, o.DisarmedReason, o.RequesterProof, o.AllowsUnknownService)
	return err
}

func (d *fakeDesk) ArmRollbacks(_ context.Context, o watcher.RollbackArmingOrder) error {
	_, err := d.recordCallAndReturnWatch("arm %q by %s, force %t", o.Service, o.RequesterProof, o.AllowsUnknownService)
	return err
}

func newDeskWithQuestion() *fakeDesk {
	at := time.Date(2026, 11, 23, 10, 0, 0, 0, time.UTC)
	return &fakeDesk{returnedView: watcher.WatchView{
		EventID: "checkout-4711", WatchSeq: 20, Lane: rules.LaneID{Service: "checkout", Environment: "production"},
		Version: "2.4.0", RollbackTarget: "2.3.9", Phase: watcher.PhaseAwaitingVotes, OpenedAt: at, Reason: "5xx <is> breached",
		Evaluations: []rules.Evaluation{{RuleName: "5xx", Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Reason: "4% of requests fail."}},
		Question: &watcher.QuestionView{
			QuestionSeq: 23, AskedAt: at, CurrentLevelDeadline: at.Add(time.Hour), RequiredVotesByGroup: map[string]int{"oncall": 1}, VoteTimeoutAction: rules.KeepOnVoteTimeout,
		},
	}}
}

// writeBasicAuthWebConfigFile returns a web config file with the user ana, whose password is "secret".
func writeBasicAuthWebConfigFile(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "web.yml")
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte("basic_auth_users:\n  ana: "+string(hash)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// startAPIServerAndReturnURL serves the desk until the test ends and returns the server's URL.
func startAPIServerAndReturnURL(t *testing.T, d *fakeDesk, change func(*web.APIAndPagesConfig)) string {
	t.Helper()
	cfg := web.APIAndPagesConfig{
		Dashboard:                newDashboardOfFakeDesk(d),
		PreparationReceiver:      fakePreparationReceiver{d},
		JournalReader:            fakeJournalReader{},
		ListProtection:           listFakeProtection,
		LocalDeskIfActiveReplica: func(context.Context) (watcher.Desk, error) { return d, nil },
		IdentifyPersonByProof:    func(p authority.IdentityProof) (string, error) { return p.Subject, nil },
	}
	change(&cfg)
	return startServerAndReturnURL(t, func(c *web.ServerConfig) { c.APIAndPagesConfig = cfg })
}

type testHTTPRequest struct {
	method, path, body string
	headers            map[string]string
	passwordOfAna      string
}

func (c testHTTPRequest) send(t *testing.T, base string) (*http.Response, string) {
	t.Helper()
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return c.sendWithClient(t, &http.Client{Timeout: time.Minute, CheckRedirect: stay}, base)
}

func (c testHTTPRequest) sendWithClient(t *testing.T, client *http.Client, base string) (*http.Response, string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), c.method, base+c.path, strings.NewReader(c.body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	for name, value := range c.headers {
		request.Header.Set(name, value)
	}
	if host := c.headers["Host"]; host != "" {
		request.Host = host
	}
	if c.passwordOfAna != "" {
		request.SetBasicAuth("ana", c.passwordOfAna)
	}
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response, string(text)
}

func trustNamesFromLocalhost(c *web.APIAndPagesConfig) { c.TrustNamesFromLocalhost = true }

var claimedNameBenHeaders = map[string]string{"Bakewatch-As": "ben"}

func TestActionsCallTheDesk(t *testing.T) {
	d := newDeskWithQuestion()
	base := startAPIServerAndReturnURL(t, d, trustNamesFromLocalhost)
	for _, test := range []struct {
		call testHTTPRequest
		want string
	}{
		{testHTTPRequest{method: "POST", path: "watches/checkout/answers", body: `{"question":23,"choice":"keep","reason":"known"}`}, `answer checkout 23 keep "known" by local ben`},
		{testHTTPRequest{method: "POST", path: "watches/team%2Fcheckout/cancel?environment=lab", body: `{"reason":"done"}`}, `cancel team/checkout in "lab": done by local ben`},
		{testHTTPRequest{method: "POST", path: "watches/20/rollback", body: `{"reason":"bad"}`}, `rollback 20: bad by local ben`},
		{testHTTPRequest{method: "POST", path: "watches/20/rollback", body: `{"reason":"bad","release":true}`}, `rollback 20: bad release by local ben`},
		{testHTTPRequest{method: "POST", path: "watches/20/wrong", body: `{"reason":"noise"}`}, `wrong 20: noise by local ben`},
		{testHTTPRequest{method: "POST", path: "disarm", body: `{"service":"*","reason":"moving"}`}, `disarm "": moving by local ben, force false`},
		{testHTTPRequest{method: "POST", path: "arm", body: `{"service":"checkout","force":true}`}, `arm "checkout" by local ben, force true`},
	} {
		test.call.path, test.call.headers = web.APIPathPrefix+test.call.path, claimedNameBenHeaders
		response, text := test.call.send(t, base)
		if made := d.copyRecordedCalls(); response.StatusCode != http.StatusOK || len(made) == 0 || made[len(made)-1] != test.want {
			t.Errorf("%s: %d %s, and %q, want %q", test.call.path, response.StatusCode, text, made, test.want)
		}
	}
}

func TestIdentityOfARequest(t *testing.T) {
	noLogin := func(c *web.APIAndPagesConfig) {
		*c = web.APIAndPagesConfig{LocalDeskIfActiveReplica: c.LocalDeskIfActiveReplica, IdentifyPersonByProof: c.IdentifyPersonByProof}
	}
	users := func(c *web.APIAndPagesConfig) {
		c.WebConfigFile = writeBasicAuthWebConfigFile(t)
		c.TrustNamesFromLocalhost = true
	}
	empty := func(c *web.APIAndPagesConfig) {
		c.WebConfigFile = filepath.Join(t.TempDir(), "web.yml")
		if err := os.WriteFile(c.WebConfigFile, []byte("basic_auth_users: {}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	as := func(more map[string]string) map[string]string { more["Bakewatch-As"] = "ben"; return more }
	for name, test := range map[string]struct {
		config func(*web.APIAndPagesConfig)
		call   testHTTPRequest
		status int
		says   string
	}{
		"password":                            {users, testHTTPRequest{passwordOfAna: "secret"}, 200, "by basic ana"},
		"password and claimed name":           {users, testHTTPRequest{passwordOfAna: "secret", headers: claimedNameBenHeaders}, 200, "by basic ana"},
		"wrong password":                      {users, testHTTPRequest{passwordOfAna: "guess"}, 401, ""},
		"claimed name instead of a password":  {users, testHTTPRequest{headers: claimedNameBenHeaders}, 401, ""},
		"password without a configured login": {noLogin, testHTTPRequest{passwordOfAna: "secret"}, 403, "basic_auth_users"},
		"password without configured users":   {empty, testHTTPRequest{passwordOfAna: "secret"}, 403, "basic_auth_users"},
		"claimed name without believe_local":  {noLogin, testHTTPRequest{headers: claimedNameBenHeaders}, 403, "believe_local"},
		"claimed name with believe_local":     {trustNamesFromLocalhost, testHTTPRequest{headers: as(map[string]string{"Host": "localhost:9595"})}, 200, "by local ben"},
		"no name with believe_local":          {trustNamesFromLocalhost, testHTTPRequest{}, 403, "Bakewatch-As"},
		"claimed name through a proxy":        {trustNamesFromLocalhost, testHTTPRequest{headers: as(map[string]string{"X-Forwarded-For": "10.0.0.1"})}, 403, "through a proxy"},
		"claimed name for another host":       {trustNamesFromLocalhost, testHTTPRequest{headers: as(map[string]string{"Host": "rebound"})}, 403, "not a local address"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDeskWithQuestion()
			base := startAPIServerAndReturnURL(t, d, test.config)
			test.call.method, test.call.path, test.call.body = "POST", web.APIPathPrefix+"watches/checkout/cancel", `{"reason":"over"}`
			response, text := test.call.send(t, base)
			if said := text + strings.Join(d.copyRecordedCalls(), ""); response.StatusCode != test.status || !strings.Contains(said, test.says) {
				t.Errorf("%d %s, want %d with %q", response.StatusCode, said, test.status, test.says)
			}
			if test.status != http.StatusOK && len(d.copyRecordedCalls()) > 0 {
				t.Errorf("the desk was called: %q", d.copyRecordedCalls())
			}
		})
	}
}

func TestErrorsHaveAStatusAndAHint(t *testing.T) {
	cancels := func(body string) testHTTPRequest {
		return testHTTPRequest{method: "POST", path: web.APIPathPrefix + "watches/checkout/cancel", body: body, headers: claimedNameBenHeaders}
	}
	with := func(c testHTTPRequest, name, value string) testHTTPRequest {
		c.headers = map[string]string{"Bakewatch-As": "ben", name: value}
		return c
	}
	for name, test := range map[string]struct {
		call   testHTTPRequest
		fails  error
		status int
		says   string
	}{
		"unknown watch":            {testHTTPRequest{method: "GET", path: web.APIPathPrefix + "watches/nothing"}, nil, 404, "no watch"},
		"refused":                  {cancels(`{"reason":"x"}`), fmt.Errorf("%w: too late", watcher.ErrRefused), 422, "too late"},
		"unknown person":           {cancels(`{"reason":"x"}`), fmt.Errorf("%w: %w", watcher.ErrRefused, authority.ErrIdentityNotProven), 403, "person.NAME"},
		"journal conflict":         {cancels(`{"reason":"x"}`), fmt.Errorf("lane: %w", watcher.ErrJournalConflict), 409, "Try again"},
		"standby":                  {cancels(`{"reason":"x"}`), fmt.Errorf("%w: bakewatch-2 is", watcher.ErrNotActive), 503, "bakewatch-2"},
		"timeout":                  {cancels(`{"reason":"x"}`), context.DeadlineExceeded, 503, "Try again"},
		"internal error":           {cancels(`{"reason":"x"}`), io.ErrUnexpectedEOF, 500, "log"},
		"unknown field":            {cancels(`{"reason":"x","by":"eve"}`), nil, 400, "by"},
		"invalid JSON":             {cancels(`reason=x`), nil, 400, "invalid request"},
		"two objects":              {cancels(`{"reason":"x"}{}`), nil, 400, "unexpected data"},
		"no reason":                {cancels(`{}`), nil, 400, "reason is missing"},
		"long reason":              {cancels(`{"reason":"` + strings.Repeat("x", 1001) + `"}`), nil, 400, "the limit is 1000"},
		"large body":               {cancels(`{"reason":"` + strings.Repeat("x", 20<<10) + `"}`), nil, 413, "16 KiB"},
		"wrong Content-Type":       {with(cancels(`{"reason":"x"}`), "Content-Type", "text/plain"), nil, 415, "application/json"},
		"cross-site request":       {with(cancels(`{"reason":"x"}`), "Sec-Fetch-Site", "cross-site"), nil, 403, "another site"},
		"foreign Origin":           {with(cancels(`{"reason":"x"}`), "Origin", "https://evil.example"), nil, 403, "another site"},
		"no question":              {testHTTPRequest{method: "POST", path: web.APIPathPrefix + "watches/20/answers", body: `{"choice":"keep"}`, headers: claimedNameBenHeaders}, nil, 400, "question is missing"},
		"disarm without a service": {testHTTPRequest{method: "POST", path: web.APIPathPrefix + "disarm", body: `{}`, headers: claimedNameBenHeaders}, nil, 400, "service is missing"},
		"unknown path":             {testHTTPRequest{method: "GET", path: web.APIPathPrefix + "nonsense"}, nil, 404, "openapi.json"},
		"wrong method":             {testHTTPRequest{method: "DELETE", path: web.APIPathPrefix + "watches/20"}, nil, 404, "openapi.json"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDeskWithQuestion()
			d.returnedError = test.fails
			response, text := test.call.send(t, startAPIServerAndReturnURL(t, d, trustNamesFromLocalhost))
			var problem web.Problem
			if err := json.Unmarshal([]byte(text), &problem); err != nil || response.Header.Get("Content-Type") != "application/problem+json" {
				t.Fatalf("not a problem+json: %v %s", err, text)
			}
			if response.StatusCode != test.status || problem.Status != test.status || !strings.Contains(text, test.says) || problem.Hint == "" {
				t.Errorf("%d %s, want %d with %q", response.StatusCode, text, test.status, test.says)
			}
			if response.Header.Get("Access-Control-Allow-Origin") != "" {
				t.Error("other sites can read the response")
			}
		})
	}
}

func TestVerdictAndGate(t *testing.T) {
	for name, test := range map[string]struct {
		query   string
		change  func(*watcher.WatchView)
		verdict watcher.PromotionVerdict
		status  int
	}{
		"asking: hold":                 {"", func(*watcher.WatchView) {}, watcher.PromotionVerdictHold, 403},
		"baking: hold":                 {"", func(v *watcher.WatchView) { v.Phase = watcher.PhaseBaking }, watcher.PromotionVerdictHold, 403},
		"some version passed: hold":    {"", func(v *watcher.WatchView) { v.Phase, v.Outcome = watcher.PhaseClosed, watcher.OutcomePassed }, watcher.PromotionVerdictHold, 403},
		"another version passed: hold": {"&version=2.5.0", func(v *watcher.WatchView) { v.Phase, v.Outcome = watcher.PhaseClosed, watcher.OutcomePassed }, watcher.PromotionVerdictHold, 403},
		"this version passed: promote": {"&version=2.4.0", func(v *watcher.WatchView) { v.Phase, v.Outcome = watcher.PhaseClosed, watcher.OutcomePassed }, watcher.PromotionVerdictPromote, 200},
		"rolling back": {"", func(v *watcher.WatchView) {
			v.Phase, v.RollbackDecision = watcher.PhaseRollingBack, &watcher.RollbackDecision{}
		}, watcher.PromotionVerdictRollBack, 403},
		"rolling back, gate for rollbacks": {"&gate=roll-back", func(v *watcher.WatchView) {
			v.Phase, v.RollbackDecision = watcher.PhaseRollingBack, &watcher.RollbackDecision{}
		}, watcher.PromotionVerdictRollBack, 200},
		"failed rollback":       {"", func(v *watcher.WatchView) { v.Phase, v.Outcome = watcher.PhaseClosed, watcher.OutcomeRollbackFailed }, watcher.PromotionVerdictRollBack, 403},
		"undecided: hold":       {"", func(v *watcher.WatchView) { v.Phase, v.Outcome = watcher.PhaseClosed, watcher.OutcomeUndecided }, watcher.PromotionVerdictHold, 403},
		"kept by vote: hold":    {"&gate=roll-back", func(v *watcher.WatchView) { v.Phase, v.Outcome = watcher.PhaseClosed, watcher.OutcomeKeptByVotes }, watcher.PromotionVerdictHold, 403},
		"passed stage: promote": {"&stage=25%25", withWatchAtStage("25%", true), watcher.PromotionVerdictPromote, 200},
		"passed stage, without a stage in the request: promote": {"", withWatchAtStage("25%", true), watcher.PromotionVerdictPromote, 200},
		"baking stage: hold":         {"&stage=25%25", withWatchAtStage("25%", false), watcher.PromotionVerdictHold, 403},
		"another stage passed: hold": {"&stage=50%25", withWatchAtStage("25%", true), watcher.PromotionVerdictHold, 403},
		"no gate: always 200":        {"&gate=none", func(*watcher.WatchView) {}, watcher.PromotionVerdictHold, 200},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDeskWithQuestion()
			test.change(&d.returnedView)
			base := startAPIServerAndReturnURL(t, d, func(*web.APIAndPagesConfig) {})
			for _, method := range []string{"GET", "POST"} {
				response, text := testHTTPRequest{method: method, path: web.APIPathPrefix + "verdict?service=checkout&environment=production" + test.query}.send(t, base)
				var said struct {
					Verdict watcher.PromotionVerdict
					Why     string
				}
				if err := json.Unmarshal([]byte(text), &said); err != nil {
					t.Fatal(err)
				}
				if response.StatusCode != test.status || said.Verdict != test.verdict || said.Why == "" {
					t.Errorf("%s: %d %s, want %d %s", method, response.StatusCode, text, test.status, test.verdict)
				}
			}
		})
	}
	t.Run("invalid requests", func(t *testing.T) {
		base := startAPIServerAndReturnURL(t, newDeskWithQuestion(), func(*web.APIAndPagesConfig) {})
		for query, status := range map[string]int{"service=nothing": 404, "service=20": 404, "": 400, "service=checkout&gate=open": 400} {
			if response, text := (testHTTPRequest{method: "GET", path: web.APIPathPrefix + "verdict?" + query}).send(t, base); response.StatusCode != status {
				t.Errorf("%s: %d %s, want %d", query, response.StatusCode, text, status)
			}
		}
	})
}

// withWatchAtStage puts the watch at a stage without an open question.
func withWatchAtStage(stage string, passed bool) func(*watcher.WatchView) {
	return func(v *watcher.WatchView) {
		v.Phase, v.Question, v.Stage = watcher.PhaseRollingOut, nil, &watcher.RolloutStageView{Name: stage, StartedAt: time.Unix(1, 0)}
		if passed {
			v.Stage.PromotableSince = time.Unix(2, 0)
		}
	}
}
