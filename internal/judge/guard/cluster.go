package guard

import (
	"github.com/bakewatch/bakewatch/internal/judge/course"
)

// heldUp finds a version that had no chance to fail by itself. Only a known obstacle clears it.
func heldUp(c *Case) *Limit {
	switch c.Start.Obstacle {
	case course.ClusterObstacle:
		return limit(Notify, "The pods wait for something outside the release.")
	case course.DeniedAccess:
		return limit(Ask, "The registry denies access, so the image's name may be wrong, or credentials may have expired.")
	case course.UnknownObstacle:
		return limit(Ask, "Bakewatch can't tell from Kubernetes' words whether the release or the cluster holds the pods up.")
	default:
		return nil
	}
}

// othersStarted finds a version that can start. The rest may wait for a leader, or have met an outage.
func othersStarted(c *Case) *Limit {
	if !c.Start.HasSucceeded {
		return nil
	}
	return limit(Ask, "Other instances of %s have started well.", c.Release.Version)
}
