package web

import (
	"net/http"

	"github.com/bakewatch/bakewatch/watcher"
)

// handlePageFalseAlarm reports the watch whose number the form has, so that an old page can't report a newer one.
func (a *apiServer) handlePageFalseAlarm(w http.ResponseWriter, r *http.Request) error {
	by, err := a.authenticatePageRequest(r)
	if err != nil {
		return err
	}
	ref := watcher.WatchRef{NumberEventIDOrService: r.PathValue("watch")}
	return a.sendPageOrder(w, r, pageOrder{ref: ref, by: by, send: watcher.Desk.ReportFalseAlarm, serveForm: a.Dashboard.ServeFalseAlarmPage})
}
