//go:build long

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oauth2-proxy/mockoidc"

	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/integrations/oidc/oidctest"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

// shortestSession is the least that [http.oidc] allows.
const shortestSession = time.Minute

// withSingleSignOn lets the browser log in as ben twice.
func withSingleSignOn(s *dashboardFixture) {
	address, err := freeport.Reserve(s.Context())
	if err != nil {
		s.Fatal(err)
	}
	provider := oidctest.StartFakeProvider(s.T, fmt.Sprintf("http://%s/callback", address))
	for range 2 {
		provider.QueueUser(&mockoidc.MockUser{Subject: "1"})
	}
	s.createOrReplaceDaemonFile("client", provider.ClientSecret)
	settings := fmt.Sprintf("external_url = 'http://%s'\noidc = { issuer = %q, client_id = %q, client_secret_file = 'client', session = %q }\n[person.ben]\noidc = '1'",
		address, provider.Issuer(), provider.ClientID, strings.TrimSuffix(shortestSession.String(), "0s"))
	s.replaceInFile("bakewatch.toml", "[http]\nlisten = \"127.0.0.1:0\"", fmt.Sprintf("[http]\nlisten = %q", address), "believe_local = true", settings)
}

func TestBrowserAsksToLogInAgainWhenTheSessionHasExpired(t *testing.T) {
	s, b := startDashboard(t, withSingleSignOn)
	b.expectedConsoleErrors = []string{"401", "Response Status Error"}
	b.open(s.url)
	b.expect(pageSays("ben") + " && !" + pageSays("Log in again"))
	testkit.Poll(t, time.Second, shortestSession+browserTimeout, "the page says that something is wrong", func() bool {
		return evaluateInBrowser[bool](b, pageShows(".lost:not([hidden])")+" === true")
	})
	b.expect(pageSays("Log in again") + " && !" + pageSays("No connection"))
	b.click("#expired a")
	b.waitUntil(pageSays("ben") + " && !" + pageSays("Log in again"))
}
