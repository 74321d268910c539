package web

import (
	"context"
	"net/http"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/earlypass"
	"github.com/bakewatch/bakewatch/watcher"
)

// handlePageEarlyPass passes the watch whose number the form has, so that an old page can't pass a newer version.
func (a *apiServer) handlePageEarlyPass(w http.ResponseWriter, r *http.Request) error {
	by, err := a.authenticatePageRequest(r)
	if err != nil {
		return err
	}
	ref := watcher.WatchRef{NumberEventIDOrService: r.PathValue("watch")}
	return a.sendPageOrder(w, r, pageOrder{ref: ref, by: by, send: sendPassVote, serveForm: a.Dashboard.ServePage})
}

func sendPassVote(desk watcher.Desk, ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) { //nolint:revive // like a method of the desk
	return desk.RecordVote(ctx, ref, authority.Vote{Choice: earlypass.Choice, Reason: reason, Proof: by})
}
