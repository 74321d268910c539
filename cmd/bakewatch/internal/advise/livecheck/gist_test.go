package livecheck

import (
	"testing"

	"github.com/bakewatch/bakewatch/actions"
)

func TestExecutorHasAGistUnlessItsDryRunSimplyPassed(t *testing.T) {
	for name, test := range map[string]struct {
		confirmed string
		err       error
		want      string
	}{
		"it passed":         {dryRunPassedText, nil, ""},
		"it has no dry run": {"", actions.ErrNoDryRun, "Executor tool was not tried"},
		"it goes by Git":    {"A rollback opens a pull request", nil, "Executor tool: A rollback opens a pull request"},
	} {
		if got := describeExecutorDryRun("rollback.0.use", "tool", test.confirmed, test.err).Gist; got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}
