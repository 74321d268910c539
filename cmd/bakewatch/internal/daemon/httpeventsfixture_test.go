package daemon

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/web"
)

const (
	testSourceSecret = "correct-horse-battery"
	testTrustTOML    = "[trust]\nrequired = true\n"
	// The events of these sources have neither a time nor an ID.
	testReadingTOML = "services = ['shop', 'cart']\nwhen = 'has(body.tag)'\nservice = 'body.app'\nversion = 'body.tag'\n"
	testSourcesTOML = "[events.signed]\nsecret_file = 'secret'\n" + testReadingTOML + "[events.token]\ntoken_file = 'secret'\n" + testReadingTOML + "[events.open]\n" + testReadingTOML
)

// httpEventTest is a daemon that receives events over HTTP.
type httpEventTest struct {
	*Daemon
	t      *testing.T
	folder string
	log    testLogBuffer
	stop   func()
}

// startHTTPEventTest appends the settings to [http].
func startHTTPEventTest(t *testing.T, settings string) *httpEventTest {
	t.Parallel()
	h := &httpEventTest{t: t, folder: t.TempDir()}
	writeTestFiles(t, h.folder, map[string]string{"secret": testSourceSecret + "\n", "web.yml": "{}", "bakewatch.toml": httpEventTestTOML + settings})
	h.start()
	return h
}

const httpEventTestTOML = "plans = ['plans/*.toml']\ncluster = 'main'\n[nats]\nstore = 'nats'\nlisten = '127.0.0.1:0'\n" +
	"[prometheus.main]\nurl = 'http://127.0.0.1:9'\n[http]\nlisten = '127.0.0.1:0'\n"

func (h *httpEventTest) start() {
	cfg := loadTestDaemonConfigFile(h.t, newUnloadedTestConfig(h.folder, configs.ComponentCatalog{}))
	cfg.Log = slog.New(slog.NewTextHandler(&h.log, nil))
	h.Daemon, h.stop = startTestDaemon(h.t, cfg)
}

func (h *httpEventTest) reload(settings string) {
	h.t.Helper()
	writeTestFiles(h.t, h.folder, map[string]string{"bakewatch.toml": httpEventTestTOML + settings})
	if err := h.ReloadConfig(h.t.Context()); err != nil {
		h.t.Fatal(err)
	}
}

func newTagEvent(service, version string) string {
	return fmt.Sprintf(`{"app": %q, "tag": %q}`, service, version)
}

// post expects the status. The headers are pairs of names and values.
func (h *httpEventTest) post(status int, path, body string, headers ...string) (answer web.EventResponse) {
	h.t.Helper()
	request, _ := http.NewRequest("POST", "http://"+h.HTTPAddress()+path, strings.NewReader(body))
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	request.Host, request.Close = cmp.Or(request.Header.Get("Host"), request.Host), true
	gotStatus, got := h.send(request, status)
	json.Unmarshal(got, &answer)
	if gotStatus != status {
		h.t.Fatalf("%s %.80s %q: got %d %+v, want %d", path, body, headers, gotStatus, answer, status)
	}
	return answer
}

// send repeats the request if the daemon asks for that and the test wants another answer. On a busy machine, NATS may confirm too late.
func (h *httpEventTest) send(request *http.Request, wantStatus int) (status int, answer []byte) {
	h.t.Helper()
	expectTrueEventually(h.t, "NATS confirms the event", func() bool {
		attempt := request.Clone(request.Context())
		attempt.Body = must(request.GetBody())(h.t)
		response, err := http.DefaultClient.Do(attempt)
		if err != nil {
			h.t.Fatal(err)
		}
		defer response.Body.Close()
		status = response.StatusCode
		answer, _ = io.ReadAll(response.Body)
		return status == wantStatus || !strings.Contains(string(answer), "send it again: NATS doesn't answer")
	})
	return status, answer
}

func (h *httpEventTest) postSigned(status int, body string) web.EventResponse {
	h.t.Helper()
	mac := hmac.New(sha256.New, []byte(testSourceSecret))
	mac.Write([]byte(body))
	return h.post(status, "/events/signed", body, "X-Hub-Signature-256", fmt.Sprintf("sha256=%x", mac.Sum(nil)), "X-GitHub-Delivery", rand.Text(), "Host", "hooks.example.com")
}

func (h *httpEventTest) postWithToken(status int, query, body string) web.EventResponse {
	h.t.Helper()
	return h.post(status, "/events/token"+query, body, "Authorization", "Bearer "+testSourceSecret)
}

// expectLive first waits until all events are handled.
func (h *httpEventTest) expectLive(service, want string) {
	h.t.Helper()
	expectTrueEventually(h.t, "all events are handled", func() bool {
		waiting := 0
		err := h.natsConn.NewEventConsumer(nats.EventConsumerConfig{}).ReadUnhandledEvents(h.t.Context(), func(nats.ReceivedMessage) { waiting++ })
		return err == nil && waiting == 0
	})
	expectTrueEventually(h.t, service+" has version "+want, func() bool { return fetchLiveVersionFromTestDaemon(h.t, h.Daemon, service) == want })
}

func (h *httpEventTest) expectReplay(number uint64, want string) {
	h.t.Helper()
	if got := fmt.Sprint(h.natsConn.RequestDeadLetterReplay(h.t.Context(), number)); !strings.Contains(got, want) {
		h.t.Fatalf("replay of %d: got %q, want %q", number, got, want)
	}
}

func (h *httpEventTest) readDeadLetter(number uint64) nats.DeadLetter {
	h.t.Helper()
	letter, err := h.natsConn.ReadDeadLetter(h.t.Context(), number)
	if err != nil {
		h.t.Fatal(err)
	}
	return letter
}
