package desk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/disarm"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// RollbackSwitch stores whether rollbacks are disarmed. An empty service means all services.
type RollbackSwitch interface {
	// DisarmServiceOrAll never shortens an earlier order, because that would be a way to arm.
	DisarmServiceOrAll(ctx context.Context, service, by, reason string, duration time.Duration) error
	ArmServiceOrAll(ctx context.Context, service, by string) error
}

// teamSwitch is a RollbackSwitch that also takes the orders of teams.
type teamSwitch interface {
	ListOwners(service string) []string
	FindOrder(key, reason string) *disarm.Order
}

// readDisarms returns the zero State for a switch that doesn't list its orders.
func (d *Desk) readDisarms() (state disarm.State) {
	if lister, ok := d.cfg.RollbackSwitch.(watcher.ArmableServiceLister); ok {
		state.Reasons = lister.DisarmReasonsByService()
		state.ListServices = lister.PlannedServices
	}
	if teams, ok := d.cfg.RollbackSwitch.(teamSwitch); ok {
		state.ListOwners = teams.ListOwners
	}
	return state
}

// DisarmRollbacks implements watcher.Desk.
func (d *Desk) DisarmRollbacks(ctx context.Context, request watcher.RollbackArmingOrder) error {
	request.Service = d.cfg.Names().ResolveService(request.Service)
	duration := cmp.Or(time.Duration(request.DisarmDuration), authority.EmergencyDisarmDuration)
	return d.checkAndRunArmingOrder(ctx, authority.OrderDisarm, request, func(person string) error {
		return d.cfg.RollbackSwitch.DisarmServiceOrAll(ctx, request.Service, person, request.DisarmedReason, duration)
	})
}

// ArmRollbacks implements watcher.Desk.
func (d *Desk) ArmRollbacks(ctx context.Context, request watcher.RollbackArmingOrder) error {
	request.Service = d.cfg.Names().ResolveService(request.Service)
	return d.checkAndRunArmingOrder(ctx, authority.OrderArm, request, func(person string) error {
		for _, name := range d.listNames(request.Service) {
			if err := d.cfg.RollbackSwitch.ArmServiceOrAll(ctx, name, person); err != nil {
				return err
			}
		}
		return nil
	})
}

// listNames returns the service's former names that are disarmed, and then its own. In that order, no copy brings an order back.
func (d *Desk) listNames(service string) (names []string) {
	reasons := d.readDisarms().Reasons
	for _, r := range d.cfg.Names().ListRenamesTo(rules.LaneID{Service: service}) {
		if reasons[r.From.Service] != "" {
			names = append(names, r.From.Service)
		}
	}
	return append(names, service)
}

func (d *Desk) checkAndRunArmingOrder(ctx context.Context, kind authority.VoteChoice, request watcher.RollbackArmingOrder, setSwitch func(person string) error) error {
	order, err := d.identifyOrderOrRecordRefusal(ctx, watcher.WatchRef{}, kind, request.RequesterProof, request.DisarmedReason)
	if err != nil {
		return err
	}
	if d.cfg.RollbackSwitch == nil {
		return fmt.Errorf("%w: this daemon can't disarm rollbacks", watcher.ErrRefused)
	}
	if refusal := d.cfg.CurrentArmingPermissions().CheckOrder(order.Person, kind, time.Duration(request.DisarmDuration)); refusal != nil {
		return errors.Join(fmt.Errorf("%w: %w", watcher.ErrRefused, refusal), d.recordRefusedOrder(ctx, watcher.WatchRef{}, order, refusal))
	}
	if err := d.checkServiceOfArmingOrder(ctx, request); err != nil {
		return err
	}
	d.armingMu.Lock()
	defer d.armingMu.Unlock()
	key, ordersByService := cmp.Or(request.Service, disarm.AllKey), map[string]*authority.Vote{}
	for _, name := range d.listNames(key) {
		ordersByService[name] = &order
	}
	if err := setSwitch(order.Person); err != nil {
		return err
	}
	d.appendArmingChanges(ctx, ordersByService)
	if kind != authority.OrderArm || !request.ClearsDamage {
		return nil
	}
	return d.cfg.Loop.Call(ctx, func(ctx context.Context) error {
		var inputs []lanes.Input
		state := d.readDisarms()
		for _, h := range d.cfg.Lanes.All {
			if h.Ledger.DamagedEntrySeq != 0 && state.Covers(key, d.cfg.Names().ResolveService(h.ID.Service)) {
				inputs = append(inputs, lanes.Input{Lane: h.ID, LaneInput: watcher.LaneInput{DamageClearance: &order}})
			}
		}
		return cmp.Or(d.cfg.ApplyAll(ctx, inputs)...)
	})
}

// checkServiceOfArmingOrder refuses unknown services: after a typo, people would believe that the service is disarmed.
func (d *Desk) checkServiceOfArmingOrder(ctx context.Context, order watcher.RollbackArmingOrder) error {
	catalog, ok := d.cfg.RollbackSwitch.(watcher.ArmableServiceLister)
	if !ok || order.AllowsUnknownService || order.Service == "" {
		return nil
	}
	var known []string
	err := d.cfg.Loop.Call(ctx, func(context.Context) error {
		known = d.deployedPlannedOrDisarmedServices(catalog)
		return nil
	})
	if err != nil {
		return err
	}
	state, owner := d.readDisarms(), disarm.FindTeam(order.Service)
	switch {
	case state.Reasons[order.Service] != "", slices.ContainsFunc(known, func(service string) bool { return state.Covers(order.Service, service) }):
		return nil
	case owner != "" && d.cfg.Partition != "": // the team's services may be in another one, and may come here later
		return nil
	case owner != "":
		return fmt.Errorf("%w: no plan has the owner %q", watcher.ErrRefused, owner)
	}
	return fmt.Errorf("%w: unknown service %q: it has no deployment and no plan; known services: %s", watcher.ErrRefused, order.Service, formatNameList(known))
}

// deployedPlannedOrDisarmedServices returns every service that was deployed, has a plan or is disarmed.
func (d *Desk) deployedPlannedOrDisarmedServices(catalog watcher.ArmableServiceLister) []string {
	names := catalog.PlannedServices()
	for name := range catalog.DisarmReasonsByService() {
		names = append(names, name)
	}
	for _, h := range d.cfg.Lanes.All {
		names = append(names, h.ID.Service)
	}
	slices.Sort(names)
	names = slices.DeleteFunc(names, func(name string) bool { return name == watcher.AllServicesWildcard || disarm.FindTeam(name) != "" })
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
func (d *Desk) viewsOfDisarmedServicesWithoutLane(lanes []watcher.LaneView) []watcher.LaneView {
	catalog, ok := d.cfg.RollbackSwitch.(watcher.ArmableServiceLister)
	if !ok {
		return nil
	}
	state, isShown := d.readDisarms(), map[string]bool{}
	for _, view := range lanes {
		isShown[view.Lane.Service], isShown[disarm.AllKey], isShown[disarm.TeamKey(view.Owner)] = true, true, true
	}
	var views []watcher.LaneView
	add := func(service, owner, reason string) {
		if reason != "" && !isShown[service] {
			views = append(views, watcher.LaneView{Lane: rules.LaneID{Service: service}, Owner: owner, DisarmedReason: reason})
			isShown[service], isShown[disarm.TeamKey(owner)] = true, true
		}
	}
	for key := range state.Reasons {
		owner := disarm.FindTeam(key)
		if owner == "" {
			continue
		}
		for _, service := range catalog.PlannedServices() {
			if state.Covers(key, service) {
				add(service, owner, state.FindReason(service))
			}
		}
	}
	for key, reason := range state.Reasons {
		add(key, disarm.FindTeam(key), reason)
	}
	return views
}

// RecordArmingChanges journals how the rollback switch has changed, which notifies people. Call it regularly.
func (d *Desk) RecordArmingChanges(ctx context.Context) {
	d.armingMu.Lock()
	defer d.armingMu.Unlock()
	d.appendArmingChanges(ctx, nil)
}

func (d *Desk) appendArmingChanges(ctx context.Context, ordersByService map[string]*authority.Vote) {
	if _, ok := d.cfg.RollbackSwitch.(watcher.ArmableServiceLister); !ok {
		return
	}
	state := d.readDisarms()
	// The switch is set even if this fails. The error is logged, and the next call tries again.
	_ = d.cfg.Budget.AppendArmingNotes(ctx, func(h watcher.ArmingHistory) (watcher.Entry, bool) {
		e, hasChange := h.NextChangeNote(state.Reasons, ordersByService)
		if teams, ok := d.cfg.RollbackSwitch.(teamSwitch); ok && hasChange {
			key := e.ArmingChange.Service
			e.Text = state.DescribeChange(key, cmp.Or(e.Order, &authority.Vote{}).Person, d.cfg.Partition)
			e.ArmingChange.Stored = teams.FindOrder(key, state.Reasons[key])
		}
		if hasChange && e.Order != nil && e.ArmingChange.DisarmedReason != "" {
			may := d.cfg.CurrentArmingPermissions()
			e.ArmingChange.ArmGroups = rules.JoinOr(may.GroupNames)
			e.ArmingChange.IsByOutsider = may.CheckOrder(e.Order.Person, authority.OrderArm, 0) != nil
		}
		return e, hasChange
	})
}

func (d *Desk) addArmGroups(views []watcher.LaneView) {
	groups := sync.OnceValue(func() []string { return d.cfg.CurrentArmingPermissions().GroupNames })
	for i := range views {
		if views[i].DisarmedReason != "" {
			views[i].ArmGroups = groups()
		}
	}
}
