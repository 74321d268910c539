package gitops

import (
	"errors"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestARollbackThatRollingSyncWouldUndoIsRefused(t *testing.T) {
	const (
		rolling   = `spec: {strategy: {type: RollingSync, rollingSync: {steps: [{matchExpressions: [{key: tier, operator: In, values: [prod]}]}]}}}`
		bySet     = `{initiatedBy: {username: applicationset-controller}}`
		forbidden = ""
	)
	for name, c := range map[string]struct {
		app, set  string
		isRefused bool
	}{
		"auto-sync is removed":        {"", rolling, true},
		"auto-sync is disabled":       {"spec: {syncPolicy: {automated: {enabled: false}}}", rolling, true},
		"auto-sync was left on":       {"spec: {syncPolicy: {automated: {}}}", rolling, true},
		"the set reports progress":    {"", rolling + ", status: {conditions: [{}], applicationStatus: [{}]}", true},
		"progressive syncs are off":   {"", rolling + ", status: {conditions: [{}]}", false},
		"no step selects it":          {"", strings.Replace(rolling, "In", "NotIn", 1), false},
		"a step takes all others":     {"", strings.Replace(rolling, "tier, operator: In", "zone, operator: NotIn", 1), true},
		"the strategy has changed":    {"status: {history: [" + bySet + "]}", strings.Replace(rolling, "RollingSync", "AllAtOnce", 1), false},
		"an unreadable set syncs":     {"status: {operationState: {operation: " + bySet + "}}", forbidden, true},
		"an unreadable set did sync":  {"status: {history: [" + bySet + "]}", forbidden, true},
		"an unreadable set never did": {"", forbidden, false},
	} {
		cluster := fake.NewSimpleDynamicClient(runtime.NewScheme(),
			parseObject(t, `{apiVersion: argoproj.io/v1alpha1, kind: ApplicationSet, metadata: {namespace: argocd, name: fleet}, `+c.set+`}`),
			parseObject(t, `{apiVersion: argoproj.io/v1alpha1, kind: Application,
				metadata: {namespace: argocd, name: shop, labels: {tier: prod}, ownerReferences: [{kind: ApplicationSet, name: fleet}]}, `+c.app+`}`))
		cluster.PrependReactor("get", "applicationsets", func(get clienttesting.Action) (bool, runtime.Object, error) {
			return c.set == forbidden, nil, apierrors.NewForbidden(get.GetResource().GroupResource(), "fleet", errors.New("no role"))
		})
		client, _ := NewClient(cluster, ArgoCDOptions{})
		_, err := client.FindOwnerToHold(t.Context(), parseObject(t, `{kind: Deployment, metadata: {labels: {argocd.argoproj.io/instance: shop}}}`), ArgoCD)
		_, isRefused := errors.AsType[*rules.ConfigKeyError](err)
		namesCause := isRefused && strings.Contains(err.Error(), "ApplicationSet argocd/fleet has RollingSync")
		if namesCause != c.isRefused || err != nil && !c.isRefused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
