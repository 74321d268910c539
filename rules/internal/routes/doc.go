// Package routes splits a rule's requests by route, or by another label. It tests each part by itself, and tells the
// test of the sum which bad requests only a changed mix has caused.
//
// While the parts are unknown, it adds no evidence, and forgets no doubt.
//
//	source.go    what is counted
//	sample.go    the bad requests of each part
//	past.go      which parts and bucket edges there are
//	usual.go     what is usual for each part
//	clockwork.go which parts are called like probes
//	split.go     feeds the parts
//	part.go      the test of one part
//	mix.go       the sum at the usual mix
//	untimed.go   the same doubt for a histogram without routes
//	finding.go   what follows from them
//	describe.go  sentences and the table
//	verify.go    whether a rollback has repaired the parts
package routes

import "github.com/bakewatch/bakewatch/internal/judge/picture"

// The bounds for each label. docs/reference/judging.md states the first two.
const (
	maxRead   = picture.MaxParts // with more values, only the sum is judged
	maxJudged = 300              // the busiest
	maxNew    = 20               // later ones are judged together
	// minPastRequests is how many a part must have had in the last day, or else it is new.
	minPastRequests = 30
)

// Weight is the share of a rule's false alarms that its parts get together.
const Weight = 0.2
