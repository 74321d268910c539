package daemon

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/integrations/slack"
	"github.com/bakewatch/bakewatch/integrations/web"
)

const (
	byAnyone       = ^credential(0)
	bySignOn       = bySession | bySignOnToken
	byLogin        = byPassword | bySignOn
	byReadingToken = byReadToken | byNarrowReadToken
	byAnyToken     = byReadingToken | byAnnounceToken | byEvidenceToken
)

// routeTrial is a request, with the status that it gets behind the door.
type routeTrial struct {
	line, body string
	status     int
	opensBy    credential
	kind       trialKind
}

type trialKind int

const (
	closedTrial  trialKind = iota
	readingTrial           // require_login = false opens it
	metricsTrial           // open without passwords and require_login = true
	loginTrial             // only exists with single sign-on
)

const (
	trialEvent    = `{"service": "cart", "environment": "production", "version": "1"}`
	trialEvidence = `{"service": "checkout", "version": "3", ` + passedTests + `}`
	trialRelease  = `{"service": "checkout", "version": "3"}`
)

// routeTrials name a watch that doesn't exist where they would end the real one. Only the desk answers 404 for that.
var routeTrials = []routeTrial{
	{"GET /-/healthy", "", 200, byAnyone, closedTrial},
	{"GET /-/ready", "", 200, byAnyone, closedTrial},
	{"GET /assets/all.css", "", 200, byAnyone, closedTrial},
	{"GET /login?next=/", "", 302, byAnyone, loginTrial},
	{"GET /callback", "", 401, byAnyone, loginTrial},

	{"GET /answer/LINK", "", 200, byLink, closedTrial},
	{"POST /answer/LINK", "choice=keep", 422, byLink, closedTrial},
	{"POST " + slack.InteractionCallbackPath, "payload={}", 200, bySignature, closedTrial},
	{"POST " + pagerduty.WebhookPath, `{"event": {"event_type": "pagey.ping"}}`, 202, bySignature, closedTrial},

	{"GET /metrics", "", 200, byPassword | byReadToken, metricsTrial},
	{"POST /-/reload", "", 200, byPassword, closedTrial},
	{"PUT /-/reload", "", 200, byPassword, closedTrial},
	{"GET /prometheus/api/v1/query?query=1", "", 200, byPassword, closedTrial},
	{"GET /debug/pprof/cmdline", "", 200, byPassword | byReadToken, closedTrial},

	{"POST /events", trialEvent, 202, byPassword, closedTrial},
	{"POST /events/open", trialEvent, 202, byPassword, closedTrial},
	{"POST /events/made-up", trialEvent, 404, byPassword, closedTrial},
	{"POST /events/signed", trialEvent, 202, bySignature, closedTrial},
	{"POST /events/announce", trialEvent, 202, byAnnounceToken, closedTrial},
	{"POST /events/read", trialEvent, 202, 0, closedTrial},
	{"POST /events/evidence", trialEvent, 202, 0, closedTrial},
	{"POST /api/v1/evidence", trialEvidence, 200, byPassword | byEvidenceToken, closedTrial},
	{"POST /api/v1/evidence?source=signed", trialEvidence, 200, bySignature, closedTrial},
	{"POST /api/v1/evidence?source=open", trialEvidence, 200, 0, closedTrial},
	{"POST /api/v1/ready?gate=none", trialRelease, 200, byLogin | byReadingToken | byAnnounceToken, closedTrial},
	{"POST /api/v1/ready?gate=none&source=announce", trialRelease, 200, byAnnounceToken, closedTrial},
	{"GET /api/v1/ready?gate=none&service=checkout", "", 200, byLogin | byReadingToken | byAnnounceToken, readingTrial},
	{"GET /api/v1/verdict?gate=none&service=checkout", "", 200, byLogin | byReadingToken, readingTrial},
	{"POST /api/v1/verdict?gate=none&service=checkout", "{}", 200, byLogin | byReadingToken, readingTrial},

	{"GET /api/v1/caller", "", 200, byLogin | byAnyToken, readingTrial},
	{"GET /api/v1/openapi.json", "", 200, byLogin | byReadingToken, readingTrial},
	{"GET /api/v1/watches", "", 200, byLogin | byReadingToken, readingTrial},
	{"GET /api/v1/watches/WATCH", "", 200, byLogin | byReadingToken, readingTrial},
	{"GET /api/v1/made-up", "", 404, byLogin | byReadingToken, readingTrial},
	{"GET /api/v1/protection", "", 200, byLogin, readingTrial},
	{"GET /api/v1/journal", "", 200, byLogin, closedTrial},
	{"GET /api/v1/journal/export", "", 200, byLogin, closedTrial},
	{"GET /api/v1/journal/rows", "", 400, byLogin, closedTrial},

	{"POST /api/v1/watches/none/answers", `{"question": 1, "choice": "keep"}`, 404, byLogin, closedTrial},
	{"POST /api/v1/watches/none/rollback", `{"reason": "x"}`, 404, byLogin, closedTrial},
	{"POST /api/v1/watches/none/cancel", `{"reason": "x"}`, 404, byLogin, closedTrial},
	{"POST /api/v1/watches/none/wrong", `{"reason": "x"}`, 404, byLogin, closedTrial},
	{"POST /api/v1/disarm", `{"service": "*", "reason": "x"}`, 200, byLogin, closedTrial},
	{"POST /api/v1/arm", `{"service": "*"}`, 200, byLogin, closedTrial},
	{"POST /watches/none", "question=1&choice=keep", 404, byLogin, closedTrial},
	{"POST /watches/none/pass", "reason=x", 404, byLogin, closedTrial},
	{"POST /watches/none/rollback", "reason=x&from=2.0&to=1.0", 404, byLogin, closedTrial},
	{"POST /watches/none/wrong", "reason=x", 404, byLogin, closedTrial},

	{"GET /", "", 200, byLogin, readingTrial},
	{"GET /question/WATCH", "", 301, byLogin, readingTrial},
	{"GET /watches/WATCH", "", 200, byLogin, readingTrial},
	{"GET /watches/WATCH/rollback", "", 200, byLogin, readingTrial},
	{"GET /watches/WATCH/pass", "", 200, byLogin, readingTrial},
	{"GET /watches/WATCH/wrong", "", 200, byLogin, readingTrial},
	{"GET /services", "", 200, byLogin, readingTrial},
	{"GET /services/checkout", "", 200, byLogin, readingTrial},
	{"GET /plans", "", 200, byLogin, readingTrial},
	{"GET /report", "", 200, byLogin, readingTrial},
	{"GET /releases", "", 200, byLogin, readingTrial},
	{"GET /releases.csv", "", 200, byLogin, readingTrial},
	{"GET /releases/none", "", 404, byLogin, readingTrial},

	{"GET /made-up", "", 404, byPassword, closedTrial},
	{"POST /logout", "", 200, byAnyone, loginTrial}, // last, because it ends the session
}

// publicDaemon says what the settings of a daemon mean.
type publicDaemon struct {
	settings                      string
	logins                        credential
	opensReading, opensItsMetrics bool
}

var publicDaemons = map[string]publicDaemon{
	"no login":                        {withProxy, 0, false, true},
	"passwords":                       {withPasswords, byPassword, false, false},
	"single sign-on":                  {withSignOn + "require_login = true\n", bySignOn, false, false},
	"open reading":                    {withProxy + "require_login = false\n", 0, true, true},
	"open reading and single sign-on": {withSignOn + "require_login = false\n", bySignOn, true, true},
	"passwords outrank open reading":  {withPasswords + withSignOn + "require_login = false\n", byLogin, false, false},
}

func TestEveryRouteHasATrial(t *testing.T) {
	t.Parallel()
	mux, untried := http.NewServeMux(), web.RoutePatterns()
	for _, pattern := range untried {
		mux.Handle(pattern, http.NotFoundHandler())
	}
	for _, trial := range routeTrials {
		method, path, _ := strings.Cut(trial.line, " ")
		_, tried := mux.Handler(httptest.NewRequest(method, path, nil))
		untried = slices.DeleteFunc(untried, func(pattern string) bool { return pattern == tried })
	}
	if len(untried) > 0 {
		t.Errorf("add %q to routeTrials", untried)
	}
}

func TestEachRouteOpensOnlyForItsCredentials(t *testing.T) {
	t.Parallel()
	for name, daemon := range publicDaemons {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			startDoorTest(t, daemon.settings).tryAllRoutes(daemon)
		})
	}
}

func (d *doorTest) tryAllRoutes(daemon publicDaemon) {
	for _, trial := range routeTrials {
		if trial.kind == loginTrial && daemon.logins&bySignOn == 0 {
			continue
		}
		for as, name := range namesOfCredentials {
			response, text := d.send(as, trial.line, trial.body)
			isServed := response.StatusCode == trial.status
			mayBeServed, mustBeServed := daemon.predict(trial, as)
			if isServed && !mayBeServed || !isServed && (mustBeServed || !isRefusal(response)) {
				d.t.Errorf("%s with %s: %d %.200s", trial.line, name, response.StatusCode, text)
			}
		}
	}
}

// predict leaves open whether a route that needs no credential serves a request with a wrong one.
func (p publicDaemon) predict(trial routeTrial, as credential) (mayBeServed, mustBeServed bool) {
	isValid := as&byLogin == 0 || as&p.logins != 0
	if trial.opensBy == byAnyone || isValid && trial.opensBy&as != 0 {
		return true, true
	}
	isOpen := trial.kind == readingTrial && p.opensReading || trial.kind == metricsTrial && p.opensItsMetrics
	return isOpen, isOpen && as == byNothing
}

func isRefusal(response *http.Response) bool {
	switch response.StatusCode {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests:
		return true
	case http.StatusNotFound:
		return strings.HasPrefix(response.Request.URL.Path, web.AnswerLinkPathPrefix)
	}
	return strings.Contains(response.Header.Get("Location"), web.LoginPath+"?next=")
}
