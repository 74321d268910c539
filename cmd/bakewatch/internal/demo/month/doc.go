// Package month gives the demo a past: four weeks of deployments of six services, the last of which are still
// watched.
//
// month.toml only says what was deployed, how it behaved and what people did. The daemon's own loop, rules and
// state machine write the journal from that, with the plans in plans/, a simulated clock and simulated metrics.
//
// Start reading at month.toml, then at Month.WriteJournal (journal.go).
package month
