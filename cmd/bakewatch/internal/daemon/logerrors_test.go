package daemon

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/logsource/memstore"
	"github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const escapedLogError = "no cart &lt;!channel&gt; for &lt;"

// startDaemonWithLogs has a question about a version whose logs can be read once the returned function is called.
func startDaemonWithLogs(t *testing.T, w *fakeSlack) (p *notificationTestDaemon, lane rules.LaneID, answer func()) {
	t.Helper()
	var store memstore.Store
	answering := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-answering:
			store.ServeHTTP(w, r)
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(server.Close)
	cfg := newMinimalTestConfig(t, "127.0.0.1:0", log.NewChannelKind())
	file, _ := os.ReadFile(cfg.DaemonConfigFilePath)
	writeTestFiles(t, filepath.Dir(cfg.DaemonConfigFilePath), map[string]string{"bakewatch.toml": string(file) + "[channel.chat]\nuse = 'log'\n" +
		"[logs.main]\nuse = 'loki'\nurl = '" + server.URL + "'\nselector = '{app=\"$service\"}'\nservices = ['shop']\nchannels = ['chat']\ntimeout = '1m'\n"})
	cfg = loadTestDaemonConfigFile(t, cfg)
	p = startNotificationTestDaemon(t, cfg, w)
	driver := newTestLaneWithOpenQuestion(t, p.journal)
	p.stop()
	p = startNotificationTestDaemon(t, cfg, w) // reads the lane
	p.settings.Store(p.activeConfigWithChannel)
	var job sync.WaitGroup
	job.Go(func() { p.sender.Logs.Run(t.Context()) })
	t.Cleanup(p.stop)
	t.Cleanup(job.Wait)
	store.Add(map[string]string{"app": "shop"}, driver.OpenWatch.OpenedAt.Add(-time.Hour), "INFO ready")
	store.Add(map[string]string{"app": "shop"}, driver.OpenWatch.OpenedAt, "ERROR no cart <!channel> for ana@example.com")
	p.sender.Logs.ObserveEntry(&driver.Lane, watcher.Entry{Kind: watcher.EntryRulingChanged, Ruling: driver.OpenWatch.Ruling})
	return p, driver.ID, func() {
		close(answering)
		expectTrueEventually(t, "the logs are read", func() bool {
			f, _ := p.sender.Logs.FindErrors(driver.OpenWatch.Seq, "")
			return f.NamesErrors()
		})
	}
}

func TestAPageDoesNotWaitForLogsAndErrorsFollowInItsThread(t *testing.T) {
	w := startFakeSlack(t)
	p, lane, answer := startDaemonWithLogs(t, w)
	if _, err := p.notifyAboutEntriesAfter(t, lane, 0); err != nil || len(w.postedMessages) != 1 {
		t.Fatalf("got %+v, %v", w.postedMessages, err)
	}
	answer()
	expectTrueEventually(t, "errors follow", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return len(w.postedMessages) == 2
	})
	if reply := w.postedMessages[1]; reply.ThreadTS != w.postedMessages[0].TS || !strings.Contains(reply.visibleText(), escapedLogError) {
		t.Errorf("got %+v", reply)
	}
}

func TestErrorsSurviveAnEditAndStayOutOfTheJournal(t *testing.T) {
	w := startFakeSlack(t)
	p, lane, answer := startDaemonWithLogs(t, w)
	answer()
	told, err := p.notifyAboutEntriesAfter(t, lane, 0)
	if err != nil || !strings.Contains(w.postedMessages[0].visibleText(), escapedLogError) {
		t.Fatalf("got %+v, %v", w.postedMessages, err)
	}
	vote := authority.Vote{Proof: authority.NewClaimedLocalNameProof("ben"), Choice: authority.ChoiceKeepVersion}
	if _, err := p.ownerOfAllLanes.RecordVote(t.Context(), watcher.WatchRef{NumberEventIDOrService: "shop"}, vote); err != nil {
		t.Fatal(err)
	}
	if _, err := p.notifyAboutEntriesAfter(t, lane, told); err != nil || !strings.Contains(w.editedMessages[0].visibleText(), escapedLogError) {
		t.Errorf("got %+v, %v", w.editedMessages, err)
	}
	entries, err := p.journal.ReadLaneFromSeq(t.Context(), lane, 1)
	if journal, _ := json.Marshal(entries); err != nil || strings.Contains(string(journal), "no cart") {
		t.Errorf("got %s, %v", journal, err)
	}
}
