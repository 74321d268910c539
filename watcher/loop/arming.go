package loop

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// DisarmRollbacks implements watcher.Desk.
func (o *Owner) DisarmRollbacks(ctx context.Context, order watcher.RollbackArmingOrder) error {
	person, err := o.checkArmingOrderAndIdentifyPerson(ctx, order)
	if err != nil {
		return err
	}
	return o.RollbackSwitch.DisarmServiceOrAll(ctx, order.Service, person, order.DisarmedReason)
}

// ArmRollbacks implements watcher.Desk.
func (o *Owner) ArmRollbacks(ctx context.Context, order watcher.RollbackArmingOrder) error {
	person, err := o.checkArmingOrderAndIdentifyPerson(ctx, order)
	if err != nil {
		return err
	}
	return o.RollbackSwitch.ArmServiceOrAll(ctx, order.Service, person)
}

// checkArmingOrderAndIdentifyPerson returns who gave the order. It refuses unknown services: after a typo, people
// would believe that the service is disarmed.
func (o *Owner) checkArmingOrderAndIdentifyPerson(ctx context.Context, order watcher.RollbackArmingOrder) (person string, err error) {
	if person, err = o.identifyPersonByProof(order.RequesterProof); err != nil {
		return "", err
	}
	if o.RollbackSwitch == nil {
		return "", fmt.Errorf("%w: this daemon can't disarm rollbacks", watcher.ErrRefused)
	}
	catalog, ok := o.RollbackSwitch.(watcher.ArmableServiceLister)
	if !ok || order.AllowsUnknownService || order.Service == "" {
		return person, nil
	}
	var known []string
	err = o.runInLoopAndWait(ctx, func(context.Context) error {
		known = o.deployedPlannedOrDisarmedServices(catalog)
		return nil
	})
	if err != nil || slices.Contains(known, order.Service) {
		return person, err
	}
	return "", fmt.Errorf("%w: unknown service %q: it has no deployment and no plan; known services: %s", watcher.ErrRefused, order.Service, formatNameList(known))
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
