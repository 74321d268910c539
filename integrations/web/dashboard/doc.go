// Package dashboard renders Bakewatch's web pages. It only reads: package web says who is looking, and records votes.
//
// A page is a function that collects its content (now.go, watch.go, …) and a template of the same name. An open page
// fetches itself again whenever the server says that something has changed (changes.go, assets/live.js).
//
// Start reading at pageBuildersByPattern (dashboard.go).
package dashboard
