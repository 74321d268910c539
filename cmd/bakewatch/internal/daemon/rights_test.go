package daemon

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	guardedEventsTOML = "[events.teamci]\npath = '/events'\ntoken_file = 'ci'\n"
	scopedTokensTOML  = "[events.reader]\ntoken_file = 'reader'\nmay = ['read']\nservices = ['shop']\n[events.all]\ntoken_file = 'all'\nmay = ['read']\n" +
		"[events.scanner]\ntoken_file = 'scanner'\nmay = ['evidence']\n[events.deployer]\ntoken_file = 'deployer'\nmay = ['announce']\n"
	testedShop = `{"id": "e1", "service": "shop", "version": "1", "source": "teamci", "proven_sender": "forged", ` + passedTests + `}`
	askShop    = "/api/v1/ready?service=shop&version=1"
)

// startRightsTest has a file with the token NAME-of-the-rights-test for each name.
func startRightsTest(t *testing.T, settings string) *httpEventTest {
	t.Parallel()
	h := &httpEventTest{t: t, folder: t.TempDir()}
	hash := must(bcrypt.GenerateFromPassword([]byte("right"), bcrypt.MinCost))(t)
	files := map[string]string{
		"bakewatch.toml": httpEventTestTOML + settings, "web.yml": fmt.Sprintf("basic_auth_users: {ana: %q}", hash),
		"plans/shop.toml": readyTestPlan, "plans/cart.toml": strings.NewReplacer("shop", "cart", "storefront", "basket").Replace(readyTestPlan),
	}
	for _, name := range []string{"ci", "reader", "all", "scanner", "deployer", "next"} {
		files[name] = name + "-of-the-rights-test"
	}
	writeTestFiles(t, h.folder, files)
	h.start()
	expectTrueEventually(t, "HTTP is served", func() bool { return h.role.owner.Load() != nil })
	return h
}

// expectAs posts the body if there is one. who is the name of a token, USER:PASSWORD or empty.
func (h *httpEventTest) expectAs(who, path, body string, status int, text string) string {
	h.t.Helper()
	request, _ := http.NewRequest(map[bool]string{true: "GET", false: "POST"}[body == ""], "http://"+h.HTTPAddress()+path, strings.NewReader(body))
	request.Header.Set("Bakewatch-As", "ana")
	if request.Close = true; strings.Contains(who, ":") {
		request.Header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(who)))
	} else if who != "" {
		request.Header.Set("Authorization", "Bearer "+who+"-of-the-rights-test")
	}
	gotStatus, got := h.send(request, status)
	if gotStatus != status || !strings.Contains(string(got), text) {
		h.t.Errorf("%s as %q: got %d %.900s, want %d with %q", path, who, gotStatus, got, status, text)
	}
	return string(got)
}

func TestTheTokenOfEventsGuardsEvidenceAndReady(t *testing.T) {
	h := startRightsTest(t, guardedEventsTOML)
	for _, who := range []string{"", "wrong"} {
		h.expectAs(who, "/api/v1/evidence", testedShop, 403, "[events.teamci] is missing or wrong")
		h.expectAs(who, "/api/v1/ready", testedShop, 403, "[events.teamci] is missing or wrong")
	}
	h.expectAs("ci", askShop, "", 403, "No functional test")
	h.expectAs("ci", "/api/v1/evidence", testedShop, 200, `"by":"teamci"`)
	for _, body := range []string{"", "{}"} {
		h.expectAs("", askShop, body, 403, "missing or wrong")
		h.expectAs("ci", askShop, body, 200, `"ready":true`)
	}
}

func TestTheSignatureOfEventsGuardsEvidence(t *testing.T) {
	h := startRightsTest(t, "require_login = true\n[events.hook]\npath = '/events'\nsecret_file = 'ci'\n")
	mac := hmac.New(sha256.New, []byte("ci-of-the-rights-test"))
	mac.Write([]byte(testedShop))
	h.expectAPIResponse(401, "", "GET", "ready?service=shop", "", "X-Hub-Signature-256", "00")
	h.expectAPIResponse(403, "is wrong", "POST", "evidence", testedShop, "X-Hub-Signature-256", "00")
	h.expectAPIResponse(200, `"by":"hook"`, "POST", "evidence", testedShop, "X-Hub-Signature-256", fmt.Sprintf("%x", mac.Sum(nil)))
}

func TestATokenHasOnlyItsRightsAndServices(t *testing.T) {
	for name, login := range map[string]string{"require_login": "require_login = true\n", "passwords": "web_config_file = 'web.yml'\n"} {
		t.Run(name, func(t *testing.T) {
			h := startRightsTest(t, login+scopedTokensTOML)
			h.expectAs("reader", "/events/reader", testedShop, 403, "announce")
			h.expectAs("reader", "/api/v1/evidence", testedShop, 403, "in may")
			h.expectAs("deployer", "/api/v1/ready?source=deployer", testedShop, 403, "in may")
			h.expectAs("scanner", askShop, "{}", 403, "in may")
			h.expectAs("deployer", "/events/deployer", testedShop, 202, "evidence is ignored")
			h.expectAs("deployer", "/events/deployer", `{"id": "e2", "service": "cart", "version": "1"}`, 202, "")
			h.expectLive("cart", "1")
			h.expectAs("reader", askShop+"0", "{}", 403, "not_recorded")
			h.expectAs("scanner", "/api/v1/evidence", `{"service": "shop", "version": "2", `+passedTests+`}`, 200, `"by":"scanner"`)
			if seen := h.expectAs("reader", "/api/v1/watches", "", 200, "shop") + h.expectAs("reader", "/api/v1/watches/shop", "", 200, "e1"); strings.Contains(seen, "cart") || strings.Contains(seen, `"passed":true`) {
				t.Errorf("another service or the deployer's evidence is in %s", seen)
			}
			for path, status := range map[string]int{"/api/v1/watches/e2": 404, "/api/v1/verdict?service=cart&gate=none": 404, "/api/v1/ready?service=cart&gate=none": 403, "/metrics": 401} {
				h.expectAs("reader", path, "", status, "")
				h.expectAs("all", path, "", 200, "")
				h.expectAs(":all-of-the-rights-test", path, "", 200, "") // as in a URL
				h.expectAs(":reader-of-the-rights-test", path, "", status, "")
			}
			for _, path := range []string{"/", "/plans", "/question/1", "/metrics", "/api/v1/watches", "/api/v1/verdict?service=shop", askShop} {
				h.expectAs("", path, "", 401, "")
			}
			h.expectAs("", askShop, "{}", 401, "")
			h.expectAs("deployer", "/api/v1/watches", "", 401, "")
			h.expectAs("reader", "/", "", 401, "")
			h.expectAs("all", "/api/v1/disarm", `{"service": "*"}`, 401, "")
			h.expectAs("all", "/-/reload", "{}", 401, "")
		})
	}
}

func TestOldAndNewTokensOverlap(t *testing.T) {
	h := startRightsTest(t, testTrustTOML+guardedEventsTOML)
	oldKey := must(h.settings.Load().SignAsSource("teamci", signing.SignedContent{}, time.Now()))(t)[signing.HeaderPublicKey][0]
	replaced := testTrustTOML + strings.Replace(guardedEventsTOML, "'ci'", "'next'", 1)
	h.reload(replaced + "old_secret_file = 'ci'\n")
	h.expectAs("ci", "/events", testedShop, 202, "")
	h.expectLive("shop", "1")
	h.expectAs("next", "/events", testedShop, 202, "")
	if config := h.settings.Load(); config.FindSourceByKey(oldKey) == nil || config.Redact("ci-of-the-rights-test") != "[redacted]" {
		t.Error("the old token must stay secret, and its waiting events valid")
	}
	h.reload(replaced)
	h.expectAs("ci", "/events", testedShop, 401, "wrong")
}

func TestWrongTokensAreThrottledLoggedAndCounted(t *testing.T) {
	h := startRightsTest(t, "web_config_file = 'web.yml'\n"+guardedEventsTOML+scopedTokensTOML)
	for i := range 10 {
		h.expectAs(fmt.Sprint("guess", i), "/events", testedShop, 401, "")
	}
	for path, body := range map[string]string{"/events": testedShop, "/api/v1/evidence": testedShop, "/api/v1/ready?source=teamci": testedShop, "/api/v1/watches": ""} {
		h.expectAs("guess", path, body, 429, "too many wrong")
	}
	h.expectAs("", "/events", testedShop, 401, "missing")
	h.expectAs("ci", "/events", testedShop, 202, "")
	h.expectAs("ana:guess", "/api/v1/watches", "", 401, "")
	h.expectAs("all", "/metrics", "", 200, `wrong_secrets_total{kind="token"} 14`)
	h.expectAs("ana:right", "/metrics", "", 200, `wrong_secrets_total{kind="password"} 1`)
	if log := h.log.String(); !strings.Contains(log, "kind=token client=127.0.0.1") || !strings.Contains(log, "kind=password") || strings.Contains(log, "guess") {
		t.Error(log)
	}
}

func TestTheRecordNamesTheProvenSender(t *testing.T) {
	h := startRightsTest(t, guardedEventsTOML+"[events.other]\ntoken_file = 'next'\n[events.open]\n")
	h.expectAs("next", "/events/other", testedShop, 202, "")
	h.expectAs("", "/events/open", strings.NewReplacer("shop", "cart", "e1", "e2").Replace(testedShop), 202, "")
	h.expectLive("cart", "1")
	for service, want := range map[string][2]string{"shop": {"other", "other"}, "cart": {"", "teamci (not proven)"}} {
		owner := h.role.owner.Load()
		view := must(owner.ShowWatch(t.Context(), watcher.WatchRef{NumberEventIDOrService: service}))(t)
		entries := must(h.journal.ReadWatchByNumber(t.Context(), view.WatchSeq))(t)
		if got := [2]string{entries[0].Deployment.ProvenSender, entries[0].Candidate.TestResults[0].ReportedBy}; got != want {
			t.Errorf("%s: got %q, want %q", service, got, want)
		}
		h.expectAs("", fmt.Sprint("/question/", view.WatchSeq), "", 200, service+" 1")
	}
}

func TestReplicasTakeUpReplacedKeysButNoKnownText(t *testing.T) {
	h := startRightsTest(t, "")
	for kind, key := range map[string]*replicaSharedKey{nats.FactKindVoteLinkKey: &h.identities.linkKey, nats.FactKindLoginCookieKey: &h.identities.cookieKey} {
		read := func() []byte {
			key.readAt = time.Time{}
			return must(h.identities.getOrCreateKey(t.Context(), key, kind))(t)
		}
		first := read()
		if !bytes.Equal(first, read()) || ReplaceSharedKeys(t.Context(), h.factStore) != nil || bytes.Equal(first, read()) {
			t.Errorf("the %s key must stay until it is replaced", kind)
		}
		known := []byte(`{"stream":"` + nats.DefaultDeploymentStreamName + `","seq":1}`)
		if h.factStore.Put(t.Context(), kind, sharedKeyFactName, known) != nil || bytes.Equal(known, read()) {
			t.Errorf("an acknowledgement became the %s key", kind)
		}
	}
}

func TestEmptyListTakesAllRightsFromATokenAndASigner(t *testing.T) {
	const token = "require_login = true\n" + testTrustTOML + "[events.all]\ntoken_file = 'all'\nmay = ['read', 'announce', 'evidence']\n"
	h, key := startRightsTest(t, token), newTestSigningKey(t).PublicKey()
	h.expectAs("all", "/events/all", testedShop, 202, "")
	h.expectLive("shop", "1")
	for _, scope := range []string{"services = []\n", "services = ['*']\nenvironments = []\n"} {
		h.reload(token + scope + "[trust.announcer.ci]\nnkeys = ['" + key + "']\n" + scope)
		h.expectAs("all", "/events/all", testedShop, 403, "may not announce")
		h.expectAs("all", "/api/v1/evidence", testedShop, 403, "")
		h.expectAs("all", "/api/v1/watches/shop", "", 404, "")
		h.expectAs("all", "/metrics", "", 401, "")
		now := h.settings.Load()
		if now.DaemonConfig.SignatureRequirements.EventSigners["ci"].MayAnnounce("shop", "production") || strings.Count(now.Problems.String(), "grants nothing") != 2 {
			t.Errorf("with %q, the signer may announce, or a warning is missing in:\n%s", scope, now.Problems)
		}
	}
}
