package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/internal/testkit/natstest"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestReadyExitsWithItsAnswer(t *testing.T) {
	file := filepath.Join(t.TempDir(), "bakewatch.toml")
	text := "plans = ['plans/*.toml']\n[prometheus.main]\nurl = 'http://127.0.0.1:9'\n[[policy]]\nname = 'audit'\nservices = ['pay']\nready.fail_open = false\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		args, replies string // the last reply is repeated
		code          int
		output        string
		took          time.Duration
	}{
		"yes":                          {"", "yes", 0, "Yes: shop 2 is ready for production.", 0},
		"no":                           {"--fail-open", "no", 1, "no          blocks      freeze         It is on.", 0},
		"JSON":                         {"-o json", "no", 1, `"ready": false`, 0},
		"a takeover":                   {"", "away yes", 0, "Yes", readyRetryInterval},
		"no daemon":                    {"", "away", 3, "no answer within 5s: away", 5 * time.Second},
		"a connection that hangs":      {"--fail-open", "hangs", 0, "goes ahead unchecked", 5 * time.Second},
		"failing open as JSON":         {"--fail-open -o json --timeout 1s", "away", 0, `"failed_open": true`, time.Second},
		"a refusal isn't silence":      {"--fail-open", "refused", 1, "refused", 0},
		"a policy forbids it":          {"--fail-open --service pay --config " + file, "away", 1, `the policy "audit" forbids it`, 5 * time.Second},
		"the daemon names that policy": {"--fail-open --wait 1h", "strict", 1, "No: shop 2", 0},
		"a gate that obeys it":         {"", "strict", 0, "Yes", 0},
		"the policy is for others":     {"--fail-open --config " + file, "away", 0, "unchecked", 5 * time.Second},
		"waiting for a yes":            {"--wait 1h", "no no yes", 0, "Waiting up to 1h", 2 * readyPollInterval},
		"waiting in vain":              {"--wait 9s", "no", 1, "No: shop 2 isn't ready", 9 * time.Second},
		"a no outlasts the daemon":     {"--wait 7s --fail-open", "no away", 1, "No: shop 2", 7 * time.Second},
		"a version that is not valid":  {"--fail-open --version $(x)", "yes", 2, "nothing was sent", 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var output bytes.Buffer
				var attempts atomic.Int32
				p, replies, began := NewProgram(nil, &output, &output), strings.Fields(test.replies), time.Now()
				p.connectToDaemon = func(context.Context, connectionOptions) (*daemonClient, error) {
					return connectToScriptedReadyDaemon(t.Context(), replies[min(int(attempts.Add(1)), len(replies))-1])
				}
				code := p.Run(t.Context(), strings.Fields("ready --service shop --version 2 "+test.args))
				if code != test.code || !strings.Contains(output.String(), test.output) || time.Since(began) != test.took {
					t.Errorf("exit %d after %s\n%s", code, time.Since(began), &output)
				}
			})
		})
	}
}

func connectToScriptedReadyDaemon(test context.Context, reply string) (*daemonClient, error) {
	if reply == "hangs" {
		<-test.Done()
	}
	if reply == "hangs" || reply == "away" {
		return nil, errors.New("away")
	}
	return &daemonClient{close: func() {}, askReady: func(_ context.Context, d rules.Deployment, failsOpen bool) (a watcher.ReadyAnswer, err error) {
		a.Lane, a.Version, a.IsReady = d.LaneID(), d.Version, reply == "yes" || reply == "strict" && !failsOpen
		if reply == "strict" {
			a.FailClosedPolicyName = "audit"
		}
		a.Conditions = []rules.ConditionResult{{Condition: "freeze", State: rules.ConditionState(reply), Text: "It is on.", Blocks: !a.IsReady}}
		if reply == "refused" {
			err = fmt.Errorf("%w: why", watcher.ErrRefused)
		}
		return a, err
	}}, nil
}

func TestReadyDoesNotFailOpenIfNATSRefusesTheUser(t *testing.T) {
	url := natstest.Start(t, server.Options{Users: []*server.User{{
		Username: "ci", Password: "right", Permissions: &server.Permissions{Publish: &server.SubjectPermission{Deny: []string{"bakewatch.ready.>"}}},
	}}}).ClientURL()
	for password, want := range map[string]string{"wrong": "authorization violation", "right": "permissions violation"} {
		var output bytes.Buffer
		args := "ready --service shop --version 2 --fail-open --timeout 20s --nats " + strings.Replace(url, "//", "//ci:"+password+"@", 1)
		if code := NewProgram(nil, &output, &output).Run(t.Context(), strings.Fields(args)); code == 0 || !strings.Contains(strings.ToLower(output.String()), want) {
			t.Errorf("%s password: exit %d\n%s", password, code, &output)
		}
	}
}
