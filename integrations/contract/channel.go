package contract

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/rules"
)

// ChannelSuite describes a kind of channel to its tests.
type ChannelSuite struct {
	Kind          rules.ComponentKind
	StartFakeTool FakeToolStarter // its IntegrationOptions are actions.ChannelOptions
	Secrets       []string        // the secrets in StartFakeTool's options
	// ParseCallFromLogLine is set if the channel writes to the daemon's log. It parses a line, and
	// replaces the fake's Calls.
	ParseCallFromLogLine func(line string) (ReceivedCall, bool)
}

// sampleQuestionMessage has every field, and values that would do harm if they weren't escaped as markup.
var sampleQuestionMessage = actions.Message{
	Topic: "ruled", Level: actions.LevelUrgent, Audience: actions.AudiencePage,
	Title:   "checkout 2.4.0 → 2.3.9 (production)? Answer by 02:27 CET. <!channel> & <@U1>",
	Lines:   []string{"4.1% of requests fail (41 of 1,000). 2.3.9, same minutes: 0.3%.", "by <script>alert(1)</script>\nand a line\x00\x1b[31m more", ""},
	Service: "checkout", Environment: "production", Version: "2.4.0", Target: "2.3.9",
	Owner: "team-checkout", Watch: "4711", At: time.Date(2026, 11, 23, 1, 2, 3, 0, time.UTC),
	Links: map[string]string{"runbook": "https://wiki.example/checkout?a=1&b=2", "odd | <one>": "javascript:alert(1)"},
	Question: &actions.MessageQuestion{
		WatchID: "4711", QuestionSeq: 42, Needs: map[string]int{"oncall": 1}, Within: rules.Duration(15 * time.Minute),
		Silence: "keep", Answers: []actions.AnswerOption{
			{Choice: "roll-back", Command: "bakewatch answer 4711 roll-back --question 42"},
			{Choice: "keep", Command: "bakewatch answer 4711 keep --question 42"},
		},
	},
}

// RunChannelSuite tests one kind of channel.
func RunChannelSuite(t *testing.T, s ChannelSuite) {
	t.Run("README, example and options", func(t *testing.T) { checkIntegrationFolder(t, "channel", s.Kind) })
	t.Run("success", s.testSuccess)
	t.Run("a check sends no message", s.testCheckSendsNoMessage)
	t.Run("unusual messages", s.testUnusualMessages)
	t.Run("control characters", s.testControlCharacters)
	t.Run("error classes", s.testErrorClasses)
	t.Run("every try has the same key", s.testIdempotencyKeyIsStable)
	t.Run("ended context", s.testEndedContext)
	t.Run("no response", s.testNoResponse)
	t.Run("endless response", s.testEndlessResponse)
	t.Run("redirect", s.testRedirectIsNotFollowed)
	t.Run("secrets", s.testSecretsAreHidden)
}

func (s ChannelSuite) newNotifierForFakeTool(t *testing.T, outside *FakeTool, log *logRecorder) actions.Notifier {
	t.Helper()
	if err := outside.IntegrationOptions.Check(); err != nil {
		t.Fatalf("the options of the fake tool: %v", err)
	}
	options, ok := outside.IntegrationOptions.(actions.ChannelOptions)
	if !ok {
		t.Fatalf("%T is not an actions.ChannelOptions", outside.IntegrationOptions)
	}
	notifier, err := options.NewNotifier("chat", log.logger())
	if err != nil {
		t.Fatalf("NewNotifier: %v", err)
	}
	if s.ParseCallFromLogLine != nil {
		outside.Calls = func() (calls []ReceivedCall) {
			for line := range strings.Lines(log.String()) {
				if call, ok := s.ParseCallFromLogLine(strings.TrimSuffix(line, "\n")); ok {
					calls = append(calls, call)
				}
			}
			return calls
		}
	}
	return notifier
}

func (s ChannelSuite) testSuccess(t *testing.T) {
	outside := s.StartFakeTool.startOrSkip(t, ToolSucceeds)
	notifier := s.newNotifierForFakeTool(t, &outside, &logRecorder{})
	receipt, err := notifier.Notify(t.Context(), testIdempotencyKey, sampleQuestionMessage)
	// A log line is no proof that someone was reached.
	if err != nil || (receipt == "") != (s.ParseCallFromLogLine != nil) {
		t.Fatalf("receipt %q, %v", receipt, err)
	}
	calls := outside.Calls()
	if len(calls) != 1 || calls[0].IdempotencyKey != testIdempotencyKey {
		t.Fatalf("got the calls %+v", calls)
	}
	for _, part := range []string{"checkout 2.4.0 → 2.3.9 (production)?", "41 of 1,000", sampleQuestionMessage.Question.Answers[0].Command, sampleQuestionMessage.Question.Answers[1].Command} {
		if !strings.Contains(calls[0].VisibleText, part) {
			t.Errorf("%q is missing in %q", part, calls[0].VisibleText)
		}
	}
	if described, ok := notifier.(interface{ Describe() string }); !ok || described.Describe() == "" {
		t.Errorf("%T has no description", notifier)
	}
}

func (s ChannelSuite) testCheckSendsNoMessage(t *testing.T) {
	outside := s.StartFakeTool.startOrSkip(t, ToolSucceeds)
	checker, ok := s.newNotifierForFakeTool(t, &outside, &logRecorder{}).(actions.ChannelChecker)
	if !ok {
		t.Skip("the channel can't be checked")
	}
	if confirmed, err := checker.CheckChannel(t.Context()); confirmed == "" || err != nil {
		t.Errorf("confirmed %q, %v", confirmed, err)
	}
	for _, call := range outside.Calls() {
		if call.VisibleText != "" || call.IdempotencyKey != "" {
			t.Errorf("got the message %+v", call)
		}
	}
}

func (s ChannelSuite) testUnusualMessages(t *testing.T) {
	long := sampleQuestionMessage
	long.Title = strings.Repeat("é<&>", 2000)
	long.Lines = make([]string, 500)
	for i := range long.Lines {
		long.Lines[i] = strings.Repeat("*_~`<&>🔴", 500)
	}
	for name, message := range map[string]actions.Message{
		"long": long, "bare": {Title: "hello"}, "empty": {},
		"not UTF-8": {Title: "\xff\xfe", Lines: []string{"\xc3\x28"}, Level: "odd"},
	} {
		t.Run(name, func(t *testing.T) {
			outside := s.StartFakeTool.startOrSkip(t, ToolSucceeds)
			notifier := s.newNotifierForFakeTool(t, &outside, &logRecorder{})
			if _, err := notifier.Notify(t.Context(), testIdempotencyKey, message); err != nil {
				t.Error(err)
			}
			if n := len(outside.Calls()); n != 1 {
				t.Errorf("%d calls", n)
			}
		})
	}
}

func (s ChannelSuite) testControlCharacters(t *testing.T) {
	const text = "a\x1b[2J\u009b\u202e\u2066\u2028z"
	outside := s.StartFakeTool.startOrSkip(t, ToolSucceeds)
	m, q := sampleQuestionMessage, *sampleQuestionMessage.Question
	q.Needs, q.Answers = map[string]int{text: 1}, []actions.AnswerOption{{Choice: "keep", Command: text}}
	m.Title, m.Service, m.Environment, m.Flag, m.Version, m.Target, m.Owner = text, text, text, text, text, text, text
	m.Lines, m.Question, m.Links = []string{text}, &q, map[string]string{text: "https://wiki.example", "runbook": "https://wiki.example/?\u202e"}
	if _, err := s.newNotifierForFakeTool(t, &outside, &logRecorder{}).Notify(t.Context(), testIdempotencyKey, m); err != nil {
		t.Fatal(err)
	}
	for _, call := range outside.Calls() {
		if shown := strings.ReplaceAll(call.VisibleText, "\r\n", "\n"); shown != printable.Text(shown) {
			t.Errorf("it shows %q", shown)
		}
	}
}

func (s ChannelSuite) testErrorClasses(t *testing.T) {
	for conduct, class := range map[ToolBehavior]actions.ErrorClass{
		ToolSaysTryLater: actions.ErrorClassSafeToRetry, ToolRefuses: actions.ErrorClassPermanent, ToolFailsHalfway: actions.ErrorClassSafeToRetry,
	} {
		t.Run(string(conduct), func(t *testing.T) {
			outside := s.StartFakeTool.startOrSkip(t, conduct)
			_, err := s.newNotifierForFakeTool(t, &outside, &logRecorder{}).Notify(t.Context(), testIdempotencyKey, sampleQuestionMessage)
			checkErrorClassAndFormat(t, err, class)
			if conduct == ToolSaysTryLater {
				checkRetryAfterOfError(t, err, outside.ExpectedRetryAfter)
			}
			if n := len(outside.Calls()); n != 1 {
				t.Errorf("%d calls; the channel must not retry", n)
			}
		})
	}
}

func (s ChannelSuite) testIdempotencyKeyIsStable(t *testing.T) {
	outside := s.StartFakeTool.startOrSkip(t, ToolSucceeds)
	notifier := s.newNotifierForFakeTool(t, &outside, &logRecorder{})
	for range 2 {
		if _, err := notifier.Notify(t.Context(), testIdempotencyKey, sampleQuestionMessage); err != nil {
			t.Fatal(err)
		}
	}
	if calls := outside.Calls(); len(calls) != 2 || calls[0].IdempotencyKey != testIdempotencyKey || calls[1].IdempotencyKey != testIdempotencyKey {
		t.Errorf("got the calls %+v", calls)
	}
}

func (s ChannelSuite) testEndedContext(t *testing.T) {
	outside := s.StartFakeTool.startOrSkip(t, ToolSucceeds)
	notifier := s.newNotifierForFakeTool(t, &outside, &logRecorder{})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := notifier.Notify(ctx, testIdempotencyKey, sampleQuestionMessage)
	checkErrorClassAndFormat(t, err, actions.ErrorClassSafeToRetry)
	if calls := outside.Calls(); len(calls) != 0 {
		t.Errorf("got the calls %+v", calls)
	}
}

func (s ChannelSuite) testNoResponse(t *testing.T) {
	outside := s.StartFakeTool.startOrSkip(t, ToolNeverResponds)
	notifier := s.newNotifierForFakeTool(t, &outside, &logRecorder{})
	ctx := newManualDeadlineContext(t.Context())
	failed := make(chan error, 1)
	go func() {
		_, err := notifier.Notify(ctx, testIdempotencyKey, sampleQuestionMessage)
		failed <- err
	}()
	waitUntil(t, "the call to arrive", func() bool { return len(outside.Calls()) == 1 })
	ctx.expire()
	checkErrorClassAndFormat(t, callWithTimeout(t, func() error { return <-failed }), actions.ErrorClassSafeToRetry)
}

func (s ChannelSuite) testEndlessResponse(t *testing.T) {
	outside := s.StartFakeTool.startOrSkip(t, ToolRespondsEndlessly)
	notifier := s.newNotifierForFakeTool(t, &outside, &logRecorder{})
	err := callWithTimeout(t, func() error {
		_, err := notifier.Notify(t.Context(), testIdempotencyKey, sampleQuestionMessage)
		return err
	})
	if err != nil {
		checkErrorClassAndFormat(t, err, actions.ErrorClassSafeToRetry)
	}
}

func (s ChannelSuite) testRedirectIsNotFollowed(t *testing.T) {
	outside := s.StartFakeTool.startOrSkip(t, ToolRedirects)
	_, err := s.newNotifierForFakeTool(t, &outside, &logRecorder{}).Notify(t.Context(), testIdempotencyKey, sampleQuestionMessage)
	checkErrorClassAndFormat(t, err, actions.ErrorClassPermanent)
	if n := outside.CountFollowedRedirects(); n != 0 {
		t.Errorf("%d calls followed the redirect", n)
	}
}

func (s ChannelSuite) testSecretsAreHidden(t *testing.T) {
	for _, conduct := range []ToolBehavior{ToolSucceeds, ToolSaysTryLater, ToolRefuses, ToolFailsHalfway, ToolEchoesSecrets} {
		t.Run(string(conduct), func(t *testing.T) {
			outside, log := s.StartFakeTool.startOrSkip(t, conduct), &logRecorder{}
			notifier := s.newNotifierForFakeTool(t, &outside, log)
			receipt, err := notifier.Notify(t.Context(), testIdempotencyKey, sampleQuestionMessage)
			checkSecretsHidden(t, s.Secrets, map[string]any{
				"the error": err, "the receipt": receipt, "the log": log.String(),
				"the notifier": notifier, "the options": outside.IntegrationOptions,
			})
			if described, ok := notifier.(interface{ Describe() string }); ok {
				checkSecretsHidden(t, s.Secrets, map[string]any{"Describe": described.Describe()})
			}
		})
	}
}
