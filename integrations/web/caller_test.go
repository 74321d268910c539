package web_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
	"github.com/bakewatch/bakewatch/watcher"
)

type fakeJournalReader struct{}

func (fakeJournalReader) ReadPage(context.Context, uint64, time.Time) (web.JournalPage, error) {
	return web.JournalPage{Entries: []web.JournalLine{web.NewJournalLine(watcher.Entry{Seq: 7, Hash: "ab"})}, Next: 8}, nil
}

func (fakeJournalReader) ReadAll(context.Context, func(watcher.Entry)) (web.JournalEnd, error) {
	return web.JournalEnd{IsIntact: true}, nil
}

func listFakeProtection(context.Context, uint64) (web.ProtectionPage, error) {
	lane := watcher.LaneView{Lane: rules.LaneID{Service: "checkout", Environment: "production"}, Protection: &watcher.Protection{}}
	return web.ProtectionPage{Lanes: []watcher.LaneView{lane}}, nil
}

func TestRoutesOfCommandsGiveNoTokenARight(t *testing.T) {
	t.Setenv("CI_TOKEN", "the-token-of-the-pipeline")
	allRights := []eventsource.Right{eventsource.RightAnnounce, eventsource.RightEvidence, eventsource.RightRead}
	secret, err := web.ReadEventSecret(&eventsource.Source{Name: "ci", Path: "/events/ci", TokenEnv: "CI_TOKEN", Rights: allRights})
	if err != nil {
		t.Fatal(err)
	}
	start := func(webConfigFile, person string) string {
		desk := newDeskWithQuestion()
		cfg := web.APIAndPagesConfig{
			Dashboard: newDashboardOfFakeDesk(desk), JournalReader: fakeJournalReader{}, ListProtection: listFakeProtection, WebConfigFile: webConfigFile,
			LocalDeskIfActiveReplica: func(context.Context) (watcher.Desk, error) { return desk, nil },
			IdentifyPersonByProof: func(authority.IdentityProof) (string, error) {
				if person == "" {
					return "", authority.ErrIdentityNotProven
				}
				return person, nil
			},
		}
		return startServerAndReturnURL(t, func(c *web.ServerConfig) {
			c.APIAndPagesConfig = cfg
			c.ListSecrets = func() []web.EventSecret { return []web.EventSecret{secret} }
		})
	}
	passwords := writeBasicAuthWebConfigFile(t)
	open, closed, withoutPeople := start("", "ana"), start(passwords, "ana"), start(passwords, "")
	token := testHTTPRequest{headers: map[string]string{"Authorization": "Bearer the-token-of-the-pipeline", "Bakewatch-As": "ana"}}
	wrongToken := testHTTPRequest{headers: map[string]string{"Authorization": "Bearer wrong"}}
	ana, anyone := testHTTPRequest{passwordOfAna: "secret"}, testHTTPRequest{}
	for name, test := range map[string]struct {
		server string
		from   testHTTPRequest
		route  string
		status int
		text   string
	}{
		"a token learns its source":               {closed, token, "caller", http.StatusOK, `"source":"ci","may_read":true,"events_path":"/events/ci"`},
		"a login learns its person":               {closed, ana, "caller", http.StatusOK, `"person":"ana"`},
		"a login without a person is valid":       {withoutPeople, ana, "caller", http.StatusOK, `{"api":"bakewatch","events_path":"/events","build":{"version":"`},
		"a wrong token fails on an open server":   {open, wrongToken, "caller", http.StatusUnauthorized, "not-logged-in"},
		"a person reads the journal":              {closed, ana, "journal", http.StatusOK, `"seq":7,"hash":"ab"`},
		"a person exports the journal":            {closed, ana, "journal/export", http.StatusOK, `"intact":true`},
		"a person reads the protection":           {closed, ana, "protection", http.StatusOK, "checkout"},
		"a token can't read the journal":          {closed, token, "journal", http.StatusUnauthorized, ""},
		"a token can't export the journal":        {closed, token, "journal/export", http.StatusUnauthorized, ""},
		"a token can't read the protection":       {closed, token, "protection", http.StatusUnauthorized, ""},
		"a token can't on an open server either":  {open, token, "journal", http.StatusForbidden, ""},
		"an open server doesn't open the journal": {open, anyone, "journal/export", http.StatusForbidden, ""},
		"a password alone doesn't either":         {withoutPeople, ana, "journal", http.StatusForbidden, "unknown-person"},
		"a number must be one":                    {closed, ana, "journal?from=-1", http.StatusBadRequest, "from must be"},
		"a time must be one":                      {closed, ana, "journal?since=today", http.StatusBadRequest, "since must be"},
	} {
		t.Run(name, func(t *testing.T) {
			test.from.method, test.from.path = http.MethodGet, web.APIPathPrefix+test.route
			response, text := test.from.send(t, test.server)
			if response.StatusCode != test.status || !strings.Contains(text, test.text) {
				t.Errorf("%d %s", response.StatusCode, text)
			}
		})
	}
}

func TestCallerIsNamedByOpenIDButNotByAClaim(t *testing.T) {
	withOpenID := startAPIServerAndReturnURL(t, newDeskWithQuestion(), func(c *web.APIAndPagesConfig) {
		c.LoginService, c.IdentifyPersonByProof, c.WebConfigFile = newLoginService(&fakeIdentityProvider{}), identifyOnlyAna, writeBasicAuthWebConfigFile(t)
	})
	believing := startAPIServerAndReturnURL(t, newDeskWithQuestion(), trustNamesFromLocalhost)
	for _, test := range []struct{ server, token, route, want string }{
		{withOpenID, "token-of-ana", "caller", `"person":"ana"`},
		{withOpenID, "token-of-ana", "journal", `"next":8`},
		{withOpenID, "token-of-eve", "journal", "unknown-person"},
		{withOpenID, "expired", "caller", "not-logged-in"},
		{believing, "wrong", "caller", "not-logged-in"},
	} {
		headers := map[string]string{"Authorization": "Bearer " + test.token, "Bakewatch-As": "ben"}
		if _, text := (testHTTPRequest{method: http.MethodGet, path: web.APIPathPrefix + test.route, headers: headers}).send(t, test.server); !strings.Contains(text, test.want) {
			t.Errorf("%s with %s: %s", test.route, test.token, text)
		}
	}
}
