package loop

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// DisarmRollbacks implements watcher.Desk.
func (o *Owner) DisarmRollbacks(ctx context.Context, request watcher.RollbackArmingOrder) error {
	duration := cmp.Or(time.Duration(request.DisarmDuration), authority.EmergencyDisarmDuration)
	return o.checkAndRunArmingOrder(ctx, authority.OrderDisarm, request, func(person string) error {
		return o.RollbackSwitch.DisarmServiceOrAll(ctx, request.Service, person, request.DisarmedReason, duration)
	})
}

// ArmRollbacks implements watcher.Desk.
func (o *Owner) ArmRollbacks(ctx context.Context, request watcher.RollbackArmingOrder) error {
	return o.checkAndRunArmingOrder(ctx, authority.OrderArm, request, func(person string) error {
		return o.RollbackSwitch.ArmServiceOrAll(ctx, request.Service, person)
	})
}

func (o *Owner) checkAndRunArmingOrder(ctx context.Context, kind authority.VoteChoice, request watcher.RollbackArmingOrder, setSwitch func(person string) error) error {
	order, err := o.identifyOrderOrRecordRefusal(ctx, watcher.WatchRef{}, kind, request.RequesterProof, request.DisarmedReason)
	if err != nil {
		return err
	}
	if o.RollbackSwitch == nil {
		return fmt.Errorf("%w: this daemon can't disarm rollbacks", watcher.ErrRefused)
	}
	if refusal := o.CurrentArmingPermissions().CheckOrder(order.Person, kind, time.Duration(request.DisarmDuration)); refusal != nil {
		return errors.Join(fmt.Errorf("%w: %w", watcher.ErrRefused, refusal), o.recordRefusedOrder(ctx, watcher.WatchRef{}, order, refusal))
	}
	if err := o.checkServiceOfArmingOrder(ctx, request); err != nil {
		return err
	}
	o.armingMu.Lock()
	defer o.armingMu.Unlock()
	if err := setSwitch(order.Person); err != nil {
		return err
	}
	o.appendArmingChanges(ctx, map[string]*authority.Vote{cmp.Or(request.Service, watcher.AllServicesWildcard): &order})
	if kind != authority.OrderArm || !request.ClearsDamage {
		return nil
	}
	return o.runInLoopAndWait(ctx, func(ctx context.Context) error {
		var inputs []addressedInput
		for _, h := range o.laneStates {
			if h.Ledger.DamagedEntrySeq != 0 && cmp.Or(request.Service, h.ID.Service) == h.ID.Service {
				inputs = append(inputs, addressedInput{h.ID, watcher.LaneInput{DamageClearance: &order}})
			}
		}
		return cmp.Or(o.applyInputsAndStartRollbacks(ctx, inputs)...)
	})
}

// checkServiceOfArmingOrder refuses unknown services: after a typo, people would believe that the service is disarmed.
func (o *Owner) checkServiceOfArmingOrder(ctx context.Context, order watcher.RollbackArmingOrder) error {
	catalog, ok := o.RollbackSwitch.(watcher.ArmableServiceLister)
	if !ok || order.AllowsUnknownService || order.Service == "" {
		return nil
	}
	var known []string
	err := o.runInLoopAndWait(ctx, func(context.Context) error {
		known = o.deployedPlannedOrDisarmedServices(catalog)
		return nil
	})
	if err != nil || slices.Contains(known, order.Service) {
		return err
	}
	return fmt.Errorf("%w: unknown service %q: it has no deployment and no plan; known services: %s", watcher.ErrRefused, order.Service, formatNameList(known))
}

// deployedPlannedOrDisarmedServices returns every service that was deployed, has a plan or is disarmed.
func (o *Owner) deployedPlannedOrDisarmedServices(catalog watcher.ArmableServiceLister) []string {
	names := catalog.PlannedServices()
	for name := range catalog.DisarmReasonsByService() {
		names = append(names, name)
	}
	for id := range o.laneStatesByID {
		names = append(names, id.Service)
	}
	slices.Sort(names)
	names = slices.DeleteFunc(names, func(name string) bool { return name == watcher.AllServicesWildcard })
	return slices.Compact(names)
}

const maxNamesListed = 20

func formatNameList(names []string) string {
	switch {
	case len(names) == 0:
		return "none"
	case len(names) > maxNamesListed:
		return strings.Join(names[:maxNamesListed], ", ") + fmt.Sprintf(" and %d more", len(names)-maxNamesListed)
	}
	return strings.Join(names, ", ")
}

// viewsOfDisarmedServicesWithoutLane returns disarmed services that no lane would show.
func (o *Owner) viewsOfDisarmedServicesWithoutLane(lanes []watcher.LaneView) []watcher.LaneView {
	catalog, ok := o.RollbackSwitch.(watcher.ArmableServiceLister)
	if !ok {
		return nil
	}
	orders := catalog.DisarmReasonsByService()
	for _, view := range lanes {
		delete(orders, view.Lane.Service)
		delete(orders, watcher.AllServicesWildcard)
	}
	var views []watcher.LaneView
	for _, service := range slices.Sorted(maps.Keys(orders)) {
		views = append(views, watcher.LaneView{Lane: rules.LaneID{Service: service}, DisarmedReason: orders[service]})
	}
	return views
}
