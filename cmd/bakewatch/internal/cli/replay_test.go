package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

// runReplayAndExpectExitCode runs replay and returns what it prints.
func runReplayAndExpectExitCode(t *testing.T, code int, args ...string) (stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	if got := Run(context.Background(), append([]string{"replay"}, args...), strings.NewReader(""), &out, &errs); got != code {
		t.Fatalf("exit %d, want %d: %s", got, code, errs.String())
	}
	return out.String(), errs.String()
}

func TestReplayOutput(t *testing.T) {
	for golden, args := range map[string][]string{
		"text.golden": nil,
		"json.golden": {"--output", "json", "--every", "6h"},
	} {
		t.Run(golden, func(t *testing.T) {
			got, _ := runReplayAndExpectExitCode(t, 0, append([]string{"--incidents", "testdata/replay"}, args...)...)
			path := filepath.Join("testdata", "replay", golden)
			if *shouldUpdateGeneratedFiles {
				testkit.WriteFile(t, path, got)
			}
			want, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if got != string(want) {
				t.Errorf("got\n%s\nwant\n%s\nupdate it with go test ./cmd/bakewatch/internal/cli -run TestReplay -update", got, want)
			}
		})
	}
}

// The golden files may change with the rules, this may not.
func TestReplayFindsTheBadDeploymentAndBlamesNoGoodOne(t *testing.T) {
	out, _ := runReplayAndExpectExitCode(t, 0, "--incidents", "testdata/replay", "--output", "json")
	var report replayJSONReport
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatal(err)
	}
	if report.BadDeploymentCount != 1 || report.DetectedBadDeploymentCount != 1 || report.HealthyDeploymentCount < 90 || report.FalseAlarmCount != 0 {
		t.Errorf("%s", report.DetectionTally)
	}
}

func TestReplayShowsMissedDeployments(t *testing.T) {
	folder := t.TempDir()
	rows := "time,total,bad\n"
	for i := range 300 {
		rows += fmt.Sprintf("%d,1000,%d\n", i*300, i%2)
	}
	testkit.WriteFile(t, filepath.Join(folder, "shop.csv"), rows)
	testkit.WriteFile(t, filepath.Join(folder, "incidents.csv"), "time,bad,name\n80000,yes,2.4.0\n")
	out, _ := runReplayAndExpectExitCode(t, 0, "--incidents", folder, "--every", "0s")
	if !strings.HasPrefix(out, "shop\t2.4.0\tbad\tpassed\t-\t") || !strings.HasSuffix(out, "\nincidents: bad=1 detected=0 healthy=0 false=0\n") {
		t.Errorf("got\n%s", out)
	}
}

func TestReplayErrors(t *testing.T) {
	folder := t.TempDir()
	testkit.WriteFile(t, filepath.Join(folder, "a.csv"), "time,total,bad\n60,5,6\n120,5,0\n")
	for name, test := range map[string]struct {
		code int
		args []string
		want string
	}{
		"no folder":             {exitCodeUsage, nil, "there is no bakewatch.toml"},
		"missing folder":        {exitCodeFailed, []string{"--incidents", folder + "/nowhere"}, "no such file"},
		"invalid file":          {exitCodeFailed, []string{"--incidents", folder}, "a.csv:2: "},
		"no bake":               {exitCodeUsage, []string{"--incidents", "testdata/replay", "--bake", "0s"}, "--bake: 0s is too short"},
		"invalid probability":   {exitCodeUsage, []string{"--incidents", "testdata/replay", "--false-alarms", "2 in 3"}, "--false-alarms: "},
		"interval above a bake": {exitCodeUsage, []string{"--incidents", "testdata/replay", "--bake", "1m", "--interval", "5m"}, "5m"},
	} {
		t.Run(name, func(t *testing.T) {
			if _, errs := runReplayAndExpectExitCode(t, test.code, test.args...); !strings.Contains(errs, test.want) {
				t.Errorf("got\n%s\nwant %s", errs, test.want)
			}
		})
	}
}
