package plantest_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	logchannel "github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/webhook"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

const shippedConfigFolder = "../../../../../configs"

func newRunner(daemonFile string) plantest.Runner {
	return plantest.Runner{
		Catalog: configs.ComponentCatalog{
			RuleKinds: kinds.AllRuleKinds(), BuildRules: kinds.BuildRules,
			ExecutorKinds: []rules.ComponentKind{exec.NewExecutorKind()}, ChannelKinds: []rules.ComponentKind{logchannel.NewChannelKind(), webhook.NewChannelKind()},
		},
		FindDaemonConfigFile: func(string) string { return daemonFile },
	}
}

func runScriptFileAndRequirePass(tb testing.TB, path string) {
	tb.Helper()
	requireScriptPasses(tb, shippedConfigFolder+"/bakewatch.toml", path)
}

func requireScriptPasses(tb testing.TB, daemonFile, path string) {
	tb.Helper()
	script, err := plantest.ReadScript(path)
	if err != nil {
		tb.Fatal(err)
	}
	script.Tests = testsize.List(script.Tests)
	runAndCheckPages(tb, daemonFile, script)
}

// runInParallel leaves only some tests to the race detector. The others give the same goroutines other data.
func runInParallel(t *testing.T, evenIfShort bool) {
	t.Helper()
	if testing.Short() && !evenIfShort {
		t.Skip("PromQL is slow under the race detector")
	}
	t.Parallel()
}

// BenchmarkShippedScript runs two tests, each with a day of baseline and two rules.
func BenchmarkShippedScript(b *testing.B) {
	for b.Loop() {
		runScriptFileAndRequirePass(b, shippedConfigFolder+"/plans/shortest.plantest")
	}
}

const (
	queuePlanTOML = `service = "shop"
owner = "team"
mode = "enforce"
bake = "2m"
select.version = "version"
rule = [{ name = "long queue", kind = "query", expr = 'max(queue{version="$version"})', max = 10 }]
rollback = [{ use = "deployer", reversible = true }]
`
	askingPlanTOML   = queuePlanTOML + `authority = [{ decide = "ask" }]`
	badVersionScript = "passed 1\nload 15s\n  queue{version=\"2\"} 50x40\ntest t\nannounce 2 by=ana\nadvance 1m\n"
)

// runOneTest returns the status and the details.
func runOneTest(t *testing.T, plan, text string) string {
	t.Helper()
	folder := t.TempDir()
	if err := os.WriteFile(filepath.Join(folder, "a.toml"), []byte(plan), 0o600); err != nil {
		t.Fatal(err)
	}
	script, err := plantest.ParseScript(filepath.Join(folder, "a.plantest"), text)
	if err != nil {
		t.Fatal(err)
	}
	r := newRunner(shippedConfigFolder+"/bakewatch.toml").RunScript(t.Context(), script)[0]
	return strings.ReplaceAll(fmt.Sprintf("%s: %s", r.Status, strings.Join(r.Details, "\n")), folder+"/", "")
}

func TestEveryExpectationCanPassAndFail(t *testing.T) {
	const rollBack = "answer ben roll-back\nadvance 15s\n"
	for lines, want := range map[string]string{
		`expect verdict "long queue" breached`:             "passed",
		`expect verdict "long queue" healthy`:              "failed: a.plantest:7: expect verdict \"long queue\" healthy: the verdict is breached\nAfter 1m (2026-01-12T12:01:00Z)",
		`expect verdict queue healthy`:                     `error: a.plantest:7: expect verdict queue healthy: rule "queue" is unknown; use long queue`,
		"expect ruling ask\nexpect outcome open":           "passed",
		"expect ruling auto":                               "the ruling is ask",
		"expect outcome passed":                            `Rule "long queue" is breached: `,
		"expect rollback 1":                                "there was no rollback",
		rollBack + "expect no rollback":                    "there was a rollback to 1",
		rollBack + "expect rollback 0":                     "there was a rollback to 1",
		rollBack + `expect verdict "long queue" breached`:  "passed",
		rollBack + "answer ben keep refused":               "no question is open",
		`expect message "Roll back to 1?" to=team-chat`:    "passed",
		`expect message "being watched" to=team-chat`:      "there is no such message",
		`expect message topic=ruled to=team-chat`:          "passed",
		`expect message topic=decided`:                     "there is no such message",
		`expect pages 1`:                                   "passed",
		`expect pages 0`:                                   "the pages are 1, with the topics [ruled]",
		`expect no message "Roll back"`:                    "log got one",
		`expect no message to=slak`:                        `channel "slak" is unknown; use log or team-chat`,
		"answer ana keep refused":                          "passed",
		"answer ben keep refused":                          "the answer counts",
		"answer cleo keep\nexpect no rollback":             "the answer is refused: cleo is",
		"answer ben keep\nadvance 2m\nexpect outcome kept": "passed",
		"passed 3\nexpect no rollback":                     "has had a deployment already",
		"announce 3 service=other\nexpect no rollback":     "no plan of this file is for other",
		"announce 3\nexpect outcome open\nexpect ruling none\nexpect no message \"Roll back to\"": "passed",
		"announce 3\nexpect verdict \"long queue\" breached":                                      "hasn't been evaluated yet",
	} {
		if got := runOneTest(t, askingPlanTOML, badVersionScript+lines); !strings.Contains(got, want) || strings.HasPrefix(got, "passed") != (want == "passed") {
			t.Errorf("%s\n got %s\nwant %s", lines, got, want)
		}
	}
}

func TestExpectationWithoutWatchIsAnError(t *testing.T) {
	if got := runOneTest(t, askingPlanTOML, "test t\npassed 1\nannounce 1\nexpect no rollback"); !strings.HasPrefix(got, "error: a.plantest:4: expect no rollback: there is no watch") {
		t.Error(got)
	}
	if got := runOneTest(t, askingPlanTOML, "test t\npassed 1\nannounce 2\nannounce 3 step=cancelled\nexpect no rollback"); !strings.Contains(got, "there is no watch") {
		t.Error("about the watch of an earlier version:", got)
	}
}

func TestSeriesNotation(t *testing.T) {
	const series = "\n  queue{version=\"2\"} "
	for _, c := range []struct{ load, verdict string }{
		{"load 15s" + series + "0+1x4", "healthy"},
		{"load 15s" + series + "0+5x4", "breached"},
		{"load 15s from -1m" + series + "0+2x8", "breached"},
		{"load 15s" + series + "50 _x3 0", "breached"},
		{"load 15s" + series + "1 1 stale", "no-data"},
		{"load 15s" + series + "50x9\nload 15s" + series + "1", "healthy"},
		{"load 15s from -1m" + series + "50x9\nload 15s" + series + "_", "breached"},
		{"load 15s\n  queue{version=\"2\", note=\"# \\\" x9999999\"} 50x4 # comment\r", "breached"},
	} {
		if got := runOneTest(t, askingPlanTOML, "test t\n"+c.load+"\nannounce 2\nadvance 1m\nexpect verdict \"long queue\" "+c.verdict); got != "passed: " {
			t.Errorf("%s\n%s", c.load, got)
		}
	}
}

func TestNativeHistogramsAreJudged(t *testing.T) {
	const plan = "service = 's'\nowner = 'o'\nrule = [{ kind = 'latency', judge = 'threshold', histogram = 'h', max = '500ms' }]"
	const script = "test t\nload 15s\n  h {{count:0}}+{{count:100 buckets:[100] offset:2}}x9\nannounce 2\nadvance 2m\nexpect verdict latency breached"
	if got := runOneTest(t, plan, script); got != "passed: " {
		t.Error(got)
	}
}

func TestCountdownNeedsChannelThatConfirms(t *testing.T) {
	for group, want := range map[string]string{"oncall": "rollback 1", "managers": "no rollback"} { // only oncall is paged
		plan := queuePlanTOML + "notify.chat = ['log']\nauthority = [{ decide = 'veto', within = '1m', needs." + group + " = 1 }]"
		if got := runOneTest(t, plan, badVersionScript+"advance 2m\nexpect "+want); got != "passed: " {
			t.Errorf("%s: %s", group, got)
		}
	}
}

func TestSameScriptGivesSameOutput(t *testing.T) {
	var outputs []string
	for range 5 {
		outputs = append(outputs, runOneTest(t, askingPlanTOML, badVersionScript+"answer ben roll-back\nadvance 15m\nexpect message \"xyzzy\""))
	}
	if len(slices.Compact(outputs)) != 1 || !strings.Contains(outputs[0], "the outcome is rolled-back") {
		t.Error(strings.Join(outputs, "\n\n"))
	}
}
