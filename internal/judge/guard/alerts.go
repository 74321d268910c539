package guard

import (
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// sharedAlert finds alerts that another service has too. They have reached people by themselves, so no question is needed.
// It clears a version, and therefore waits until callers are known.
func sharedAlert(c *Case) *Limit {
	if c.Measure != picture.Alerts || !c.Environment.HasTies {
		return nil
	}
	sharing := c.selectNeighbors(func(n Neighbor) bool {
		hasAll := n.Measure == picture.Alerts && n.Level.Sum >= c.Now.Sum
		return hasAll && !n.HasBadRelease && !n.Tie.IsOfSameRelease && c.isSharedBy(n)
	})
	if len(sharing) == 0 {
		return nil
	}
	return limit(Remark, "It doesn't count: it began for %.80q in the same minutes.", sharing[0].Name)
}

// alertStopped holds for a written limit too, because the alert is that limit.
func alertStopped(c *Case) *Limit {
	if !c.Course.HasAlertStopped {
		return nil
	}
	return limit(Ask, "The alert has stopped.")
}
