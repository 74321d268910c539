package cli

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// ownersDesk lists the services without a deployment only with their protection.
type ownersDesk struct {
	watcher.Desk
	listsAll bool
}

func (d ownersDesk) WithProtection() watcher.Desk { return ownersDesk{listsAll: true} }

func (d ownersDesk) ListLanes(context.Context) (lanes []watcher.LaneView, _ error) {
	add := func(service, environment, owner string) {
		lanes = append(lanes, watcher.LaneView{Lane: rules.LaneID{Service: service, Environment: environment}, Owner: owner, Protection: &watcher.Protection{}})
	}
	add("till", "production", "payments")
	add("till", "staging", "payments")
	add("find", "production", "search")
	if d.listsAll {
		add("ledger", "production", "payments")
	}
	return lanes, nil
}

func TestAnOrderForAnOwnerIsOneOrder(t *testing.T) {
	var got []string
	give := func(owner string) ([]string, error) {
		got = nil
		options := rollbackArmingOptions{owner: owner, allowUnknownService: true}
		return options.give(t.Context(), ownersDesk{}, watcher.RollbackArmingOrder{}, func(_ context.Context, o watcher.RollbackArmingOrder) error {
			got = append(got, o.Service)
			return nil
		})
	}
	both := []string{"ledger", "till"}
	if services, err := give("payments"); err != nil || !slices.Equal(got, []string{"team payments"}) || !slices.Equal(services, both) {
		t.Errorf("sent %v for %v: %v", got, services, err)
	}
	if _, err := give("paymnts"); !errors.Is(err, errUnknownOwner) || len(got) > 0 {
		t.Errorf("after a typo: %v, %v", got, err)
	}
}

func TestTailOfAnOwnerFollowsItsPlans(t *testing.T) {
	owners, err := fetchOwners(t.Context(), ownersDesk{}, "payments")
	if err != nil {
		t.Fatal(err)
	}
	find := rules.LaneID{Service: "find", Environment: "production"}
	for i, c := range []struct {
		watcher.Entry
		want bool
	}{
		{watcher.Entry{Lane: find}, false},
		{watcher.Entry{ArmingChange: &watcher.ArmingChange{Service: "find"}}, false},
		{watcher.Entry{ArmingChange: &watcher.ArmingChange{Service: "ledger"}}, true},
		{watcher.Entry{ArmingChange: &watcher.ArmingChange{Service: "team payments"}}, true},
		{watcher.Entry{ArmingChange: &watcher.ArmingChange{Service: "team search"}}, false},
		{watcher.Entry{ArmingChange: &watcher.ArmingChange{Service: watcher.AllServicesWildcard}}, true},
		{watcher.Entry{Lane: find, Plan: &rules.Plan{Owner: "payments"}}, true},
		{watcher.Entry{Lane: find}, true},
	} {
		owners.addEntry(c.Entry)
		if got := owners.concerns("payments", c.Entry); got != c.want {
			t.Errorf("entry %d: got %t", i, got)
		}
	}
}
