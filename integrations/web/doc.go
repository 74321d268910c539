// Package web is the daemon's HTTP server: metrics, health, readiness and reload at Prometheus' usual paths, the desk
// as an HTTP API (api.go), personal links to answer a question (link.go, answerpage.go), and logins at an OpenID
// provider (login.go, loginpage.go). Package dashboard renders the pages (pages.go).
//
// It identifies who sends a request (authentication.go); the desk decides what that person can do. One table says what
// each route needs (routes.go), and the door refuses all else (door.go). exporter-toolkit provides TLS.
//
// Start reading at NewListeningServer (server.go).
package web
