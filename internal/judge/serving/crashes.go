package serving

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// crashes follows the processes that a rollback has started. Their requests look well while they are up, and rules take minutes to prove a loop.
type crashes struct {
	startedAt map[string]time.Time // by instance, while it is up
	seenAt    time.Time
}

func (c *crashes) add(s *picture.Step, since time.Time) {
	up := map[string]time.Time{}
	for i := range s.Fleet.Instances {
		instance := &s.Fleet.Instances[i]
		startedAt, wasUp := c.startedAt[instance.Name]
		if wasUp && (instance.IsDown || instance.Process.IsReplaced && instance.Process.StartedAt.After(startedAt)) {
			c.seenAt = s.At
		}
		if !instance.IsDown && instance.Process.StartedAt.After(since) {
			up[instance.Name] = instance.Process.StartedAt
		}
	}
	c.startedAt = up
}

// HasJustCrashed reports whether one of those has gone down in the last minutes.
func (x *Experiment) HasJustCrashed() bool {
	return !x.crashes.seenAt.IsZero() && x.latest.at.Sub(x.crashes.seenAt) < nowMinutes*x.Minute
}
