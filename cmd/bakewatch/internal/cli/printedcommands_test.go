package cli

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

func TestEachCommandThatAMessagePrintsWorks(t *testing.T) {
	t.Parallel()
	ran := runPrintedCommands(t, "testdata/commands/day.plantest")
	for _, command := range []string{
		"answer N roll-back --question N", "answer N keep --question N", "answer N looking --question N", "answer N accept --question N", "answer N accept --reason …",
		"rollback N --reason …", "rollback N --from N --to N --reason …", "rollback N --release --reason …", "false-alarm N --reason …", "cancel N", "show N", "explain N",
	} {
		if !ran["bakewatch "+command] {
			t.Errorf("no message prints %q, only %q", command, slices.Sorted(maps.Keys(ran)))
		}
	}
}

var (
	printedCommand = regexp.MustCompile(`(?m)(after the rollback)?: +(bakewatch [a-z].*)$`)
	numbers        = regexp.MustCompile(`\d[\d.]*`)
)

// moment is the journal when a message was sent.
type moment []watcher.Entry

// runPrintedCommands pastes each command of a script's messages into a daemon of its own, which starts from the message's moment.
// So it does with the commands that show prints then. It returns their shapes.
func runPrintedCommands(t *testing.T, file string) map[string]bool {
	script, err := plantest.ReadScript(file)
	if err != nil {
		t.Fatal(err)
	}
	ran := map[string]bool{}
	for _, test := range slices.Clone(script.Tests) {
		script.Tests = []*plantest.Test{test}
		journal, texts := recordMessages(t, script)
		for length, text := range texts {
			pasteCommands(t, journal, length, test.Name+":\n"+text, ran)
		}
	}
	return ran
}

// recordMessages returns the texts of the messages by the length that the journal had.
func recordMessages(t *testing.T, script *plantest.Script) (journal moment, texts map[int]string) {
	texts = map[int]string{}
	runner := plantest.Runner{
		Catalog:              NewComponentCatalog(),
		FindDaemonConfigFile: func(string) string { return filepath.Join(filepath.Dir(script.Path), "bakewatch.toml") },
		OnEntry:              func(e watcher.Entry) { journal = append(journal, e) },
		OnMessage:            func(_ *plantest.Test, m actions.Message) { texts[len(journal)] += m.PlainText() + "\n" },
	}
	runner.Catalog.DryRunRollback = nil
	for _, r := range runner.RunScript(t.Context(), script) {
		if r.Status != plantest.StatusPassed {
			t.Fatalf("%s: %s", r.Name, strings.Join(r.Details, "\n"))
		}
	}
	return journal, texts
}

func pasteCommands(t *testing.T, journal moment, length int, text string, ran map[string]bool) {
	about := journal[length-1]
	if watch := cmp.Or(about.WatchSeq, about.NotedEndedWatchSeq); watch != 0 {
		shown, _ := journal[:length].run(t, fmt.Sprint("bakewatch show ", watch))
		text += shown
	}
	tried := map[string]bool{}
	for _, match := range printedCommand.FindAllStringSubmatch(text, -1) {
		isForLater, command, until := match[1] != "", match[2], length
		if isForLater {
			until += 1 + slices.IndexFunc(journal[length:], func(e watcher.Entry) bool { return e.Kind == watcher.EntryWatchClosed && e.Lane == about.Lane })
		}
		if tried[command] || isForLater && until == length {
			continue
		}
		tried[command] = true
		ran[numbers.ReplaceAllString(command, "N")] = true
		if output, code := journal[:until].run(t, command); code != 0 {
			t.Errorf("%s exits with %d: %sIt is from %s", command, code, output, text)
		}
	}
}

// run gives the command as someone on call. Those that wait or need Prometheus are only parsed.
func (m moment) run(t *testing.T, command string) (output string, code int) {
	args := strings.Fields(command)[1:]
	switch args[0] {
	case "answer", "rollback", "cancel", "wrong":
		args = append(args, "--as", m.findVoter())
	case "wait", "check":
		args = append(args, "--help")
	}
	return m.runAsWritten(t, args...)
}

func (m moment) runAsWritten(t *testing.T, args ...string) (output string, code int) {
	synctest.Test(t, func(t *testing.T) {
		var printed bytes.Buffer
		p := NewProgram(strings.NewReader(""), &printed, &printed)
		p.now, p.Getenv = m.now, func(string) string { return "" }
		desk := m.startDaemon(t)
		p.connectToDaemon = func(ctx context.Context, to connectionOptions) (*daemonClient, error) {
			client, err := newCLITest(t).newFakeDaemonClient(ctx, to)
			client.desk = desk
			return client, err
		}
		code = p.Run(t.Context(), args)
		output = printed.String()
	})
	return output, code
}

func (m moment) now() time.Time { return m[len(m)-1].At }

func (m moment) findOpening(lane rules.LaneID) watcher.Entry {
	for _, e := range slices.Backward(m) {
		if e.Kind == watcher.EntryWatchOpened && e.Lane == lane {
			return e
		}
	}
	return watcher.Entry{}
}

// findVoter returns someone on call who has neither deployed nor voted.
func (m moment) findVoter() string {
	opened := m.findOpening(m[len(m)-1].Lane)
	for _, person := range opened.Plan.PeopleByGroup["oncall"] {
		hasVoted := slices.ContainsFunc(m, func(e watcher.Entry) bool { return e.Vote != nil && e.Vote.Person == person })
		if person != opened.Deployment.DeployedBy && !hasVoted {
			return person
		}
	}
	return "ben"
}

func (m moment) startDaemon(t *testing.T) watcher.Desk {
	owner, err := loop.NewOwner(loop.Config{
		Journal: &listJournal{entries: slices.Clone(m)}, Sampler: emptySampler{}, RollbackRunner: simulation.PretendRollbackRunner{}, Now: m.now,
		BuildRules:        NewComponentCatalog().BuildRules,
		PlanForDeployment: func(d rules.Deployment) *rules.Plan { return m.findOpening(d.LaneID()).Plan },
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := owner.LoadJournal(t.Context()); err != nil {
		t.Fatal(err)
	}
	stopped := make(chan error)
	go func() { stopped <- owner.Run(t.Context(), 0) }()
	t.Cleanup(func() { <-stopped })
	return owner
}
