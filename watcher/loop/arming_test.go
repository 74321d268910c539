package loop_test

import (
	"context"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// fakeRollbackSwitch keeps its state in memory. Payments is the only service with a plan.
type fakeRollbackSwitch struct{ disarmedReasonByService map[string]string }

func (s *fakeRollbackSwitch) DisarmServiceOrAll(_ context.Context, service, _, reason string, _ time.Duration) error {
	s.disarmedReasonByService[service] = reason
	return nil
}

func (s *fakeRollbackSwitch) ArmServiceOrAll(_ context.Context, service, _ string) error {
	delete(s.disarmedReasonByService, service)
	return nil
}

func (s *fakeRollbackSwitch) DisarmReasonsByService() map[string]string {
	return maps.Clone(s.disarmedReasonByService)
}
func (s *fakeRollbackSwitch) PlannedServices() []string { return []string{"payments"} }

func newRollbackSwitchTestFunc(s *fakeRollbackSwitch, play func(s *ownerHarness)) func(t *testing.T) {
	return func(t *testing.T) {
		runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, modifyConfigOfEveryReplica: func(c *loop.Config) { c.RollbackSwitch = s }}, play)
	}
}

func TestArmAndDisarmRefuseUnknownService(t *testing.T) {
	board := &fakeRollbackSwitch{disarmedReasonByService: map[string]string{}}
	newRollbackSwitchTestFunc(board, func(s *ownerHarness) {
		s.deployAndAnnounce("1")
		desk := s.replicas[0]
		for _, err := range []error{
			desk.DisarmRollbacks(s.t.Context(), watcher.RollbackArmingOrder{RequesterProof: authority.NewClaimedLocalNameProof("ana"), Service: "chekout", DisarmedReason: "load test"}),
			desk.ArmRollbacks(s.t.Context(), watcher.RollbackArmingOrder{RequesterProof: authority.NewClaimedLocalNameProof("ana"), Service: "chekout"}),
		} {
			if !errors.Is(err, watcher.ErrRefused) || !strings.Contains(err.Error(), "checkout, payments") {
				t.Errorf("got %v, want a refusal that lists the known services", err)
			}
		}
		for _, service := range []string{"", "checkout", "payments"} {
			if err := desk.DisarmRollbacks(s.t.Context(), watcher.RollbackArmingOrder{RequesterProof: authority.NewClaimedLocalNameProof("ana"), Service: service}); err != nil {
				t.Errorf("%q: %v", service, err)
			}
		}
		if err := desk.DisarmRollbacks(s.t.Context(), watcher.RollbackArmingOrder{RequesterProof: authority.NewClaimedLocalNameProof("ana"), Service: "chekout", AllowsUnknownService: true}); err != nil {
			t.Error(err)
		}
		if err := desk.ArmRollbacks(s.t.Context(), watcher.RollbackArmingOrder{RequesterProof: authority.NewClaimedLocalNameProof("ana"), Service: "chekout"}); err != nil {
			t.Errorf("arming a disarmed service failed: %v", err)
		}
	})(t)
}

func TestListIncludesDisarmedServicesWithoutLane(t *testing.T) {
	board := &fakeRollbackSwitch{disarmedReasonByService: map[string]string{"payments": "moving", "checkout": "load test"}}
	newRollbackSwitchTestFunc(board, func(s *ownerHarness) {
		s.deployAndAnnounce("1")
		lanes, err := s.replicas[0].ListLanes(s.t.Context())
		if err != nil || len(lanes) != 2 || lanes[0].Lane.Service != "payments" || lanes[0].DisarmedReason != "moving" || lanes[1].Lane != watchertest.CheckoutLaneID {
			t.Errorf("got %+v, %v", lanes, err)
		}
	})(t)
}
