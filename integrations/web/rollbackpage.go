package web

import (
	"fmt"
	"net/http"

	"github.com/bakewatch/bakewatch/watcher"
)

// handlePageRollback orders what the form names, so that an old page can't roll back a newer version.
func (a *apiServer) handlePageRollback(w http.ResponseWriter, r *http.Request) error {
	by, err := a.authenticatePageRequest(r)
	if err != nil {
		return err
	}
	ref := watcher.WatchRef{NumberEventIDOrService: r.PathValue("watch"), FromVersion: r.PostFormValue("from"), ToVersion: r.PostFormValue("to")}
	if ref.FromVersion == "" || ref.ToVersion == "" {
		return fmt.Errorf("%w: the form doesn't name both versions", errInvalidRequest)
	}
	return a.sendPageOrder(w, r, pageOrder{ref: ref, by: by, send: watcher.Desk.OpenRollbackQuestion, serveForm: a.Dashboard.ServeRollbackPage})
}
