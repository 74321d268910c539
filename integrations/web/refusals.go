package web

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
)

// passwordParameter makes a browser ask for a password instead of using single sign-on, which may be down.
const passwordParameter = "password"

// hintsByNeed say what to do about ErrNoCredential.
var hintsByNeed = map[need]string{
	needsPassword: "Send the password of a user in web_config_file of [http]. Without one, reload with SIGHUP.",
	needsReader:   `Log in. Tools send the token of an [events.NAME] that may "read". To set up logins, add web_config_file or oidc to [http]. To let everyone read, write require_login = false there.`,
	needsScraper:  `Send a password, or the token of an [events.NAME] that may "read" all services and environments.`,
	needsPerson:   "Log in as a [person.NAME], or give the command on the daemon's machine. To set up logins, add web_config_file or oidc to [http].",
	needsPipeline: "Send the token of an [events.NAME]. Unless that has the path /events or may, add source=NAME to the request.",
}

// refuseRequest answers a program.
func (a *apiServer) refuseRequest(w http.ResponseWriter, _ *http.Request, err error) {
	a.setAuthChallengeIfLoginRequired(w, err)
	writeProblem(w, err)
}

// refuseGate also tells people, because the tool that asked may go ahead or wait without a word.
func (a *apiServer) refuseGate(w http.ResponseWriter, r *http.Request, err error) {
	a.reportGateIfRefused(r, err)
	a.refuseRequest(w, r, err)
}

// reportGateIfRefused passes on no text of the request.
func (a *apiServer) reportGateIfRefused(r *http.Request, err error) {
	switch newProblem(err).Status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests:
		from := senderOf(r)
		a.OnRefusedGate(from.pattern, from.client.Addr())
	}
}

// refusePage sends a browser to the OpenID provider, or has it ask for a password.
func (a *apiServer) refusePage(w http.ResponseWriter, r *http.Request, err error) {
	_, _, hasPassword := r.BasicAuth()
	prefersPassword := a.isPasswordRequired() && (hasPassword || r.URL.Query().Has(passwordParameter))
	isNavigation := r.Method != http.MethodPost && cmp.Or(r.Header.Get("Sec-Fetch-Mode"), "navigate") == "navigate"
	switch {
	case a.LoginService == nil, prefersPassword, !errors.Is(err, ErrNoCredential):
		a.setAuthChallengeIfLoginRequired(w, err)
		writeErrorPage(w, r, err)
	case isNavigation:
		http.Redirect(w, r, a.loginURLLeadingBackTo(r), http.StatusSeeOther)
	default: // browsers let neither a form nor an update follow a redirect to the provider
		writeErrorPage(w, r, fmt.Errorf("%w anymore: open this page again", errLoginRequired))
	}
}

func (a *apiServer) loginURLLeadingBackTo(r *http.Request) string {
	return a.LoginService.absoluteURL(LoginPath + "?next=" + url.QueryEscape(r.URL.RequestURI()))
}

// setAuthChallengeIfLoginRequired sets WWW-Authenticate if the error is a missing login.
func (a *apiServer) setAuthChallengeIfLoginRequired(w http.ResponseWriter, err error) {
	if newProblem(err).Status != http.StatusUnauthorized {
		return
	}
	if a.isPasswordRequired() {
		w.Header().Add("WWW-Authenticate", `Basic realm="bakewatch"`)
	}
	w.Header().Add("WWW-Authenticate", `Bearer realm="bakewatch"`)
}
