package cli

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/scaffold"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/watcher/backtest"
)

func (t *trial) listNextSteps(lane replayedLane, address scaffold.PrometheusAddress) []string {
	start, config := "Start watching", ""
	if address.Password != "" {
		start = "Set " + scaffold.PasswordVariable + ", and start watching"
	}
	if t.daemonConfigFile != DefaultDaemonConfigFile {
		config = fmt.Sprintf(" --config %q", t.daemonConfigFile)
	}
	flags := "--service " + lane.Service + " --version VERSION"
	if lane.Environment != "production" {
		flags += " --environment " + lane.Environment
	}
	if s := lane.plan.SeriesSelection; s.VersionLabel == "" && s.VersionJoin == nil {
		flags += " --previous OLD_VERSION"
	}
	return []string{
		"This replay enforced every rule, but a new plan only notifies. To let it roll back, see its comments or: bakewatch check" + config,
		start + ": bakewatch run" + config,
		"After each deployment: bakewatch announce " + flags + config,
	}
}

// showReport writes the file, and ends the output with the headline and the next steps.
func (t *trial) showReport(ctx context.Context, report backtest.Report) error {
	file, err := createReportFile(filepath.Dir(t.daemonConfigFile), report)
	if err != nil {
		return withErrorHint(fmt.Errorf("writing the report: %w", err), "write it elsewhere with: bakewatch replay --enforce --format html > FILE")
	}
	if t.outputFormat == outputFormatJSON {
		fmt.Fprintf(t.stderr, "Created %s.\n", file)
		return t.printJSON(report)
	}
	const maxLines = 10
	out := t.newTerminalPrinter()
	for i, s := range report.Overview {
		if i == len(report.Overview)-1 {
			out.printSection(report.Headline, []string{strings.TrimSpace(backtest.DescribeSpared(report.Deployments) + " The whole report: " + file)})
		}
		if more := len(s.Lines) - maxLines; more > 1 {
			s.Lines = append(s.Lines[:maxLines:maxLines], fmt.Sprintf("%d more are in the report.", more))
		}
		out.printSection(s.Title, s.Lines)
	}
	if t.opensReport && isTerminal(t.stdout) {
		t.openOnDesktop(ctx, file)
	}
	return nil
}

// createReportFile takes the first free name.
func createReportFile(folder string, report backtest.Report) (string, error) {
	var page strings.Builder
	if err := dashboard.WriteReplayFile(&page, report, report.Noteworthy()); err != nil {
		return "", err
	}
	file := filepath.Join(folder, "bakewatch-report.html")
	for n := 2; ; n++ {
		if _, err := os.Lstat(file); err != nil {
			return file, scaffold.CreateFile(file, page.String())
		}
		file = filepath.Join(folder, fmt.Sprintf("bakewatch-report-%d.html", n))
	}
}

// openOnDesktop doesn't wait for the browser. If there is none, the file's name is on the screen.
func (t *trial) openOnDesktop(ctx context.Context, file string) {
	opener := "xdg-open"
	if runtime.GOOS == "darwin" {
		opener = "open"
	} else if t.Getenv("DISPLAY")+t.Getenv("WAYLAND_DISPLAY") == "" {
		return
	}
	if path, err := filepath.Abs(file); err == nil && os.Unsetenv(scaffold.PasswordVariable) == nil {
		_ = exec.CommandContext(context.WithoutCancel(ctx), opener, path).Start()
	}
}
