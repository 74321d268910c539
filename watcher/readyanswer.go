package watcher

import (
	"errors"

	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

// Errors of requests about a candidate. They are wrapped with the reason.
var (
	ErrInvalidRequest   = errors.New("invalid request")
	ErrSenderNotTrusted = errors.New("the sender may not announce this deployment")
)

// ReadyAnswer is the reply to a `ready` request.
type ReadyAnswer struct {
	rules.Readiness
	Lane    rules.LaneID `json:"lane"`
	Version string       `json:"version,omitempty"`
	// CandidateSeq is the number by which people name the release; 0: nothing is recorded.
	CandidateSeq uint64 `json:"number,omitempty"`
	// OverrideVotesByGroup is who can turn this no into a yes.
	OverrideVotesByGroup map[string]int `json:"override,omitempty"`
	// FailClosedPolicyName names a policy that forbids deploying without an answer.
	FailClosedPolicyName string `json:"fail_closed_policy,omitempty"`
	// Hold never blocks, because it is a fix that ends it.
	Hold release.Hold `json:"hold,omitzero"`
	// HasFailedOpen is set by a client that goes ahead without an answer.
	HasFailedOpen bool `json:"failed_open,omitempty"`
	// NotRecordedReason says why the request changed nothing: no one was asked or told, and its evidence was ignored.
	NotRecordedReason string `json:"not_recorded,omitempty"`
}

// EvidenceReceipt is the reply to an `evidence` request.
type EvidenceReceipt struct {
	Lane        rules.LaneID         `json:"lane"`
	Version     string               `json:"version"`
	TestResults []RecordedTestResult `json:"evidence"`       // all that the version has now
	Note        string               `json:"note,omitempty"` // which watches it counts for
}
