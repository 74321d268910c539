package cli

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/report"
)

func TestReportSaysTheSameInEveryFormat(t *testing.T) {
	b := newCLITest(t)
	b.fakeJournalEntries = newTestEntriesOfDailyDeployments(rules.ModeEnforce, 25, 5)
	for _, format := range []string{"md", "html", "json"} {
		b.runAndExpectExitCode(0, "report", "--format", format)
		b.expectStdoutContains("25 deployments, 5 failed", "20%", "1 a day")
		b.runAndExpectExitCode(0, "report", "1", "--format", format)
		b.expectStdoutContains("The votes were enough to roll back to 1.", "Time to detect", "3 min")
	}
	for format, start := range map[string]string{"csv": "watch,", "excel": "\uFEFFwatch,"} {
		b.runAndExpectExitCode(0, "report", "--format", format)
		if !strings.HasPrefix(b.stdout.String(), start) {
			t.Errorf("%s: got %q", format, b.stdout.String())
		}
	}
	b.runAndExpectExitCode(0, "report", "--since", "7d", "--service", "checkout", "--output", "json")
	if got := decodeStdoutJSON[report.Report](b); len(got.Releases) != 7 {
		t.Errorf("%d releases in 7 days", len(got.Releases))
	}
}

func TestReportRefusesTyposInsteadOfReportingNothing(t *testing.T) {
	b := newCLITest(t)
	b.fakeJournalEntries = newTestEntriesOfDailyDeployments(rules.ModeEnforce, 1, 0)
	b.runAndExpectExitCode(exitCodeUsage, "report", "--format", "pdf")
	b.runAndExpectExitCode(exitCodeUsage, "report", "--since", "0")
	b.runAndExpectExitCode(1, "report", "--service", "chekout")
	b.runAndExpectExitCode(1, "report", "--environment", "prod")
	b.runAndExpectExitCode(1, "report", "99")
}
