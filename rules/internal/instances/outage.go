package instances

import (
	"cmp"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// outage is the last time that instances were down. It is kept until its failed and missing requests have left the rules' windows.
type outage struct {
	last *guard.Case // nil: there is none
}

// add takes nil if no instance is down.
func (o *outage) add(at time.Time, now *guard.Case, c *config) {
	if now != nil || o.last == nil {
		o.last = now
		return
	}
	last := &o.last.Course
	last.EndedAt = cmp.Or(last.EndedAt, at)
	if at.Sub(last.EndedAt) > c.patience/2 {
		o.last = nil
	}
}

func (o *outage) testify(to *guard.Case, c *config) {
	if o.last == nil {
		return
	}
	known := *o.last
	known.Measure = picture.InstancesDown
	known.At = to.At
	known.Release = to.Release
	known.IsWritten, known.HasOwnClock = to.IsWritten || c.hasWrittenTime(), c.hasWrittenTime()
	*to = known
}
