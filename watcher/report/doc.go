// Package report says how releases have been going.
//
// A [History] folds journal entries into one small [Release] for each watch. A [Report] has the figures of a period.
// A figure that the journal doesn't support is never guessed: it says what would make it known.
//
// The package is pure: it reads no clock and does no IO.
package report
