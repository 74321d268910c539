// Package commitstatus has the types that the daemon, the config file and the forges share about statuses on commits.
// A channel that sets them is no actions.Notifier, so it can't get a message or confirm a question.
package commitstatus

import (
	"context"
	"regexp"
)

// State is the state of a status, before it is put into a forge's words.
type State string

// The states.
const (
	Pending   State = "pending"
	Success   State = "success"
	Failure   State = "failure"
	NoVerdict State = "no-verdict" // ended, and must not look like a pass
)

// Status is what a commit shows under one context. It may be public.
type Status struct {
	Commit      string
	Context     string
	State       State
	Description string
	URL         string // may be empty

	Environment  string
	IsShadow     bool // it says nothing about the version
	LiftsFailure bool // people have called that a false alarm
}

// IfFinal returns what a channel sets that only wants a final pass or failure. A failure that was wrong must not block for good.
func (s Status) IfFinal() (_ Status, isFinal bool) {
	if s.LiftsFailure {
		s.State = Success
	}
	return s, !s.IsShadow && (s.State == Success || s.State == Failure)
}

// Options are those of a [channel.NAME] that sets statuses.
type Options interface {
	// ListServices returns the services that have a repository, sorted.
	ListServices() []string
	// NewChannel reads secrets, and calls no server.
	NewChannel() (Channel, error)
}

// Channel sets statuses in the repositories that the config file names. It is safe for concurrent use.
type Channel interface {
	HasRepository(service string) bool
	// Choose returns the status as the channel sets it, or false if it sets none.
	Choose(Status) (Status, bool)
	// SetStatus is safe to repeat.
	SetStatus(ctx context.Context, service string, s Status) error
	// CheckAccess writes nothing.
	CheckAccess(ctx context.Context, service string) error
}

var hashPattern = regexp.MustCompile(`^[0-9a-f]{7,64}$`)

// IsHash reports whether a text is a full or abbreviated hash in lower case. Nothing else may become part of a URL.
func IsHash(commit string) bool { return hashPattern.MatchString(commit) }
