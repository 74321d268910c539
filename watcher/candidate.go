package watcher

import (
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// Candidate is a version that is being prepared for release in a lane. It is the fold of the lane's entries about it,
// and the `opened` entry of its watch carries it.
type Candidate struct {
	Deployment  rules.Deployment     `json:"deployment"` // as far as the pipeline has described it
	TestResults []RecordedTestResult `json:"evidence,omitempty"`
	Approvals   []Approval           `json:"approvals,omitempty"` // in the order of the phases; the last may be open
	Override    *Override            `json:"override,omitempty"`
	// StakeholdersToldAt is the first confirmed delivery of the notice before the release.
	StakeholdersToldAt time.Time `json:"stakeholders_told,omitzero"`
	// Answers are those of `ready` that differed from the one before, oldest first. Only the last few are kept.
	Answers []RecordedReadiness `json:"answers,omitempty"`
}

// RecordedTestResult says who reported a result.
type RecordedTestResult struct {
	rules.TestResult
	ReportedBy string    `json:"by"`
	ReportedAt time.Time `json:"at"`
}

// Approval is the question whether a candidate passes a phase.
type Approval struct {
	PhaseName            string           `json:"phase"`
	QuestionSeq          uint64           `json:"question"`
	RequiredVotesByGroup map[string]int   `json:"needs"`
	Votes                []authority.Vote `json:"votes,omitempty"`
	ApprovedAt           time.Time        `json:"approved,omitzero"`
	RejectedAt           time.Time        `json:"rejected,omitzero"`
}

// Override lets a candidate go although these conditions block it. It doesn't cover conditions that fail later.
type Override struct {
	Conditions []rules.ReadyCondition `json:"conditions"`
	Votes      []authority.Vote       `json:"votes"`
	AgreedAt   time.Time              `json:"agreed,omitzero"` // zero: it needs more votes
}

// RecordedReadiness is an answer of `ready`.
type RecordedReadiness struct {
	rules.Readiness
	AskedBy    string    `json:"by,omitempty"`
	AnsweredAt time.Time `json:"at"`
}

// Preparation is news about a candidate, from a sender who may announce its deployment.
type Preparation struct {
	// Deployment names the lane and the version. Its other fields, if set, describe the release, and its Evidence is recorded.
	Deployment rules.Deployment
	SenderName string
	// IsReadyRequest asks the people of the phase that is due, and tells stakeholders if the plan wants that.
	IsReadyRequest bool
	Answer         *rules.Readiness // is recorded if it differs from the last
}
