package cli

import (
	"os"
	"strings"
	"testing"
)

func TestCheckEventNamesTheSourceAndEachRule(t *testing.T) {
	t.Chdir(t.TempDir())
	os.WriteFile("bakewatch.toml", []byte(`plans = ["plans/*.toml"]
		prometheus.main.url = "http://127.0.0.1:9090"
		events.a = {use = "github", secret_env = "SECRET"}
		events.deployer = {subject = "cd.>", when = 'body.ok', service = 'body.app', version = 'body.tag', at = '1500000000'}`), 0o600)
	for _, c := range []struct {
		body, want string
		exitCode   int
	}{
		{`{"ok": true, "app": "shop", "tag": 1.10}`, "version 1.10 version = 'body.tag'", 0},
		{`{"ok": false}`, "Source: [events.deployer] Ignored:", 0},
		{`{"ok": true, "app": "shop"}`, "[events.deployer] version: no such key: tag", exitCodeFailed},
	} {
		os.WriteFile("event.json", []byte(c.body), 0o600)
		b := newCLITest(t)
		b.runAndExpectExitCode(c.exitCode, "check", "--event", "event.json")
		if got := strings.Join(strings.Fields(b.stdout.String()+b.stderr.String()), " "); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.body, got, c.want)
		}
	}
}
