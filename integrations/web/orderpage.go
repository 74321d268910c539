package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/watcher"
)

// pageOrder is an order that a person gives with a form, at a path below the page of a watch.
type pageOrder struct {
	ref       watcher.WatchRef
	by        authority.IdentityProof
	send      func(watcher.Desk, context.Context, watcher.WatchRef, authority.IdentityProof, string) (watcher.WatchView, error)
	serveForm func(http.ResponseWriter, *http.Request, dashboard.Viewer) error
}

// sendPageOrder adds the form's reason. It then leads to the watch, or shows the form's page with the refusal.
func (a *apiServer) sendPageOrder(w http.ResponseWriter, r *http.Request, order pageOrder) error {
	form := watchActionRequest{Reason: strings.TrimSpace(r.PostFormValue("reason"))}
	if err := form.check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), apiRequestTimeout)
	defer cancel()
	desk, err := a.LocalDeskIfActiveReplica(ctx)
	if err != nil {
		return err
	}
	view, err := order.send(desk, ctx, order.ref, order.by, form.Reason)
	if errors.Is(err, watcher.ErrRefused) && !errors.Is(err, authority.ErrIdentityNotProven) {
		viewer := a.identifyViewer(r)
		viewer.VoteRefusal = "Your command changed nothing: " + watcher.DescribeRefusal(err)
		return order.serveForm(w, r, viewer)
	}
	if err != nil {
		return err
	}
	w.Header().Set("Location", fmt.Sprint("../", view.WatchSeq)) // relative, because a proxy may add a prefix
	w.WriteHeader(http.StatusSeeOther)
	return nil
}
