package daemon

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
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
