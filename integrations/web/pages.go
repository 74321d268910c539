package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// claimedNameCookieName is for pages what claimedPersonHeader is for the API. The parameter "as" sets it.
const claimedNameCookieName = "bakewatch-as"

// pageVoteChoices are the answers that have a button.
var pageVoteChoices = []authority.VoteChoice{
	authority.ChoiceRollBack, authority.ChoiceKeepVersion, authority.ChoiceMoreVotingTime, authority.ChoiceAccept, authority.ChoiceApprove, authority.ChoiceReject,
}

// newPageHandler shows an error of serve as a page. method names the requests in logs and metrics.
func (a *apiServer) newPageHandler(method string, serve func(http.ResponseWriter, *http.Request) error) http.Handler {
	return withBrowserProtection(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, maxRequestBodyBytes)
		if err := serve(w, r); err != nil {
			a.logErrorAndCountIfUnauthenticated(method, err)
			writeErrorPage(w, r, err)
		}
	}), func(w http.ResponseWriter, r *http.Request) { writeErrorPage(w, r, errCrossOrigin) })
}

func (a *apiServer) handleDashboardPage(w http.ResponseWriter, r *http.Request) error {
	isLinkFromOtherSite := strings.HasSuffix(r.Header.Get("Sec-Fetch-Site"), "-site") // it must not choose who votes next
	if name := r.URL.Query().Get("as"); name != "" && !isLinkFromOtherSite && a.believesClaimedNames(r) {
		http.SetCookie(w, &http.Cookie{Name: claimedNameCookieName, Value: url.QueryEscape(name), Path: "/", HttpOnly: true, SameSite: http.SameSiteLaxMode})
		http.Redirect(w, r, r.URL.EscapedPath(), http.StatusSeeOther)
		return nil
	}
	viewer := a.identifyViewer(r)
	viewer.LoggedInPerson = a.identifyLogReader(r)
	viewer.LoginLink = a.findLoginLink(r)
	return a.Dashboard.ServePage(w, r, viewer)
}

// findLoginLink is for a page that everyone may read, and that therefore doesn't ask for a login by itself.
func (a *apiServer) findLoginLink(r *http.Request) string {
	if !a.AllowsAnonymousReading || a.LoginService == nil {
		return ""
	}
	return a.loginURLLeadingBackTo(r)
}

// redirectToWatchPage keeps the links in old messages working. The address is relative, because a proxy may add a prefix.
func redirectToWatchPage(w http.ResponseWriter, r *http.Request) {
	query := url.URL{RawQuery: r.URL.RawQuery}
	w.Header().Set("Location", ".."+dashboard.WatchPathPrefix+url.PathEscape(r.PathValue("watch"))+query.String())
	w.WriteHeader(http.StatusMovedPermanently)
}

// handlePageVote votes on the question that the form names, so that an old page can't answer a newer one.
func (a *apiServer) handlePageVote(w http.ResponseWriter, r *http.Request) error {
	by, err := a.authenticatePageRequest(r)
	if err != nil {
		return err
	}
	question, err := strconv.ParseUint(r.PostFormValue("question"), 10, 64)
	if err != nil || question == 0 {
		return fmt.Errorf("%w: the form doesn't name a question", errInvalidRequest)
	}
	viewer, watch := a.identifyViewer(r), r.PathValue("watch")
	if viewer.VoteRefusal, err = a.recordPageVote(r, watch, question, by); err != nil {
		return err
	}
	return a.Dashboard.ServeWatchPage(w, r, viewer, watch)
}

// recordPageVote returns a refusal as a sentence, because the voter then needs to see the watch, not an error.
func (a *apiServer) recordPageVote(r *http.Request, watch string, question uint64, by authority.IdentityProof) (refusal string, err error) {
	choice := authority.VoteChoice(r.PostFormValue("choice"))
	if !slices.Contains(pageVoteChoices, choice) {
		return "", fmt.Errorf("%w: the choice must be %s, not %q", errInvalidRequest, rules.JoinOr(pageVoteChoices), choice)
	}
	ctx, cancel := context.WithTimeout(r.Context(), apiRequestTimeout)
	defer cancel()
	desk, err := a.LocalDeskIfActiveReplica(ctx)
	if err != nil {
		return "", err
	}
	_, err = desk.RecordVote(ctx, watcher.WatchRef{NumberEventIDOrService: watch}, authority.Vote{QuestionSeq: question, Choice: choice, Proof: by})
	if errors.Is(err, watcher.ErrRefused) && !errors.Is(err, authority.ErrIdentityNotProven) {
		return "Your answer was " + err.Error() + ".", nil
	}
	return "", err
}

// identifyViewer chooses which buttons a page shows. It doesn't hash the password again: the server has checked it,
// and a vote is authenticated by itself.
func (a *apiServer) identifyViewer(r *http.Request) dashboard.Viewer {
	user, _, hasPassword := r.BasicAuth()
	by := authority.IdentityProof{Method: authority.AuthBasic, Subject: user}
	if !hasPassword || !a.isPasswordRequired() {
		by, _ = a.authenticatePageRequest(r) // without a proof, the viewer has no name
	}
	person, _ := a.IdentifyPersonByProof(by)
	return dashboard.Viewer{Person: person, CanLogOut: by.Method == authority.AuthOIDC, CanClaimName: a.believesClaimedNames(r)}
}

func (a *apiServer) authenticatePageRequest(r *http.Request) (authority.IdentityProof, error) {
	if cookie, err := r.Cookie(claimedNameCookieName); err == nil && a.believesClaimedNames(r) {
		name, _ := url.QueryUnescape(cookie.Value)
		return authority.NewClaimedLocalNameProof(name), nil
	}
	return a.authenticateRequest(r)
}

func (a *apiServer) believesClaimedNames(r *http.Request) bool {
	return a.TrustNamesFromLocalhost && senderOf(r).isAtPrivateDaemon && checkRequestIsLocal(r) == nil
}

// writeErrorPage hides the details of internal errors, because anyone can open a page.
func writeErrorPage(w http.ResponseWriter, r *http.Request, err error) {
	p := newProblem(err)
	lines := []string{"Error: " + p.Detail + ".", p.Hint}
	switch {
	case p.Status == http.StatusInternalServerError:
		lines = lines[1:]
	case p.Status == http.StatusServiceUnavailable && r.Method == http.MethodGet:
		w.Header().Set("Refresh", "5")
	case phrase.Quotes(p.Hint, APIPathPrefix):
		lines = lines[:1]
	}
	dashboard.WriteMessage(w, r, p.Status, dashboard.Message{Title: p.Title, Lines: lines})
}
