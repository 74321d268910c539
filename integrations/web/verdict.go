package web

import (
	"context"
	"fmt"
	"net/http"

	"github.com/bakewatch/bakewatch/watcher"
)

// gateValueForAnyVerdict makes every verdict respond with status 200.
const gateValueForAnyVerdict = "none"

// handlePromotionGate responds with 200 if the verdict equals the gate parameter (default: promote), and otherwise
// with 403.
func (a *apiServer) handlePromotionGate(w http.ResponseWriter, r *http.Request) {
	gate := r.URL.Query().Get("gate")
	if gate == "" {
		gate = string(watcher.PromotionVerdictPromote)
	}
	reply, err := a.fetchPromotionAdvice(r, gate)
	switch {
	case err != nil:
		a.logIfInternalError("verdict", err)
		writeProblem(w, err)
	case gate == gateValueForAnyVerdict || gate == string(reply.Verdict):
		writeJSON(w, http.StatusOK, reply)
	default:
		writeJSON(w, http.StatusForbidden, reply)
	}
}

func (a *apiServer) fetchPromotionAdvice(r *http.Request, gate string) (watcher.PromotionAdvice, error) {
	ask := r.URL.Query()
	service := ask.Get("service")
	switch {
	case service == "":
		return watcher.PromotionAdvice{}, fmt.Errorf("%w: service is missing", errInvalidRequest)
	case gate != gateValueForAnyVerdict && gate != string(watcher.PromotionVerdictPromote) && gate != string(watcher.PromotionVerdictRollBack):
		return watcher.PromotionAdvice{}, fmt.Errorf("%w: gate must be %s, %s or %s", errInvalidRequest, watcher.PromotionVerdictPromote, watcher.PromotionVerdictRollBack, gateValueForAnyVerdict)
	}
	revision, err := readRevision(r)
	if err != nil {
		return watcher.PromotionAdvice{}, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), apiRequestTimeout)
	defer cancel()
	desk, err := a.LocalDeskIfActiveReplica(ctx)
	if err != nil {
		return watcher.PromotionAdvice{}, err
	}
	return watcher.AdvisePromotion(ctx, scopeDesk(desk, r), watcher.PromotionAdviceRequest{
		Service: service, Environment: ask.Get("environment"), Version: ask.Get("version"), Stage: ask.Get("stage"), Revision: revision,
	})
}
