package rollouts

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/rules"
)

// maxPlanChangeLead is how long before a release a changed annotation counts as part of it. Tools apply a release in several steps.
const maxPlanChangeLead = 5 * time.Minute

// planChange follows a workload's annotation bakewatch.dev/plan. Its methods are pure.
type planChange struct {
	Digest  string    `json:"digest,omitempty"`
	At      time.Time `json:"at,omitzero"`       // of a change that no release has followed yet
	Version string    `json:"version,omitempty"` // that came with a change
}

// after takes the annotation as it is now. The first one that is seen of a workload is no change.
func (c planChange) after(s *snapshot, isFirst bool, now time.Time) planChange {
	digest := ""
	if text := s.describe().Annotations.Plan; text != "" {
		digest = fmt.Sprintf("%.8x", sha256.Sum256([]byte(text)))
	}
	if digest != c.Digest && !isFirst {
		c.At = now
	}
	c.Digest = digest
	return c
}

func (c planChange) withRelease(version string, now time.Time) planChange {
	next := planChange{Digest: c.Digest}
	if now.Sub(c.At) <= maxPlanChangeLead {
		next.Version = version
	}
	return next
}

func (c planChange) mark(event *rules.Deployment) {
	if c.Version != "" && c.Version == event.Version && event.Labels != nil {
		event.Labels[planorigin.ChangeLabel] = "true"
	}
}
