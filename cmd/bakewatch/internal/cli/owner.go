package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/disarm"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// maxOwnersListed keeps the hint on one line.
const maxOwnersListed = 12

var (
	errUnknownOwner = errors.New("unknown owner")
	// errEmptyOwner keeps a script's unset variable from standing for all services.
	errEmptyOwner = newUsageError("--owner is empty: name a team, or leave it out for all services")
)

func addOwnerFlag(cmd *cobra.Command, owner *string) {
	cmd.Flags().StringVar(owner, "owner", "", "only the services of this `team`, as plans name it")
}

// keepLanesOf keeps all if the owner is "".
func keepLanesOf(owner string, lanes []watcher.LaneView) []watcher.LaneView {
	return slices.DeleteFunc(slices.Clone(lanes), func(l watcher.LaneView) bool { return owner != "" && l.Owner != owner })
}

// laneOwners has the latest owner of each lane.
type laneOwners map[rules.LaneID]string

func (o laneOwners) addLanes(lanes []watcher.LaneView) {
	for _, l := range lanes {
		o[l.Lane] = l.Owner
	}
}

func (o laneOwners) addEntry(e watcher.Entry) {
	if e.Plan != nil {
		o[e.Lane] = e.Plan.Owner
	}
}

// concerns is also true for a disarm of the team, or of all services.
func (o laneOwners) concerns(owner string, e watcher.Entry) bool {
	switch {
	case owner == "":
		return true
	case e.BudgetCharge != nil:
		return o[e.BudgetCharge.Lane] == owner
	case e.ArmingChange == nil:
		return o[e.Lane] == owner
	}
	for id, of := range o {
		if of == owner && id.Service == e.ArmingChange.Service {
			return true
		}
	}
	return e.ArmingChange.Service == watcher.AllServicesWildcard || e.ArmingChange.Service == disarm.TeamKey(owner)
}

// check refuses an owner without a lane, because after a typo an empty answer would look fine.
func (o laneOwners) check(owner, lack string) error {
	known := slices.DeleteFunc(slices.Compact(slices.Sorted(maps.Values(o))), func(name string) bool { return name == "" })
	if owner == "" || slices.Contains(known, owner) {
		return nil
	}
	err := fmt.Errorf("%w %q: %s it", errUnknownOwner, owner, lack)
	if similar := configs.FindSimilarWord(owner, known); similar != "" {
		return withErrorHint(err, "did you mean %q?", similar)
	}
	if len(known) == 0 || len(known) > maxOwnersListed {
		return withErrorHint(err, "to see the owner of each service: bakewatch list --protection --output json")
	}
	return withErrorHint(err, "use %s", rules.JoinOr(known))
}

// checkOwnerHasPlan only asks for the services without a deployment if the lanes don't have the owner.
func checkOwnerHasPlan(ctx context.Context, desk watcher.Desk, owner string, lanes []watcher.LaneView) error {
	if owner == "" || len(keepLanesOf(owner, lanes)) > 0 {
		return nil
	}
	_, err := fetchOwners(ctx, desk, owner)
	return err
}

// fetchOwners asks nothing if the owner is "".
func fetchOwners(ctx context.Context, desk watcher.Desk, owner string) (laneOwners, error) {
	owners := laneOwners{}
	if owner == "" {
		return owners, nil
	}
	planned, err := fetchProtection(ctx, desk)
	if err != nil {
		return nil, err
	}
	owners.addLanes(planned)
	return owners, owners.check(owner, "no plan has")
}

// listServicesOf also has those that were never deployed, which can take seconds.
func listServicesOf(ctx context.Context, desk watcher.Desk, owner string) (services []string, _ error) {
	deployed, errDeployed := listLanesInTime(ctx, desk)
	planned, errPlanned := fetchProtection(ctx, desk)
	for _, l := range keepLanesOf(owner, slices.Concat(deployed, planned)) {
		if disarm.FindTeam(l.Lane.Service) == "" {
			services = append(services, l.Lane.Service)
		}
	}
	slices.Sort(services)
	return slices.Compact(services), cmp.Or(errDeployed, errPlanned)
}

func listLanesInTime(ctx context.Context, desk watcher.Desk) ([]watcher.LaneView, error) {
	ctx, cancel := withDaemonRequestTimeout(ctx)
	defer cancel()
	return desk.ListLanes(ctx)
}
