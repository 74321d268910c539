package daemon

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cloudevents/sdk-go/v2/binding"
	ceclient "github.com/cloudevents/sdk-go/v2/client"
	"github.com/cloudevents/sdk-go/v2/event"
	"github.com/cloudevents/sdk-go/v2/protocol"
	cehttp "github.com/cloudevents/sdk-go/v2/protocol/http"
	client "github.com/nats-io/nats.go"
	"golang.org/x/crypto/bcrypt"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

func TestCloudEventsOfTheSDKArriveInEveryMode(t *testing.T) {
	h := startHTTPEventTest(t, "")
	target := "http://" + h.HTTPAddress() + "/events"
	newEvent := func(service, version string) event.Event {
		e := event.New()
		e.SetID(service)
		e.SetSource("/ci")
		e.SetType("com.example.deployment.finished")
		e.SetData(event.ApplicationJSON, map[string]string{"service": service, "environment": "production", "version": version})
		return e
	}
	sender, _ := ceclient.NewHTTP(cehttp.WithTarget(target))
	for _, result := range []error{
		sender.Send(binding.WithForceBinary(t.Context()), newEvent("binary", "1")),
		sender.Send(binding.WithForceStructured(t.Context()), newEvent("structured", "1")),
	} {
		if !protocol.IsACK(result) {
			t.Fatal(result)
		}
	}
	request, _ := cehttp.NewHTTPRequestFromEvents(t.Context(), target, []event.Event{newEvent("first", "1"), newEvent("bad", ""), newEvent("last", "1")})
	body, _ := io.ReadAll(request.Body)
	answer := h.post(400, "/events", string(body), "Content-Type", request.Header.Get("Content-Type"))
	if answer.Detail != "stored 2 of 3 events" || answer.Batch[1].DeadLetter != 1 || answer.Batch[2].Event.Service != "last" || !strings.Contains(answer.Batch[2].Warning, "No plan") {
		t.Errorf("got %+v", answer)
	}
	for _, service := range []string{"binary", "structured", "first", "last"} {
		h.expectLive(service, "1")
	}
}

func TestPathsWithoutSecretNeedALocalProgramOrAPassword(t *testing.T) {
	h := startHTTPEventTest(t, "web_config_file = 'web.yml'\n"+testSourcesTOML)
	body := `{"id": "1", "service": "shop", "environment": "production", "version": "1", "app": "shop", "tag": "1"}`
	for _, path := range []string{"/events", "/events/open"} {
		h.post(202, path, body)
		for name, value := range map[string]string{"Origin": "null", "Sec-Fetch-Site": "same-origin", "X-Forwarded-For": "192.0.2.1", "Host": "rebound.example.com"} {
			h.expectReplay(h.post(403, path, body, name, value).DeadLetter, "anyone could have sent")
		}
	}
	hash, _ := bcrypt.GenerateFromPassword([]byte("b"), bcrypt.MinCost)
	writeTestFiles(t, h.folder, map[string]string{"web.yml": fmt.Sprintf("basic_auth_users: {a: %q}", hash)})
	const password = "Basic YTpi"
	h.post(401, "/events/open", body)
	h.post(202, "/events/open", body, "Authorization", password, "X-Forwarded-For", "192.0.2.1")
	h.post(403, "/events/open", body, "Authorization", password, "Origin", "https://example.com")
	h.post(401, "/events/token", body, "Authorization", password)
	h.postWithToken(202, "/", body)
	h.reload("web_config_file = 'web.yml'\n" + testSourcesTOML + testTrustTOML)
	h.post(403, "/events/open", body, "Authorization", password)
}

func TestBadEventsGetAnAnswerAndADeadLetterWithoutSecrets(t *testing.T) {
	h := startHTTPEventTest(t, testSourcesTOML)
	for _, test := range []struct {
		status     int
		body, want string
	}{
		{413, strings.Repeat(" ", 10<<20), "larger than 1 MiB"},
		{400, strings.Repeat(`{"a":`, 10_000), "nested deeper"},
		{400, `{"tag": "1", "token": "` + testSourceSecret + `"}`, "body.app"},
		{400, `{"app": "shop", "tag": []}`, "body.tag"},
		{403, newTagEvent("bank", "1"), "may not announce bank"},
	} {
		answer := h.postWithToken(test.status, "?t="+testSourceSecret, test.body)
		if reason := h.readDeadLetter(answer.DeadLetter).Reason; reason != answer.Detail || !strings.Contains(reason, test.want) || !strings.HasPrefix(reason, "[events.token]") {
			t.Errorf("got %q and %q, want %q", answer.Detail, reason, test.want)
		}
	}
	h.postWithToken(404, "/"+testSourceSecret, "{}")
	h.postWithToken(202, "", newTagEvent("shop", "1"))
	if answer := h.postSigned(200, `{"zen": "ping"}`); answer.DeadLetter != 0 || !strings.Contains(answer.Detail, "has(body.tag)") {
		t.Errorf("got %+v", answer)
	}
	h.stop()
	writeTestFiles(t, h.folder, map[string]string{"secret": "", "log": h.log.String()})
	filepath.WalkDir(h.folder, func(file string, _ fs.DirEntry, _ error) error {
		if content, _ := os.ReadFile(file); bytes.Contains(content, []byte(testSourceSecret)) {
			t.Errorf("the secret is in %s", file)
		}
		return nil
	})
}

func TestCopiesOfASignedEventNeverBringBackAnOldVersion(t *testing.T) {
	h := startHTTPEventTest(t, testSourcesTOML+testTrustTOML)
	h.postSigned(202, newTagEvent("shop", "1"))
	h.postSigned(202, "payload="+url.QueryEscape(newTagEvent("shop", "2")))
	h.expectLive("shop", "2")
	h.stop()
	h.start()
	h.expectReplay(h.postSigned(409, newTagEvent("shop", "1")).DeadLetter, "anyone could have sent")
	stream, _ := h.natsConn.JetStream().Stream(t.Context(), nats.DefaultDeploymentStreamName)
	first, _ := stream.GetMsg(t.Context(), 1)
	publishTestEvent(t, h.Daemon, &client.Msg{Subject: first.Subject, Header: first.Header, Data: first.Data})
	publishTestEvent(t, h.Daemon, &client.Msg{Subject: first.Subject, Header: first.Header, Data: []byte(`{"id": "forged", "version": "3"}`)})
	h.expectLive("shop", "2")
	h.expectReplay(2, "invalid signature")
}

func TestTheSameUnsignedBodyCanGoBackToAVersion(t *testing.T) {
	h := startHTTPEventTest(t, testSourcesTOML+"subject = 'cd'\n")
	for _, version := range []string{"1", "2", "1"} {
		h.postWithToken(202, "", newTagEvent("shop", version))
		publishTestEvent(t, h.Daemon, &client.Msg{Subject: "cd", Data: []byte(newTagEvent("cart", version))})
		h.expectLive("shop", version)
		h.expectLive("cart", version)
	}
}

func TestEventThatWasNotStoredGets503AndKeepsItsTime(t *testing.T) {
	h := startHTTPEventTest(t, testSourcesTOML)
	// The NATS server has a data race if a stream changes while its consumer is created.
	expectTrueEventually(t, "the daemon waits for events", func() bool {
		consumer, err := h.natsConn.JetStream().Consumer(t.Context(), nats.DefaultDeploymentStreamName, "bakewatch")
		return err == nil && consumer.CachedInfo().NumWaiting > 0
	})
	limitMessageSize := func(size int32) {
		stream, _ := h.natsConn.JetStream().Stream(t.Context(), nats.DefaultDeploymentStreamName)
		cfg := stream.CachedInfo().Config
		cfg.MaxMsgSize = size
		h.natsConn.JetStream().UpdateStream(t.Context(), cfg)
	}
	limitMessageSize(1)
	h.postSigned(503, newTagEvent("shop", "1"))
	limitMessageSize(-1)
	h.postSigned(202, newTagEvent("shop", "2"))
	h.postSigned(202, newTagEvent("shop", "1"))
	h.expectLive("shop", "2")
}

func TestSourceAcceptsNothingWhileItsSecretIsUnreadable(t *testing.T) {
	h := startHTTPEventTest(t, testSourcesTOML)
	writeTestFiles(t, h.folder, map[string]string{"secret": ""})
	h.ReloadConfig(t.Context())
	h.post(503, "/events/token", newTagEvent("shop", "1"))
}

func TestStrangersCannotPileUpOrPushOutDeadLetters(t *testing.T) {
	h := startHTTPEventTest(t, testSourcesTOML)
	own := h.postWithToken(400, "", "{").DeadLetter
	letter := h.readDeadLetter(h.post(401, "/events/token", strings.Repeat("x", 1<<20)).DeadLetter)
	for range 205 { // over HTTP, the rate limit would make this take minutes
		h.natsConn.StoreHTTPDeadLetter(t.Context(), letter)
	}
	if all, err := h.natsConn.ListDeadLetters(t.Context(), 1000); len(all) != 201 || all[0].Seq != own || len(letter.Body) != 4<<10 {
		t.Errorf("got %d letters of %d bytes, %v", len(all), len(letter.Body), err)
	}
}
