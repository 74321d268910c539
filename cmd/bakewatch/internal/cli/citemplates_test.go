package cli

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestCITemplatesAnnounceWaitAndFailOnARollback(t *testing.T) {
	for name, test := range map[string]struct {
		version, wait string
		outcome       watcher.WatchOutcome
		succeeds      bool
		says          string
	}{
		"passed":               {"2.4.0", "true", watcher.OutcomePassed, true, "passed"},
		"kept":                 {"2.4.0", "true", watcher.OutcomeKeptByVotes, true, "by vote"},
		"rolled back":          {"2.4.0", "true", watcher.OutcomeRolledBack, false, "was rolled back"},
		"without waiting":      {"2.4.0", "false", watcher.OutcomeRolledBack, true, ""},
		"a command as version": {"$(echo 2.4.0)", "false", watcher.OutcomePassed, false, "nothing was sent"},
	} {
		t.Run(name, func(t *testing.T) {
			d := startFakeDaemon(t)
			d.beforeShowWatch = func(desk *fakeDesk, _ int) error {
				stream, _ := d.natsConn.JetStream().Stream(t.Context(), "DEPLOYMENTS")
				event, err := stream.GetLastMsgForSubject(t.Context(), "deployments.production.checkout")
				if err != nil {
					return err
				}
				desk.watches = []watcher.WatchView{newEndedTestWatch(test.outcome)}
				desk.watches[0].ChangesText = "New routes: <b>."
				return json.Unmarshal(event.Data, &struct{ ID *string }{&desk.watches[0].EventID})
			}
			for _, file := range []string{"action.yml", "gitlab-ci.yml"} {
				cmd := manual.NewCITemplateCommand(t, repositoryRoot, file, map[string]string{
					"command": "announce", "service": "checkout", "environment": "production", "timeout": "1m", "version": test.version, "wait": test.wait,
				})
				summaryPath := filepath.Join(t.TempDir(), "summary")
				cmd.Env = append(cmd.Env, "GITHUB_STEP_SUMMARY="+summaryPath)
				cmd.Env = append(cmd.Env, "BAKEWATCH_STORE="+d.storeDir)
				if out, err := cmd.CombinedOutput(); (err == nil) != test.succeeds || !strings.Contains(string(out), test.says) {
					t.Errorf("%s: %v: %s", file, err, out)
				}
				if summary, _ := os.ReadFile(summaryPath); file == "action.yml" && test.wait == "true" && test.succeeds && !strings.Contains(string(summary), "\n    New routes: <b>.") {
					t.Errorf("the job's summary is: %s", summary)
				}
			}
		})
	}
}

func TestCITemplatesAnnounceWhetherAVersionIsReversible(t *testing.T) {
	d := startFakeDaemon(t)
	stream, err := d.natsConn.JetStream().Stream(t.Context(), "DEPLOYMENTS")
	testkit.StopOn(t, err)
	for _, file := range []string{"action.yml", "gitlab-ci.yml"} {
		for _, want := range []string{"false", "true", ""} {
			inputs := map[string]string{"service": "checkout", "version": "2.4.0"}
			if want != "" {
				inputs["reversible"] = want
			}
			cmd := manual.NewCITemplateCommand(t, repositoryRoot, file, inputs)
			cmd.Env = append(cmd.Env, "BAKEWATCH_STORE="+d.storeDir)
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%s with %q: %v: %s", file, want, err, out)
			}
			event, err := stream.GetLastMsgForSubject(t.Context(), "deployments.production.checkout")
			testkit.StopOn(t, err)
			var fields map[string]json.RawMessage
			testkit.StopOn(t, json.Unmarshal(event.Data, &fields))
			if string(fields["reversible"]) != want {
				t.Errorf("%s with %q announced %s", file, want, event.Data)
			}
		}
	}
}

func TestCITemplatesPassOnlyAValidReversible(t *testing.T) {
	path := t.TempDir()
	testkit.StopOn(t, os.WriteFile(filepath.Join(path, "bakewatch"), []byte("#!/bin/sh\necho \"$*\" >&2\n"), 0o755))
	for _, file := range []string{"action.yml", "gitlab-ci.yml", "gitlab-ready.yml"} {
		run := func(value string) (string, error) {
			cmd := manual.NewCITemplateCommand(t, repositoryRoot, file, map[string]string{"command": "ready", "reversible": value})
			cmd.Env = append(cmd.Env, "PATH="+path+":"+os.Getenv("PATH"))
			out, err := cmd.CombinedOutput()
			return string(out), err
		}
		out, err := run("false")
		if err != nil || !strings.Contains(out, " --reversible=false ") {
			t.Errorf("%s: %v: %s", file, err, out)
		}
		for _, wrong := range []string{"no", "*", "$(echo false)", "false --retry"} {
			out, err := run(wrong)
			if err == nil || out != "reversible must be true, false or empty\n" {
				t.Errorf("%s with %q: %v: %s", file, wrong, err, out)
			}
		}
	}
}

func TestCITemplatesFailOpenByDefaultOnlyOverNATS(t *testing.T) {
	// This stands in for bakewatch, and says where it would connect.
	path := t.TempDir()
	os.WriteFile(filepath.Join(path, "bakewatch"), []byte("#!/bin/sh\necho \"<$NATS_URL> $*\"\n"), 0o755)
	connection := regexp.MustCompile(`<\w*>|--creds|--key|--url=\w*|--timeout \w+|--fail-open=\w*`)
	const action, gitLab = "action.yml", "gitlab-ready.yml"
	for _, c := range []struct {
		file   string
		inputs map[string]string
		env    string
		want   string
	}{
		{action, nil, "", "<> --fail-open=false"},
		{action, nil, "NATS_URL=nats", "<nats> --fail-open=true"},
		{action, map[string]string{"nats-url": "nats", "nats-creds": "x", "key": "y"}, "BAKEWATCH_URL=http", "<nats> --creds --key --fail-open=true"},
		{action, map[string]string{"nats-url": "nats", "fail-open": "false"}, "", "<nats> --fail-open=false"},
		{action, map[string]string{"url": "http", "nats-creds": "x", "key": "y"}, "NATS_URL=nats", "<nats> --url=http --timeout 1m --fail-open=false"},
		{action, map[string]string{"fail-open": "true"}, "BAKEWATCH_URL=http", "<> --url=http --fail-open=true"},
		{gitLab, nil, "", "<> --fail-open=false"},
		{gitLab, nil, "BAKEWATCH_URL=http NATS_URL=nats NATS_CREDS=x", "<nats> --creds --fail-open=true"},
		{gitLab, map[string]string{"fail-open": "false"}, "NATS_URL=nats", "<nats> --fail-open=false"},
		{gitLab, nil, "BAKEWATCH_URL=http", "<> --timeout 1m --fail-open=false"},
		{gitLab, map[string]string{"fail-open-http": "true"}, "BAKEWATCH_URL=http", "<> --fail-open=true"},
	} {
		inputs := map[string]string{"command": "ready"}
		maps.Copy(inputs, c.inputs)
		cmd := manual.NewCITemplateCommand(t, repositoryRoot, c.file, inputs)
		cmd.Env = append(cmd.Env, "PATH="+path+":"+os.Getenv("PATH"), "BAKEWATCH_URL=", "NATS_URL=", "BAKEWATCH_STORE=")
		cmd.Env = append(cmd.Env, strings.Fields(c.env)...)
		if out, err := cmd.CombinedOutput(); err != nil || strings.Join(connection.FindAllString(string(out), -1), " ") != c.want {
			t.Errorf("%s with %v and %q: want %s, got %v: %s", c.file, c.inputs, c.env, c.want, err, out)
		}
	}
}

func TestWaitIsNeverSilentForAMinute(t *testing.T) {
	for _, every := range []string{"2s", "25s", "1h"} {
		for says, failure := range map[string]error{"25m left. latency healthy": nil, "Still no answer": errors.New("no responders")} {
			synctest.Test(t, func(t *testing.T) {
				b := newCLITest(t)
				b.fakeDesk.watches = []watcher.WatchView{newBakingTestWatch()}
				b.fakeDesk.beforeShowWatch = func(_ *fakeDesk, request int) error {
					if request == 1 {
						return nil
					}
					return failure
				}
				b.runAndExpectExitCode(3, "wait", "checkout", "--timeout", "10m", "--grace", "1h", "--every", every)
				if lines := strings.Count(b.stderr.String(), says); lines < 11 || lines > 21 {
					t.Errorf("every %s: %d lines in 10m:\n%s", every, lines, &b.stderr)
				}
			})
		}
	}
}

func TestCITemplatesDoNotHoldUpTheirOwnRollback(t *testing.T) {
	for _, file := range []string{"action.yml", "gitlab-ci.yml", "gitlab-ready.yml"} {
		cmd := manual.NewCITemplateCommand(t, repositoryRoot, file, map[string]string{"command": "ready", "wait": "true"})
		cmd.Env = append(cmd.Env, "BAKEWATCH_TO=2.3.9")
		if out, err := cmd.CombinedOutput(); err != nil || !strings.HasPrefix(string(out), "Skipped") {
			t.Errorf("%s: %v: %s", file, err, out)
		}
	}
}
