package web

import (
	"context"
	"net/http"

	"github.com/bakewatch/bakewatch/watcher"
)

// PreparationRequest is a `ready` or an `evidence` request.
type PreparationRequest struct {
	EventRequest
	SourceName string // the [events.NAME] whose secret it carries, or ""
	IsReadOnly bool
}

// PreparationReceiver authenticates and answers requests about a version that isn't deployed yet.
type PreparationReceiver interface {
	// HasSourceSecret reports whether requests that name this source are checked against its secret.
	HasSourceSecret(name string) bool
	AnswerReady(context.Context, PreparationRequest) (watcher.ReadyAnswer, error)
	RecordEvidence(context.Context, PreparationRequest) (watcher.EvidenceReceipt, error)
}

// handleReadyGate responds with 200 for yes and 403 for no, which Flagger and Argo Rollouts understand.
func (a *apiServer) handleReadyGate(w http.ResponseWriter, r *http.Request) {
	answer, err := receivePreparation(w, r, a.PreparationReceiver.AnswerReady)
	switch {
	case err != nil:
		a.reportGateIfRefused(r, err)
		a.logCountAndWriteError(w, "ready", err)
	case answer.IsReady || r.URL.Query().Get("gate") == gateValueForAnyVerdict:
		writeJSON(w, http.StatusOK, answer)
	default:
		writeJSON(w, http.StatusForbidden, answer)
	}
}

func (a *apiServer) handleEvidence(w http.ResponseWriter, r *http.Request) {
	receipt, err := receivePreparation(w, r, a.PreparationReceiver.RecordEvidence)
	if err != nil {
		a.reportGateIfRefused(r, err)
		a.logCountAndWriteError(w, "evidence", err)
		return
	}
	writeJSON(w, http.StatusOK, receipt)
}

func receivePreparation[Reply any](w http.ResponseWriter, r *http.Request, receive func(context.Context, PreparationRequest) (Reply, error)) (reply Reply, err error) {
	ctx, cancel := context.WithTimeout(r.Context(), apiRequestTimeout)
	defer cancel()
	in := PreparationRequest{EventRequest: EventRequest{Query: r.URL.Query(), Headers: r.Header, sender: senderOf(r)}, IsReadOnly: r.Method != http.MethodPost}
	if !in.IsReadOnly {
		in.SourceName, in.AccessErr = in.Query.Get("source"), checkAccessWithoutSecret(r)
		if in.Body, err = readEventBody(w, r); err != nil {
			return reply, err
		}
	}
	if secret := in.sender.secret; !secret.IsZero() {
		in.SourceName = secret.source.Name
	}
	return receive(ctx, in)
}
