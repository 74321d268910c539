package daemon

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// currentArmingPermissions counts both the people on call and the fallback of a group with a schedule.
func (d *Daemon) currentArmingPermissions() authority.ArmingPermissions {
	file := d.activeConfig.Load().loadedConfig.DaemonConfig
	groups := file.ArmGroupsAsPlan()
	onCall := d.onCallTracker.onCallPeopleForPlan(groups, time.Now())
	p := authority.ArmingPermissions{GroupNames: slices.Sorted(maps.Keys(groups.PeopleByGroup)), Bots: file.Bots}
	for _, group := range p.GroupNames {
		p.GroupMembers = slices.Concat(p.GroupMembers, groups.PeopleByGroup[group], onCall.PeopleByGroup[group])
	}
	return p
}

// expireAndReportDisarmOrders runs until ctx ends. No order expires just after the clock has jumped.
func (d *Daemon) expireAndReportDisarmOrders(ctx context.Context, owner *loop.Owner) error {
	t := time.NewTicker(time.Second)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-t.C:
		}
		if d.clock.distrustReason() == "" {
			if err := d.rollbackSwitch.deleteExpiredOrders(ctx, d.clock.now()); err != nil && ctx.Err() == nil {
				d.cfg.Log.Warn("ending expired orders failed; rollbacks stay disarmed", "err", err)
			}
		}
		owner.RecordArmingChanges(ctx)
	}
}

func (s *rollbackSwitch) deleteExpiredOrders(ctx context.Context, now time.Time) error {
	if len(*s.storedDisarmReasonsByService.Load()) == 0 {
		return nil
	}
	s.expiryMu.Lock()
	defer s.expiryMu.Unlock()
	orders, err := s.readOrders(ctx)
	if err != nil {
		return err
	}
	for service, order := range orders {
		if order.isExpiredAt(now) {
			if err := s.ArmServiceOrAll(ctx, service, ""); err != nil {
				return err
			}
		}
	}
	return nil
}
