package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/version"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// APIName tells clients that an answer comes from Bakewatch.
const APIName = "bakewatch"

// Caller says whom the server takes the sender of a request for. Commands ask for it before anything else.
type Caller struct {
	API       string `json:"api"`
	Partition string `json:"partition,omitempty"`
	// Person is empty for a token, and for a login that belongs to no person.
	Person string `json:"person,omitempty"`
	// Source is the [events.NAME] whose secret was sent.
	Source     string `json:"source,omitempty"`
	MayRead    bool   `json:"may_read,omitempty"`    // of a source
	EventsPath string `json:"events_path,omitempty"` // empty for a source that has no path
	// Build is that of the daemon.
	Build version.Build `json:"build,omitzero"`
}

// handleCaller refuses unknown credentials even where reading needs none, so that a wrong token is noticed.
func (a *apiServer) handleCaller(w http.ResponseWriter, r *http.Request) {
	caller := Caller{API: APIName, Partition: a.Partition, EventsPath: EventsPath, Build: version.Current()}
	var err error
	switch secret := senderOf(r).secret; {
	case !secret.IsZero():
		caller.Source, caller.EventsPath = secret.source.Name, secret.source.Path
		caller.MayRead = secret.source.May(eventsource.RightRead)
	case r.Header.Get("Authorization") != "":
		caller.Person, err = a.identifyLogin(r)
	}
	if err != nil {
		a.reportGateIfRefused(r, err)
		a.logCountAndWriteError(w, "login", err)
		return
	}
	writeJSON(w, http.StatusOK, caller)
}

// identifyLogin returns "" for a valid login that belongs to no person.
func (a *apiServer) identifyLogin(r *http.Request) (string, error) {
	ctx, cancel := context.WithTimeout(r.Context(), apiRequestTimeout)
	defer cancel()
	by, err := a.authenticateRequest(r.WithContext(ctx))
	switch {
	case errors.Is(err, errNoLoginConfigured), by.Method == authority.AuthClaimedLocalName:
		return "", fmt.Errorf("%w: the token or password is unknown", errLoginRequired)
	case err != nil:
		return "", err
	}
	person, _ := a.IdentifyPersonByProof(by)
	return person, nil
}
