package web

import (
	"context"
	"crypto/subtle"
	"fmt"
	"net/http"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
)

var errUnknownLoginAttempt = fmt.Errorf("%w: this login started in another browser, took more than 10 minutes, or was already used", errLoginRequired)

// newLoginHandler serves a page to log in or out.
func (a *apiServer) newLoginHandler(page func(http.ResponseWriter, *http.Request) error) http.Handler {
	return a.newPageHandler("login", func(w http.ResponseWriter, r *http.Request) error {
		ctx, cancel := context.WithTimeout(r.Context(), apiRequestTimeout)
		defer cancel()
		return page(w, r.WithContext(ctx))
	})
}

// handleLogin redirects to the provider, or to the next page if the person is already logged in.
func (a *apiServer) handleLogin(w http.ResponseWriter, r *http.Request) error {
	s, err := a.LoginService.validSessionFromRequest(r, a.Now())
	if err != nil {
		return err
	}
	if s.Subject != "" {
		if person, err := a.IdentifyPersonByProof(newOIDCProof(s.Subject)); err == nil {
			a.redirectOrShowLoggedIn(w, r, person, s)
			return nil
		}
		a.LoginService.clearCookie(w, sessionCookieName) // unknown here, so let them log in as someone else
	}
	attempt := newLoginAttempt(r.URL.Query().Get("next"), a.Now())
	address, err := a.LoginService.IdentityProvider.AuthorizationURL(r.Context(), attempt.OAuthState, attempt.Nonce, attempt.PKCEVerifier)
	if err != nil {
		return classifyProviderError(err)
	}
	if err := a.LoginService.setSealedCookie(w, r, loginAttemptCookieName, attempt, loginAttemptTimeout); err != nil {
		return err
	}
	http.Redirect(w, r, address, http.StatusFound)
	return nil
}

// redirectOrShowLoggedIn opens the next page. Without one, it shows who is logged in.
func (a *apiServer) redirectOrShowLoggedIn(w http.ResponseWriter, r *http.Request, person string, s loginSession) {
	if next := sanitizeNextPath(r.URL.Query().Get("next")); next != LoginPath {
		http.Redirect(w, r, a.LoginService.absoluteURL(next), http.StatusFound)
		return
	}
	dashboard.WriteMessage(w, r, http.StatusOK, dashboard.Message{
		Title: "You are logged in as " + person, Lines: []string{"This login expires on " + s.ExpiresAt.UTC().Format(time.RFC1123) + "."},
		HasLogoutButton: true,
	})
}

// handleLoginCallback receives the provider's redirect and starts the session.
func (a *apiServer) handleLoginCallback(w http.ResponseWriter, r *http.Request) error {
	a.LoginService.clearCookie(w, loginAttemptCookieName)
	attempt, err := a.loginAttemptOfCallback(r)
	if err != nil {
		return err
	}
	q := r.URL.Query()
	if errorCode := q.Get("error"); errorCode != "" {
		return fmt.Errorf("%w: the provider responded with %s", errLoginRequired, actions.TruncateText(actions.ToPrintableSingleLine(errorCode+" "+q.Get("error_description")), 200))
	}
	subject, err := a.LoginService.IdentityProvider.ExchangeCode(r.Context(), q.Get("code"), attempt.Nonce, attempt.PKCEVerifier)
	if err != nil {
		return classifyProviderError(err)
	}
	person, err := a.IdentifyPersonByProof(newOIDCProof(subject))
	if err != nil {
		return err
	}
	made := loginSession{Subject: subject, ExpiresAt: a.Now().Add(a.LoginService.SessionDuration)}
	if err := a.LoginService.setSealedCookie(w, r, sessionCookieName, made, a.LoginService.SessionDuration); err != nil {
		return err
	}
	a.Log.Info("logged in", "person", person, "until", made.ExpiresAt)
	http.Redirect(w, r, a.LoginService.absoluteURL(attempt.NextPath), http.StatusFound)
	return nil
}

// loginAttemptOfCallback returns the attempt that this browser started, if the callback belongs to it.
func (a *apiServer) loginAttemptOfCallback(r *http.Request) (attempt loginAttempt, err error) {
	good, err := a.LoginService.readSealedCookie(r, loginAttemptCookieName, &attempt)
	if err != nil {
		return loginAttempt{}, err
	}
	state := r.URL.Query().Get("state")
	if !good || !a.Now().Before(attempt.ExpiresAt) || subtle.ConstantTimeCompare([]byte(state), []byte(attempt.OAuthState)) != 1 {
		return loginAttempt{}, errUnknownLoginAttempt
	}
	if r.URL.Query().Get("code") == "" && r.URL.Query().Get("error") == "" {
		return loginAttempt{}, fmt.Errorf("%w: the provider sent no code", errLoginRequired)
	}
	return attempt, nil
}

// handleLogout keeps the cookie if the session can't be ended, so that the person sees the error and can try again.
func (a *apiServer) handleLogout(w http.ResponseWriter, r *http.Request) error {
	now := a.Now()
	s, err := a.LoginService.validSessionFromRequest(r, now)
	if err == nil && s.Subject != "" {
		err = a.LoginService.Logouts.EndSession(r.Context(), s.id(), s.ExpiresAt.Sub(now))
	}
	if err != nil {
		return err
	}
	a.LoginService.clearCookie(w, sessionCookieName)
	dashboard.WriteMessage(w, r, http.StatusOK, dashboard.Message{Title: "You are logged out", Lines: []string{"You may still be logged in at the OpenID provider. If so, this browser can log in again without a password."}})
	return nil
}
