package release

import "context"

// StallFinder is for an executor that can see why the target doesn't become live.
type StallFinder interface {
	// FindStall is asked again and again while the rollback runs, by one goroutine at a time. It changes nothing.
	FindStall(ctx context.Context) Stall
}

// Stall is how far a rollback is whose change has been made. It is zero before that, or if that is unknown.
type Stall struct {
	Text string // full sentences
	// IsStuck means that Text names a cause that has lasted too long for a hiccup.
	IsStuck bool
}

// ProgressError is why an executor can't name the live version during a rollout. That is normal, and passes.
type ProgressError struct{ Text string }

func (e ProgressError) Error() string { return e.Text }
