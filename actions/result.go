package actions

import (
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/release"
)

// RollbackResult is how a rollback ended.
type RollbackResult struct {
	IdempotencyKey string               `json:"key"`
	Status         RollbackResultStatus `json:"result"`
	// LiveVersion is the live version after the rollback, or empty if the executor can't tell.
	LiveVersion string `json:"live,omitempty"`
	// FailureOrDoubtReason says in complete sentences why it failed or is unknown.
	FailureOrDoubtReason string `json:"reason,omitempty"`
	// Notes has one line for each note of a RollbackNoter.
	Notes string `json:"notes,omitempty"`
	// HeldObject is that of the rollback's Hold, if it has recorded one.
	HeldObject string `json:"held,omitempty"`
	// Proposal is set if the rollback only changes Git.
	Proposal proposal.Status `json:"git,omitzero"`
	// HasMissedStep is set if the step that was to take the whole release back has failed.
	HasMissedStep bool `json:"missed_step,omitempty"`
	// IsRollingOut is set if the change was made, and the tool was still rolling it out at the timeout.
	IsRollingOut bool `json:"rolling_out,omitempty"`
	// Leftovers are among the notes too.
	Leftovers release.Leftovers `json:"leftovers,omitzero"`
}

// RollbackResultStatus says whether a rollback worked.
type RollbackResultStatus string

// The results of a rollback.
const (
	ResultDone    RollbackResultStatus = "done"
	ResultFailed  RollbackResultStatus = "failed"  // the target is not live
	ResultUnknown RollbackResultStatus = "unknown" // someone must check what is live
)
