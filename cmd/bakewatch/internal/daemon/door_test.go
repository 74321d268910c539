package daemon

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

func TestLoopbackIsACredentialUntilTheWebConfigFileGainsUsers(t *testing.T) {
	t.Parallel()
	d := startDoorTest(t, "web_config_file = 'empty.yml'\nbelieve_local = true\n")
	expectAll := func(isServed bool) {
		t.Helper()
		for _, trial := range routeTrials {
			if trial.opensBy == byAnyone || trial.opensBy&byPassword == 0 {
				continue
			}
			if response, text := d.send(byClaimedName, trial.line, trial.body); isServed != (response.StatusCode == trial.status) {
				t.Errorf("%s: %d %.200s", trial.line, response.StatusCode, text)
			}
		}
	}
	expectAll(true)
	writeTestFiles(t, d.folder, map[string]string{"empty.yml": newTestUsersYAML(t)})
	expectAll(false)
	writeTestFiles(t, d.folder, map[string]string{"empty.yml": "{}"})
	expectAll(false)
}

func TestAReloadDoesNotOpenThePublicDaemon(t *testing.T) {
	h := startHTTPEventTest(t, withProxy)
	writeTestFiles(t, h.folder, map[string]string{"bakewatch.toml": httpEventTestTOML + "require_login = false\n"})
	if err := h.ReloadConfig(t.Context()); err == nil || !strings.Contains(err.Error(), "http.require_login: restart") {
		t.Errorf("the reload says %v", err)
	}
	h.post(401, "/events", trialEvent)
	h.expectAs("", "/api/v1/watches", "", 401, "require_login = false")
}

func TestRefusedEventsAndGatesReachTheChatWithoutTheSendersText(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ settings, line, want string }{
		"an event":                    {withProxy, "POST /events?stranger", "/events: this path has no secret"},
		"an event without a password": {withPasswords, "POST /events/open?stranger", "/events/open: [events.open] this path has no secret"},
		"a verdict":                   {withSignOn, "GET /api/v1/verdict?service=stranger", "GET /api/v1/verdict from 127.0.0.1"},
		"a command":                   {withProxy, "GET /api/v1/caller?stranger", "GET /api/v1/caller from 127.0.0.1"},
		"ready":                       {withPasswords, "POST /api/v1/ready?service=stranger", "POST /api/v1/ready from 127.0.0.1"},
		"evidence without its secret": {"", "POST /api/v1/evidence?source=signed", "POST /api/v1/evidence from 127.0.0.1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := startDoorTest(t, test.settings)
			expectTrueEventually(t, "the chat is told", func() bool {
				d.send(byNothing, test.line, `{"service": "stranger", "version": "1"}`) // letters from before the first look aren't news
				return strings.Contains(d.log.String(), "Bakewatch has refused")
			})
			_, message, _ := strings.Cut(d.log.String(), "Bakewatch has refused")
			message, _, _ = strings.Cut(message, "\n")
			if !strings.Contains(message, test.want) || strings.Contains(message, "stranger") {
				t.Error(message)
			}
		})
	}
}

func TestAnOpenDashboardLeadsToTheLogin(t *testing.T) {
	t.Parallel()
	startDoorTest(t, withSignOn+"require_login = false\n").expect(byNothing, "GET /plans", "", 200, `/login?next=%2Fplans">Log in<`)
}

func TestTheFormOfAnEarlyPassTakesSingleSignOn(t *testing.T) {
	t.Parallel()
	d := startDoorTest(t, withSignOn+"require_login = true\n")
	expectTrueEventually(t, "the rule is evaluated, so that the version may pass", func() bool {
		response, _ := d.send(bySession, "POST /watches/WATCH/pass", "reason=hotfix")
		return response.StatusCode != http.StatusUnprocessableEntity
	})
	d.expect(bySession, "GET /api/v1/watches/WATCH", "", http.StatusOK, "hotfix")
}

func TestALogoutEndsOnlyItsSessionAlsoAfterARestart(t *testing.T) {
	t.Parallel()
	d := startDoorTest(t, withSignOn)
	copied := d.session
	other, _ := logInTestUserWithBrowser(t, d.Daemon, d.provider, testOIDCUserAna)
	expectOnlyOther := func() {
		t.Helper()
		d.session = copied
		d.expect(bySession, "GET /api/v1/watches", "", http.StatusUnauthorized, "")
		d.session = other
		d.expect(bySession, "GET /api/v1/watches", "", http.StatusOK, "")
	}
	d.expect(bySession, "POST /logout", "", http.StatusOK, "logged out")
	expectOnlyOther()
	d.stop()
	d.start()
	expectOnlyOther()
}

func TestALogoutReachesAStandbyAndExpires(t *testing.T) {
	h := startHTTPEventTest(t, "")
	active, standby := newLogouts(h.factStore), newLogouts(h.factStore)
	hasEnded := func() bool { return must(standby.HasSessionEnded(t.Context(), "id"))(t) }
	if hasEnded() {
		t.Fatal("the session has ended without a logout")
	}
	if err := active.EndSession(t.Context(), "id", time.Hour); err != nil {
		t.Fatal(err)
	}
	expectTrueEventually(t, "the standby refuses the session", hasEnded)
	stream := must(h.natsConn.JetStream().Stream(t.Context(), nats.FactStreamName))(t)
	stored := must(stream.GetLastMsgForSubject(t.Context(), "bakewatch.fact.logout.id"))(t)
	if ttl := stored.Header.Get("Nats-TTL"); ttl != "1h10m0s" {
		t.Errorf("the logout is kept for %q", ttl)
	}
}

func TestOnlyKnownSessionsOutlastAnOutageOfNATS(t *testing.T) {
	h := startHTTPEventTest(t, "")
	store := newLogouts(h.factStore)
	store.known.Add("known", knownSession{readAt: time.Now().Add(-time.Hour)})
	h.stop()
	if hasEnded, err := store.HasSessionEnded(t.Context(), "known"); hasEnded || err != nil {
		t.Errorf("a known session: %v, %v", hasEnded, err)
	}
	if _, err := store.HasSessionEnded(t.Context(), "unknown"); err == nil {
		t.Error("a session that may have been ended is accepted")
	}
}
