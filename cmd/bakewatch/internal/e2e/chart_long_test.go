//go:build long

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

const (
	chartFolder = repositoryRoot + "/charts/bakewatch"
	leastValues = "image: bakewatch:1\nnamespaces: [shop]\n"
)

func needHelm(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip("helm isn't on the PATH: make test-long gets it, if you have micromamba")
	}
}

func runHelmOnChart(t *testing.T, kubeconfig, values string, args ...string) (string, error) {
	t.Helper()
	helm := exec.CommandContext(t.Context(), "helm", append(args, "bakewatch", chartFolder, "--values=-")...)
	helm.Stdin, helm.Env = strings.NewReader(values), append(os.Environ(), "KUBECONFIG="+kubeconfig, "HOME="+t.TempDir())
	output, err := helm.CombinedOutput()
	return string(output), err
}

// installChart installs or upgrades it, and returns its pods.
func installChart(t *testing.T, cluster *kubetest.Cluster, namespace, values string) []string {
	t.Helper()
	cluster.Kubectl(t, "label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")
	if output, err := runHelmOnChart(t, cluster.Kubeconfig, values, "upgrade", "--install", "--namespace", namespace); err != nil || strings.Contains(output, "Warning") {
		t.Fatalf("%v\n%s", err, output)
	}
	cluster.Kubectl(t, "rollout", "status", "deployment/bakewatch", "--namespace", namespace, "--timeout=3m")
	return strings.Fields(cluster.Kubectl(t, "get", "pods", "--namespace", namespace, "--output=jsonpath={.items[*].metadata.name}"))
}

// renderedObject has the fields of all kinds that the tests read.
type renderedObject struct {
	Kind     string
	Metadata struct{ Name, Namespace string }
	Data     map[string]string
	Rules    []struct{ APIGroups, Resources, Verbs []string }
	Spec     struct{ Ingress []struct{ From []struct{} } }
}

func parseObjects(t *testing.T, manifest, kind string) (objects []renderedObject) {
	t.Helper()
	for document := range strings.SplitSeq(manifest, "\n---\n") {
		var o renderedObject
		if err := yaml.NewYAMLToJSONDecoder(strings.NewReader(document)).Decode(&o); err != nil {
			t.Fatalf("%v in\n%s", err, document)
		}
		if o.Kind == kind {
			objects = append(objects, o)
		}
	}
	return objects
}

func renderChart(t *testing.T, values, kind string) []renderedObject {
	t.Helper()
	needHelm(t)
	manifest, err := runHelmOnChart(t, os.DevNull, values, "template")
	if err != nil {
		t.Fatalf("%v\n%s", err, manifest)
	}
	return parseObjects(t, manifest, kind)
}

func listRights(roles []renderedObject) (rights []string) {
	for _, role := range roles {
		for _, rule := range role.Rules {
			for _, resource := range rule.Resources {
				for _, verb := range rule.Verbs {
					rights = append(rights, verb+" "+resource+"."+strings.Join(rule.APIGroups, ","))
				}
			}
		}
	}
	slices.Sort(rights)
	return rights
}

func TestChartGrantsTheRightsOfTheBase(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ values, kind, namespace, file string }{
		{leastValues, "Role", "shop", "role.yaml"},
		{leastValues, "ClusterRole", "", "role-nodes.yaml"},
		{"{image: a, clusterWide: true, rbac: {nodes: false}}", "ClusterRole", "", "role.yaml"},
		{"{image: a, clusterWide: true, rbac: {gitopsNamespaces: [argocd]}}", "Role", "argocd", "role-gitops.yaml"},
	} {
		base, roles := readTestFile(t, repositoryRoot+"/configs/kubernetes/"+c.file), renderChart(t, c.values, c.kind)
		got, want := listRights(roles), listRights(append(parseObjects(t, base, "Role"), parseObjects(t, base, "ClusterRole")...))
		if len(roles) != 1 || roles[0].Metadata.Namespace != c.namespace || !slices.Equal(got, want) || strings.Contains(strings.Join(got, " "), "secrets") {
			t.Errorf("%s: got %q, want one %s in %q with the rights of %s: %q", c.values, got, c.kind, c.namespace, c.file, want)
		}
	}
}

func TestChartGrantsHelmsRightsWithItsSwitch(t *testing.T) {
	t.Parallel()
	base := parseObjects(t, readTestFile(t, repositoryRoot+"/configs/kubernetes/role-helm.yaml"), "Role")
	want := listRights(append(base, renderChart(t, leastValues, "Role")...))
	if got := listRights(renderChart(t, leastValues+"helm: {rollback: true}", "Role")); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestChartGrantsPodLogsWithItsSwitch(t *testing.T) {
	t.Parallel()
	base := parseObjects(t, readTestFile(t, repositoryRoot+"/configs/kubernetes/role-logs.yaml"), "Role")
	want := listRights(append(base, renderChart(t, leastValues, "Role")...))
	if got := listRights(renderChart(t, leastValues+"rbac: {podLogs: true}", "Role")); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestChartLetsOnlyNamedPeersConnect(t *testing.T) {
	t.Parallel()
	if rules := renderChart(t, leastValues, "NetworkPolicy")[0].Spec.Ingress; len(rules) != 0 {
		t.Errorf("by default, it has the rules %v", rules)
	}
	rules := renderChart(t, leastValues+"networkPolicy: {namespaces: [monitoring], from: [{podSelector: {}}]}", "NetworkPolicy")[0].Spec.Ingress
	if len(rules) != 1 || len(rules[0].From) != 2 {
		t.Errorf("got %v, want one rule with two peers", rules)
	}
}

func TestChartRendersNoSecretIfOneIsNamed(t *testing.T) {
	t.Parallel()
	if secrets := renderChart(t, leastValues+"existingSecret: own", "Secret"); len(secrets) != 0 {
		t.Errorf("got %d", len(secrets))
	}
}

func TestChartNeedsNoPipelineTokenInAnExistingSecret(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]bool{"": true, "existingSecret: own": false, "existingSecret: own\nexistingPipelineToken: true": true} {
		if file := renderChart(t, leastValues+values, "ConfigMap")[0].Data["bakewatch.toml"]; strings.Contains(file, "access/pipeline-token") != want {
			t.Errorf("with %q, the config file is\n%s", values, file)
		}
	}
}

func TestChartSaysWhatIsWrongWithItsValues(t *testing.T) {
	t.Parallel()
	needHelm(t)
	for _, c := range [][2]string{
		{"namespaces: [shop]", "set image"},
		{"image: a", "set either namespaces"},
		{leastValues + "clusterWide: true", "set either namespaces"},
		{"{image: a, namespaces: ['']}", "does not match pattern"},
		{leastValues + "mode: auto", "must be one of"},
		{leastValues + "promethues: x", "promethues"},
		{leastValues + "config: 'a ='", "config: toml: line 1"},
		{leastValues + "plans: {shop: 'a ='}", "plans.shop: toml: line 1"},
		{leastValues + "nats: {url: 'nats://nats'}", "needs nats.nkeySecret"},
	} {
		if output, err := runHelmOnChart(t, os.DevNull, c[0], "template"); err == nil || !strings.Contains(output, c[1]) {
			t.Errorf("%s: got %.300s, want an error with %q", c[0], output, c[1])
		}
	}
}

// loadConfigOfChart also loads the plans. No file may have a problem.
func loadConfigOfChart(t *testing.T, values string) *configs.DaemonConfig {
	t.Helper()
	root := t.TempDir()
	for _, o := range renderChart(t, values, "ConfigMap") {
		mountFiles(t, filepath.Join(root, strings.TrimPrefix(o.Metadata.Name, "bakewatch-")), o.Data, strings.NewReplacer())
	}
	catalog := cli.NewComponentCatalog()
	catalog.DryRunRollback = nil
	daemon, problems := configs.LoadDaemonConfig(filepath.Join(root, "bakewatch", "bakewatch.toml"), catalog)
	if len(problems) == 0 {
		plans, _ := filepath.Glob(filepath.Join(root, "*", "*.toml"))
		plans = slices.DeleteFunc(plans, func(file string) bool { return filepath.Base(file) == cli.DefaultDaemonConfigFile })
		_, problems = configs.LoadAndCheckPlanFiles(plans, daemon, catalog)
	}
	if len(problems) > 0 {
		t.Fatalf("%s\n%v", values, problems)
	}
	return daemon
}

func TestChartValuesInTheDocsAreValid(t *testing.T) {
	t.Parallel()
	checked := 0
	for _, page := range manual.ReadPages(t, repositoryRoot) {
		for _, block := range page.Blocks {
			if block.Info == "yaml values" {
				loadConfigOfChart(t, leastValues+block.Text)
				checked++
			}
		}
	}
	if checked < 4 {
		t.Errorf("found only %d blocks", checked)
	}
}

// addValues merges as Helm does with several files, but refuses to lose a value.
func addValues(t *testing.T, all, added map[string]any) {
	t.Helper()
	for key, value := range added {
		old, wasTable := all[key].(map[string]any)
		table, isTable := value.(map[string]any)
		switch {
		case wasTable && isTable:
			addValues(t, old, table)
		case all[key] != nil:
			t.Errorf("two snippets set %s", key)
		default:
			all[key] = value
		}
	}
}

func TestChartSnippetsOfTheGuideAddUpToTheExample(t *testing.T) {
	t.Parallel()
	parse := func(text string) (values map[string]any) {
		if err := yaml.Unmarshal([]byte(text), &values); err != nil {
			t.Fatal(err)
		}
		return values
	}
	sum, example := map[string]any{}, readTestFile(t, repositoryRoot+"/docs/example/values.yaml")
	for _, page := range manual.ReadPages(t, repositoryRoot) {
		isGuide := slices.Contains([]string{repositoryRoot + "/docs/kubernetes.md", repositoryRoot + "/docs/teams.md"}, page.Path)
		for _, block := range page.Blocks {
			if isGuide && block.Info == "yaml values" && !strings.Contains(block.Text, "flux:") {
				addValues(t, sum, parse(block.Text))
			}
		}
	}
	if !reflect.DeepEqual(sum, parse(example)) {
		t.Errorf("the snippets add up to %v", sum)
	}
	w := configs.Workload{Source: "cluster", Kind: "Deployment", Namespace: "shop", Name: "cart", Metrics: configs.WorkloadMetrics{Preset: "prometheus-http"}}
	p, problems := loadConfigOfChart(t, example+"image: a").DerivePlan(w, cli.NewComponentCatalog())
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	if got := fmt.Sprintln(p.Owner, p.BakeDuration, p.Rollbacks[0].StartsControl, p.Rollbacks[0].ExecutorOptions["through"]); got != "payments 15m true argocd\n" {
		t.Errorf("got %s", got)
	}
}

func TestChartBindsATeamToItsFolder(t *testing.T) {
	t.Parallel()
	d := loadConfigOfChart(t, leastValues+"teamPlans: {payments: {}, search: {}}")
	file := filepath.Join(filepath.Dir(d.FilePath), "..", "team-search", "a.toml")
	testkit.WriteFile(t, file, "service = 'a'\nowner = 'payments'")
	if _, problems := configs.LoadConfiguredPlans(d, cli.NewComponentCatalog()); !strings.Contains(problems.String(), "[team.payments] can't be named in this file") {
		t.Errorf("got %v", problems)
	}
}

func TestChartKeepsValuesAsTextAndMergesConfig(t *testing.T) {
	t.Parallel()
	d := loadConfigOfChart(t, leastValues+`
workloadLabels: {app.kubernetes.io/part-of: "a\"\n[b] \\ {{ c }}"}
config: http.require_login = false`)
	w := configs.Workload{Source: "cluster", Namespace: "shop", Name: "cart", Labels: map[string]string{"app.kubernetes.io/part-of": "a\"\n[b] \\ {{ c }}"}}
	if lane, _ := d.SelectWorkload(w); lane.Service == "" {
		t.Error("the label has changed")
	}
	if d.HTTP.IsLoginRequired() || d.HTTP.WebConfigFile == "" {
		t.Errorf("[http] is %+v, want only require_login changed", d.HTTP)
	}
}

func TestChartKeepsItsSecretInAnUpgradeToAStandby(t *testing.T) {
	t.Parallel()
	needHelm(t)
	cluster := kubetest.Start(t)
	namespace := cluster.NewNamespace(t)
	get := func(object, path string) string {
		return cluster.Kubectl(t, "get", object, "--namespace", namespace, "--output=jsonpath="+path)
	}
	values := strings.Replace(leastValues, "shop", namespace, 1)
	installChart(t, cluster, namespace, values)
	secret := get("secret/bakewatch-access", "{.data}")

	natsURL, seed := startNATSWithOneUser(t)
	cluster.Kubectl(t, "create", "secret", "generic", "user", "--namespace", namespace, "--from-literal=nats.nk="+seed)
	cluster.DefineResource(t, "monitoring.coreos.com", "v1", "ServiceMonitor")
	pods := installChart(t, cluster, namespace, values+"serviceMonitor: {enabled: true}\nnats: {nkeySecret: user, streamReplicas: 1, url: '"+natsURL+"'}")
	if len(pods) != 2 || get("secret/bakewatch-access", "{.data}") != secret || get("pvc/bakewatch", "{.metadata.deletionTimestamp}") != "" {
		t.Errorf("want two pods, the same Secret and the old volume; the pods are %v", pods)
	}
	startDaemonOfPod(t, cluster, namespace, pods[0]).expectAccessOnlyWithSecrets(t)
	cluster.Kubectl(t, "wait", "--namespace", namespace, "pod/"+pods[0], "--timeout=3m",
		`--for=jsonpath={.metadata.labels.bakewatch\.dev/active}=`+get("service/bakewatch", `{.spec.selector.bakewatch\.dev/active}`))
}
