// Package bakewatch lets Bakewatch judge simulated deployments. It uses the production code: the rule (rules/compare),
// the judge (internal/judge) and the state machine (watcher.Lane). Prometheus, the journal, people and the loop's
// search for other causes are missing.
//
// Start reading at watch.go. production.go feeds it for package worlds, and scrapes.go for package quality.
package bakewatch
