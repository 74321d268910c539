package daemon

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func (r *reloadTest) writePlanOf(service, more string) {
	writeTestFiles(r.t, r.folder, map[string]string{"plans/shop.toml": fmt.Sprintf(`service = %q
owner = 'team'
implicit_rules = false
select.version = 'version'
rule = [{ kind = 'check', test = 'smoke' }]
notify.chat = ['team']
%s`, service, more)})
}

func TestADisarmFollowsARenameOnceAlsoAcrossARestart(t *testing.T) {
	r, ana := startReloadTest(t, ""), authority.NewClaimedLocalNameProof("ana")
	publishTestDeployment(t, r.Daemon, rules.Deployment{
		EventID: "e", Service: "shop", Environment: "production", Version: "1", Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: time.Now(),
	})
	r.expectPost("/team", "is being watched")
	expectNoErrors(t, r.role.owner.Load().DisarmRollbacks(t.Context(), watcher.RollbackArmingOrder{Service: "shop", RequesterProof: ana, DisarmedReason: "a migration"}))
	r.stop()
	r.writePlanOf("store", "aliases = ['shop']")
	r.start()
	if got := r.rollbackSwitch.DisarmReason("store"); !strings.HasPrefix(got, "a migration; copied from its former name shop (ana") {
		t.Fatalf("got %q", got)
	}
	r.expectPost("/team", "It was renamed from shop")
	r.expectPost("/team", "Rollbacks are disarmed for store")
	if strings.Contains(r.posts.String(), "stay behind") {
		t.Error("the same owner keeps its targets")
	}
	for _, service := range []string{"store", "shop"} {
		expectNoErrors(t, r.role.owner.Load().ArmRollbacks(t.Context(), watcher.RollbackArmingOrder{Service: service, RequesterProof: ana}))
		r.stop()
		r.start()
		if got := r.rollbackSwitch.DisarmReason("store"); got != "" {
			t.Errorf("it is disarmed again: %s", got)
		}
	}
	expectNoErrors(t, r.role.owner.Load().DisarmRollbacks(t.Context(), watcher.RollbackArmingOrder{Service: "store", RequesterProof: ana, DisarmedReason: "a test"}))
	if r.activeSafetyGuardsForService("shop").DisarmedReason == "" {
		t.Error("the watch that finishes under the former name may still roll back")
	}
}

func (r *reloadTest) order(send func(watcher.Desk, context.Context, watcher.RollbackArmingOrder) error, key, reason string) {
	r.t.Helper()
	order := watcher.RollbackArmingOrder{Service: key, RequesterProof: authority.NewClaimedLocalNameProof("ana"), DisarmedReason: reason}
	expectNoErrors(r.t, send(r.role.owner.Load(), r.t.Context(), order))
}

func (r *reloadTest) expectDisarmed(service, reason string) {
	r.t.Helper()
	if got := r.rollbackSwitch.DisarmReason(service); !strings.HasPrefix(got, reason) || (got == "") != (reason == "") {
		r.t.Errorf("%s is disarmed for %q, want %q", service, got, reason)
	}
}

func (r *reloadTest) announceShop() {
	publishTestDeployment(r.t, r.Daemon, rules.Deployment{
		EventID: "e", Service: "shop", Environment: "production", Version: "1", Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: time.Now(),
	})
	r.expectPost("/team", "is being watched")
}

func TestATeamsDisarmIsOneOrder(t *testing.T) {
	r := startReloadTest(t, "")
	r.announceShop()
	r.order(watcher.Desk.DisarmRollbacks, "team team", "a load test")
	r.expectPost("/team", "bakewatch arm --owner team")

	r.writePlanOf("till", "") // it replaces the plan of shop, whose watch goes on
	expectNoErrors(t, r.ReloadConfig(t.Context()))
	r.stop()
	r.start()
	r.expectDisarmed("till", "a load test")
	r.expectDisarmed("shop", "a load test")
	r.expectDisarmed("other", "")
	lanes, err := r.role.owner.Load().ListLanes(t.Context())
	if err != nil || len(lanes) != 2 || lanes[0].Lane.Service != "till" || lanes[0].DisarmedReason == "" {
		t.Errorf("the list has %+v, %v", lanes, err)
	}

	r.order(watcher.Desk.DisarmRollbacks, "till", "a migration")
	r.order(watcher.Desk.ArmRollbacks, "till", "")
	r.expectPost("/team", "Rollbacks of till are no longer disarmed separately, but still for team team")
	r.order(watcher.Desk.DisarmRollbacks, "till", "a migration")
	r.order(watcher.Desk.ArmRollbacks, "team team", "")
	r.expectPost("/team", "Rollbacks are allowed again for team team except till")
	r.expectDisarmed("till", "a migration")
	r.expectDisarmed("shop", "")
	if got := len(regexp.MustCompile(`(?m)^/team .*load test`).FindAllString(r.posts.String(), -1)); got != 1 {
		t.Errorf("the team got %d messages about its disarm", got)
	}
}

func TestOnlyAnUnknownServiceIsRefusedAsOne(t *testing.T) {
	r := startReloadTest(t, "")
	r.announceShop()
	for key, isService := range map[string]bool{"shpo": true, "team taem": false} {
		err := r.role.owner.Load().DisarmRollbacks(t.Context(), watcher.RollbackArmingOrder{Service: key, RequesterProof: authority.NewClaimedLocalNameProof("ana")})
		if !errors.Is(err, watcher.ErrRefused) || phrase.IsAboutUnknownService(err.Error()) != isService {
			t.Errorf("%s: %v", key, err)
		}
	}
}

func TestOrdersAndTheGateFollowAFormerName(t *testing.T) {
	r := startReloadTest(t, "")
	r.announceShop()
	r.order(watcher.Desk.DisarmRollbacks, "shop", "a migration")
	r.writePlanOf("store", "aliases = ['shop', 'never-deployed']")
	expectNoErrors(t, r.ReloadConfig(t.Context()))
	r.expectPost("/team", "Rollbacks are disarmed for store")
	r.order(watcher.Desk.ArmRollbacks, "shop", "")
	r.expectDisarmed("store", "")
	r.expectDisarmed("shop", "")
	r.order(watcher.Desk.DisarmRollbacks, "never-deployed", "a test")
	r.expectDisarmed("store", "a test")
	for _, name := range []string{"shop", "store", "never-deployed"} {
		advice, err := watcher.AdvisePromotion(t.Context(), r.newHistoryDesk(r.role.owner.Load()), watcher.PromotionAdviceRequest{Service: name})
		if err != nil || advice.Version != "1" {
			t.Errorf("the gate of %s says %+v, %v", name, advice, err)
		}
	}
}

func TestTheLastWatchIsFoundAfterTwoRenamesWithoutAReleaseBetween(t *testing.T) {
	r := startReloadTest(t, "")
	r.announceShop()
	_, err := r.role.owner.Load().CancelWatch(t.Context(), watcher.WatchRef{NumberEventIDOrService: "shop"}, authority.NewClaimedLocalNameProof("ana"), "it is fine")
	expectNoErrors(t, err)
	for _, names := range [][2]string{{"shop", "store"}, {"store", "till"}} {
		r.stop()
		r.writePlanOf(names[1], "aliases = ['"+names[0]+"']")
		r.start()
		expectNoErrors(t, r.renames.Load().Update(t.Context()))
	}
	view, err := r.role.owner.Load().ShowWatch(t.Context(), watcher.WatchRef{NumberEventIDOrService: "till"})
	if names := r.settings.Names.Load(); err != nil || view.RenamedTo != "till" || names.LeavesTargetsBehind(view.Lane) {
		t.Errorf("got %+v, %v", view, err)
	}
}
