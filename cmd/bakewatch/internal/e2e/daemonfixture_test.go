package e2e

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"text/template"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/integrations/webhook"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// testPrometheusWithTarget is a real Prometheus and its target, which reports for each service whether the live
// version is broken.
type testPrometheusWithTarget struct {
	serverURL string

	mu                      sync.Mutex
	liveVersionDirByService map[string]string
}

var brokenVersionMetricDesc = prometheus.NewDesc("scene_broken", "1 while the version that is live is broken.", []string{"scene", "version"}, nil)

// Describe implements prometheus.Collector.
func (o *testPrometheusWithTarget) Describe(out chan<- *prometheus.Desc) {
	out <- brokenVersionMetricDesc
}

// Collect implements prometheus.Collector. Versions from 2 are broken.
func (o *testPrometheusWithTarget) Collect(out chan<- prometheus.Metric) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for service, folder := range o.liveVersionDirByService {
		text, err := os.ReadFile(filepath.Join(folder, "live"))
		if err != nil {
			continue
		}
		version, value := strings.TrimSpace(string(text)), 0.0
		if version >= "2" {
			value = 1
		}
		out <- prometheus.MustNewConstMetric(brokenVersionMetricDesc, prometheus.GaugeValue, value, service, version)
	}
}

func (o *testPrometheusWithTarget) addServiceWithLiveVersionDir(service, folder string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.liveVersionDirByService[service] = folder
}

func startTestPrometheusWithTarget(t *testing.T) *testPrometheusWithTarget {
	t.Helper()
	o := &testPrometheusWithTarget{liveVersionDirByService: map[string]string{}}
	registry := prometheus.NewRegistry()
	registry.MustRegister(o)
	target := httptest.NewServer(promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	t.Cleanup(target.Close)
	server, err := embedded.Open(embedded.Config{
		StoreDir: t.TempDir(), ScrapeTargets: []string{target.Listener.Addr().String()}, JobName: "scenes", ScrapeInterval: 250 * time.Millisecond,
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ran := make(chan error, 1)
	go func() { ran <- server.RunScraping(ctx) }()
	api := httptest.NewServer(server.Handler())
	t.Cleanup(func() {
		api.Close()
		stop()
		if err := <-ran; err != nil {
			t.Error(err)
		}
		if err := server.Close(); err != nil {
			t.Error(err)
		}
	})
	o.serverURL = api.URL + "/prometheus"
	return o
}

// daemonFixtureOptions are about the executor, the plan and NATS.
type daemonFixtureOptions struct {
	Idempotent         bool
	ReportsLiveVersion bool
	RequiresVote       bool
	NATSURL            string
	BlindTimeout       string
}

func (v daemonFixtureOptions) String() string {
	return fmt.Sprintf("idempotent=%t, reports live version=%t, vote=%t", v.Idempotent, v.ReportsLiveVersion, v.RequiresVote)
}

// daemonFixture is one service with its plan, its executor, the daemon's folder and a notification channel.
type daemonFixture struct {
	*testing.T
	daemonFixtureOptions
	Service         string
	Dir             string
	PrometheusURL   string
	ExecutorProgram string

	webhookSecret         string
	daemonOutput          *testkit.Output
	mu                    sync.Mutex
	receivedNotifications []actions.Message
}

// newDaemonFixture writes the configuration. Version 1.0.0 is live.
func newDaemonFixture(t *testing.T, o *testPrometheusWithTarget, service string, v daemonFixtureOptions) *daemonFixture {
	t.Helper()
	tool, err := filepath.Abs("testdata/faults/tool.sh")
	if err != nil {
		t.Fatal(err)
	}
	if v.BlindTimeout == "" {
		v.BlindTimeout = "60s"
	}
	s := &daemonFixture{T: t, daemonFixtureOptions: v, Service: service, Dir: t.TempDir(), PrometheusURL: o.serverURL, ExecutorProgram: tool, daemonOutput: &testkit.Output{}}
	s.webhookSecret = newTestWebhookSecret()
	pager := httptest.NewServer(http.HandlerFunc(s.handleNotificationWebhook))
	t.Cleanup(pager.Close)
	s.createOrReplaceDaemonFile("pager.secret", s.webhookSecret)
	s.createOrReplaceDaemonFile("pager.url", pager.URL+"/hook")
	for _, name := range []string{"bakewatch.toml", "plan.toml"} {
		var text strings.Builder
		if err := template.Must(template.ParseFiles("testdata/faults/"+name)).Execute(&text, s); err != nil {
			t.Fatal(err)
		}
		s.createOrReplaceDaemonFile(name, text.String())
	}
	s.setLiveVersion("1.0.0")
	o.addServiceWithLiveVersionDir(service, s.Dir)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the daemon's log:\n%s", s.daemonOutput.LastLinesOrRaceReport(60))
		}
	})
	return s
}

func newTestWebhookSecret() string {
	return "whsec_" + base64.StdEncoding.EncodeToString([]byte(rand.Text()))
}

func (s *daemonFixture) createOrReplaceDaemonFile(name, text string) {
	s.Helper()
	path := filepath.Join(s.Dir, name)
	if err := os.WriteFile(path+".new", []byte(text), 0o600); err != nil {
		s.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		s.Fatal(err)
	}
}

func (s *daemonFixture) setLiveVersion(version string) {
	s.createOrReplaceDaemonFile("live", version+"\n")
}

func (s *daemonFixture) handleNotificationWebhook(w http.ResponseWriter, r *http.Request) {
	var posted webhook.MessageRequest
	if err := json.NewDecoder(r.Body).Decode(&posted); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.receivedNotifications = append(s.receivedNotifications, posted.Message)
}

func (s *daemonFixture) wasAudienceNotifiedOfTopic(audience actions.Audience, topic string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.receivedNotifications, func(m actions.Message) bool { return m.Topic == topic && m.Audience == audience })
}

// writePassedDeploymentToJournal writes into the journal that version 1.0.0 was deployed an hour ago and passed.
func (s *daemonFixture) writePassedDeploymentToJournal(journal watcher.Journal) {
	s.Helper()
	d := newFinishedTestDeployment(s.Service, "1.0.0")
	d.OccurredAt = time.Now().Add(-time.Hour).UTC()
	if _, err := appendPassedWatchToJournal(s.Context(), journal, watcher.Lane{ID: d.LaneID()}, d); err != nil {
		s.Fatal(err)
	}
}

// appendPassedWatchToJournal writes into the journal that the deployment passed after two minutes. It returns the lane.
func appendPassedWatchToJournal(ctx context.Context, journal watcher.Journal, l watcher.Lane, d rules.Deployment) (watcher.Lane, error) {
	plan := &rules.Plan{Service: d.Service, BakeDuration: rules.Duration(time.Minute), Rules: []rules.RuleSpec{{Name: "broken", Kind: "query"}}}
	drive := func(in watcher.LaneInput) error {
		for {
			e, ok := l.NextEntry(in)
			if !ok {
				return nil
			}
			written, err := journal.AppendIfLaneUnchanged(ctx, e)
			if err != nil {
				return err
			}
			l = l.WithEntryApplied(written)
		}
	}
	if err := drive(watcher.LaneInput{Now: d.OccurredAt, DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: plan}}); err != nil {
		return l, err
	}
	err := drive(watcher.LaneInput{Now: d.OccurredAt.Add(2 * time.Minute), EvaluationRound: &watcher.EvaluationRound{
		WatchSeq: l.OpenWatch.Seq, Evaluations: []rules.Evaluation{{RuleName: "broken", Verdict: rules.VerdictHealthy, Reason: "0"}},
	}})
	if err == nil && !slices.ContainsFunc(l.Ledger.PastWatches, func(p watcher.PastWatch) bool { return p.Version == d.Version && p.Outcome == watcher.OutcomePassed }) {
		err = fmt.Errorf("%s didn't pass: %+v", d.Version, l.Ledger.PastWatches)
	}
	return l, err
}

func (s *daemonFixture) storeDir() string { return filepath.Join(s.Dir, "nats") }

// withStoppedDaemonStore opens the store while no daemon runs.
func (s *daemonFixture) withStoppedDaemonStore(use func(conn *nats.Conn, journal *nats.Journal)) {
	s.Helper()
	conn, err := nats.StartOrConnectAndEnsureStreams(s.Context(), nats.Config{StoreDir: s.storeDir()})
	if err != nil {
		s.Fatal(err)
	}
	defer func() {
		if err := conn.Close(context.WithoutCancel(s.Context())); err != nil {
			s.Error(err)
		}
	}()
	journal, err := conn.Journal(s.Context())
	if err != nil {
		s.Fatal(err)
	}
	use(conn, journal)
}

// startDaemon starts a daemon. If killPoint isn't empty, the daemon kills itself there.
func (s *daemonFixture) startDaemon(killPoint string, args ...string) *testProcess {
	s.Helper()
	env := []string{killPointEnvVar + "=" + killPoint}
	return startBakewatchTestProcess(s.T, s.Dir, s.daemonOutput, env, append([]string{"run", "--config", "bakewatch.toml"}, args...)...)
}

// testDaemonSupervisor restarts the daemon when it dies.
type testDaemonSupervisor struct {
	fixture                    *daemonFixture
	mu                         sync.Mutex
	currentProcess             *testProcess
	supervisionStopRequestedCh chan struct{}
	supervisionStoppedCh       chan struct{}
	observedDeathCount         int
}

// startSupervisedDaemon starts a daemon with the first kill point, and restarts it with the later one.
func (s *daemonFixture) startSupervisedDaemon(first, later string) *testDaemonSupervisor {
	s.Helper()
	k := &testDaemonSupervisor{fixture: s, currentProcess: s.startDaemon(first), supervisionStopRequestedCh: make(chan struct{}), supervisionStoppedCh: make(chan struct{})}
	s.Cleanup(k.stopSupervising)
	go func() {
		defer close(k.supervisionStoppedCh)
		for {
			select {
			case <-k.supervisionStopRequestedCh:
				return
			case <-k.runningProcess().exitedCh:
			}
			k.mu.Lock()
			k.observedDeathCount++
			k.currentProcess = s.startDaemon(later)
			k.mu.Unlock()
		}
	}()
	return k
}

func (k *testDaemonSupervisor) runningProcess() *testProcess {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.currentProcess
}

func (k *testDaemonSupervisor) deathCount() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.observedDeathCount
}

// stopSupervising lets the daemon run.
func (k *testDaemonSupervisor) stopSupervising() {
	select {
	case <-k.supervisionStopRequestedCh:
	default:
		close(k.supervisionStopRequestedCh)
	}
	<-k.supervisionStoppedCh
}

func (k *testDaemonSupervisor) stopSupervisorAndDaemon() {
	k.fixture.Helper()
	k.stopSupervising()
	k.runningProcess().stopGracefully()
}

// openNATSConnOrNil returns nil if it can't connect now.
func (s *daemonFixture) openNATSConnOrNil(ctx context.Context) *nats.Conn {
	cfg := nats.Config{ExternalServerURLs: s.NATSURL}
	if s.NATSURL == "" {
		var err error
		if cfg, err = nats.ConfigForDaemonUsingStoreDir(s.storeDir()); err != nil {
			return nil
		}
	}
	cfg.Timeout = 5 * time.Second
	conn, err := nats.StartOrConnectWithoutStreamCheck(ctx, cfg)
	if err != nil {
		return nil
	}
	return conn
}

// publishDeploymentEvent repeats until a running daemon has stored the event.
func (s *daemonFixture) publishDeploymentEvent(d rules.Deployment) {
	s.Helper()
	subject, event, err := events.Encode(d)
	if err != nil {
		s.Fatal(err)
	}
	s.repeatWithNATS("the event "+d.EventID+" is stored", func(ctx context.Context, conn *nats.Conn) error {
		_, err := conn.JetStream().Publish(ctx, subject, event)
		return err
	})
}

// repeatWithNATS returns once the call has succeeded. On a busy machine, a single try may time out.
func (s *daemonFixture) repeatWithNATS(what string, do func(context.Context, *nats.Conn) error) {
	s.Helper()
	testkit.ExpectWithin(s.T, testkit.Patience, what, func() bool { return s.tryOnceWithNATS(do) })
}

// tryOnceWithNATS reports whether connecting and the call succeeded.
func (s *daemonFixture) tryOnceWithNATS(do func(context.Context, *nats.Conn) error) bool {
	ctx, cancel := context.WithTimeout(s.Context(), 5*time.Second)
	defer cancel()
	conn := s.openNATSConnOrNil(ctx)
	if conn == nil {
		return false
	}
	defer conn.RawConn().Close()
	return do(ctx, conn) == nil
}

// listLanes returns nil if the daemon doesn't answer.
func (s *daemonFixture) listLanes() (lanes []watcher.LaneView) {
	s.tryOnceWithNATS(func(ctx context.Context, conn *nats.Conn) (err error) {
		lanes, err = nats.NewUnsignedDeskClient(conn.RawConn()).ListLanes(ctx)
		return err
	})
	return lanes
}

// awaitLanes repeats listLanes until the daemon answers.
func (s *daemonFixture) awaitLanes() (lanes []watcher.LaneView) {
	s.Helper()
	testkit.ExpectWithin(s.T, testkit.Patience, "the daemon lists its lanes", func() bool { lanes = s.listLanes(); return lanes != nil })
	return lanes
}

// readJournal reads the whole journal through the running daemon. It returns nil if that doesn't answer.
func (s *daemonFixture) readJournal() (entries []watcher.Entry) {
	isWhole := s.tryOnceWithNATS(func(ctx context.Context, conn *nats.Conn) error {
		journal, err := conn.Journal(ctx)
		if err == nil {
			entries, err = readAllTestJournalEntries(ctx, conn, journal)
		}
		return err
	})
	if !isWhole {
		return nil
	}
	return entries
}

// awaitJournal repeats readJournal until it has entries.
func (s *daemonFixture) awaitJournal() (entries []watcher.Entry) {
	s.Helper()
	testkit.Poll(s.T, journalPollInterval, testkit.Patience, "the journal is read", func() bool { entries = s.readJournal(); return entries != nil })
	return entries
}

// voteIfAskedAndWaitForWatchEnd votes if there is a question, and waits until the end of the watch was notified.
func (s *daemonFixture) voteIfAskedAndWaitForWatchEnd(d rules.Deployment) {
	s.Helper()
	testkit.Poll(s.T, journalPollInterval, testkit.Patience, "the end of the watch of "+d.EventID+" is notified", func() bool {
		var opened, closed uint64
		for _, e := range s.readJournal() {
			switch {
			case e.Kind == watcher.EntryWatchOpened && e.Deployment.EventID == d.EventID:
				opened = e.Seq
			case e.Kind == watcher.EntryWatchClosed && e.WatchSeq == opened:
				closed = e.Seq
			case e.Kind == watcher.EntryRulingChanged && e.Ruling.Power == rules.PowerAsk && closed == 0:
				s.voteForRollback(d)
			case e.Kind == watcher.EntryNotificationDeliveryEnded && e.NotificationDelivery.NotifiedEntrySeq == closed && closed != 0:
				return true
			}
		}
		return false
	})
}

func (s *daemonFixture) voteForRollback(d rules.Deployment) {
	s.tryOnceWithNATS(func(ctx context.Context, conn *nats.Conn) error {
		_, err := nats.NewUnsignedDeskClient(conn.RawConn()).RecordVote(ctx, watcher.WatchRef{NumberEventIDOrService: d.EventID}, authority.Vote{
			Proof: authority.NewClaimedLocalNameProof("ben"), Choice: authority.ChoiceRollBack, Reason: "it is broken",
		})
		return err
	})
}

// readPerformedRollbacks returns the rollbacks that the executor performed.
func (s *daemonFixture) readPerformedRollbacks() (effects []watchertest.PerformedRollback) {
	s.Helper()
	for _, line := range readTestFileLines(s.T, s.Dir, "effects") {
		words := strings.Fields(line)
		nanos, err := strconv.ParseInt(words[2], 10, 64)
		if err != nil {
			s.Fatal(err)
		}
		effects = append(effects, watchertest.PerformedRollback{IdempotencyKey: words[0], TargetVersion: words[1], PerformedAt: time.Unix(0, nanos)})
	}
	return effects
}

// checkInvariantsAndReadJournal checks the journal and the rest of the run, and returns the journal.
func (s *daemonFixture) checkInvariantsAndReadJournal(conn *nats.Conn, journal *nats.Journal, r watchertest.RunResult) []watcher.Entry {
	s.Helper()
	entries, err := readAllTestJournalEntries(s.Context(), conn, journal)
	if err != nil {
		s.Fatal(err)
	}
	r.Entries, r.Rollbacks = entries, s.readPerformedRollbacks()
	for _, err := range watchertest.FindInvariantViolations(r) {
		s.Error(err)
	}
	if slices.ContainsFunc(entries, func(e watcher.Entry) bool { return e.NoteTopic == watcher.NoteTopicStoreDamaged }) {
		s.Error("a whole store was called damaged")
	}
	verified, err := journal.Verify(s.Context(), nil)
	if err != nil || len(verified.Violations) > 0 {
		s.Errorf("the journal is invalid: %v %v", verified.Violations, err)
	}
	text, err := json.Marshal(r.Entries)
	if err != nil {
		s.Fatal(err)
	}
	for where, text := range map[string]string{"log": s.daemonOutput.String(), "journal": string(text)} {
		if strings.Contains(text, strings.TrimPrefix(s.webhookSecret, "whsec_")) {
			s.Errorf("the secret is in the %s", where)
		}
	}
	if s.Failed() {
		s.Log(formatEntriesForTestFailure(r.Entries))
	}
	return r.Entries
}

func readAllTestJournalEntries(ctx context.Context, conn *nats.Conn, journal *nats.Journal) (entries []watcher.Entry, err error) {
	stream, err := conn.JetStream().Stream(ctx, nats.JournalStreamName)
	if err != nil || stream.CachedInfo().State.LastSeq == 0 {
		return nil, err
	}
	last := stream.CachedInfo().State.LastSeq
	errDone := errors.New("done")
	err = journal.FollowEntries(ctx, 1, func(e watcher.Entry) error {
		entries = append(entries, e)
		if e.Seq >= last {
			return errDone
		}
		return nil
	})
	if errors.Is(err, errDone) {
		return entries, nil
	}
	return entries, errors.Join(err, ctx.Err())
}

func formatEntriesForTestFailure(entries []watcher.Entry) string {
	var out strings.Builder
	for _, e := range entries {
		fmt.Fprintf(&out, "%4d %s epoch %d %-8s %s %s %s %+v\n", e.Seq, e.At.Format("15:04:05.000"), e.LeaseEpoch, e.Kind, e.NoteTopic, e.Outcome, e.Text, e.NotificationDelivery)
	}
	return out.String()
}
