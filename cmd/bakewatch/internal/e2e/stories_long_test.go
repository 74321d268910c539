//go:build long

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

// maxSimultaneousStories is more than testing allows on small machines, because stories mostly wait.
const maxSimultaneousStories = 8

// listStories puts those first that wait longest, so that none of them runs alone at the end.
func listStories(t *testing.T) (files []string) {
	for _, pattern := range []string{"says_when_*", "load_test_*", "canary_*", "version_*", "*"} {
		found, _ := filepath.Glob("testdata/stories/" + pattern + ".txtar")
		if len(found) == 0 {
			t.Fatalf("no story matches %s", pattern)
		}
		files = append(files, slices.DeleteFunc(found, func(file string) bool { return slices.Contains(files, file) })...)
	}
	return files
}

// Stories are scripts that say what people see when a service with a past is deployed: see testdata/stories/README.md.
// The daemon is a separate process.
func TestStories(t *testing.T) {
	runScriptsSimultaneously(t, maxSimultaneousStories, testscript.Params{
		Files: listStories(t), Setup: createEmptyStory,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"history": addPastPeriodInStory, "start": startDaemonInStory, "shutdown": stopDaemonInStory, "readme": followReadmeInStory,
			"deploy": deployInStory, "serve": changeBehaviorInStory, "relabel": relabelServiceInStory,
			"live": expectLiveVersionInStory, "notified": expectNotificationInStory, "api": printAPIResponseInStory, "logged": expectLogLineInStory,
			"cluster": startClusterInStory, "relay": relayClusterInStory, "kubectl": runKubectlInStory, "unleash": runUnleashCommandInStory, "forge": runForgeCommandInStory,
			"gates": expectAnswerOfGatesInStory, "hang": hangDaemonInStory, "prints": expectOutputInStory, "flux": runFluxCommandInStory,
			"replayed": expectSameRulingsInReplayInStory, "eventually": retryUntilSuccessInTestScript, "exits": runAndExpectExitCodeInTestScript,
		},
	})
}

func runScriptsSimultaneously(t *testing.T, limit int, scripts testscript.Params) {
	var running errgroup.Group
	running.SetLimit(limit)
	testscript.RunT(simultaneousScriptsT{t, &running}, scripts)
	_ = running.Wait()
}

// simultaneousScriptsT runs scripts at the same time, whatever -parallel says.
type simultaneousScriptsT struct {
	*testing.T
	running *errgroup.Group
}

// Run implements testscript.T.
func (s simultaneousScriptsT) Run(name string, run func(testscript.T)) {
	s.running.Go(func() error {
		s.T.Run(name, func(t *testing.T) { run(simultaneousScriptsT{t, s.running}) })
		return nil
	})
}

// Parallel implements testscript.T.
func (simultaneousScriptsT) Parallel() {}

// Verbose implements testscript.T.
func (simultaneousScriptsT) Verbose() bool { return testing.Verbose() }

// story is the world of one script.
type story struct {
	testing.TB
	dir             string
	services        steerableServices
	pastPeriods     []steerablePastPeriod
	pager           fakePager
	addressReplacer *strings.Replacer // of the servers that the daemon uses
	daemon          *testProcess      // nil: stopped
	cluster         storyCluster      // zero: the story has none
	flux            fakeFlux
	forge           storyForge
}

// storyKey is the key of the *story among the values of a script.
type storyKey struct{}

func createEmptyStory(env *testscript.Env) error {
	s := &story{TB: env.T().(testing.TB), dir: env.WorkDir, services: steerableServices{servicesByName: map[string]*steerableService{}}}
	env.Values[storyKey{}] = s
	return os.WriteFile(filepath.Join(s.dir, "secret"), []byte(newTestWebhookSecret()), 0o600)
}

func storyStateOfScript(ts *testscript.TestScript) *story { return ts.Value(storyKey{}).(*story) }

// addPastPeriodInStory is the command "history SERVICE DURATION VERSION [unwatched] [OPTION=VALUE...]".
func addPastPeriodInStory(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 3 {
		ts.Fatalf("usage: history SERVICE DURATION VERSION [unwatched] [OPTION=VALUE...]")
	}
	s := storyStateOfScript(ts)
	if s.addressReplacer != nil {
		ts.Fatalf("the past is over after start: use deploy or serve")
	}
	duration, err := time.ParseDuration(args[1])
	ts.Check(err)
	p := steerablePastPeriod{service: args[0], version: args[2], duration: duration, options: args[3:], wasWatched: true}
	if len(p.options) > 0 && p.options[0] == "unwatched" {
		p.options, p.wasWatched = p.options[1:], false
	}
	s.pastPeriods = append(s.pastPeriods, p)
}

// startDaemonInStory is the command "start". The first one ends the past.
func startDaemonInStory(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) > 0 {
		ts.Fatalf("usage: start")
	}
	s := storyStateOfScript(ts)
	if s.addressReplacer == nil {
		ts.Check(s.endPast())
		s.startServers(ts.Defer)
		ts.Check(s.writeConfiguration())
		ts.Check(ts.Exec("bakewatch", "check")) // with errors, the daemon would only ignore the plan
	}
	daemon := startBakewatchTestProcess(s, s.dir, &testkit.Output{}, []string{"KUBECONFIG=" + ts.Getenv("KUBECONFIG")}, "run")
	s.daemon = daemon
	s.Cleanup(func() {
		if s.Failed() {
			s.Logf("the daemon's log:\n%s", daemon.output.LastLinesOrRaceReport(60))
		}
	})
	ts.Defer(daemon.stopGracefully)
	waitUntilInTestScript(ts, "the daemon answers", func() bool { return ts.Exec("bakewatch", "list") == nil })
}

// stopDaemonInStory is the command "shutdown". The services go on. ("stop" is testscript's own, and ends a script as passed.)
func stopDaemonInStory(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) > 0 {
		ts.Fatalf("usage: shutdown")
	}
	storyStateOfScript(ts).daemon.stopGracefully()
}

// endPast writes the past into Prometheus and the journal.
func (s *story) endPast() error {
	now := time.Now()
	setStartOfPastPeriods(s.pastPeriods, now)
	if err := s.services.writePast(s.prometheusDir(), s.pastPeriods, now); err != nil {
		return err
	}
	return s.writePastWatchesToJournal()
}

func (s *story) prometheusDir() string { return filepath.Join(s.dir, "prometheus") }

// startServers starts what the daemon uses: Prometheus, the receiver of notifications and the deployment tool.
func (s *story) startServers(atEnd func(func())) {
	prometheusURL, stop := startSteerablePrometheus(&s.services)
	atEnd(func() {
		if err := stop(); err != nil {
			s.Error(err)
		}
	})
	pager, deployer := httptest.NewServer(&s.pager), httptest.NewServer(s.newDeployerHandler())
	atEnd(pager.Close)
	atEnd(deployer.Close)
	s.startServingClusterVersions(atEnd)
	s.addressReplacer = strings.NewReplacer("$PROMETHEUS", prometheusURL, "$PAGER", pager.URL, "$DEPLOYER", deployer.URL)
}

// writePastWatchesToJournal writes that every watched version of the past has passed.
func (s *story) writePastWatchesToJournal() error {
	conn, err := nats.StartOrConnectAndEnsureStreams(s.Context(), nats.Config{StoreDir: filepath.Join(s.dir, "store")})
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(s.Context())) }()
	journal, err := conn.Journal(s.Context())
	if err != nil {
		return err
	}
	lanes := map[string]watcher.Lane{}
	for _, p := range s.pastPeriods {
		lane := lanes[p.service]
		if !p.wasWatched || lane.Ledger.History().Expected().Version == p.version {
			continue
		}
		d := newFinishedTestDeployment(p.service, p.version)
		d.OccurredAt, lane.ID = p.startsAt.UTC(), d.LaneID()
		if lanes[p.service], err = appendPassedWatchToJournal(s.Context(), journal, lane, d); err != nil {
			return err
		}
	}
	return nil
}

// writeConfiguration writes the daemon's file and the plans that the script doesn't have. What the script has in daemon.toml is added
// to the daemon's file.
func (s *story) writeConfiguration() error {
	more, err := os.ReadFile(filepath.Join(s.dir, "daemon.toml"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	common, err := os.ReadFile("testdata/stories/bakewatch.toml")
	if err != nil {
		return err
	}
	plan, err := os.ReadFile("testdata/stories/plan.toml")
	if err != nil {
		return err
	}
	files := map[string]string{"bakewatch.toml": s.addressReplacer.Replace(string(common) + string(more))}
	for _, p := range s.pastPeriods {
		name := filepath.Join("plans", p.service+".toml")
		if _, err := os.Stat(filepath.Join(s.dir, name)); errors.Is(err, fs.ErrNotExist) {
			files[name] = strings.ReplaceAll(string(plan), "$SERVICE", p.service)
		}
	}
	for name, text := range files {
		path := filepath.Join(s.dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			return err
		}
	}
	return nil
}

// newDeployerHandler returns the server that carries out rollbacks.
func (s *story) newDeployerHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /rollback", func(w http.ResponseWriter, r *http.Request) {
		var rollback actions.RollbackSubject
		if err := json.NewDecoder(r.Body).Decode(&rollback); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		_ = s.services.changeService(rollback.Service, func(service *steerableService) error {
			service.deploy(rollback.TargetVersion, 1)
			return nil
		})
		_ = json.NewEncoder(w).Encode(map[string]string{"state": "done", "live": rollback.TargetVersion})
	})
	mux.HandleFunc("GET /live", func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]string{"version": s.liveVersion(r.Header.Get("Bakewatch-Service"))})
	})
	return mux
}

func (s *story) liveVersion(service string) (version string) {
	_ = s.services.changeService(service, func(service *steerableService) error {
		version = service.liveVersion()
		return nil
	})
	return version
}

// deployInStory is the command "deploy SERVICE VERSION [share=SHARE] [OPTION=VALUE...]". It doesn't announce the version.
func deployInStory(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: deploy SERVICE VERSION [share=SHARE] [OPTION=VALUE...]")
	}
	options, share := args[2:], 1.
	if len(options) > 0 && strings.HasPrefix(options[0], "share=") {
		var err error
		share, err = parseStoryNumber(strings.TrimPrefix(options[0], "share="))
		ts.Check(err)
		options = options[1:]
	}
	ts.Check(storyStateOfScript(ts).services.changeService(args[0], func(service *steerableService) error {
		service.deploy(args[1], share)
		return service.steer(args[1], options)
	}))
}

// changeBehaviorInStory is the command "serve SERVICE VERSION [OPTION=VALUE...]".
func changeBehaviorInStory(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: serve SERVICE VERSION [OPTION=VALUE...]")
	}
	ts.Check(storyStateOfScript(ts).services.changeService(args[0], func(service *steerableService) error { return service.steer(args[1], args[2:]) }))
}

// relabelServiceInStory is the command "relabel SERVICE LABEL=VALUE...". All series of the service get the labels and go on
// counting.
func relabelServiceInStory(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: relabel SERVICE LABEL=VALUE...")
	}
	ts.Check(storyStateOfScript(ts).services.changeService(args[0], func(service *steerableService) error {
		for _, label := range args[1:] {
			name, value, _ := strings.Cut(label, "=")
			service.extraLabels[name] = value
		}
		return nil
	}))
}

// expectLiveVersionInStory is the command "live SERVICE VERSION". It fails if another version was deployed last.
func expectLiveVersionInStory(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: live SERVICE VERSION")
	}
	if live := storyStateOfScript(ts).liveVersion(args[0]); live != args[1] {
		ts.Fatalf("%s is live", live)
	}
}

// expectLogLineInStory is the command "logged TEXT".
func expectLogLineInStory(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: logged TEXT")
	}
	waitUntilInTestScript(ts, "the daemon logs "+args[0], func() bool { return strings.Contains(storyStateOfScript(ts).daemon.output.String(), args[0]) })
}

// expectOutputInStory is the command "prints REGEXP COMMAND...". One slow query can make a rule blind for a moment.
func expectOutputInStory(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: prints REGEXP COMMAND...")
	}
	pattern, err := regexp.Compile(args[0])
	ts.Check(err)
	waitUntilInTestScript(ts, fmt.Sprint(args), func() bool {
		return ts.Exec(args[1], args[2:]...) == nil && pattern.MatchString(ts.ReadFile("stdout"))
	})
}

// printAPIResponseInStory is the command "api PATH".
func printAPIResponseInStory(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: api PATH")
	}
	response, err := http.Get("http://" + storyStateOfScript(ts).httpAddress() + args[0])
	ts.Check(err)
	defer response.Body.Close()
	_, err = io.Copy(ts.Stdout(), response.Body)
	ts.Check(err)
}

func (s *story) httpAddress() string {
	address := regexp.MustCompile(`bakewatch is running.*?(127\.0\.0\.1:\d+)`).FindStringSubmatch(s.daemon.output.String())
	if address == nil {
		s.Fatal("the daemon hasn't logged its address")
	}
	return address[1]
}

// expectNotificationInStory is the command "[!] notified page|chat|stakeholders REGEXP". It waits for such a notification, and prints
// all that match. With !, it fails if there was one.
func expectNotificationInStory(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 2 || !slices.Contains(actions.AllAudiences(), actions.Audience(args[0])) {
		ts.Fatalf("usage: [!] notified page|chat|stakeholders REGEXP")
	}
	pattern, err := regexp.Compile("(?s)" + args[1])
	ts.Check(err)
	s := storyStateOfScript(ts)
	wasNotified := func() bool {
		texts := s.pager.findMessageTexts(actions.Audience(args[0]), pattern)
		fmt.Fprint(ts.Stdout(), strings.Join(texts, "\n"))
		return len(texts) > 0
	}
	if !neg {
		waitUntilInTestScript(ts, fmt.Sprintf("%s is notified of %s", args[0], args[1]), wasNotified)
	} else if wasNotified() {
		ts.Fatalf("%s was notified of %s", args[0], args[1])
	}
}

func (p *fakePager) findMessageTexts(audience actions.Audience, pattern *regexp.Regexp) (texts []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.receivedMessages {
		if text := m.PlainText(); m.Audience == audience && pattern.MatchString(text) {
			texts = append(texts, text)
		}
	}
	return texts
}
