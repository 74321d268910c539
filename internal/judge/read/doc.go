// Package read turns a service's samples into its picture. It is the only code of the default rules that counts, and that
// knows a restart, a probe, a late sample or a bucket's label. It does no IO: the caller runs its queries.
//
// At each evaluation it asks for counters as they stand, and subtracts what it saw before. That reads each series once, and a
// sample that comes late is counted late, but never lost. The past goes through the same code, summed by instance.
//
//	source.go    what rules want to know
//	reader.go    one deployment's reader
//	survey.go    which metrics, labels and sizes the service has
//	feeds.go     the queries for requests; gauges.go has the others
//	counters.go  from values to increases
//	stream.go    from results to a picture.Step
//	process.go   what a restart is
//	unready.go   probes by their shape; probenames.go has those under a prefix
//	past.go      which parts of the past are read, and in which order
//	neighbors.go other services, near a breach
//	focus.go     queries for people
//	alone.go     a rule with a reader of its own
package read
