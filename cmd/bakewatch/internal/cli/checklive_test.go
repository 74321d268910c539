package cli

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

func TestLiveCheckTriesExecutorsAndChannelsWithoutActing(t *testing.T) {
	var otherRequests atomic.Int32
	tool := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Method + " " + r.URL.Path {
		case "GET /check/shop":
		case "GET /forbidden":
			w.WriteHeader(http.StatusForbidden)
		default:
			otherRequests.Add(1)
		}
	}))
	defer tool.Close()
	folder := t.TempDir()
	marker := filepath.Join(folder, "rolled-back")
	daemonFile, plan := filepath.Join(folder, "bakewatch.toml"), filepath.Join(folder, "shop.plan")
	testkit.WriteFile(t, daemonFile, fmt.Sprintf(`plans = ["*.plan"]
prometheus.main.url = "http://127.0.0.1:9"
[executor]
script  = { use = "exec", command = ["/bin/sh", "-c", "touch %[2]s"], live = ["/bin/sh", "-c", "echo 1.2"] }
missing = { use = "exec", command = ["/no/such/program"] }
bus     = { use = "nats" }
api     = { use = "http", url = "%[1]s", rollback = { path = "/act" }, check = { path = "/check/$service" } }
plain   = { use = "http", url = "%[1]s", rollback = { path = "/act" } }
locked  = { use = "http", url = "%[1]s", rollback = { path = "/act" }, check = { path = "/forbidden" } }
[channel]
hook = { use = "webhook", url = "%[1]s/hook" }
gone = { use = "webhook", url = "http://127.0.0.1:9/secret" }
`, tool.URL, marker))
	for _, c := range []struct {
		executor, channel, flags, want string
		code                           int
	}{
		{"script", "log", "--notes", "shop.plan:5:21: note: executor script was not tried: its program exists, but it has no dry run. It says that 1.2 is live", 3},
		{"script", "log", "", "Executor script was not tried.", 3},
		{"missing", "log", "--strict", "warning: couldn't confirm that executor missing would work: this machine can't start its program", 1},
		{"bus", "log", "--strict --notes", "note: executor bus was not tried: it has no dry run outside the daemon", 3},
		{"api", "log", "--notes", "note: executor api: its dry run passed", 3},
		{"plain", "log", "--notes", "note: executor plain was not tried: it has no dry run", 3},
		{"locked", "log", "", "shop.plan:5:21: executor locked would fail:", 1},
		{"locked", "log", "--offline", "bakewatch.toml:2:23: can't tell: the rules that use [prometheus.main] were not checked", 3},
		{"api", "hook", "--notes", "shop.plan:6:16: note: channel hook: http://127.0.0.1", 3},
		{"api", "gone", "", "warning: couldn't confirm that channel gone would work", 3},
		{"locked", "log", "--format github", "shop.plan,line=5,col=21,title=bakewatch executor::executor locked would fail", 1},
		{"locked", "log", "--format sarif", `"ruleId": "executor"`, 1},
		{"api", "log", "--output json", `"ok": false`, 3},
	} {
		testkit.WriteFile(t, plan, fmt.Sprintf("service = 'shop'\nowner = 'team'\npreset = 'prometheus-http'\nselect.version = 'version'\nrollback = [{ use = %q }]\nnotify.chat = [%q]\n", c.executor, c.channel))
		var out bytes.Buffer
		code := NewProgram(nil, &out, &out).Run(t.Context(), append([]string{"check", "--live", "--config", daemonFile}, strings.Fields(c.flags)...))
		if code != c.code || !strings.Contains(out.String(), c.want) || strings.Contains(out.String(), "secret") {
			t.Errorf("%+v: exit %d:\n%s", c, code, &out)
		}
	}
	if _, err := os.Stat(marker); err == nil || otherRequests.Load() > 0 {
		t.Error("the check has acted, or sent a message")
	}
}
