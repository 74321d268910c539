package evaluate

import (
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/internal/partial"
	"github.com/bakewatch/bakewatch/rules"
)

// SecondTry holds a breach back for one instant if a query about its cause or its target has failed. An outage may have
// begun or ended between that query and the rule's own. A query that keeps failing must not keep a bad version live.
type SecondTry struct{ failedAt time.Time }

// Holds is called whenever the breach of an instant is about to be ruled on.
func (t *SecondTry) Holds(at time.Time, hasFailed bool) bool {
	switch {
	case !hasFailed:
		t.failedAt = time.Time{}
	case t.failedAt.IsZero():
		t.failedAt = at
	}
	return hasFailed && t.failedAt.Equal(at)
}

// IsServerAway is false for a timeout, which has delayed the decision already.
func IsServerAway(r rules.QueryResult) bool {
	failed, isKnown := errors.AsType[*rules.QueryError](r.Err)
	if errors.Is(r.Err, partial.ErrIncomplete) { // a part of it is
		return true
	}
	return isKnown && failed.Reason.IsTransient() && failed.Reason != rules.QueryTimedOut
}
