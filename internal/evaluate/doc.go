// Package evaluate says when to read, for a caller of package judge that can't wait for its queries. A Watch knows which
// instants each rule lacks (progress.go), learns baselines step by step (learning.go), traces breaches (trace.go) and records curves.
// It does no IO and reads no clock.
//
// Start reading at watch.go.
package evaluate
