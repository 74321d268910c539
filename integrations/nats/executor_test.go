package nats_test

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	client "github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/contract"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	doneReply    = `{"state": "done"}`
	runningReply = `{"state": "running"}`
	// shortReplyTimeout is for tests that wait for it to pass.
	shortReplyTimeout = rules.Duration(5 * time.Second)
)

// fakeDeployer is a deployment tool on a real server, with the options of an executor that reaches it.
type fakeDeployer struct {
	*client.Conn
	t       *testing.T
	options *nats.ExecutorOptions
	subject actions.RollbackSubject
}

func startFakeDeployer(t *testing.T, ofBakewatch *server.Permissions) *fakeDeployer {
	s := startExternalServer(t, server.Options{NoAuthUser: "bakewatch", Users: []*server.User{
		{Username: "bakewatch", Permissions: ofBakewatch}, {Username: "tool", Password: "tool"},
	}})
	conn, err := client.Connect(s.ClientURL(), client.UserInfo("tool", "tool"), client.Timeout(waitTimeout))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	options := &nats.ExecutorOptions{ServerURLs: s.ClientURL(), ReplyTimeout: rules.Duration(time.Hour)}
	return &fakeDeployer{conn, t, options, contract.ExpectedRollbackCall.RollbackSubject}
}

func (d *fakeDeployer) handle(subject string, handler client.MsgHandler) {
	d.Subscribe(subject, handler)
	d.Flush()
}

func (d *fakeDeployer) replyWith(subject string, replies ...string) {
	d.handle(subject, func(m *client.Msg) {
		for _, reply := range replies {
			m.Respond([]byte(reply))
		}
	})
}

func (d *fakeDeployer) newExecutor() actions.Executor {
	factory, err := d.options.BuildExecutorFactory("deployer", newDiscardLogger())
	if err != nil {
		d.t.Fatal(err)
	}
	executor, _ := factory.NewExecutor(nil, d.subject)
	return executor
}

// expectRollback rolls back with the key "k". It wants "done", or the beginning of "failed: ERROR" and the like.
func (d *fakeDeployer) expectRollback(want string) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), waitTimeout)
	defer cancel()
	got := "done"
	if err := d.newExecutor().Rollback(ctx, "k"); err != nil {
		got = []string{"unknown: ", "retry: ", "failed: "}[actions.ClassifyError(err)] + err.Error()
	}
	if !strings.HasPrefix(got, want) || ctx.Err() != nil {
		d.t.Errorf("got %q (%v), want %q", got, ctx.Err(), want)
	}
}

func TestExecutorKeepsTheContract(t *testing.T) {
	t.Parallel()
	replies := map[contract.ToolBehavior]string{
		contract.ToolSucceeds: doneReply, contract.ToolRefuses: `{"state": "failed"}`, contract.ToolNeverResponds: runningReply,
		contract.ToolFailsHalfway:      `{"state": "unknown", "reason": "two\nlines"}`,
		contract.ToolRespondsEndlessly: `{"state": "unknown", "reason": "` + strings.Repeat("x", 500_000) + `"}`,
	}
	contract.RunExecutorSuite(t, contract.ExecutorSuite{
		Kind: nats.NewExecutorKind(), ExpectedCall: contract.ExpectedRollbackCall,
		StartFakeTool: func(t *testing.T, behavior contract.ToolBehavior) (contract.FakeTool, bool) {
			if replies[behavior] == "" {
				return contract.FakeTool{}, false
			}
			var mu sync.Mutex
			var calls []contract.ReceivedCall
			d := startFakeDeployer(t, nil)
			d.handle("rollback.production.checkout", func(m *client.Msg) {
				mu.Lock()
				defer mu.Unlock()
				var request nats.RollbackRequest
				json.Unmarshal(m.Data, &request)
				calls = append(calls, contract.ReceivedCall{IdempotencyKey: request.IdempotencyKey, RollbackSubject: request.RollbackSubject})
				d.Publish(request.ProgressSubject, []byte(replies[behavior]))
			})
			return contract.FakeTool{IntegrationOptions: d.options, Calls: func() []contract.ReceivedCall {
				mu.Lock()
				defer mu.Unlock()
				return calls
			}}, true
		},
	})
}

func TestExecutorNamesCannotReachAnotherSubject(t *testing.T) {
	d := startFakeDeployer(t, nil)
	d.replyWith("rollback.eu%2Eprod.shop", doneReply)
	d.subject.Environment, d.subject.Service = "eu.prod", "shop"
	d.expectRollback("done")
	d.subject.Environment, d.subject.Service = "eu", "prod.shop"
	d.expectRollback("failed: no tool is subscribed to rollback.eu.prod%2Eshop")
	d.replyWith(">", doneReply)
	for _, d.subject.Service = range []string{"", "*", ">", "a b", "a\r\nPUB b 0", "a%2Eb"} {
		d.expectRollback("failed")
	}
}

func TestExecutorNamesAMissingPermissionAtOnce(t *testing.T) {
	for _, c := range []struct{ publish, subscribe, want string }{
		{"rollback.>", "rollback-reply.>", "done"},
		{"other", "rollback-reply.>", `failed: send the request: nats: permissions violation: Permissions Violation for Publish to "rollback.production.checkout"`},
		{"rollback.>", "_INBOX.>", "failed: subscribe to rollback-reply.production.checkout."},
	} {
		d := startFakeDeployer(t, &server.Permissions{
			Publish: &server.SubjectPermission{Allow: []string{c.publish}}, Subscribe: &server.SubjectPermission{Allow: []string{c.subscribe}},
		})
		d.replyWith("rollback.>", doneReply)
		d.expectRollback(c.want)
	}
}

func TestExecutorRetriesWithoutAConnection(t *testing.T) {
	d := startFakeDeployer(t, nil)
	d.options.ServerURLs = "nats://127.0.0.1:1"
	d.expectRollback("retry")
}

func TestExecutorDryRunAndLiveVersionSendNoRollback(t *testing.T) {
	d := startFakeDeployer(t, nil)
	d.options.CanAskLiveVersion = true
	rollbacks, _ := d.SubscribeSync("rollback.>")
	executor := d.newExecutor()
	if executor.(actions.RollbackChecker).CheckRollback(t.Context()) == nil {
		t.Error("the dry run passes without a tool")
	}
	d.replyWith("rollback-live.production.checkout", `{"stream": "AUDIT", "seq": 1}`, `{"version": "2.4.0"}`)
	if err := executor.(actions.RollbackChecker).CheckRollback(t.Context()); err != nil {
		t.Error(err)
	}
	if live, err := executor.LiveVersion(t.Context()); live != "2.4.0" {
		t.Errorf("live: %q, %v", live, err)
	}
	if count, _, _ := rollbacks.Pending(); count != 0 {
		t.Errorf("%d rollbacks", count)
	}
}

func TestExecutorLogsInWithAPassword(t *testing.T) {
	d := startFakeDeployer(t, &server.Permissions{Publish: &server.SubjectPermission{Deny: []string{">"}}})
	d.replyWith("rollback.>", doneReply)
	d.options.User, d.options.PasswordEnv = "tool", "BAKEWATCH_TEST_PASSWORD"
	if _, err := d.options.BuildExecutorFactory("deployer", newDiscardLogger()); err == nil {
		t.Error("a missing password is only found during a rollback")
	}
	t.Setenv("BAKEWATCH_TEST_PASSWORD", "tool")
	d.expectRollback("done")
}
