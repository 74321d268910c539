package web_test

import (
	"maps"
	"net/http"
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/web"
)

func TestOrdersOnPagesNeedALoginAReasonAndTheSameSite(t *testing.T) {
	for _, order := range []string{"rollback", "wrong"} {
		t.Run(order, func(t *testing.T) {
			d := newDeskWithQuestion()
			b := newBrowser(t, startAPIServerAndReturnURL(t, d, func(c *web.APIAndPagesConfig) {
				c.LoginService, c.IdentifyPersonByProof = newLoginService(&fakeIdentityProvider{}), identifyOnlyAna
				c.WebConfigFile = writeBasicAuthWebConfigFile(t) // the provider's login must stand in for it
			}))
			expectStatus := func(what, reason string, headers map[string]string, want int) *http.Response {
				t.Helper()
				sent := map[string]string{"Content-Type": "application/x-www-form-urlencoded"}
				maps.Copy(sent, headers)
				response, text := b.sendRequest(t, "POST", "/watches/20/"+order, "from=2.4.0&to=2.3.9&reason="+reason, sent)
				if response.StatusCode != want {
					t.Errorf("%s: %s, want %d: %s", what, response.Status, want, text)
				}
				return response
			}
			expectStatus("without a login", "noise", nil, http.StatusUnauthorized)
			expectStatus("with a claimed name", "noise", map[string]string{"Cookie": "bakewatch-as=ana"}, http.StatusUnauthorized)

			b.openLoginCallbackURL(t, b.beginLoginAndReturnState(t, "/"), "code-of-ana")
			expectStatus("from another site", "noise", map[string]string{"Sec-Fetch-Site": "cross-site"}, http.StatusForbidden)
			expectStatus("from another origin", "noise", map[string]string{"Origin": "https://other.example"}, http.StatusForbidden)
			expectStatus("without a reason", "+", nil, http.StatusBadRequest)
			response := expectStatus("complete", "noise", map[string]string{"Sec-Fetch-Site": "same-origin"}, http.StatusSeeOther)
			if to := response.Header.Get("Location"); to != "../20" {
				t.Errorf("leads to %q", to)
			}
			if calls := d.copyRecordedCalls(); !slices.Equal(calls, []string{order + " 20: noise by oidc ana"}) {
				t.Errorf("%q", calls)
			}
		})
	}
}
