package daemon

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	client "github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/intake"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	readyTestPlan = "service = 'shop'\nowner = 'team'\naliases = ['storefront']\n[[rule]]\nkind = 'query'\nexpr = 'vector(1)'\nmax = 2\n[ready]\nevidence = ['functional']\nblock = ['evidence']\n"
	passedTests   = `"evidence": [{"kind": "functional", "passed": true}]`
)

func startReadyTest(t *testing.T, settings string) *httpEventTest {
	h := startHTTPEventTest(t, settings)
	writeTestFiles(t, h.folder, map[string]string{"plans/shop.toml": readyTestPlan})
	h.reload(settings)
	expectTrueEventually(t, "HTTP is served", func() bool { return h.role.owner.Load() != nil })
	return h
}

func (h *httpEventTest) expectAPIResponse(status int, text, method, path, body string, headers ...string) {
	h.t.Helper()
	request, _ := http.NewRequest(method, "http://"+h.HTTPAddress()+"/api/v1/"+path, strings.NewReader(body))
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	request.Close = true
	gotStatus, got := h.send(request, status)
	if gotStatus != status || !strings.Contains(string(got), text) {
		h.t.Errorf("%s %s %s: got %d %s, want %d with %q", method, path, body, gotStatus, got, status, text)
	}
}

func TestOnlyAnAnnouncersFreshSignatureCountsAsEvidence(t *testing.T) {
	key, stranger := newTestSigningKey(t), newTestSigningKey(t)
	h := startReadyTest(t, testTrustTOML+"[trust.announcer.ci]\nnkeys = ['"+key.PublicKey()+"']\nservices = ['shop']\nenvironments = ['production']\n")
	bare := rules.Deployment{Service: "shop", Environment: "production", Version: "2"}
	tested, staging := bare, bare
	tested.Evidence = []rules.TestResult{{Kind: rules.TestFunctional, HasPassed: true}}
	staging.Environment, staging.Evidence = "staging", tested.Evidence
	for name, test := range map[string]struct {
		key *signing.PrivateKey
		d   rules.Deployment
	}{"unsigned": {nil, tested}, "unknown key": {&stranger, tested}, "another environment": {&key, staging}} {
		if _, err := h.natsConn.ReportEvidence(t.Context(), test.key, test.d); !errors.Is(err, watcher.ErrSenderNotTrusted) {
			t.Errorf("%s: %v", name, err)
		}
		if a := must(h.natsConn.AskReady(t.Context(), test.key, test.d, false))(t); a.IsReady || a.NotRecordedReason == "" || a.CandidateSeq != 0 {
			t.Errorf("%s: %+v", name, a)
		}
	}
	send := func(signed *client.Msg, subject, body string) string {
		msg := &client.Msg{Subject: subject, Header: signed.Header, Data: []byte(body)}
		return must(h.natsConn.RawConn().RequestMsgWithContext(t.Context(), msg))(t).Header.Get("Nats-Service-Error-Code")
	}
	const subject, body = "bakewatch.evidence.production.storefront", `{"version": "2", ` + passedTests + `}`
	signed := signTestMessage(t, key, &client.Msg{Subject: subject, Data: []byte(body)}, time.Now())
	old := signTestMessage(t, key, &client.Msg{Subject: subject, Data: []byte(body)}, time.Now().Add(-time.Hour))
	if got := fmt.Sprintf("%q", []string{
		send(old, subject, body), send(signed, subject, strings.Replace(body, "2", "3", 1)), send(signed, subject, `{"service": "cart", "version": "2"}`),
		send(signed, subject, body), send(signed, subject, body),
	}); got != `["403" "403" "400" "" "403"]` {
		t.Errorf("old, changed, another service, valid, replayed: %s", got)
	}
	if a := must(h.natsConn.AskReady(t.Context(), &key, bare, false))(t); !a.IsReady || a.NotRecordedReason != "" {
		t.Errorf("%+v", a)
	}
	h.expectAPIResponse(200, "requires signatures", "POST", "ready?service=shop&version=2", `{"name": "from Flagger"}`)
	h.expectAPIResponse(403, "No functional test", "GET", "ready?service=shop&version=3", "")
}

func TestReadyOverHTTPTrustsTheSendersOfEvents(t *testing.T) {
	h := startReadyTest(t, testSourcesTOML)
	body := func(service, version string) string {
		return fmt.Sprintf(`{"service": %q, "version": %q, %s}`, service, version, passedTests)
	}
	token := "Bearer " + testSourceSecret
	h.expectAPIResponse(403, "through a proxy", "POST", "evidence", body("shop", "1"), "X-Forwarded-For", "192.0.2.1")
	h.expectAPIResponse(403, "token", "POST", "evidence?source=token", body("shop", "1"), "Authorization", "Bearer wrong")
	h.expectAPIResponse(403, "with a secret", "POST", "ready?source=open", body("shop", "1"))
	h.expectAPIResponse(403, "may not announce", "POST", "evidence?source=token", body("billing", "1"), "Authorization", token)
	h.expectAPIResponse(403, "GET only reads", "GET", "ready?service=shop&version=1", "")
	h.expectAPIResponse(403, "names no version", "POST", "ready?service=shop", "")
	h.expectAPIResponse(400, "service", "GET", "ready?service=a%20b&version=1", "")
	h.expectAPIResponse(400, "kind", "POST", "evidence", `{"service": "shop", "version": "1", "evidence": [{"kind": "vibes", "passed": true}]}`)

	h.expectAPIResponse(200, `"by":"token"`, "POST", "evidence?source=token", body("shop", "1"), "Authorization", token)
	h.expectAPIResponse(200, `"ready":true`, "GET", "ready?service=shop&version=1", "")
	h.expectAPIResponse(200, `"number"`, "POST", "ready", body("shop", "2"))

	mac := hmac.New(sha256.New, []byte(testSourceSecret))
	mac.Write([]byte(body("shop", "3")))
	signature := fmt.Sprintf("sha256=%x", mac.Sum(nil))
	h.expectAPIResponse(200, `"version":"3"`, "POST", "ready?source=signed&service=shop&version=4", body("shop", "3"), "X-Hub-Signature-256", signature)
	h.expectAPIResponse(403, "replay", "POST", "evidence?source=signed", body("shop", "3"), "X-Hub-Signature-256", signature)
}

func TestFreezesAndPoliciesBlockAServiceWithoutAPlan(t *testing.T) {
	const policy = "[[policy]]\nservices = ['pay-*']\nready.block = ['target']\n"
	h := startReadyTest(t, policy)
	h.expectAPIResponse(200, "No valid plan matches cart", "POST", "ready?service=cart&version=1", "")
	h.expectAPIResponse(403, "This needs a plan.", "POST", "ready?service=pay-out&version=1", "")
	h.reload(policy + "[calendar.always]\nweekdays = ['sunday:saturday']\nfreeze = true\n")
	h.expectAPIResponse(403, "The freeze", "POST", "ready?service=cart&version=1", "")
}

func TestOnlyThePartitionOfAServiceAnswersReady(t *testing.T) {
	a, b := startSteppedPartitions(t)
	b.loadPlansAndReplaceClaims("shop")
	if err := a.partition.Claims.ReadAllClaims(t.Context()); err != nil {
		t.Fatal(err)
	}
	for p, handle := range map[*steppedPartition]nats.PreparationHandler{
		a: func(ctx context.Context, in nats.PreparationRequest) (any, error) {
			return (&intake.Preparations{Receiver: a.intake}).HandleNATS(ctx, nil, in)
		},
		b: func(context.Context, nats.PreparationRequest) (any, error) {
			return watcher.ReadyAnswer{Version: "from b"}, nil
		},
	} {
		if err := errors.Join(p.natsConn.StartPreparationServer(t.Context(), handle), p.natsConn.RawConn().Flush()); err != nil {
			t.Fatal(err)
		}
	}
	for range 20 {
		if answer, err := a.natsConn.AskReady(t.Context(), nil, rules.Deployment{Service: "shop", Environment: "production", Version: "1"}, false); answer.Version != "from b" {
			t.Fatal(answer, err)
		}
	}
}

func TestEvidenceThatIsRefusedDoesNotMakeAVersionReady(t *testing.T) {
	h := startReadyTest(t, "")
	body := func(version string) string {
		return fmt.Sprintf(`{"service": "shop", "version": %q, "evidence": [{"kind": "functional", "passed": true, "digest": %q}]}`, version, strings.Repeat("ab", 32))
	}
	h.expectAPIResponse(200, `"ready":true`, "POST", "ready", body("1"))
	h.expectAPIResponse(403, "already evidence for 1", "POST", "ready", body("2"))
}
