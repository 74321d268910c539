package web

import (
	"context"
	"errors"
	"net/http"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/watcher"
)

// AnswerLinkPathPrefix is the prefix of personal links: each opens one question for one person.
const AnswerLinkPathPrefix = "/answer/"

// handleAnswerLink shows the watch of a personal link. Only a POST votes, because mail scanners open links.
func (a *apiServer) handleAnswerLink(w http.ResponseWriter, r *http.Request) error {
	ctx, cancel := context.WithTimeout(r.Context(), apiRequestTimeout)
	defer cancel()
	signer, err := a.LoadLinkSigner(ctx)
	if err != nil {
		return err
	}
	link, err := signer.verifyToken(r.PathValue("token"), a.Now())
	if err != nil {
		if r.Method == http.MethodPost {
			a.recordVoteWithInvalidLink(ctx, r, err)
		}
		return err
	}
	by := authority.IdentityProof{Method: authority.AuthSignedLink, Subject: link.Person}
	viewer := dashboard.Viewer{OnlyQuestion: link.QuestionSeq}
	if r.Method == http.MethodPost {
		if viewer.VoteRefusal, err = a.recordPageVote(r, link.WatchID, link.QuestionSeq, by); err != nil {
			return err
		}
	}
	if viewer.Person, err = a.IdentifyPersonByProof(by); err != nil {
		return err
	}
	return a.Dashboard.ServeWatchPage(w, r, viewer, link.WatchID)
}

// recordVoteWithInvalidLink logs and counts a vote with an invalid or expired link. If the link names a watch and a
// question, the vote is also recorded in the journal, up to a rate limit.
func (a *apiServer) recordVoteWithInvalidLink(ctx context.Context, r *http.Request, err error) {
	a.Log.Warn("refused a request", "method", "link", "reason", err)
	a.OnUnauthenticatedRequest("link")
	link, ok := decodeUnverifiedLink(r.PathValue("token"))
	if !ok || !a.journaledUnprovenVoteLimiter.AllowN(a.Now(), 1) {
		return
	}
	answer := watcher.UnprovenVote{QuestionSeq: link.QuestionSeq, Choice: authority.VoteChoice(r.PostFormValue("choice")), ClaimedProof: "a link", IdentityProofError: err}
	err = a.RecordUnprovenVote(ctx, watcher.WatchRef{NumberEventIDOrService: link.WatchID}, answer)
	if err != nil && !errors.Is(err, watcher.ErrRefused) && !errors.Is(err, watcher.ErrNotFound) {
		a.Log.Warn("can't record a refused vote in the journal", "err", err)
	}
}
