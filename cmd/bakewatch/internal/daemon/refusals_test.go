package daemon

import (
	"strings"
	"testing"

	client "github.com/nats-io/nats.go"
)

func TestARefusedEventShowsOnTheDashboardAsText(t *testing.T) {
	t.Parallel()
	d, _ := startTestDaemon(t, writeAndLoadTestConfig(t, t.TempDir(), "web_config_file = 'web.yml'\n"))
	publishTestEvent(t, d, &client.Msg{Subject: "deployments.production.checkout", Data: []byte(`{"version": "<b> 2"}`)})
	expectTrueEventually(t, "the dashboard has the reason", func() bool {
		_, page := sendTestHTTPRequestToDaemon(t, d, "GET", "/", "", withReaderTestPassword)
		return strings.Contains(page, "deployments.production.checkout was refused") && strings.Contains(page, "&lt;b&gt; 2")
	})
}
