//go:build long

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/template"
	"time"

	client "github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/shop"
	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func startTestProcessAndAwaitReady(t *testing.T, ready func() bool, name string, args ...string) *testProcess {
	t.Helper()
	p := &testProcess{t: t, command: exec.Command(name, args...), output: &testkit.Output{}, exitedCh: make(chan struct{})}
	p.command.Stdout, p.command.Stderr = p.output, p.output
	if err := p.command.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { _ = p.command.Wait(); close(p.exitedCh) }()
	t.Cleanup(p.kill)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s's log:\n%s", filepath.Base(name), p.output.LastLinesOrRaceReport(10))
		}
	})
	testkit.ExpectWithin(t, testkit.Patience, filepath.Base(name)+" is ready", ready)
	return p
}

// realPrometheus is the binary of the Linux distribution.
type realPrometheus struct {
	*testProcess
	t           *testing.T
	commandLine []string
	serverURL   string
}

// prometheusBinaryPathOrSkip returns the path of the binary. Without one, it skips the test, but fails it in the CI.
func prometheusBinaryPathOrSkip(t *testing.T) string {
	t.Helper()
	binary, err := exec.LookPath("prometheus")
	switch {
	case err == nil:
		return binary
	case os.Getenv("CI") != "":
		t.Fatal("there is no prometheus on PATH")
	}
	t.Skip("there is no prometheus on PATH: install the package prometheus")
	return ""
}

func startRealPrometheus(t *testing.T, jobs map[string][]string) *realPrometheus {
	t.Helper()
	var config strings.Builder
	config.WriteString("global: { scrape_interval: 1s }\nscrape_configs:\n")
	for job, targets := range jobs {
		fmt.Fprintf(&config, "- job_name: %s\n  static_configs:\n  - targets: [%s]\n", job, `"`+strings.Join(targets, `", "`)+`"`)
	}
	return startRealPrometheusInFolder(t, t.TempDir(), config.String())
}

// startRealPrometheusInFolder serves folder/data, such as what fleet.Fleet.Backfill wrote. It neither deletes nor
// compacts old blocks. The configuration may be empty. A launcher, such as nice, gets the command line as its arguments.
func startRealPrometheusInFolder(t *testing.T, folder, config string, launcher ...string) *realPrometheus {
	t.Helper()
	binary, file := prometheusBinaryPathOrSkip(t), filepath.Join(folder, "prometheus.yml")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	reserved, err := freeport.Reserve(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	address := reserved.String()
	p := &realPrometheus{t: t, serverURL: "http://" + address, commandLine: slices.Concat(launcher, []string{
		binary, "--config.file=" + file, "--storage.tsdb.path=" + filepath.Join(folder, "data"), "--web.listen-address=" + address,
		"--storage.tsdb.retention.time=1y", "--storage.tsdb.max-block-duration=2h",
	})}
	p.start()
	return p
}

func (p *realPrometheus) start() {
	p.t.Helper()
	p.testProcess = startTestProcessAndAwaitReady(p.t, func() bool {
		reply, err := http.Get(p.serverURL + "/-/ready")
		if err != nil {
			return false
		}
		defer reply.Body.Close()
		return reply.StatusCode == http.StatusOK
	}, p.commandLine[0], p.commandLine[1:]...)
}

func (p *realPrometheus) stopAndWait() {
	p.requestStop()
	<-p.exitedCh
}

// externalServersFixture is a daemon with external NATS and Prometheus, and two services.
type externalServersFixture struct {
	*daemonFixture
	ShopWithExecExecutor, ShopWithWebhookExecutor *shop.Shop
	prometheusServer                              *realPrometheus
	daemonProcess                                 *testProcess
}

func startDaemonWithExternalServers(t *testing.T) *externalServersFixture {
	t.Helper()
	prometheusBinaryPathOrSkip(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	s := &externalServersFixture{daemonFixture: &daemonFixture{T: t, Dir: t.TempDir(), ExecutorProgram: self, daemonOutput: &testkit.Output{}, webhookSecret: newTestWebhookSecret()}}
	s.ShopWithExecExecutor, s.ShopWithWebhookExecutor = startShopForTest(t, "by-exec"), startShopForTest(t, "by-webhook")
	s.prometheusServer = startRealPrometheus(t, map[string][]string{"by-exec": s.ShopWithExecExecutor.InstanceAddresses(), "by-webhook": s.ShopWithWebhookExecutor.InstanceAddresses()})
	s.NATSURL, s.PrometheusURL = startEmptyNATS(t), s.prometheusServer.serverURL
	if err := os.Mkdir(filepath.Join(s.Dir, "plans"), 0o700); err != nil {
		t.Fatal(err)
	}
	s.createOrReplaceDaemonFile("secret", s.webhookSecret)
	s.writeFileFromTemplate("bakewatch.toml", "external.toml", s)
	s.writeFileFromTemplate("plans/by-exec.toml", "external-plan.toml", "by-exec")
	s.writeFileFromTemplate("plans/by-webhook.toml", "external-plan.toml", "by-webhook")
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the daemon's log:\n%s\n%s", s.daemonOutput.LastLinesOrRaceReport(40), formatEntriesForTestFailure(s.readJournal()))
		}
	})
	s.daemonProcess = s.startDaemon("")
	s.daemonProcess.waitForHTTPURL()
	return s
}

func (s *externalServersFixture) writeFileFromTemplate(name, from string, values any) {
	s.Helper()
	var text strings.Builder
	if err := template.Must(template.ParseFiles("testdata/faults/"+from)).Execute(&text, values); err != nil {
		s.Fatal(err)
	}
	s.createOrReplaceDaemonFile(name, text.String())
}

func startShopForTest(t *testing.T, service string) *shop.Shop {
	t.Helper()
	s, closeShop, err := openTestShopWithTraffic(service)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(closeShop)
	return s
}

// openTestShopWithTraffic starts a shop with traffic. closeShop stops both.
func openTestShopWithTraffic(service string) (s *shop.Shop, closeShop func(), err error) {
	ctx, stop := context.WithCancel(context.Background())
	defer func() {
		if err != nil {
			stop()
		}
	}()
	if s, err = shop.OpenShopWithoutVersion(ctx, shop.Config{ServiceName: service, InstanceCount: 2}); err != nil {
		return nil, nil, err
	}
	if err = s.Deploy("1.0.0", shop.BehaviorGood); err != nil {
		return nil, nil, err
	}
	customers, err := s.NewTrafficGenerator(60)
	if err != nil {
		return nil, nil, err
	}
	go customers.Run(ctx)
	return s, func() { stop(); s.WaitUntilStopped() }, nil
}

// deployAndAnnounce announces the version with the bakewatch command.
func (s *externalServersFixture) deployAndAnnounce(at *shop.Shop, service, version string, behaviour shop.VersionBehavior) {
	s.Helper()
	if err := at.Deploy(version, behaviour); err != nil {
		s.Fatal(err)
	}
	var stdout, stderr bytes.Buffer
	args := []string{"announce", "--nats", s.NATSURL, "--service", service, "--environment", "staging", "--version", version, "--by", "ana"}
	if code := cli.Run(s.Context(), args, strings.NewReader(""), &stdout, &stderr); code != 0 {
		s.Fatalf("announce: exit %d\n%s", code, &stderr)
	}
}

// deployAndPublishCDEvent announces the version with a CDEvent, in another environment than deployAndAnnounce.
func (s *externalServersFixture) deployAndPublishCDEvent(at *shop.Shop, service, version, previous string, behaviour shop.VersionBehavior) {
	s.Helper()
	if err := at.Deploy(version, behaviour); err != nil {
		s.Fatal(err)
	}
	event, err := json.Marshal(map[string]any{
		"context": map[string]any{
			"specversion": "0.5.0", "version": "0.5.0", "id": service + "/" + version, "source": "/ci/deploys",
			"type": "dev.cdevents.service.upgraded.0.3.0", "timestamp": time.Now().UTC().Format(time.RFC3339Nano),
		},
		"subject": map[string]any{
			"id": service, "source": "/ci/deploys",
			"content": map[string]any{
				"environment": map[string]any{"id": "production"}, "artifactId": "pkg:oci/" + service + "@sha256%3A0b31?tag=" + version,
			},
		},
	})
	if err != nil {
		s.Fatal(err)
	}
	plain, err := client.Connect(s.NATSURL)
	if err != nil {
		s.Fatal(err)
	}
	defer plain.Close()
	if err := plain.Publish("dev.cdevents.service.upgraded.0.3.0", event); err != nil {
		s.Fatal(err)
	}
	if err := plain.Flush(); err != nil {
		s.Fatal(err)
	}
}

func (s *externalServersFixture) waitForEndedWatch(service, version string) (past watcher.PastWatch) {
	s.Helper()
	testkit.ExpectWithin(s.T, testkit.Patience, service+" "+version+" is finished", func() bool {
		for _, lane := range s.listLanes() {
			i := slices.IndexFunc(lane.PastWatches, func(p watcher.PastWatch) bool { return p.Version == version })
			if lane.Lane.Service == service && i >= 0 {
				past = lane.PastWatches[i]
				return true
			}
		}
		return false
	})
	return past
}

func (s *externalServersFixture) expectOutcome(service, version string, want watcher.WatchOutcome) {
	s.Helper()
	if past := s.waitForEndedWatch(service, version); past.Outcome != want {
		s.Errorf("%s %s: %s (%s), want %s", service, version, past.Outcome, past.Reason, want)
		for _, e := range s.readJournal() {
			if e.Ruling != nil {
				s.Log(e.Lane.Service, e.Ruling.BreachAttribution())
			}
		}
	}
}

func TestExternalServers(t *testing.T) {
	t.Parallel()
	runOverlappingSubtests(t, map[string]func(*testing.T){
		"only bad versions are rolled back":          testOnlyBadVersionsAreRolledBack,
		"an outage of Prometheus rolls nothing back": testPrometheusOutageRollsNothingBack,
	}, func(t *testing.T, test func(*testing.T)) { test(t) })
}

func testOnlyBadVersionsAreRolledBack(t *testing.T) {
	s := startDaemonWithExternalServers(t)
	s.deployAndAnnounce(s.ShopWithExecExecutor, "by-exec", "1.1.0", shop.BehaviorGood)
	s.deployAndPublishCDEvent(s.ShopWithWebhookExecutor, "by-webhook", "1.1.0", "1.0.0", shop.BehaviorGood)
	s.expectOutcome("by-exec", "1.1.0", watcher.OutcomePassed)
	s.expectOutcome("by-webhook", "1.1.0", watcher.OutcomePassed)

	s.deployAndAnnounce(s.ShopWithExecExecutor, "by-exec", "1.2.0", shop.BehaviorErrors)
	s.deployAndPublishCDEvent(s.ShopWithWebhookExecutor, "by-webhook", "1.2.0", "1.1.0", shop.BehaviorErrors)
	s.expectOutcome("by-exec", "1.2.0", watcher.OutcomeRolledBack)
	s.expectOutcome("by-webhook", "1.2.0", watcher.OutcomeRolledBack)
	for name, at := range map[string]*shop.Shop{"by-exec": s.ShopWithExecExecutor, "by-webhook": s.ShopWithWebhookExecutor} {
		if at.LiveVersion() != "1.1.0" {
			t.Errorf("%s: %s is live", name, at.LiveVersion())
		}
	}
	s.stopDaemonAndCheckInvariants()
}

func testPrometheusOutageRollsNothingBack(t *testing.T) {
	s := startDaemonWithExternalServers(t)
	s.deployAndAnnounce(s.ShopWithExecExecutor, "by-exec", "1.1.0", shop.BehaviorGood)
	s.waitForEntry(watcher.EntryWatchOpened, "")
	s.prometheusServer.stopAndWait()
	s.waitForEntry(watcher.EntryNoted, watcher.NoteTopicMetricsLost)
	testkit.ExpectWithin(t, testkit.Patience, "people are notified", func() bool {
		return strings.Contains(s.daemonOutput.String(), string(watcher.NoteTopicMetricsLost))
	})
	s.prometheusServer.start()
	s.waitForEntry(watcher.EntryNoted, watcher.NoteTopicMetricsBack)
	s.expectOutcome("by-exec", "1.1.0", watcher.OutcomePassed)
	if s.ShopWithExecExecutor.LiveVersion() != "1.1.0" {
		t.Errorf("%s is live", s.ShopWithExecExecutor.LiveVersion())
	}
	s.stopDaemonAndCheckInvariants()
}

func (s *externalServersFixture) waitForEntry(kind watcher.EntryKind, topic watcher.NoteTopic) {
	s.Helper()
	testkit.ExpectWithin(s.T, testkit.Patience, fmt.Sprintf("%s %s", kind, topic), func() bool {
		return slices.ContainsFunc(s.readJournal(), func(e watcher.Entry) bool { return e.Kind == kind && e.NoteTopic == topic })
	})
}

func (s *externalServersFixture) stopDaemonAndCheckInvariants() {
	s.Helper()
	lanes := s.awaitLanes()
	s.daemonProcess.stopGracefully()
	conn, err := nats.StartOrConnectWithoutStreamCheck(s.Context(), nats.Config{ExternalServerURLs: s.NATSURL})
	if err != nil {
		s.Fatal(err)
	}
	defer conn.RawConn().Close()
	journal, err := conn.Journal(s.Context())
	if err != nil {
		s.Fatal(err)
	}
	s.checkInvariantsAndReadJournal(conn, journal, watchertest.RunResult{LaneViews: lanes})
}
