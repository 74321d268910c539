package livecheck

import (
	"strings"
	"testing"
)

func TestUnreachedMinimumIsAnObstacle(t *testing.T) {
	t.Parallel()
	_, plans := loadTestPlans(t, "minimum")
	for i, isObstacle := range []bool{false, true} {
		spec, _ := plans[i].FindRule("error-rate")
		got, err := newTestChecker(sharedPrometheus).FindErrorRuleObstacle(t.Context(), plans[i], spec, "production")
		if strings.Contains(got, "min_requests") != isObstacle {
			t.Errorf("plan %d: got %q, %v", i, got, err)
		}
	}
}
