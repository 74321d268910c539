package cli

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

func TestLiveCheckPrintsOneLineForAServiceAndItsNotesOnRequest(t *testing.T) {
	c, server, file := newCLITest(t), startPrometheusWithPassword(t), filepath.Join(t.TempDir(), "bakewatch.toml")
	t.Setenv("PROMETHEUS_PASSWORD", "hunter22")
	c.runAndGetExitCode("init", "--prometheus", strings.Replace(server.URL, "//", "//ana:hunter22@", 1), "--config", file)
	check := func(flags ...string) (code int, stdout, stderr string) {
		code = c.runAndGetExitCode(append([]string{"check", "--live", "--config", file}, flags...)...)
		return code, c.stdout.String(), c.stderr.String()
	}
	code, short, summary := check()
	fullCode, full, fullSummary := check("--notes")
	if !strings.HasPrefix(short, "shop: no problems. Latency isn't judged. Live now: 1.\n") || strings.Contains(short, "note:") || !strings.Contains(summary, "add --notes") {
		t.Errorf("without --notes:\n%s%s", short, summary)
	}
	if !strings.Contains(full, "note: version tells versions apart") || strings.Contains(full, "no problems") || strings.Contains(fullSummary, "--notes") {
		t.Errorf("with --notes:\n%s%s", full, fullSummary)
	}
	if code != fullCode || !strings.HasSuffix(summary, fullSummary) {
		t.Errorf("exit %d and %q, but with --notes %d and %q", code, summary, fullCode, fullSummary)
	}
	for _, format := range []string{"json", "github"} {
		if _, output, _ := check("--format", format); !strings.Contains(output, "version tells versions apart") {
			t.Errorf("%s lacks the notes:\n%s", format, output)
		}
	}

	server.Close()
	code, short, _ = check()
	if code != exitCodeCannotTell || !strings.HasPrefix(short, "shop: an answer is missing.\n") || !strings.Contains(short, "were not checked") {
		t.Errorf("without Prometheus: exit %d:\n%s", code, short)
	}
}

func TestServiceHasNoProblemsOnlyIfNoneCouldBeItsOwn(t *testing.T) {
	problem := func(level livecheck.Level, file, service, checkName string) livecheck.LocatedFinding {
		return livecheck.LocatedFinding{Problem: configs.Problem{File: file}, Level: level, Service: service, CheckName: checkName}
	}
	found := configCheckResult{validPlans: []rules.Plan{
		{Service: "shop", File: "shop.toml"}, {Service: "cart", File: "cart.toml"}, {Service: "shop", File: "shop-staging.toml"},
	}}
	for name, test := range map[string]struct {
		problem    livecheck.LocatedFinding
		cart, shop string
	}{
		"an error in a template":     {problem(livecheck.LevelError, "bakewatch.toml", "shop", "query"), "no problems", "has errors"},
		"a warning about a file":     {problem(livecheck.LevelWarning, "shop-staging.toml", "", "file"), "no problems", "has warnings"},
		"a rule that wasn't checked": {problem(livecheck.LevelUnknown, "cart.toml", "cart", "prometheus"), "an answer is missing", "no problems"},
		"a Prometheus that is away":  {problem(livecheck.LevelUnknown, "bakewatch.toml", "", "prometheus"), "an answer is missing", "an answer is missing"},
		"a log store that is away":   {problem(livecheck.LevelUnknown, "bakewatch.toml", "cart", logsCheckName), "an answer is missing", "an answer is missing"},
		"a warning about the daemon": {problem(livecheck.LevelWarning, "bakewatch.toml", "", "file"), "no problems", "no problems"},
	} {
		got := found.foldNotesByService(nil, []livecheck.LocatedFinding{test.problem}).serviceLines
		if want := []string{"cart: " + test.cart + ".", "shop: " + test.shop + "."}; !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

func TestLiveCheckKeepsTheNotesOfThePlainCheckAndSaysEachGistOnce(t *testing.T) {
	note := func(message, service, gist string) livecheck.LocatedFinding {
		return livecheck.LocatedFinding{Problem: configs.Problem{Message: message}, Level: livecheck.LevelNote, Service: service, Gist: gist}
	}
	unusedChannel, surprise := note("unused", "", ""), note("no pager", "shop", "")
	found := configCheckResult{validPlans: []rules.Plan{{Service: "shop"}}, liveFindings: []livecheck.LocatedFinding{
		unusedChannel, note("cost", "shop", ""), note("first", "shop", "Executor tool was not tried"), note("second", "shop", "Executor tool was not tried"),
	}}
	got := found.foldNotesByService(append(slices.Clone(found.liveFindings), surprise), nil)
	if !slices.Equal(got.serviceLines, []string{"shop: no problems. Executor tool was not tried."}) {
		t.Errorf("%q", got.serviceLines)
	}
	if !slices.Equal(got.unfolded, []livecheck.LocatedFinding{unusedChannel, surprise}) {
		t.Errorf("%v", got.unfolded)
	}
}
