package web

import (
	"net/http"

	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/watcher"
)

// need is what the door asks of a request that has no token for its route.
type need int

const (
	// needsPassword is the zero value, so that a path without a row is closed. A private daemon takes a local program too.
	needsPassword need = iota
	// needsNothing is for routes that hold no data of watches, and change none.
	needsNothing
	// needsSignature leaves the check to the handler, because the link or the body is signed.
	needsSignature
	// needsReader is a login, unless the daemon is private, or has require_login = false and no passwords.
	needsReader
	// needsScraper is a password, if there are passwords or require_login = true.
	needsScraper
	// needsPerson is a login. The handler then asks whose it is, also on a private daemon.
	needsPerson
	// needsEventSender is the secret of the path's source. If that has none, it is as needsPassword.
	needsEventSender
	// needsPipeline is the secret of the source that the request names, or a login.
	needsPipeline
)

const profilesPattern = "/debug/pprof/"

// route is a row of the table.
type route struct {
	pattern string
	needs   need
	token   tokenRule
	refuse  func(http.ResponseWriter, *http.Request, error)
	handler http.Handler // nil: this daemon doesn't have the route
}

// listRoutes is the table of all routes and forms. The server serves nothing else.
func (a *apiServer) listRoutes() []route {
	request, page, gate, event := a.refuseRequest, a.refusePage, a.refuseGate, a.receiveEvents
	hasSignOn, hasLinks := a.LoginService != nil, a.LoadLinkSigner != nil
	routes := []route{
		{"GET /-/healthy", needsNothing, noToken, request, http.HandlerFunc(a.handleHealthy)},
		{"GET /-/ready", needsNothing, noToken, request, http.HandlerFunc(a.handleReady)},
		{dashboard.AssetsPattern, needsNothing, noToken, request, http.HandlerFunc(dashboard.ServeAsset)},
		{"GET " + LoginPath, needsNothing, noToken, page, onlyIf(hasSignOn, a.newLoginHandler(a.handleLogin))},
		{"GET " + LoginCallbackPath, needsNothing, noToken, page, onlyIf(hasSignOn, a.newLoginHandler(a.handleLoginCallback))},
		{"POST " + LogoutPath, needsNothing, noToken, page, onlyIf(hasSignOn, a.newLoginHandler(a.handleLogout))},

		{AnswerLinkPathPrefix + "{token...}", needsSignature, noToken, page, onlyIf(hasLinks, a.newPageHandler("link", a.handleAnswerLink))},
		{"POST /api/v1/slack/actions", needsSignature, noToken, request, a.SlackCallback},
		{"POST /api/v1/pagerduty/webhook", needsSignature, noToken, request, a.PagerDutyWebhook},

		{"GET /metrics", needsScraper, tokenThatReadsAll, request, a.Metrics},
		{"POST /-/reload", needsPassword, noToken, request, http.HandlerFunc(a.handleReload)},
		{"PUT /-/reload", needsPassword, noToken, request, http.HandlerFunc(a.handleReload)},
		{"/prometheus/", needsPassword, noToken, request, a.EmbeddedPrometheus},
		{profilesPattern, needsPassword, tokenThatReadsAll, request, a.profiles},

		{EventsPath, needsEventSender, noToken, event, http.HandlerFunc(a.handleEvents)},
		{EventsPath + "/", needsEventSender, noToken, event, http.HandlerFunc(a.handleEvents)},
		{"POST /api/v1/evidence", needsPipeline, tokenThatPrepares, gate, newAPIHandler(a.handleEvidence)},
		{"POST /api/v1/ready", needsPipeline, tokenThatPrepares, gate, newAPIHandler(a.handleReadyGate)},
		{"GET /api/v1/ready", needsReader, tokenThatAsksReady, gate, newAPIHandler(a.handleReadyGate)},
		{"GET /api/v1/verdict", needsReader, tokenThatReads, gate, newAPIHandler(a.handlePromotionGate)},
		{"POST /api/v1/verdict", needsReader, tokenThatReads, gate, newAPIHandler(a.handlePromotionGate)}, // only reads, for Flagger
		{"GET /api/v1/caller", needsReader, anyToken, gate, newAPIHandler(a.handleCaller)},                // announce and ready stop here if they are refused

		{"GET /api/v1/openapi.json", needsReader, tokenThatReads, request, newAPIHandler(serveOpenAPIDocument)},
		{"GET /api/v1/watches", needsReader, tokenThatReads, request, a.newReadHandler(listLanesForAPI)},
		{"GET /api/v1/watches/{ref}", needsReader, tokenThatReads, request, a.newReadHandler(fetchWatchForAPI)},
		{APIPathPrefix, needsReader, tokenThatReads, request, newAPIHandler(handleUnknownPath)},

		// These show all services, so no token opens them.
		{"GET /api/v1/protection", needsReader, noToken, request, a.newReadHandler(a.listProtection)},
		{"GET /api/v1/journal", needsPerson, noToken, request, a.requirePerson(a.serveJournalPage)},
		{"GET /api/v1/journal/export", needsPerson, noToken, request, a.requirePerson(a.serveJournalExport)},
		{"GET /api/v1/journal/rows", needsPerson, noToken, request, a.requirePerson(a.serveReleaseRows)},

		{"POST /api/v1/watches/{ref}/answers", needsPerson, noToken, request, newAuthenticatedActionHandler(a, "answer", recordAPIVote)},
		{"POST /api/v1/watches/{ref}/rollback", needsPerson, noToken, request, newAuthenticatedActionHandler(a, "rollback", requestAPIRollback)},
		{"POST /api/v1/watches/{ref}/cancel", needsPerson, noToken, request, newAuthenticatedActionHandler(a, "cancel", cancelAPIWatch)},
		{"POST /api/v1/watches/{ref}/wrong", needsPerson, noToken, request, newAuthenticatedActionHandler(a, "wrong", newWatchAction(watcher.Desk.ReportFalseAlarm))},
		{"POST /api/v1/disarm", needsPerson, noToken, request, newAuthenticatedActionHandler(a, "disarm", newArmOrDisarmAction(watcher.Desk.DisarmRollbacks))},
		{"POST /api/v1/arm", needsPerson, noToken, request, newAuthenticatedActionHandler(a, "arm", newArmOrDisarmAction(watcher.Desk.ArmRollbacks))},

		{"POST /watches/{watch}", needsPerson, noToken, page, a.newPageHandler("answer", a.handlePageVote)},
		{"POST /watches/{watch}/pass", needsPerson, noToken, page, a.newPageHandler("answer", a.handlePageEarlyPass)},
		{"POST /watches/{watch}/rollback", needsPerson, noToken, page, a.newPageHandler("rollback", a.handlePageRollback)},
		{"POST /watches/{watch}/wrong", needsPerson, noToken, page, a.newPageHandler("wrong", a.handlePageFalseAlarm)},

		{"GET /question/{watch}", needsReader, noToken, page, http.HandlerFunc(redirectToWatchPage)},
	}
	for _, pattern := range dashboard.PagePatterns() {
		routes = append(routes, route{pattern, needsReader, noToken, page, a.newPageHandler("read", a.handleDashboardPage)})
	}
	return routes
}

// RoutePatterns lists all routes as patterns of an http.ServeMux, also those that only some daemons have.
func RoutePatterns() (patterns []string) {
	for _, route := range new(apiServer).listRoutes() {
		patterns = append(patterns, route.pattern)
	}
	return patterns
}

func onlyIf(exists bool, handler http.Handler) http.Handler {
	if !exists {
		return nil
	}
	return handler
}
