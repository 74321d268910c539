package slack_test

import (
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/contract"
	"github.com/bakewatch/bakewatch/integrations/slack"
	"github.com/bakewatch/bakewatch/rules"
)

const secretWebhookPath = "/services/T00000001/B00000002/fakefakefakefakefakefake"

func TestWebhookFulfillsTheChannelContract(t *testing.T) {
	contract.RunChannelSuite(t, contract.ChannelSuite{
		Kind: slack.NewChannelKind(), Secrets: []string{secretWebhookPath, "fakefakefakefakefakefake"},
		StartFakeTool: func(t *testing.T, conduct contract.ToolBehavior) (contract.FakeTool, bool) {
			web := contract.StartFakeServer(t, conduct, func(r *http.Request, body []byte) contract.ReceivedCall {
				got, refused := parseAndCheckWebhookRequest(r, body)
				if refused != nil {
					t.Error(refused)
					return contract.ReceivedCall{}
				}
				return contract.ReceivedCall{IdempotencyKey: strings.TrimPrefix(got.Blocks[0].BlockID, "bakewatch-"), VisibleText: got.visibleTextAndButtonLabels()}
			}, func(w http.ResponseWriter, _ contract.ReceivedCall) { _, _ = io.WriteString(w, "ok") })
			outside := web.AsUnconfiguredFakeTool(conduct)
			outside.IntegrationOptions = newWebhookOptions(t, web.URL+secretWebhookPath)
			return outside, true
		},
	})
}

func newWebhookOptions(t *testing.T, url string) *slack.Options {
	t.Helper()
	t.Setenv("SLACK_URL", url)
	o := slack.NewChannelKind().NewDefaultOptions().(*slack.Options)
	o.WebhookURLEnv = "SLACK_URL"
	return o
}

// postToFakeWebhook sends the message to a webhook that responds with this status and body.
func postToFakeWebhook(t *testing.T, status int, body string, m actions.Message) (webhookRequestBody, string, error) {
	t.Helper()
	var got webhookRequestBody
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		var refused error
		if got, refused = parseAndCheckWebhookRequest(r, sent); refused != nil {
			t.Error(refused)
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	defer server.Close()
	notifier, err := newWebhookOptions(t, server.URL+secretWebhookPath).NewNotifier("chat", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	receipt, err := notifier.Notify(t.Context(), "k", m)
	return got, receipt, err
}

func TestWebhookErrorsAreClassified(t *testing.T) {
	for name, c := range map[string]struct {
		status int
		body   string
		want   actions.ErrorClass
		says   string
	}{
		"invalid payload":                 {400, "invalid_payload", actions.ErrorClassPermanent, "invalid_payload"},
		"removed webhook":                 {404, "no_service", actions.ErrorClassPermanent, "create a new one"},
		"removed webhook, status 500":     {500, "no_service\n", actions.ErrorClassPermanent, "create a new one"},
		"revoked URL, status 200":         {200, "invalid_token", actions.ErrorClassPermanent, "create a new webhook"},
		"archived channel":                {410, "channel_is_archived", actions.ErrorClassPermanent, "archived"},
		"disabled by an administrator":    {403, "action_prohibited", actions.ErrorClassPermanent, "administrator"},
		"internal error of Slack":         {500, "rollup_error", actions.ErrorClassSafeToRetry, "rollup_error"},
		"gateway error":                   {502, "<html>", actions.ErrorClassSafeToRetry, "502"},
		"login page of a proxy":           {200, "<html>log in</html>", actions.ErrorClassSafeToRetry, "not from Slack"},
		"empty response":                  {200, "", actions.ErrorClassSafeToRetry, "not from Slack"},
		"unknown error with a 4xx status": {418, "teapot", actions.ErrorClassPermanent, "418"},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, err := postToFakeWebhook(t, c.status, c.body, actions.Message{Title: "hello"})
			if err == nil || actions.ClassifyError(err) != c.want || !strings.Contains(err.Error(), c.says) {
				t.Errorf("class %d, want %d with %q: %v", actions.ClassifyError(err), c.want, c.says, err)
			}
		})
	}
}

func TestMessageLayout(t *testing.T) {
	got, receipt, err := postToFakeWebhook(t, 200, "ok", actions.Message{
		Level: actions.LevelUrgent, Title: "checkout 2.4.0 → 2.3.9 (production)?",
		Lines:   []string{"4.1% > 1%", "", "Nothing else was deployed & <!here> is text."},
		Service: "checkout", Environment: "production", Version: "2.4.0", Target: "2.3.9", Watch: "4711",
		Links: map[string]string{"runbook": "https://wiki.example/a?b=1&c=<2>|3", "bad": "javascript:alert(1)", "worse": "https:///x", "with a host": "javascript://h/%0aalert(1)", "a file": "file://h/etc/passwd"},
		Question: &actions.MessageQuestion{
			Needs: map[string]int{"owners": 1, "oncall": 2}, Within: rules.Duration(15 * time.Minute), Silence: "keep", Answers: []actions.AnswerOption{{Choice: "keep", Command: "bakewatch answer `checkout`"}},
		},
	})
	if err != nil || receipt != "ok" {
		t.Fatalf("%q, %v", receipt, err)
	}
	want := []string{
		"🔴 Urgent: *checkout 2.4.0 → 2.3.9 (production)?*",
		"4.1% &gt; 1%\nNothing else was deployed &amp; &lt;!here&gt; is text.",
		"<https://wiki.example/a?b=1&amp;c=%3C2%3E%7C3|runbook>",
		"Needs 2 of oncall and 1 of owners within 15m. Without an answer, nothing is rolled back.\nkeep: `bakewatch answer 'checkout'`",
	}
	for i, text := range want {
		if got.Blocks[i].Text.Text != text {
			t.Errorf("block %d is\n%s\nwant\n%s", i, got.Blocks[i].Text.Text, text)
		}
	}
	if last := got.Blocks[len(got.Blocks)-1]; len(got.Blocks) != 5 || last.Elements[0].toTextObject().Text != "checkout · production · 2.4.0 (rollback target 2.3.9) · 4711" {
		t.Errorf("the last of %d blocks is %+v", len(got.Blocks), last)
	}
	if !strings.HasPrefix(got.FallbackText, "🔴 Urgent: checkout 2.4.0 → 2.3.9") {
		t.Errorf("fallback %q", got.FallbackText)
	}
}

func TestQuestionText(t *testing.T) {
	q := actions.MessageQuestion{Needs: map[string]int{"oncall": 1, "owners": 2}, Within: rules.Duration(15 * time.Minute), Silence: "keep"}
	veto := q
	veto.IsVetoCountdown, veto.Silence = true, "roll-back"
	heard := q
	heard.Deadline = time.Date(2026, 11, 23, 1, 2, 3, 0, time.UTC)
	for want, q := range map[string]actions.MessageQuestion{
		"Needs 1 of oncall and 2 of owners within 15m. Without an answer, nothing is rolled back.":                             q,
		"Anyone in oncall or owners may object within 15m. Without an objection, it is rolled back.":                           veto,
		"Needs 1 of oncall and 2 of owners by <!date^1795395723^{time}|01:02 UTC>. Without an answer, nothing is rolled back.": heard,
	} {
		got, _, err := postToFakeWebhook(t, 200, "ok", actions.Message{Title: "?", Question: &q})
		if err != nil || got.Blocks[1].Text.Text != want {
			t.Errorf("%q, want %q: %v", got.Blocks[1].Text.Text, want, err)
		}
	}
}

func TestLongMessageIsTruncated(t *testing.T) {
	lines := make([]string, 1000)
	for i := range lines {
		lines[i] = strings.Repeat("&", 300)
	}
	got, _, err := postToFakeWebhook(t, 200, "ok", actions.Message{Title: strings.Repeat("<", 5000), Lines: lines})
	if err != nil {
		t.Fatal(err)
	}
	if last := got.Blocks[len(got.Blocks)-1].Text.Text; !strings.Contains(last, "more lines") {
		t.Errorf("the last block is %.100q", last)
	}
	if first := got.Blocks[0].Text.Text; !strings.HasSuffix(first, "&lt;…*") {
		t.Errorf("the title ends in %q", first[len(first)-20:])
	}
}

func TestWebhookURLIsRequiredAndStaysSecret(t *testing.T) {
	if err := slack.NewChannelKind().NewDefaultOptions().Check(); err == nil || !strings.Contains(err.Error(), "url_file: missing") {
		t.Errorf("no URL: %v", err)
	}
	_, err := newWebhookOptions(t, "http://hooks.slack.com"+secretWebhookPath).NewNotifier("chat", slog.New(slog.DiscardHandler))
	if err == nil || !strings.Contains(err.Error(), "use https") || strings.Contains(err.Error(), "fakefake") {
		t.Errorf("unencrypted: %v", err)
	}
	_, err = newWebhookOptions(t, "hooks.slack.com"+secretWebhookPath).NewNotifier("chat", slog.New(slog.DiscardHandler))
	if err == nil || strings.Contains(err.Error(), "fakefake") {
		t.Errorf("invalid URL: %v", err)
	}
	_, err = newWebhookOptions(t, "").NewNotifier("chat", slog.New(slog.DiscardHandler))
	if err == nil || errors.Unwrap(err) == nil {
		t.Errorf("empty URL: %v", err)
	}
}
