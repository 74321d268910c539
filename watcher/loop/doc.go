// Package loop drives the lanes of package watcher. It feeds them events, rule evaluations, votes
// and the time, writes the entries that they ask for to the journal, and runs the rollbacks that
// they decide on.
//
// One goroutine, [Owner.Run], owns all lanes. Prometheus queries and rollbacks run in the
// background and send their results back to it.
//
// Start reading at Owner.Run (run.go), then Owner.appendEntriesForInput (drive.go): it is the step that every input
// takes. stages.go lists the way from evaluations to a ruling. Each other job is a package in internal, which knows no Owner.
package loop
