package daemon

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestReportHasDeploymentsFromBeforeAndAfterARestart(t *testing.T) {
	cfg := writeAndLoadTestConfig(t, t.TempDir(), "")
	d, stop := startTestDaemon(t, cfg)
	deployTestVersionAndAwaitWatch(t, d, "2.0")
	stop()
	d, _ = startTestDaemon(t, cfg)
	deployTestVersionAndAwaitWatch(t, d, "3.0")
	expectTrueEventually(t, "the report has both", func() bool {
		_, text := sendTestHTTPRequestToDaemon(t, d, "GET", "/report", "", withReaderTestPassword)
		return strings.Contains(text, "2 deployments, none failed")
	})
}

func TestPlansPageShowsWhereAMistakeIsButNoSecret(t *testing.T) {
	folder := t.TempDir()
	cfg := writeAndLoadTestConfig(t, folder, "")
	d, _ := startTestDaemon(t, cfg)
	for _, c := range []struct{ file, content, place string }{
		{d.pages.listPlansForDashboard().Plans[0].File, "\ntoken = 'hunter2'", ":2:1"},
		{filepath.Base(cfg.DaemonConfigFilePath), "[defaults]\nbake = 'hunter2'", ":2:8"},
	} {
		writeTestFiles(t, folder, map[string]string{c.file: c.content})
		_ = d.ReloadConfig(t.Context())
		_, text := sendTestHTTPRequestToDaemon(t, d, "GET", "/plans", "", withReaderTestPassword)
		if !strings.Contains(text, ">"+c.file+c.place) || strings.Contains(text, "hunter2") {
			t.Errorf("%s: %s", c.file, text)
		}
	}
}
