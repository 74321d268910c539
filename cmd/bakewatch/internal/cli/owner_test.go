package cli

import (
	"context"
	"errors"
	"slices"
	"strings"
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

func TestAnOrderForAnOwnerReachesEachOfItsServicesOnce(t *testing.T) {
	var got []string
	give := func(owner, refused string) ([]string, error) {
		got = nil
		return rollbackArmingOptions{owner: owner}.give(t.Context(), ownersDesk{}, watcher.RollbackArmingOrder{}, func(_ context.Context, o watcher.RollbackArmingOrder) error {
			if o.Service == refused {
				return watcher.ErrRefused
			}
			got = append(got, o.Service)
			return nil
		})
	}
	if _, err := give("payments", "none"); err != nil || !slices.Equal(got, []string{"till", "ledger"}) {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := give("payments", "ledger"); errors.Is(err, watcher.ErrRefused) || !strings.Contains(err.Error(), "in force only for till") {
		t.Errorf("after a refusal: %v", err)
	}
	if _, err := give("paymnts", "none"); !errors.Is(err, errUnknownOwner) || len(got) > 0 {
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
