package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/configs"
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

// concerns is also true for a disarm of all services.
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
	return e.ArmingChange.Service == watcher.AllServicesWildcard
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

// orderForServicesOf begins with those that were deployed, because listing the others can take seconds. It returns
// the services that have obeyed.
func orderForServicesOf(ctx context.Context, desk watcher.Desk, owner string, order func(ctx context.Context, service string) error) (done []string, err error) {
	owners := laneOwners{}
	for _, list := range []func(context.Context, watcher.Desk) ([]watcher.LaneView, error){listLanesInTime, fetchProtection} {
		lanes, err := list(ctx, desk)
		if err != nil {
			return done, err
		}
		owners.addLanes(lanes)
		for _, l := range keepLanesOf(owner, lanes) {
			if slices.Contains(done, l.Lane.Service) {
				continue
			}
			if err := order(ctx, l.Lane.Service); err != nil {
				return done, err
			}
			done = append(done, l.Lane.Service)
		}
	}
	slices.Sort(done)
	if len(done) > 0 {
		return done, nil
	}
	return nil, owners.check(owner, "no plan has")
}

func listLanesInTime(ctx context.Context, desk watcher.Desk) ([]watcher.LaneView, error) {
	ctx, cancel := withDaemonRequestTimeout(ctx)
	defer cancel()
	return desk.ListLanes(ctx)
}
