package proposal

import "context"

// State says how far Git has followed a rollback.
type State string

// The states of a proposal.
const (
	Pending   State = "pending"   // Git isn't changed yet
	Open      State = "open"      // a pull request waits
	Agreed    State = "agreed"    // Git names the target
	Closed    State = "closed"    // people closed the pull request
	Withdrawn State = "withdrawn" // it isn't wanted anymore
	Failed    State = "failed"    // people must change Git themselves
	Undone    State = "undone"    // Git names the bad version again
)

// IsUnderWay reports whether Bakewatch still tries to change Git.
func (s State) IsUnderWay() bool { return s == Pending || s == Open }

// Status is all that an executor needs to go on after a restart.
type Status struct {
	State   State  `json:"state"`
	Text    string `json:"text,omitempty"`    // full sentences
	Problem string `json:"problem,omitempty"` // why the last step failed
	URL     string `json:"url,omitempty"`     // of the pull request
	Number  int    `json:"number,omitempty"`
	Commit  string `json:"commit,omitempty"` // the proposed one, and then the one that the branch got
	Merges  bool   `json:"merges,omitempty"` // Bakewatch may merge Commit itself
	Place   Place  `json:"place,omitzero"`
	// AlsoMoves names the other workloads that the commit moves.
	AlsoMoves string `json:"also_moves,omitempty"`
}

// Place is where the version was found.
type Place struct {
	Repository string `json:"repository"`
	Branch     string `json:"branch"`
	Path       string `json:"path,omitempty"`
	Image      string `json:"image,omitempty"`
	Workload   string `json:"workload,omitempty"`
}

// Request asks for the next step. Its reasons are clauses that follow "because".
type Request struct {
	Key         string
	Last        Status
	Link        string       // to the watch
	Withdraw    string       // why the change isn't wanted anymore
	NeedsPeople string       // why Bakewatch must not push or merge, whatever the plan says
	Sources     SourceFinder // may be nil
	// IsSecondStep means that another executor has done the rollback itself.
	IsSecondStep bool
}

// Proposer is an executor that changes Git.
type Proposer interface {
	// Advance takes the next step. Repeating it does no harm. Errors have the classes of a rollback's.
	Advance(ctx context.Context, r Request) (Status, error)
	// CheckProposal changes nothing. It says where the version stands, and what a rollback would do. sources may be nil.
	CheckProposal(ctx context.Context, sources SourceFinder) (found string, err error)
}

// GateChecker is a Proposer that sees the release gates beside the version.
type GateChecker interface {
	// FindStuckGate says which gate could stop a rollback, and what to do. It returns "" if none could.
	FindStuckGate(ctx context.Context, sources SourceFinder) (string, error)
}
