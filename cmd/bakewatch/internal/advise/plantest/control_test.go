package plantest_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
)

const controlConfig = "testdata/control/bakewatch.toml"

func TestControlsAndTheQuickPace(t *testing.T) {
	for _, name := range []string{"stories", "changes", "more-rules", "no-voters", "threshold", "quick", "unasked", "refusals"} {
		t.Run(name, func(t *testing.T) {
			runInParallel(t, false)
			requireScriptPasses(t, controlConfig, "testdata/control/"+name+".plantest")
		})
	}
}

func TestWhatAControlHasShownOutlastsARestart(t *testing.T) {
	runInParallel(t, false)
	script, err := plantest.ReadScript("testdata/control/stories.plantest")
	if err != nil {
		t.Fatal(err)
	}
	script.Tests = slices.DeleteFunc(script.Tests, func(test *plantest.Test) bool { return test.Name != "an outage stays" })
	script.Tests[0].RestartAfter("expect pages")
	if r := newRunner(controlConfig).RunScript(t.Context(), script)[0]; r.Status != plantest.StatusPassed {
		t.Error(strings.Join(r.Details, "\n"))
	}
}

func TestWrongExpectationsAboutAControlFail(t *testing.T) {
	runInParallel(t, false)
	const path = "testdata/control/stories.plantest"
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	first, _, _ := strings.Cut(string(text), "test an outage stays")
	for _, c := range []struct{ right, wrong, want string }{
		{"expect no control", "expect control running", "no control was started"},
		{"expect control running", "expect no control", "state is running"},
		{"expect control fine", "expect control as-bad", "state is fine"},
	} {
		script, err := plantest.ParseScript(path, strings.Replace(first, c.right, c.wrong, 1))
		if err != nil {
			t.Fatal(err)
		}
		if r := newRunner(controlConfig).RunScript(t.Context(), script)[0]; r.Status != plantest.StatusFailed || !strings.Contains(r.Details[0], c.want) {
			t.Errorf("%s: got %s %q", c.wrong, r.Status, r.Details)
		}
	}
}
