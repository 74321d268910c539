//go:build long

package e2e

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

// realResult is what must become of a version.
type realResult struct {
	outcome watcher.WatchOutcome // empty: the watch stays open, and people are asked
	reason  string               // a pattern for the message that tells it
}

// wantedRealResults is by program and behavior.
func wantedRealResults() map[string]map[string]realResult {
	library := map[string]realResult{
		"good":     {watcher.OutcomePassed, `passed`},
		"errors":   {watcher.OutcomeRolledBack, `of requests fail`},
		"slow":     {watcher.OutcomeRolledBack, `of requests take longer than`},
		"hung":     {"", `Requests have (stopped|collapsed)`},
		"dead":     {watcher.OutcomeRolledBack, `1 of 1 instance (not started|down)`},
		"crashing": {watcher.OutcomeRolledBack, `crash loop`},
	}
	caddy := maps.Clone(library)
	caddy["dead"] = realResult{watcher.OutcomeRolledBack, `of requests fail|reaches no backend`}
	caddy["crashing"] = caddy["dead"]
	haproxy := maps.Clone(caddy)
	haproxy["hung"] = library["errors"] // it answers 504 after its timeout
	delete(haproxy, "slow")             // it has no histogram
	otel := maps.Clone(library)
	otel["route"] = realResult{watcher.OutcomeRolledBack, `/pay fails 100% .*All other routes are fine.*status 500 \(new\)`}
	golang := maps.Clone(otel)
	golang["median"] = realResult{watcher.OutcomeRolledBack, `Most requests take over 500ms`}
	golang["leak"] = realResult{watcher.OutcomeBreachedButLeftLive, `(?i)memory`}
	grpc := map[string]realResult{"good": library["good"], "errors": {watcher.OutcomeRolledBack, `INTERNAL \(new\)`}}
	return map[string]map[string]realResult{"golang": golang, "otel": otel, "grpc": grpc, "express": library, "caddy": caddy, "haproxy": haproxy}
}

// It runs alone, because it needs most of a core and its services are timed.
func TestRealProgramsPassOnlyIfTheyAreGood(t *testing.T) {
	f := newRealFleet(t)
	for program, results := range wantedRealResults() {
		for behavior, want := range results {
			f.addService(program, behavior, want)
		}
	}
	f.startProxies()
	f.startUsersAndPrometheus()
	f.configureDaemon()
	f.writePlansWithInit()
	f.startDaemon("")
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the daemon's log:\n%s", f.daemonOutput.LastLinesOrRaceReport(20))
		}
	})
	f.waitUntilActive()
	// No version has passed yet. Without a version label, only the executor can name the target.
	f.waitForAll("is asked what is live", func(s *realService) bool {
		return s.wasAsked.Load() || slices.Contains([]string{"golang", "otel", "grpc"}, s.Program)
	})

	byName := map[string]*realService{}
	for _, s := range f.Services {
		byName[s.Name] = s
	}
	runOverlappingSubtests(t, byName, func(t *testing.T, s *realService) {
		defer func() {
			t.Logf("chat:\n%spager:\n%s", joinMessages(f.messagesTo("chat", s.Name)), joinMessages(f.messagesTo("pager", s.Name)))
		}()
		f.release(t, s)
		f.expectMessages(t, s)
	})
	f.expectOutcomes()
	f.expectValidJournal()
	f.expectTryToFindReleases()
}

// expectTryToFindReleases starts from the address alone. The Express service has no version label.
func (f *realFleet) expectTryToFindReleases() {
	out, code := f.runCommand("try", f.PrometheusURL, "golang-good", "express-good", "--since", "20m", "--config", "tried/bakewatch.toml", "--cache", "answers")
	if f.Log(out); code != 0 {
		f.Fatalf("try: exit %d", code)
	}
	page := strings.Join(readTestFileLines(f.T, f.Dir, "tried/bakewatch-report.html"), "\n")
	for _, want := range []string{"golang-good 1.1.0", "express-good restart-", "would have flagged none"} {
		if !strings.Contains(page, want) {
			f.Errorf("the report of try lacks %q", want)
		}
	}
}

// writePlansWithInit gives each service its own environment. In a common one, they would be a shared outage.
func (f *realFleet) writePlansWithInit() {
	// On a busy machine a scrape times out now and then. Init then skips that service, and says to run it again.
	testkit.Poll(f.T, time.Second, time.Minute, "init finds every service up", func() bool {
		out, code := f.runCommand("init")
		f.Log(out)
		return code == 0 && !strings.Contains(out, "all its targets are down")
	})
	for _, s := range f.Services {
		file := "plans/" + s.Name + ".toml"
		plan := strings.Join(readTestFileLines(f.T, f.Dir, file), "\n")
		f.createOrReplaceDaemonFile(file, "extends = 'quick'\n"+strings.Replace(plan, `["production"]`, fmt.Sprintf("[%q]", s.Name), 1)+"\n")
	}
	if out, code := f.runCommand("check"); code != 0 {
		f.Fatalf("check: exit %d\n%s", code, out)
	}
}

func (f *realFleet) release(t *testing.T, s *realService) {
	t.Helper()
	s.draining.Lock()
	defer s.draining.Unlock()
	s.deploy(f.Context(), "1.1.0", s.behavior)
	var out testkit.Output
	args := []string{"announce", "--store", f.storeDir(), "--service", s.Name, "--environment", s.Name, "--version", "1.1.0", "--by", "ana"}
	if code := cli.Run(t.Context(), args, strings.NewReader(""), &out, &out); code != 0 {
		t.Fatalf("announce: exit %d\n%s", code, &out)
	}
}

func (f *realFleet) expectMessages(t *testing.T, s *realService) {
	t.Helper()
	deadline := time.Now().Add(3 * time.Minute)
	waitFor := func(channel string, kind watcher.EntryKind) (m actions.Message) {
		testkit.Poll(t, time.Second, time.Until(deadline), fmt.Sprintf("%s hears %q", channel, kind), func() bool {
			return slices.ContainsFunc(f.messagesTo(channel, s.Name), func(got actions.Message) bool { m = got; return m.Topic == string(kind) })
		})
		return m
	}
	var told actions.Message
	switch s.want.outcome {
	case watcher.OutcomePassed:
		if told = waitFor("chat", watcher.EntryWatchClosed); len(f.messagesTo("pager", s.Name)) > 0 {
			t.Error("a good version paged")
		}
	case watcher.OutcomeRolledBack:
		told = waitFor("chat", watcher.EntryRollbackDecided) // it doesn't page if an approval request just has
		waitFor("chat", watcher.EntryRollbackVerification)
		waitFor("chat", watcher.EntryWatchClosed)
		if len(f.messagesTo("pager", s.Name)) == 0 {
			t.Error("a rollback paged no one")
		}
	case watcher.OutcomeBreachedButLeftLive:
		told = waitFor("chat", watcher.EntryRulingChanged)
		if waitFor("chat", watcher.EntryWatchClosed); len(f.messagesTo("pager", s.Name)) > 0 {
			t.Error("a rule that only notifies paged")
		}
	default:
		if told = waitFor("pager", watcher.EntryRulingChanged); told.Question == nil || told.Question.Silence != "keep" {
			t.Errorf("the question is %+v, want one where silence keeps the version", told.Question)
		}
	}
	if text := joinMessages([]actions.Message{told}); !regexp.MustCompile(s.want.reason).MatchString(text) {
		t.Errorf("%q is missing in %s", s.want.reason, text)
	}
}

func (f *realFleet) expectOutcomes() {
	outcomes := map[string]watcher.WatchOutcome{}
	for _, e := range f.awaitJournal() {
		if e.Kind == watcher.EntryWatchClosed {
			outcomes[e.Lane.Service] = e.Outcome
		}
	}
	for _, s := range f.Services {
		if got, live := outcomes[s.Name], s.liveVersion(); got != s.want.outcome || (live == "1.0.0") != (got == watcher.OutcomeRolledBack) {
			f.Errorf("%s: the outcome is %q and %s is live, want %q", s.Name, got, live, s.want.outcome)
		}
	}
}

func joinMessages(messages []actions.Message) string {
	var text strings.Builder
	for _, m := range messages {
		fmt.Fprintln(&text, m.At.Format(time.TimeOnly), m.Topic, m.Title, m.Lines)
	}
	return text.String()
}
