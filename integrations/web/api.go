package web

import (
	"context"
	_ "embed"
	"errors"
	"log/slog"
	"maps"
	"net/http"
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
	PreparationReceiver      PreparationReceiver // optional
	JournalReader            JournalReader       // optional
	// ListProtection is optional. It leaves out the first lanes.
	ListProtection func(ctx context.Context, offset uint64) (ProtectionPage, error)
	Partition      string // empty without partitions
	// WebConfigFile has the users and passwords; same as in ServerConfig.
	WebConfigFile string
	// TrustNamesFromLocalhost accepts a claimed name from this machine. It only matters if no
	// other login is configured.
	TrustNamesFromLocalhost bool
	// IdentifyPersonByProof returns the person to whom a proof belongs.
	IdentifyPersonByProof func(authority.IdentityProof) (string, error)
	// LoginService is optional.
	LoginService *LoginService
	// LoadLinkSigner is optional. Without it there are no personal links.
	LoadLinkSigner func(context.Context) (*LinkSigner, error)
	// OnUnauthenticatedRequest is optional. It is called for requests without an accepted identity.
	OnUnauthenticatedRequest func(method string)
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
	APIAndPagesConfig
	journaledUnprovenVoteLimiter *rate.Limiter
	exports                      *semaphore.Weighted
}

// NewAPIAndPageHandlers returns the handlers of the HTTP API and the pages.
func NewAPIAndPageHandlers(cfg APIAndPagesConfig) MountedHandlers {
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
	a := &apiServer{cfg, rate.NewLimiter(maxJournaledUnprovenVotesPerSecond, maxJournaledUnprovenVoteBurst), semaphore.NewWeighted(maxConcurrentExports)}
	api := withBrowserProtection(a.newAPIMux(), func(w http.ResponseWriter, _ *http.Request) { writeProblem(w, errCrossOrigin) })
	mounts := MountedHandlers{
		PasswordProtectedHandlers:  map[string]http.Handler{APIPathPrefix: api, votePattern: a.newPageHandler("answer", a.handlePageVote)},
		SelfAuthenticatingHandlers: map[string]http.Handler{dashboard.AssetsPattern: http.HandlerFunc(dashboard.ServeAsset)},
	}
	mounts.PasswordProtectedHandlers[rollbackPattern] = a.newPageHandler("rollback", a.handlePageRollback)
	mounts.PasswordProtectedHandlers[falseAlarmPattern] = a.newPageHandler("wrong", a.handlePageFalseAlarm)
	mounts.PasswordProtectedHandlers[earlyPassPattern] = a.newPageHandler("answer", a.handlePageEarlyPass)
	for _, pattern := range dashboard.PagePatterns() {
		mounts.PasswordProtectedHandlers[pattern] = a.newPageHandler("read", a.handleDashboardPage)
	}
	mounts.SelfAuthenticatingHandlers["GET /question/{watch}"] = http.HandlerFunc(redirectToWatchPage)
	if cfg.LoadLinkSigner != nil {
		mounts.SelfAuthenticatingHandlers[AnswerLinkPathPrefix+"{token...}"] = a.newPageHandler("link", a.handleAnswerLink)
	}
	if cfg.LoginService != nil {
		maps.Copy(mounts.SelfAuthenticatingHandlers, a.loginPageHandlers())
		mounts.LoginMiddlewares = map[string]LoginMiddleware{APIPathPrefix: a.newPasswordUnlessLoggedInMiddleware}
		for _, pattern := range append(dashboard.PagePatterns(), votePattern, rollbackPattern, falseAlarmPattern) {
			mounts.LoginMiddlewares[pattern] = a.newLoginRedirectMiddleware
		}
	}
	for _, pattern := range []string{callerPattern, protectionPattern, journalPagePattern, journalExportPattern, releaseRowsPattern} {
		mounts.PasswordProtectedHandlers[pattern] = api
		if cfg.LoginService != nil {
			mounts.LoginMiddlewares[pattern] = a.newPasswordUnlessLoggedInMiddleware
		}
	}
	if cfg.PreparationReceiver != nil {
		a.mountPreparations(&mounts, api)
	}
	return mounts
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

func (a *apiServer) newAPIMux() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+APIPathPrefix+"openapi.json", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(openAPIDocument)
	})
	mux.Handle("GET "+APIPathPrefix+"watches", a.newAnonymousReadHandler(listLanesForAPI))
	mux.Handle("GET "+APIPathPrefix+"watches/{ref}", a.newAnonymousReadHandler(fetchWatchForAPI))
	mux.HandleFunc("GET "+APIPathPrefix+"verdict", a.handlePromotionGate)
	mux.HandleFunc("POST "+APIPathPrefix+"verdict", a.handlePromotionGate) // for Flagger's webhooks
	mux.Handle("POST "+APIPathPrefix+"watches/{ref}/answers", newAuthenticatedActionHandler(a, "answer", recordAPIVote))
	mux.Handle("POST "+APIPathPrefix+"watches/{ref}/rollback", newAuthenticatedActionHandler(a, "rollback", requestAPIRollback))
	mux.Handle("POST "+APIPathPrefix+"watches/{ref}/cancel", newAuthenticatedActionHandler(a, "cancel", cancelAPIWatch))
	mux.Handle("POST "+APIPathPrefix+"watches/{ref}/wrong", newAuthenticatedActionHandler(a, "wrong", newWatchAction(watcher.Desk.ReportFalseAlarm)))
	mux.Handle("POST "+APIPathPrefix+"disarm", newAuthenticatedActionHandler(a, "disarm", newArmOrDisarmAction(watcher.Desk.DisarmRollbacks)))
	mux.Handle("POST "+APIPathPrefix+"arm", newAuthenticatedActionHandler(a, "arm", newArmOrDisarmAction(watcher.Desk.ArmRollbacks)))
	if a.PreparationReceiver != nil {
		mux.HandleFunc("GET "+readyPath, a.handleReadyGate)
		mux.HandleFunc("POST "+readyPath, a.handleReadyGate)
		mux.HandleFunc("POST "+evidencePath, a.handleEvidence)
	}
	mux.HandleFunc(callerPattern, a.handleCaller)
	if a.ListProtection != nil {
		mux.Handle(protectionPattern, a.newAnonymousReadHandler(a.listProtection))
	}
	if a.JournalReader != nil {
		mux.Handle(journalPagePattern, a.requirePerson(a.serveJournalPage))
		mux.Handle(journalExportPattern, a.requirePerson(a.serveJournalExport))
		mux.Handle(releaseRowsPattern, a.requirePerson(a.serveReleaseRows))
	}
	mux.HandleFunc(APIPathPrefix, func(w http.ResponseWriter, _ *http.Request) { writeProblem(w, errPathNotFound) })
	return mux
}

// newAnonymousReadHandler serves read-only requests, which need no identity.
func (a *apiServer) newAnonymousReadHandler(do func(context.Context, watcher.Desk, *http.Request) (any, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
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
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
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

// setAuthChallengeIfLoginRequired sets WWW-Authenticate if the error is a missing login.
func (a *apiServer) setAuthChallengeIfLoginRequired(w http.ResponseWriter, err error) {
	if !errors.Is(err, errLoginRequired) {
		return
	}
	for scheme, taken := range map[string]bool{"Basic": a.WebConfigFile != "", "Bearer": a.LoginService != nil} {
		if taken {
			w.Header().Add("WWW-Authenticate", scheme+` realm="bakewatch"`)
		}
	}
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
