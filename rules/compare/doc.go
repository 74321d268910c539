// Package compare is the rule behind all kinds that compare a version with the service's history, with controls and with a
// limit. It turns the service's picture, or the results of a kind's own queries,
// into counts for package eprocess, and its findings into verdicts and reasons.
//
// Missing data is never taken for health or for a breach. A control without data doesn't count, and if there is nothing left
// to compare with, the rule has no data.
//
// A limit and a comparison are one rule, because they judge the same events. An improvement needs a control in the same
// minutes, because rates drift more in a day than most improvements are large. The baseline is read once per deployment,
// since Prometheus is too slow to give it at every evaluation.
//
// Start reading at Config, then judge.go, evidence.go and verdict.go.
package compare
