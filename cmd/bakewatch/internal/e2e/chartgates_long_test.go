//go:build long

package e2e

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/bakewatch/bakewatch/cmd/internal/kubelet"
	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

// Only the short bake differs from a default installation.
const chartGatesValues = `image: registry.example.com/bakewatch:1.0
namespaces: [%s]
mode: enforce
config: defaults.bake = "1m"`

// chartGates is an installation of the chart behind Caddy, with the workloads good and bad.
type chartGates struct {
	*kubetest.Cluster
	namespace string
	daemon    *podDaemon
	right     gateSetup
	urls      map[string]string // of the proxy's sites
}

func TestShippedTemplatesFitTheChart(t *testing.T) {
	t.Parallel()
	c := startChartGates(t)
	good, bad := c.setupFor("good", "2.0.0"), c.setupFor("bad", "2.0.0-crash")
	c.daemon.expectAccessOnlyWithSecrets(t)
	c.expectPipelinesToHaveNoFurtherRight(t)
	expectReadyAnswer(t, good, gateSucceeds, `Yes: good|"ready":true`)
	expectReadyAnswer(t, bad, gateSucceeds, `Yes: bad|"ready":true`)

	goodRuns, badRuns := c.deploy(t, good), c.deploy(t, bad)
	expectVerdicts(t, good, gateRetries)
	c.startKubelet(t) // only now, so that no watch ends before its pipelines have found it
	c.expectMistakesToBeLoud(t)

	expectGateRuns(t, goodRuns, gateSucceeds, `passed`)
	expectGateRuns(t, badRuns, gateFails, `was rolled back`)
	expectVerdicts(t, good, gateSucceeds)
	expectVerdicts(t, bad, gateFails)
	expectReadyAnswer(t, bad, gateFails, `blocks +quarantine|"quarantine","state":"no"`)
	if got := good.runKargoStep(t, kargoAnnounce); got != gateSucceeds {
		t.Errorf("Kargo's announcement %s", got)
	}
}

func startChartGates(t *testing.T) *chartGates {
	t.Helper()
	needHelm(t)
	for _, program := range []string{"caddy", "curl"} {
		_, err := exec.LookPath(program)
		switch {
		case err != nil && os.Getenv("CI") != "":
			t.Fatal(err)
		case err != nil:
			t.Skip(err)
		}
	}
	c := &chartGates{Cluster: kubetest.Start(t)}
	c.namespace = c.NewNamespace(t)
	stopKubelet := c.startKubelet(t)
	defer stopKubelet()
	c.Apply(t, c.namespace, fmt.Sprintf(workloadStoryDeployment, "good")+fmt.Sprintf(workloadStoryDeployment, "bad"))
	own := c.NewNamespace(t)
	pods := installChart(t, c.Cluster, own, fmt.Sprintf(chartGatesValues, c.namespace))
	c.Kubectl(t, "wait", "deployments", "--all", "--for=jsonpath={.status.availableReplicas}=3", "--timeout=3m", "--namespace", c.namespace)
	c.daemon = startDaemonOfPod(t, c.Cluster, own, pods[0])
	testkit.Poll(t, time.Second, testkit.Patience, "every workload is known with its version", func() bool {
		return strings.Contains(c.daemon.output.String(), "following rollouts")
	})
	c.right.caFile = c.startProxy(t)
	c.right.isPatient = true
	c.right.url = c.urls["daemon"]
	c.right.tokens = map[string]string{}
	for _, key := range []string{"pipeline-token", "read-token"} {
		c.right.tokens[key] = readTestFile(t, c.daemon.root+"/etc/bakewatch/access/"+key)
	}
	return c
}

func (c *chartGates) startKubelet(t *testing.T) (stop func()) {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", c.Kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	config.QPS = -1
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		k := &kubelet.Kubelet{Client: dynamic.NewForConfigOrDie(config), Namespace: c.namespace}
		if err := k.Run(ctx); err != nil && ctx.Err() == nil {
			t.Error(err)
		}
	})
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

// startProxy serves the daemon and what is mistaken for it, each on its own port.
func (c *chartGates) startProxy(t *testing.T) (caFile string) {
	t.Helper()
	reserve := func() int {
		address, err := freeport.Reserve(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return address.Port
	}
	folder, closed := t.TempDir(), fmt.Sprint("127.0.0.1:", reserve())
	caFile, keyFile := writeLoopbackCertificate(t, folder)
	c.urls = map[string]string{"a closed port": "https://" + closed}
	config := "{\nadmin off\nauto_https off\nservers {\nprotocols h1 h2\n}\n}\n"
	var ports []int
	for site, directives := range map[string]string{
		"daemon":          "reverse_proxy " + c.daemon.address,
		"a barred daemon": "reverse_proxy " + closed,
		"a login page":    "header Content-Type text/html\nrespond <html>Login</html>",
		"another API":     "header Content-Type application/json\nrespond `{\"status\": \"ok\"}`",
		"another site":    "respond Nothing 404",
	} {
		port := reserve()
		ports = append(ports, port)
		c.urls[site] = fmt.Sprint("https://127.0.0.1:", port)
		config += fmt.Sprintf("https://:%d {\nbind 127.0.0.1\ntls %q %q\n%s\n}\n", port, caFile, keyFile, directives)
	}
	testkit.WriteFile(t, filepath.Join(folder, "Caddyfile"), config)
	startTestProcessAndAwaitReady(t, func() bool { return isPortOpen(ports[0]) },
		"env", "XDG_DATA_HOME="+folder, "XDG_CONFIG_HOME="+folder, "caddy", "run", "--config", filepath.Join(folder, "Caddyfile"))
	for _, port := range ports {
		testkit.ExpectWithin(t, testkit.Patience, "the proxy listens", func() bool { return isPortOpen(port) })
	}
	return caFile
}

// writeLoopbackCertificate takes that of package httptest, which is its own CA.
func writeLoopbackCertificate(t *testing.T, folder string) (certificateFile, keyFile string) {
	t.Helper()
	server := httptest.NewTLSServer(http.NotFoundHandler())
	server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	certificateFile, keyFile = filepath.Join(folder, "certificate.pem"), filepath.Join(folder, "key.pem")
	testkit.WriteFile(t, certificateFile, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	testkit.WriteFile(t, keyFile, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	return certificateFile, keyFile
}

func (c *chartGates) setupFor(workload, version string) gateSetup {
	g := c.right
	g.service, g.version = workload+"."+c.namespace, version
	return g
}

func (c *chartGates) expectPipelinesToHaveNoFurtherRight(t *testing.T) {
	t.Helper()
	const evidence = `{"service": "other", "environment": "production", "version": "1.0.1", "evidence": [{"kind": "functional", "passed": true}]}`
	for _, r := range []struct {
		key, path, body string
		want            int
	}{
		{"announce-token", "/api/v1/evidence", evidence, 422}, // the sender may, but the service has no plan
		{"pipeline-token", "/api/v1/evidence", evidence, 403},
		{"pipeline-token", "/api/v1/watches/none/answers", `{"question": 1, "choice": "roll-back"}`, 401},
		{"pipeline-token", "/", "", 401},
		{"read-token", "/events/pipeline-token", `{"id": "2", "service": "other", "version": "1.0.1"}`, 401},
	} {
		if status, answer := c.daemon.request(t, r.key, r.path, r.body); status != r.want {
			t.Errorf("%s with %s: status %d, want %d: %.300s", r.path, r.key, status, r.want, answer)
		}
	}
}

// deploy rolls a version out. It returns the pipelines, once they wait for the watch that the cluster has opened.
func (c *chartGates) deploy(t *testing.T, g gateSetup) map[string]gateRun {
	t.Helper()
	workload, _, _ := strings.Cut(g.service, ".")
	c.Kubectl(t, "set", "image", "deployment/"+workload, "app=registry.example.com/"+workload+":"+g.version, "--namespace", c.namespace)
	testkit.Poll(t, time.Second, testkit.Patience, g.service+" is watched", func() bool {
		status, _ := c.daemon.request(t, "read-token", "/api/v1/verdict?gate=none&service="+g.service, "")
		return status == http.StatusOK
	})
	runs := startGateRuns(t, g.newAnnounceCommands(t))
	for file, run := range runs {
		testkit.Poll(t, time.Second, testkit.Patience, file+" waits for the watch", func() bool {
			select {
			case <-run.ended:
				t.Fatalf("%s has ended: %s", file, run.output)
			default:
			}
			return strings.Contains(run.output.String(), "already being watched")
		})
	}
	return runs
}

// expectMistakesToBeLoud tries every gate with a wrong token and with wrong addresses. A gate that fails open must notice
// them too, unless they look like an outage.
func (c *chartGates) expectMistakesToBeLoud(t *testing.T) {
	t.Helper()
	const wrongToken = "0123456789012345678901234567890123456789"
	right := c.setupFor("good", "3.0.0")
	runs := map[string]gateRun{}
	for _, mistake := range []struct {
		name            string
		looksLikeOutage bool
		kargo           gateResult
	}{
		{"a wrong token", false, gateFails},
		{"an unknown CA", false, gateRetries},
		{"a login page", false, gateFails},
		{"another API", false, gateFails},
		{"another site", false, gateFails},
		{"a closed port", true, gateRetries},
		{"a barred daemon", true, gateRetries},
	} {
		g := right
		g.failsOpen = !mistake.looksLikeOutage
		switch mistake.name {
		case "a wrong token":
			g.tokens = map[string]string{"pipeline-token": wrongToken, "read-token": wrongToken}
		case "an unknown CA":
			g.caFile = ""
		default:
			g.url = c.urls[mistake.name]
		}
		for _, step := range []kargoStepRef{kargoReady, kargoVerdict, kargoAnnounce} {
			if got := g.runKargoStep(t, step); got != mistake.kargo {
				t.Errorf("with %s, Kargo's step %v %s", mistake.name, step, got)
			}
		}
		commands := g.newReadyCommands(t)
		for file, cmd := range g.newAnnounceCommands(t) {
			commands["announce in "+file] = cmd
		}
		for file, run := range startGateRuns(t, commands) {
			runs[file+" with "+mistake.name] = run
		}
	}
	expectGateRuns(t, runs, gateFails, `(?i)token|address|URL|certificate`)
	for name, run := range runs {
		if output := run.output.String(); strings.Contains(output, wrongToken) || strings.Contains(output, right.tokens["pipeline-token"]) {
			t.Errorf("%s shows its token: %s", name, output)
		}
	}
}

// gateRun is a command of a template that was started.
type gateRun struct {
	cmd    *exec.Cmd
	output *testkit.Output
	ended  chan struct{}
}

func startGateRuns(t *testing.T, commands map[string]*exec.Cmd) map[string]gateRun {
	t.Helper()
	runs := map[string]gateRun{}
	for name, cmd := range commands {
		run := gateRun{cmd: cmd, output: &testkit.Output{}, ended: make(chan struct{})}
		cmd.Stdout, cmd.Stderr = run.output, run.output
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		go func() { _ = cmd.Wait(); close(run.ended) }()
		runs[name] = run
	}
	return runs
}

func expectGateRuns(t *testing.T, runs map[string]gateRun, want gateResult, pattern string) {
	t.Helper()
	for name, run := range runs {
		select {
		case <-run.ended:
		case <-time.After(2 * testkit.Patience):
			t.Fatalf("%s doesn't end: %s", name, run.output)
		}
		output := run.output.String()
		if run.cmd.ProcessState.Success() != (want == gateSucceeds) || !regexp.MustCompile(pattern).MatchString(output) || strings.Contains(output, "unchecked") {
			t.Errorf("want that %s %s with %s, got %s: %s", name, want, pattern, run.cmd.ProcessState, output)
		}
	}
}

func expectReadyAnswer(t *testing.T, g gateSetup, want gateResult, pattern string) {
	t.Helper()
	expectGateRuns(t, startGateRuns(t, g.newReadyCommands(t)), want, pattern)
	if got := g.runKargoStep(t, kargoReady); got != want {
		t.Errorf("Kargo's gate for %s %s, want that it %s", g.service, got, want)
	}
}

func expectVerdicts(t *testing.T, g gateSetup, want gateResult) {
	t.Helper()
	for tool, got := range g.askForVerdicts(t) {
		if got != want {
			t.Errorf("%s %s for %s, want that it %s", tool, got, g.service, want)
		}
	}
}
