package e2e

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/version"
	"github.com/bakewatch/bakewatch/watcher"
)

// momentPattern matches what differs between two daemons: times, durations and the numbers of entries. Versions stay.
var momentPattern = regexp.MustCompile(`\b\d\.\d\.\d\b|\d{4}-\d\d-\d\d[ T][\d:.]+|\d[\d:hms]*( ago)?|just now|\bnow\b`)

// probePattern matches the conditions of ready that are "can't tell" if another server answers late.
var probePattern = regexp.MustCompile(`(?m)^.*  (artifact|executor|data|health|channels)  .*$`)

func maskMoments(r commandResult) string {
	text := momentPattern.ReplaceAllStringFunc(probePattern.ReplaceAllString(r.stdout, "$1")+"-- stderr --\n"+r.stderr, func(found string) string {
		if strings.Count(found, ".") == 2 {
			return found
		}
		return "N"
	})
	return regexp.MustCompile(` +`).ReplaceAllString(text, " ") // columns follow the width of times
}

func TestCommandsDoTheSameOverHTTPAndNATS(t *testing.T) {
	t.Parallel()
	prometheus := startTestPrometheusWithTarget(t)
	byNATS, byHTTP := startRemoteFixture(t, prometheus), startRemoteFixture(t, prometheus)
	for _, step := range []struct {
		who, line string
		exitCode  int
		text      string
	}{
		{"ci", "wait team/shop", 0, "passed"},
		{"ci", "version --daemon", 0, "daemon " + version.Current().Describe()},
		{"ci", "ready -s team/shop -v 1.2.0 --timeout 1m", 1, "No: team/shop 1.2.0"},
		{"ci", "evidence -s team/shop -v 1.2.0 --kind functional --passed", 0, "Evidence for"},
		{"ana", "answer team/shop approve --version 1.2.0", 0, "1.2.0"},
		{"ben", "answer team/shop approve", 0, "1.2.0"},
		{"ci", "ready -s team/shop -v 1.2.0 --timeout 1m", 0, "Yes: team/shop 1.2.0"},
		{"ci", "ready -s team/shop -v 1.3.0 --timeout 1m --fail-open", 1, "No: team/shop 1.3.0"},
		{"ben", "override team/shop --version 1.3.0 --reason hotfix", 0, "1.3.0"},
		{"ben", "pass team/shop --reason hotfix", 1, "has ended"},
		{"ci", "announce -s team/shop -v 1.1.0 --id again", 0, "is already live"},
		{"ci", "announce -s unplanned -v 1.0.0 --id other", 0, "No plan matches"},

		{"ana", "rollback team/shop --reason late --from 1.0.0 --to 0.9.0", 1, "1.1.0"},
		{"ana", "rollback team/shop --reason late --from 1.1.0 --to 0.1.0 --choose", 1, "can't be rolled back to 0.1.0"},
		{"ana", "rollback team/shop --reason late --with other", 1, "add --release"},
		{"ana", "rollback team/shop --reason late --from 1.1.0 --to 1.0.0", 0, "1.0.0"},
		{"ci", "wait team/shop --until-asked", 4, "Waiting for more people: it takes 2 votes"},
		{"ben", "answer team/shop looking", 0, "1.1.0"},
		{"ana", "answer team/shop withdraw", 0, "1.1.0"},
		{"ana", "answer team/shop keep --question 1", 1, "refused"},

		{"ci", "announce -s team/shop -v 1.2.0 --id second --by carl", 0, "second"},
		{"ana", "answer nothing keep", 1, "not found"},
		{"ana", "cancel second", 0, "cancelled"},
		{"ci", "wait second", 10, "cancelled"},
		{"ana", "cancel second", 1, "refused"},
		{"ana", "wrong second --reason noise", 0, "false alarm"},
		{"ci", "announce -s team/shop -v 1.4.0 --id third", 0, "third"},
		{"ana", "rollback third --reason broken", 0, "1.4.0"},

		{"ana", "disarm -s team/shop --for 30m --reason moving -o json", 0, `"by": "ana"`},
		{"ana", "disarm -s misspelled --reason moving", 1, "--force"},
		{"ben", "arm -s team/shop --after-damage", 0, "allowed again"},
		{"ben", "disarm --reason moving", 0, "all services"},
		{"ben", "arm", 0, "all services"},
	} {
		want := byNATS.expectResult(byNATS.overNATS(step.who), step.line, step.exitCode, step.text)
		got := byHTTP.expectResult(byHTTP.overHTTP(step.who), step.line, step.exitCode, step.text)
		if maskMoments(got) != maskMoments(want) {
			t.Errorf("%s\nover HTTP: %s\nover NATS: %s", step.line, got, want)
		}
		if id := strings.TrimSpace(want.stdout); id == "second" || id == "third" {
			byNATS.awaitWatch(id)
			byHTTP.awaitWatch(id)
		}
		byNATS.awaitQuestionsDelivered()
		byHTTP.awaitQuestionsDelivered()
	}
	for _, line := range []string{
		"list", "list -o json --query", "list --protection", "show third", "show second -o json", "show third -e staging", "explain third", "explain third -o json",
		"rules", "rules -o json", "report", "report second -o json", "report nothing",
	} {
		byHTTP.expectSameReading(line)
	}
	byHTTP.expectSameTail("tail --since 24h")
	byHTTP.expectSameTail("tail --since 24h -o json")
}

func (f *remoteFixture) awaitWatch(id string) {
	f.Helper()
	testkit.ExpectWithin(f.T, testkit.Patience, id+" is watched", func() bool { return f.run(f.overHTTP("ci"), "show "+id).exitCode == 0 })
}

// awaitQuestionsDelivered keeps two daemons in step: a question's time starts when its page is delivered.
func (f *remoteFixture) awaitQuestionsDelivered() {
	f.Helper()
	isUndelivered := func(l watcher.LaneView) bool {
		return l.OpenWatch != nil && l.OpenWatch.Question != nil && l.OpenWatch.Question.CurrentLevelDeliveredAt.IsZero()
	}
	testkit.ExpectWithin(f.T, testkit.Patience, "all questions are delivered", func() bool { return !slices.ContainsFunc(f.awaitLanes(), isUndelivered) })
}

// expectSameReading masks nothing. It reads over NATS before and after, to see that the state and the clock stood still.
func (f *remoteFixture) expectSameReading(line string) {
	f.Helper()
	var before, got commandResult
	testkit.ExpectWithin(f.T, testkit.Patience, line+" is stable", func() bool {
		before, got = f.run(f.overNATS("ana"), line), f.run(f.overHTTP("ana"), line)
		return before == f.run(f.overNATS("ana"), line)
	})
	if got != before {
		f.Errorf("%s\nover HTTP: %s\nover NATS: %s", line, got, before)
	}
}

func (f *remoteFixture) expectSameTail(line string) {
	f.Helper()
	count := len(f.awaitJournal())
	tail := func(shell testShell) string {
		ctx, interrupt := context.WithCancel(f.Context())
		var stdout testkit.Output
		ended := make(chan commandResult, 1)
		go func() { ended <- shell.run(ctx, line, &stdout) }()
		testkit.ExpectWithin(f.T, testkit.Patience, "tail prints all entries", func() bool { return len(ended) > 0 || strings.Count(stdout.String(), "\n") >= count })
		interrupt()
		result := <-ended
		if lines := strings.SplitAfter(result.stdout, "\n"); len(lines) > count {
			result.stdout = strings.Join(lines[:count], "")
		}
		return result.String()
	}
	if got, want := tail(f.overHTTP("ana")), tail(f.overNATS("ana")); got != want || count == 0 {
		f.Errorf("%s\nover HTTP: %s\nover NATS: %s", line, got, want)
	}
}

func TestCommandsOverHTTPInTrouble(t *testing.T) {
	t.Parallel()
	f := startRemoteFixture(t, startTestPrometheusWithTarget(t))
	ci, ana := f.overHTTP("ci"), f.overHTTP("ana")
	f.proxy.losesAnswerToPOST.Store(true)
	f.expectResult(ci, "announce -s team/shop -v 1.2.0 --id new --retry", 0, "new")
	f.awaitWatch("new")

	t.Log("a token is no person, and sees only its services")
	for _, line := range []string{"answer new roll-back --question 1 --as ana", "rollback new --reason x", "cancel new", "disarm --reason x", "arm", "tail", "report", "rules", "list --protection"} {
		f.expectResult(ci, line, 1, "needs a person's login")
	}
	f.expectResult(ana, "cancel new --as ben", 2, "you are logged in as ana")
	f.expectResult(f.overHTTP("billing"), "wait new --grace 0s", 2, "not found among")
	f.expectResult(f.overHTTP("billing"), "announce -s team/shop -v 1.3.0", 1, "the event was refused")
	f.expectResult(f.overHTTP("blind"), "wait new --grace 1h", 2, "[events.blind] may not read")

	t.Log("a wrong setting never fails open, and isn't waited for")
	for text, env := range map[string]map[string]string{
		"doesn't accept the token":    {"BAKEWATCH_TOKEN": "wrong"},
		"doesn't accept the password": {"BAKEWATCH_USER": "ben-login", "BAKEWATCH_PASSWORD": "wrong"},
		"needs a token or a login":    {},
		"status 404":                  {"BAKEWATCH_URL": strings.TrimSuffix(f.proxy.url, "/bakewatch")},
		"for a private CA":            {"BAKEWATCH_TLS_CA": ""},
	} {
		f.expectResult(f.proxy.shellWith(env), "ready -s team/shop -v 1.3.0 --fail-open --timeout 1m", 1, text)
		f.expectResult(f.proxy.shellWith(env), "wait new --grace 1h", 2, text)
	}
	f.expectResult(f.overHTTP("billing"), "ready -s team/shop -v 1.3.0 --fail-open --timeout 1m", 1, "may not announce")

	t.Log("wait survives a restart, during which ready fails open")
	requests := f.proxy.requests.Load()
	waited := make(chan commandResult, 1)
	go func() { waited <- f.run(ci, "wait new --every 100ms --grace 3m") }()
	testkit.ExpectWithin(t, testkit.Patience, "wait polls", func() bool { return f.proxy.requests.Load() > requests+3 })
	f.process.kill()
	f.expectResult(ci, "ready -s team/shop -v 1.3.0 --fail-open --timeout 1s", 0, "goes ahead unchecked")
	f.start()

	t.Log("an order whose answer is lost happens once")
	f.proxy.losesAnswerToPOST.Store(true)
	f.expectResult(ana, "cancel new", 1, "the order may have been taken")
	if result := <-waited; result.exitCode != 10 {
		t.Errorf("wait: %s", result)
	}
	opened := 0
	for _, e := range f.awaitJournal() {
		if e.Kind == watcher.EntryWatchOpened && e.Deployment.EventID == "new" {
			opened++
		}
	}
	if opened != 1 {
		t.Errorf("the event that was sent twice opened %d watches", opened)
	}
}

func TestDisarmingOverHTTPNamesItsOnlyPartition(t *testing.T) {
	daemon := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"api":"bakewatch","partition":"eu"}`)
	}))
	defer daemon.Close()
	result := testShell{}.run(t.Context(), "disarm --reason moving --url "+daemon.URL, &testkit.Output{})
	if result.exitCode != 0 || !strings.Contains(result.stderr, "only the partition eu") {
		t.Error(result)
	}
}
