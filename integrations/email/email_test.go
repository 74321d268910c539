package email_test

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
	"golang.org/x/net/html"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/contract"
	"github.com/bakewatch/bakewatch/integrations/email"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/rules"
)

func TestChannelContract(t *testing.T) {
	encoded := base64.StdEncoding.EncodeToString([]byte("\x00" + testUsername + "\x00" + testPassword))
	contract.RunChannelSuite(t, contract.ChannelSuite{
		Kind: email.NewChannelKind(), Secrets: []string{testPassword, encoded},
		StartFakeTool: func(t *testing.T, conduct contract.ToolBehavior) (contract.FakeTool, bool) {
			ended := make(chan struct{})
			t.Cleanup(func() { close(ended) })
			behave, can := map[contract.ToolBehavior]func(net.Conn) error{
				contract.ToolSucceeds:      nil,
				contract.ToolSaysTryLater:  func(net.Conn) error { return newSMTPError(451, "try again later") },
				contract.ToolRefuses:       func(net.Conn) error { return newSMTPError(554, "rejected") },
				contract.ToolFailsHalfway:  func(conn net.Conn) error { return conn.Close() },
				contract.ToolNeverResponds: func(net.Conn) error { <-ended; return nil },
				contract.ToolRespondsEndlessly: func(conn net.Conn) error {
					for {
						if _, err := io.WriteString(conn, "250-and on and on\r\n"); err != nil {
							return err
						}
					}
				},
				contract.ToolEchoesSecrets: func(net.Conn) error { return newSMTPError(451, testPassword+" "+encoded) },
			}[conduct]
			if !can {
				return contract.FakeTool{}, false // SMTP has no redirects
			}
			s := (&fakeSMTPServer{respondToMailData: behave, skipsAuthAndStartTLS: conduct == contract.ToolRespondsEndlessly}).start(t, false)
			o := newOptionsForFakeServer(t, s)
			if s.skipsAuthAndStartTLS { // the flood is written to the raw connection, so TLS wouldn't work
				o.Encryption, o.Username, o.PasswordEnv = email.EncryptionNone, "", ""
			}
			return contract.FakeTool{IntegrationOptions: o, Calls: func() (calls []contract.ReceivedCall) {
				for _, m := range s.receivedMails() {
					l := parseMail(t, m.rawMessage)
					key, _, _ := strings.Cut(strings.TrimPrefix(l.header.Get("Message-Id"), "<"), ".")
					checkHTMLSafetyAndReadText(t, l.html)
					calls = append(calls, contract.ReceivedCall{IdempotencyKey: key, VisibleText: l.subject + "\n" + l.plainText})
				}
				return calls
			}}, true
		},
	})
}

func newSMTPError(code int, text string) error {
	return &smtp.SMTPError{Code: code, EnhancedCode: smtp.EnhancedCode{code / 100, 0, 0}, Message: text}
}

// newOptionsForFakeServer returns options for the server with a password and STARTTLS.
func newOptionsForFakeServer(t *testing.T, s *fakeSMTPServer) *email.Options {
	t.Helper()
	t.Setenv("MAIL_PASSWORD", testPassword)
	o := email.NewChannelKind().NewDefaultOptions().(*email.Options)
	o.ServerAddress, o.Sender, o.Recipients = s.address, "Bakewatch <bakewatch@example.com>", []string{"oncall@example.com"}
	o.Username, o.PasswordEnv, o.TLS = testUsername, "MAIL_PASSWORD", &outbound.TLSOptions{CAFile: s.caFile}
	return o
}

func sendMessage(t *testing.T, o *email.Options, m actions.Message) (receipt, log string, err error) {
	t.Helper()
	if err := o.Check(); err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	notifier, err := o.NewNotifier("mail", slog.New(slog.NewTextHandler(&text, nil)))
	if err != nil {
		t.Fatal(err)
	}
	receipt, err = notifier.Notify(t.Context(), "42-mail", m)
	return receipt, text.String(), err
}

var sampleMessage = actions.Message{
	Topic: "ruled", Level: actions.LevelUrgent, Title: "checkout 2.4.0 → 2.3.9 (production)? <b>é</b>\r\nBcc: eve@example.com",
	Lines:   []string{"4.1% > 1%", "by <script>alert(1)</script>\nand {{.}} & more", ""},
	Service: "checkout", Environment: "production", Version: "2.4.0", Target: "2.3.9", Owner: "team-checkout", Cluster: "main", Watch: "12",
	At:    time.Date(2026, 11, 23, 1, 2, 3, 0, time.UTC),
	Links: map[string]string{"runbook": "https://wiki.example/x?a=1&b=<2>", "<img>": "https://x.example/\"onclick=1", "bad": "javascript:alert(1)"},
	Question: &actions.MessageQuestion{
		Needs: map[string]int{"oncall": 2}, Within: rules.Duration(10 * time.Minute), Silence: "keep",
		Answers: []actions.AnswerOption{{Choice: "keep", Command: "bakewatch answer 12 keep"}},
	},
}

func TestMailContent(t *testing.T) {
	s := (&fakeSMTPServer{}).start(t, false)
	receipt, _, err := sendMessage(t, newOptionsForFakeServer(t, s), sampleMessage)
	if err != nil || receipt != "<42-mail.main@example.com>" {
		t.Fatalf("%q, %v", receipt, err)
	}
	got := s.receivedMails()[0]
	l := parseMail(t, got.rawMessage)
	if got.sender != "bakewatch@example.com" || !slices.Equal(got.recipients, []string{"oncall@example.com"}) || !got.wasEncrypted || got.authenticatedUser != testUsername {
		t.Errorf("%+v", got)
	}
	for name, want := range map[string]string{
		"From": `"Bakewatch" <bakewatch@example.com>`, "To": "<oncall@example.com>", "Date": "Mon, 23 Nov 2026 01:02:03 +0000",
		"Message-Id": receipt, "In-Reply-To": "<watch-12.main@example.com>", "References": "<watch-12.main@example.com>",
		"Auto-Submitted": "auto-generated", "Importance": "high", "Bcc": "", "User-Agent": "",
	} {
		if value := l.header.Get(name); value != want {
			t.Errorf("%s is %q, want %q", name, value, want)
		}
	}
	if l.subject != "Urgent: checkout 2.4.0 → 2.3.9 (production)? <b>é</b>  Bcc: eve@example.com" || l.contentType != "multipart/alternative" {
		t.Errorf("%s: %q", l.contentType, l.subject)
	}
	wantText := `Urgent: checkout 2.4.0 → 2.3.9 (production)? <b>é</b>  Bcc: eve@example.com

4.1% > 1%
by <script>alert(1)</script> and {{.}} & more

runbook: https://wiki.example/x?a=1&b=<2>
<img> (x.example): https://x.example/%22onclick=1

Needs 2 of oncall within 10m. Without an answer, nothing is rolled back.
keep: bakewatch answer 12 keep

-- 
checkout · production · 2.4.0 (rollback target 2.3.9) · team-checkout · 12
`
	if l.plainText != wantText {
		t.Errorf("the text is\n%s\nwant\n%s", l.plainText, wantText)
	}
	shown := checkHTMLSafetyAndReadText(t, l.html)
	for _, part := range []string{"Urgent:", "<b>é</b>", "<script>alert(1)</script>", "Needs 2 of oncall", "bakewatch answer 12 keep", "2.4.0 (rollback target 2.3.9) · team-checkout"} {
		if !strings.Contains(shown, part) {
			t.Errorf("%q is missing in %q", part, shown)
		}
	}
}

// checkHTMLSafetyAndReadText returns the text of the HTML part. It fails the test if it finds
// dangerous elements or attributes.
func checkHTMLSafetyAndReadText(t *testing.T, page string) string {
	t.Helper()
	root, err := html.Parse(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	for node := range root.Descendants() {
		switch {
		case node.Type == html.TextNode:
			text.WriteString(node.Data)
		case node.Type == html.ElementNode && slices.Contains([]string{"script", "img", "b", "iframe", "form", "link", "object"}, node.Data):
			t.Errorf("dangerous element %s", node.Data)
		}
		for _, attr := range node.Attr {
			if strings.HasPrefix(attr.Key, "on") || attr.Key == "href" && !strings.HasPrefix(attr.Val, "https://") {
				t.Errorf("dangerous attribute %s=%q", attr.Key, attr.Val)
			}
		}
	}
	return text.String()
}

func TestMessagesOfAWatchFormAThread(t *testing.T) {
	s := (&fakeSMTPServer{}).start(t, false)
	o := newOptionsForFakeServer(t, s)
	other := sampleMessage
	other.Watch = "13"
	for _, m := range []actions.Message{sampleMessage, sampleMessage, other, {Title: "without a watch"}} {
		if _, _, err := sendMessage(t, o, m); err != nil {
			t.Fatal(err)
		}
	}
	var threads, ids []string
	for _, mail := range s.receivedMails() {
		l := parseMail(t, mail.rawMessage)
		threads, ids = append(threads, l.header.Get("References")), append(ids, l.header.Get("Message-Id"))
	}
	if want := []string{"<watch-12.main@example.com>", "<watch-12.main@example.com>", "<watch-13.main@example.com>", ""}; !slices.Equal(threads, want) {
		t.Errorf("%q", threads)
	}
	if ids[0] != ids[1] {
		t.Errorf("a retry has another id: %q", ids)
	}
}

func TestEncryption(t *testing.T) {
	t.Run("tls", func(t *testing.T) {
		s := (&fakeSMTPServer{}).start(t, true)
		o := newOptionsForFakeServer(t, s)
		o.Encryption = email.EncryptionTLS
		if _, _, err := sendMessage(t, o, sampleMessage); err != nil || len(s.receivedMails()) != 1 {
			t.Errorf("%v", err)
		}
	})
	t.Run("none", func(t *testing.T) {
		s := (&fakeSMTPServer{skipsAuthAndStartTLS: true}).start(t, false)
		o := newOptionsForFakeServer(t, s)
		o.Encryption, o.Username, o.PasswordEnv = email.EncryptionNone, "", ""
		if _, _, err := sendMessage(t, o, sampleMessage); err != nil || s.receivedMails()[0].wasEncrypted {
			t.Errorf("%v", err)
		}
	})
	t.Run("starttls with a server that doesn't support it", func(t *testing.T) {
		s := (&fakeSMTPServer{skipsAuthAndStartTLS: true}).start(t, false)
		_, _, err := sendMessage(t, newOptionsForFakeServer(t, s), sampleMessage)
		if actions.ClassifyError(err) != actions.ErrorClassPermanent || !strings.Contains(err.Error(), "doesn't support STARTTLS") || len(s.receivedMails()) != 0 {
			t.Errorf("%v", err)
		}
	})
	t.Run("unknown certificate authority", func(t *testing.T) {
		s := (&fakeSMTPServer{}).start(t, false)
		o := newOptionsForFakeServer(t, s)
		o.TLS = nil
		_, _, err := sendMessage(t, o, sampleMessage)
		if actions.ClassifyError(err) != actions.ErrorClassSafeToRetry || !strings.Contains(err.Error(), "certificate") || len(s.receivedMails()) != 0 {
			t.Errorf("%v", err)
		}
	})
	t.Run("certificate of another server", func(t *testing.T) {
		s := (&fakeSMTPServer{}).start(t, false)
		o := newOptionsForFakeServer(t, s)
		o.TLS.ServerName = "mail.other.example"
		if _, _, err := sendMessage(t, o, sampleMessage); err == nil || !strings.Contains(err.Error(), "certificate") || len(s.receivedMails()) != 0 {
			t.Errorf("%v", err)
		}
	})
}

func TestAuthentication(t *testing.T) {
	for login, says := range map[string]string{sasl.Plain: "", sasl.Login: "", "CRAM-MD5": "doesn't offer password authentication"} {
		s := (&fakeSMTPServer{authMechanism: login}).start(t, false)
		_, _, err := sendMessage(t, newOptionsForFakeServer(t, s), sampleMessage)
		if (says == "") != (err == nil) || err != nil && (!strings.Contains(err.Error(), says) || actions.ClassifyError(err) != actions.ErrorClassPermanent) {
			t.Errorf("%s: %v", login, err)
		}
	}
	for _, login := range []string{sasl.Plain, sasl.Login} {
		s := (&fakeSMTPServer{authMechanism: login}).start(t, false)
		o := newOptionsForFakeServer(t, s)
		t.Setenv("MAIL_PASSWORD", "wrong-password")
		_, _, err := sendMessage(t, o, sampleMessage)
		if actions.ClassifyError(err) != actions.ErrorClassPermanent || !strings.Contains(err.Error(), "password is wrong") ||
			strings.Contains(err.Error(), "wrong-password") || strings.Contains(err.Error(), base64.StdEncoding.EncodeToString([]byte("\x00"+testUsername+"\x00wrong-password"))) {
			t.Errorf("%s: %v", login, err)
		}
	}
}

func TestServerErrorsAreClassified(t *testing.T) {
	for name, c := range map[string]struct {
		server *fakeSMTPServer
		want   actions.ErrorClass
		says   string
	}{
		"sender rejected for now": {&fakeSMTPServer{mailFromResponseError: newSMTPError(451, "greylisted")}, actions.ErrorClassSafeToRetry, "greylisted"},
		"sender rejected":         {&fakeSMTPServer{mailFromResponseError: newSMTPError(550, "not you")}, actions.ErrorClassPermanent, "not you"},
		"unknown mailbox":         {&fakeSMTPServer{recipientErrors: map[string]error{"oncall@example.com": newSMTPError(550, "no such user")}}, actions.ErrorClassPermanent, "no such user"},
		"full mailbox":            {&fakeSMTPServer{recipientErrors: map[string]error{"oncall@example.com": newSMTPError(452, "full")}}, actions.ErrorClassSafeToRetry, "full"},
		"mail rejected for now":   {&fakeSMTPServer{respondToMailData: func(net.Conn) error { return newSMTPError(450, "busy") }}, actions.ErrorClassSafeToRetry, "busy"},
		"mail rejected":           {&fakeSMTPServer{respondToMailData: func(net.Conn) error { return newSMTPError(554, "spam") }}, actions.ErrorClassPermanent, "spam"},
		"connection closed":       {&fakeSMTPServer{respondToMailData: func(conn net.Conn) error { return conn.Close() }}, actions.ErrorClassSafeToRetry, ""},
		"server shutting down":    {&fakeSMTPServer{respondToMailData: func(net.Conn) error { return newSMTPError(421, "shutting down") }}, actions.ErrorClassSafeToRetry, "shutting down"},
	} {
		t.Run(name, func(t *testing.T) {
			receipt, _, err := sendMessage(t, newOptionsForFakeServer(t, c.server.start(t, false)), sampleMessage)
			if err == nil || receipt != "" || actions.ClassifyError(err) != c.want || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%q, class %d: %v", receipt, actions.ClassifyError(err), err)
			}
		})
	}
}

func TestOtherRecipientsGetTheMailIfSomeAreRejected(t *testing.T) {
	s := (&fakeSMTPServer{recipientErrors: map[string]error{"gone@example.com": newSMTPError(550, "no such user"), "full@example.com": newSMTPError(452, "full")}}).start(t, false)
	o := newOptionsForFakeServer(t, s)
	o.Recipients = []string{"gone@example.com", "Ana <ana@example.com>", "full@example.com"}
	receipt, log, err := sendMessage(t, o, sampleMessage)
	if err != nil || receipt == "" || !slices.Equal(s.receivedMails()[0].recipients, []string{"ana@example.com"}) {
		t.Fatalf("%q, %v", receipt, err)
	}
	for _, part := range []string{"gone@example.com", "no such user", "full@example.com", "watch=12"} {
		if !strings.Contains(log, part) {
			t.Errorf("the log doesn't contain %q: %s", part, log)
		}
	}
	s.recipientErrors["ana@example.com"] = newSMTPError(550, "left")
	if _, _, err := sendMessage(t, o, sampleMessage); actions.ClassifyError(err) != actions.ErrorClassSafeToRetry || !strings.Contains(err.Error(), "rejected all recipients") {
		t.Errorf("all rejected, one of them temporarily: %v", err)
	}
}

func TestUnreachableServerIsRetried(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &fakeSMTPServer{address: listener.Addr().String()}
	if err := listener.Close(); err != nil {
		t.Fatal(err)
	}
	o := newOptionsForFakeServer(t, s)
	o.TLS = nil
	if _, _, err := sendMessage(t, o, sampleMessage); actions.ClassifyError(err) != actions.ErrorClassSafeToRetry {
		t.Errorf("%v", err)
	}
	o.ServerAddress = "169.254.169.254:587"
	if _, _, err := sendMessage(t, o, sampleMessage); actions.ClassifyError(err) != actions.ErrorClassPermanent || !strings.Contains(err.Error(), "allow_link_local") {
		t.Errorf("metadata address: %v", err)
	}
}

func TestSilentServerTimesOut(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	o := newOptionsForFakeServer(t, &fakeSMTPServer{address: listener.Addr().String()})
	o.TLS, o.Timeout = nil, rules.Duration(50*time.Millisecond)
	_, _, err = sendMessage(t, o, sampleMessage)
	if actions.ClassifyError(err) != actions.ErrorClassSafeToRetry || !strings.Contains(err.Error(), "deadline exceeded") {
		t.Errorf("%v", err)
	}
}

func TestEndlessReplyIsCutOff(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		conn, err := listener.Accept()
		for err == nil {
			_, err = io.WriteString(conn, "220-and on and on\r\n")
		}
	}()
	o := newOptionsForFakeServer(t, &fakeSMTPServer{address: listener.Addr().String()})
	o.TLS = nil
	_, _, err = sendMessage(t, o, sampleMessage)
	if actions.ClassifyError(err) != actions.ErrorClassSafeToRetry || !strings.Contains(err.Error(), "reply is too long") {
		t.Errorf("%v", err)
	}
}

func TestOptionsAreChecked(t *testing.T) {
	for says, change := range map[string]func(*email.Options){
		`server: "mail" is not a host:port`: func(o *email.Options) { o.ServerAddress = "mail" },
		`server: ":587" is not a host:port`: func(o *email.Options) { o.ServerAddress = ":587" },
		`from: "bakewatch" is not a mail`:   func(o *email.Options) { o.Sender = "bakewatch" },
		"from: ":                            func(o *email.Options) { o.Sender = "a@x.org\r\nBcc: b@x.org" },
		"to: missing":                       func(o *email.Options) { o.Recipients = nil },
		`to: "x, y@z" is not a mail`:        func(o *email.Options) { o.Recipients = []string{"x, y@z"} },
		"write the domain as xn--":          func(o *email.Options) { o.Recipients = []string{"x@bücher.example"} },
		"password_file: missing":            func(o *email.Options) { o.Username = "x" },
		"username: missing":                 func(o *email.Options) { o.PasswordEnv = "X" },
		"encryption: the password would":    func(o *email.Options) { o.Username, o.PasswordEnv, o.Encryption = "x", "X", email.EncryptionNone },
		"hello: must be":                    func(o *email.Options) { o.HelloName = "a b" },
		"timeout: ":                         func(o *email.Options) { o.Timeout = rules.Duration(time.Hour) },
		"tls: cert_file and key_file":       func(o *email.Options) { o.TLS = &outbound.TLSOptions{CertFile: "x"} },
	} {
		o := email.NewChannelKind().NewDefaultOptions().(*email.Options)
		o.ServerAddress, o.Sender, o.Recipients = "mail.example.com:587", "a@example.com", []string{"b@example.com"}
		change(o)
		if err := o.Check(); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("want %q: %v", says, err)
		}
	}
	var field *rules.ConfigKeyError
	if err := email.NewChannelKind().NewDefaultOptions().Check(); !errors.As(err, &field) || !strings.Contains(fmt.Sprint(err), "server") {
		t.Errorf("empty options: %v", err)
	}
}
