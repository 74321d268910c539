package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
)

func TestCommandsTellAClearedVersionFromABadOneAndFromOneThatPassed(t *testing.T) {
	t.Parallel()
	script, err := plantest.ReadScript("testdata/commands/day.plantest")
	if err != nil {
		t.Fatal(err)
	}
	script.Tests = slices.DeleteFunc(script.Tests, func(test *plantest.Test) bool { return test.Name != "the rollback doesn't help against errors" })
	journal, _ := recordMessages(t, script)
	for command, want := range map[string]struct {
		text string
		code int
	}{
		"wait 1": {"and is cleared", 1},
		"show 1": {"may not be the cause, and is cleared", 0},
		"list":   {"Rolled back, and cleared: 2.0", 0},
	} {
		output, code := journal.runAsWritten(t, strings.Fields(command)...)
		if !strings.Contains(output, want.text) || strings.Contains(output, "Quarantined") || strings.Contains(output, "To try again") || code != want.code {
			t.Errorf("%s exits with %d: %s", command, code, output)
		}
	}
}
