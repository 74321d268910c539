package slack_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/slack"
	"github.com/bakewatch/bakewatch/integrations/slack/slacktest"
)

type logLineChannel chan string

func (c logLineChannel) Write(line []byte) (int, error) {
	c <- string(line)
	return len(line), nil
}

func askWithPlot(t *testing.T, server string) logLineChannel {
	t.Helper()
	log, m := make(logLineChannel, 10), newQuestionMessage()
	m.Plot = actions.NewImage("Failed requests: 4.1%", func() ([]byte, error) { return []byte("PNG"), nil })
	options := startFakeWorkspace(t).newOptions(func(o *slack.Options) { o.APIURL = server + "/api" })
	notifier, err := options.NewNotifier("chat", slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	thread := actions.MessageThread{DeliveredMessages: []actions.DeliveredMessage{{Receipt: testChannelID + ":1600000000.000001"}}}
	if receipt, err := notifier.(actions.ThreadNotifier).NotifyInNewOrExistingThread(t.Context(), "key", m, thread); err != nil || receipt == "" {
		t.Fatalf("receipt %q, %v", receipt, err)
	}
	return log
}

func TestPlotIsUploadedIntoTheThread(t *testing.T) {
	workspace := slacktest.StartFakeWorkspace(t)
	select {
	case line := <-askWithPlot(t, workspace.URL):
		t.Error(line)
	case file := <-workspace.SharedFiles():
		if string(file.Content) != "PNG" || file.ThreadTS != "1600000000.000001" || file.AltText != "Failed requests: 4.1%" {
			t.Errorf("%+v", file)
		}
	case <-time.After(time.Minute):
		t.Error("nothing was uploaded")
	}
}

func TestQuestionDoesNotWaitForAnUploadThatFails(t *testing.T) {
	for want, response := range map[string]string{
		"(files:write): add the scope": `{"ok":false,"error":"missing_scope","needed":"files:write"}`,
		"does not point to Slack":      `{"ok":true,"upload_url":"https://example.com/upload","file_id":"F1"}`,
	} {
		workspace, asked := slacktest.StartFakeWorkspace(t), make(chan struct{})
		mux := http.NewServeMux()
		mux.Handle("/", workspace.Config.Handler)
		mux.HandleFunc("/api/files.getUploadURLExternal", func(w http.ResponseWriter, _ *http.Request) {
			<-asked
			fmt.Fprint(w, response)
		})
		server := httptest.NewServer(mux)
		log := askWithPlot(t, server.URL)
		close(asked)
		if line := <-log; !strings.Contains(line, want) {
			t.Errorf("%s lacks %q", line, want)
		}
		server.Close()
	}
}
