package shop

import (
	"encoding/json"
	"net/http"
	"sync"
)

// rollbackRequest is the part of the webhook executor's request that the shop needs.
type rollbackRequest struct {
	IdempotencyKey string `json:"key"`
	ServiceName    string `json:"service"`
	TargetVersion  string `json:"to"`
}

type rollbackResponse struct {
	State       string `json:"state"` // done or failed
	LiveVersion string `json:"live"`
	Reason      string `json:"reason,omitempty"`
}

// completedRollbacks prevents that a repeated request replaces a newer version.
type completedRollbacks struct {
	mu              sync.Mutex
	idempotencyKeys map[string]struct{}
}

// newRollbackAPIHandler serves POST /rollback and GET /live, as the webhook executor expects, and GET /targets.
func (s *Shop) newRollbackAPIHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /rollback", s.handleRollback)
	mux.HandleFunc("GET /targets", s.handleTargets)
	mux.HandleFunc("GET /live", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, http.StatusOK, map[string]string{"version": s.LiveVersion()})
	})
	return mux
}

func (s *Shop) handleRollback(w http.ResponseWriter, r *http.Request) {
	var o rollbackRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<20)).Decode(&o); err != nil {
		writeJSON(w, http.StatusBadRequest, rollbackResponse{State: "failed", LiveVersion: s.LiveVersion(), Reason: "the request is not JSON"})
		return
	}
	if o.ServiceName != s.config.ServiceName {
		writeJSON(w, http.StatusNotFound, rollbackResponse{State: "failed", LiveVersion: s.LiveVersion(), Reason: "unknown service: this is " + s.config.ServiceName})
		return
	}
	s.completedRollbacks.mu.Lock()
	defer s.completedRollbacks.mu.Unlock()
	if _, done := s.completedRollbacks.idempotencyKeys[o.IdempotencyKey]; done && o.IdempotencyKey != "" {
		writeJSON(w, http.StatusOK, rollbackResponse{State: "done", LiveVersion: s.LiveVersion()})
		return
	}
	if err := s.SwitchAllToKnownVersion(o.TargetVersion); err != nil {
		writeJSON(w, http.StatusOK, rollbackResponse{State: "failed", LiveVersion: s.LiveVersion(), Reason: err.Error()})
		return
	}
	s.completedRollbacks.idempotencyKeys[o.IdempotencyKey] = struct{}{}
	writeJSON(w, http.StatusOK, rollbackResponse{State: "done", LiveVersion: o.TargetVersion})
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
}
