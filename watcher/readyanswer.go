package watcher

import (
	"errors"
	"slices"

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
	// HasFailedOpen is set by a client that goes ahead without an answer.
	HasFailedOpen bool `json:"failed_open,omitempty"`
	// NotRecordedReason says why the request changed nothing: no one was asked or told, and its evidence was ignored.
	NotRecordedReason string `json:"not_recorded,omitempty"`
}

// conditionFailOpen is about the gate that asks, and not about the release.
const conditionFailOpen rules.ReadyCondition = "fail-open"

// ForGateThatFailsOpen returns a no if a policy forbids such gates. An absent daemon can't tell a gate to stop, so the gate
// must be changed while the daemon answers.
func (a ReadyAnswer) ForGateThatFailsOpen() ReadyAnswer {
	if a.FailClosedPolicyName == "" || a.IsGoingBack {
		return a
	}
	a.IsReady, a.OverrideVotesByGroup = false, nil
	a.Conditions = append(slices.Clip(a.Conditions), rules.ConditionResult{
		Condition: conditionFailOpen, State: rules.ConditionNotMet, Blocks: true, PolicyName: a.FailClosedPolicyName,
		Text: "This gate would let a release through without an answer. Switch its fail-open off.",
	})
	return a
}

// EvidenceReceipt is the reply to an `evidence` request.
type EvidenceReceipt struct {
	Lane        rules.LaneID         `json:"lane"`
	Version     string               `json:"version"`
	TestResults []RecordedTestResult `json:"evidence"` // all that the version has now
}
