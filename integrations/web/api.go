package web

import (
	"context"
	_ "embed"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/watcher"
)

// APIPathPrefix is the prefix of the HTTP API.
const APIPathPrefix = "/api/v1/"

const apiRequestTimeout = 10 * time.Second // for one request

//go:embed openapi.json
var openAPIDocument []byte

// APIAndPagesConfig configures the HTTP API and the pages.
type APIAndPagesConfig struct {
	// LocalDeskIfActiveReplica returns this replica's desk. On a standby, the error names the active replica.
	LocalDeskIfActiveReplica func(context.Context) (watcher.Desk, error)
	Dashboard                *dashboard.Dashboard
	EventReceiver            EventReceiver
	PreparationReceiver      PreparationReceiver
	JournalReader            JournalReader
	// ListProtection leaves out the first lanes.
	ListProtection func(ctx context.Context, offset uint64) (ProtectionPage, error)
	Partition      string // empty without partitions
	// WebConfigFile is optional. It has TLS and passwords, in exporter-toolkit's format.
	WebConfigFile string
	// TrustNamesFromLocalhost accepts a claimed name from this machine, while the daemon is private.
	TrustNamesFromLocalhost bool
	// IdentifyPersonByProof returns the person to whom a proof belongs.
	IdentifyPersonByProof func(authority.IdentityProof) (string, error)
	// LoginService is optional.
	LoginService *LoginService
	// LoadLinkSigner is optional. Without it there are no personal links.
	LoadLinkSigner func(context.Context) (*LinkSigner, error)
	// OnUnauthenticatedRequest is optional. It is called for requests without an accepted identity.
	OnUnauthenticatedRequest func(method string)
	// OnRefusedGate is optional. It is called if a gate refuses a request for lack of a credential or a right.
	OnRefusedGate func(pattern string, client netip.Addr)
	// RecordUnprovenVote is optional. It records a vote with an invalid link in the journal, and returns an error if
	// the question isn't open.
	RecordUnprovenVote func(context.Context, watcher.WatchRef, watcher.UnprovenVote) error
	Now                func() time.Time // default: time.Now
	Log                *slog.Logger     // optional
}

// Recording an unproven vote searches all lanes, so forged votes are limited. The others are only logged and counted.
const (
	maxJournaledUnprovenVotesPerSecond = 1
	maxJournaledUnprovenVoteBurst      = 10
)

type apiServer struct {
	ServerConfig
	profiles                     http.Handler // only on their own port
	journaledUnprovenVoteLimiter *rate.Limiter
	exports                      *semaphore.Weighted
}

func newAPIServer(cfg ServerConfig) *apiServer {
	if cfg.ListSecrets == nil {
		cfg.ListSecrets = func() []EventSecret { return nil }
	}
	if cfg.OnRefusedGate == nil {
		cfg.OnRefusedGate = func(string, netip.Addr) {}
	}
	if cfg.OnUnauthenticatedRequest == nil {
		cfg.OnUnauthenticatedRequest = func(string) {}
	}
	if cfg.RecordUnprovenVote == nil {
		cfg.RecordUnprovenVote = func(context.Context, watcher.WatchRef, watcher.UnprovenVote) error { return nil }
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	return &apiServer{
		ServerConfig:                 cfg,
		journaledUnprovenVoteLimiter: rate.NewLimiter(maxJournaledUnprovenVotesPerSecond, maxJournaledUnprovenVoteBurst),
		exports:                      semaphore.NewWeighted(maxConcurrentExports),
	}
}

// withBrowserProtection rejects requests from pages of other sites. It also disables caching and content sniffing.
func withBrowserProtection(h http.Handler, deny http.HandlerFunc) http.Handler {
	origins := http.NewCrossOriginProtection()
	origins.SetDenyHandler(deny)
	checked := origins.Handler(h)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		checked.ServeHTTP(w, r)
	})
}

func newAPIHandler(serve http.HandlerFunc) http.Handler {
	return withBrowserProtection(serve, func(w http.ResponseWriter, _ *http.Request) { writeProblem(w, errCrossOrigin) })
}

func serveOpenAPIDocument(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(openAPIDocument)
}

func handleUnknownPath(w http.ResponseWriter, _ *http.Request) { writeProblem(w, errPathNotFound) }

// newReadHandler serves read-only requests, which need no identity.
func (a *apiServer) newReadHandler(do func(context.Context, watcher.Desk, *http.Request) (any, error)) http.Handler {
	return newAPIHandler(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), apiRequestTimeout)
		defer cancel()
		desk, err := a.LocalDeskIfActiveReplica(ctx)
		var response any
		if err == nil {
			response, err = do(ctx, desk, r)
		}
		if err != nil {
			a.logIfInternalError("read", err)
			writeProblem(w, err)
			return
		}
		writeJSON(w, http.StatusOK, response)
	})
}

// newAuthenticatedActionHandler serves requests that need an identity. It checks it before it reads the body.
func newAuthenticatedActionHandler[Q any](a *apiServer, method string, do func(context.Context, watcher.Desk, *http.Request, Q, authority.IdentityProof) (any, error)) http.Handler {
	return newAPIHandler(func(w http.ResponseWriter, r *http.Request) {
		response, err := runActionIfAuthenticated(a, w, r, do)
		if err == nil {
			writeJSON(w, http.StatusOK, response)
			return
		}
		a.logCountAndWriteError(w, method, err)
	})
}

func runActionIfAuthenticated[Q any](a *apiServer, w http.ResponseWriter, r *http.Request, do func(context.Context, watcher.Desk, *http.Request, Q, authority.IdentityProof) (any, error)) (any, error) {
	ctx, cancel := context.WithTimeout(r.Context(), apiRequestTimeout)
	defer cancel()
	by, err := a.authenticateRequest(r)
	if err != nil {
		return nil, err
	}
	desk, err := a.LocalDeskIfActiveReplica(ctx)
	if errors.Is(err, watcher.ErrNotActive) {
		return nil, standbyError{err}
	}
	if err != nil {
		return nil, err
	}
	q, err := decodeJSONBody[Q](w, r)
	if err != nil {
		return nil, err
	}
	return do(ctx, desk, r, q, by)
}

func (a *apiServer) logCountAndWriteError(w http.ResponseWriter, method string, err error) {
	a.logErrorAndCountIfUnauthenticated(method, err)
	a.setAuthChallengeIfLoginRequired(w, err)
	writeProblem(w, err)
}

// logErrorAndCountIfUnauthenticated logs and counts a request without an accepted identity, and logs internal errors.
func (a *apiServer) logErrorAndCountIfUnauthenticated(method string, err error) {
	if errors.Is(err, authority.ErrIdentityNotProven) || errors.Is(err, watcher.ErrSenderNotTrusted) || errors.Is(err, errNoLoginConfigured) || errors.Is(err, errLoginRequired) || errors.Is(err, errProviderUnavailable) {
		a.Log.Warn("refused a request", "method", method, "reason", err)
		a.OnUnauthenticatedRequest(method)
		return
	}
	a.logIfInternalError(method, err)
}

// logIfInternalError logs internal errors, because the response refers to the log.
func (a *apiServer) logIfInternalError(method string, err error) {
	if newProblem(err).Status == http.StatusInternalServerError {
		a.Log.Error("request failed", "method", method, "err", err)
	}
}
