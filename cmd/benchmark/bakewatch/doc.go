// Package bakewatch lets Bakewatch judge simulated deployments. It uses the production code: the sequential test
// (rules/eprocess), the combination of rules (rules.CombineTestsAndMarkBreaches) and the state machine (watcher.Lane).
// Only Prometheus, the journal and people are missing.
//
// Start reading at production.go, then lane.go. rulestate.go is a shortcut for the millions of deployments of package quality.
package bakewatch
