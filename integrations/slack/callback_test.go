package slack_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/slack"
	"github.com/bakewatch/bakewatch/integrations/slack/slacktest"
	"github.com/bakewatch/bakewatch/internal/panics"
)

// The labels of the buttons under newQuestionMessage.
const (
	labelOfKeepButton     = "Keep (asks again after 30m)"
	labelOfMoreTimeButton = "I'm looking (+10m)"
)

// fakeVoteRecorder accepts votes on question 42 of watch 17 from U_BEN.
type fakeVoteRecorder struct {
	mu              sync.Mutex
	votes           []authority.Vote
	interruption    error         // of a blocked vote
	voteUnblockedCh chan struct{} // if set, every vote waits for it
}

func (d *fakeVoteRecorder) RecordVote(ctx context.Context, watch string, vote authority.Vote) (string, error) {
	if d.voteUnblockedCh != nil {
		select {
		case <-d.voteUnblockedCh:
		case <-ctx.Done():
			d.mu.Lock()
			defer d.mu.Unlock()
			d.interruption = ctx.Err()
			return "", ctx.Err()
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.votes = append(d.votes, vote)
	switch {
	case vote.Proof != authority.IdentityProof{Method: authority.AuthSlack, Subject: "U_BEN"}:
		return "", fmt.Errorf("refused: %s is unknown <!channel>", vote.Proof)
	case watch != "17" || vote.QuestionSeq != 42:
		return "", errors.New("refused: the vote is for another question")
	case vote.Choice == "boom":
		panic(panics.Deliberate)
	}
	return "Counted: " + string(vote.Choice), nil
}

func (d *fakeVoteRecorder) voteCount() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.votes)
}

// logBuffer is a log that tests can read while it is written.
type logBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (r *logBuffer) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.buf.Write(p)
}

func (r *logBuffer) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.buf.String()
}

// votingFixture is a workspace in which question 42 was posted, with a running ButtonListener.
type votingFixture struct {
	*fakeWorkspace
	voteRecorder   *fakeVoteRecorder
	listenerLog    *logBuffer
	buttonListener *slack.ButtonListener
	stopListener   func() // ends Run
}

func startVotingFixture(t *testing.T, way func(*slack.Options)) *votingFixture {
	t.Helper()
	return startVotingFixtureInWorkspace(t, startFakeWorkspace(t), way)
}

func startVotingFixtureInWorkspace(t *testing.T, w *fakeWorkspace, way func(*slack.Options)) *votingFixture {
	t.Helper()
	s := &votingFixture{fakeWorkspace: w, voteRecorder: &fakeVoteRecorder{}, listenerLog: &logBuffer{}}
	log := slog.New(slog.NewTextHandler(s.listenerLog, &slog.HandlerOptions{Level: slog.LevelDebug}))
	channels := map[string]actions.Notifier{}
	for _, name := range []string{"chat", "page"} { // two channels of one app
		notifier, err := s.newOptions(way).NewNotifier(name, log)
		if err != nil {
			t.Fatal(err)
		}
		channels[name] = notifier
	}
	s.buttonListener = slack.NewButtonListener(channels, s.voteRecorder, log)
	s.buttonListener.ClusterName = "eu"
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { s.buttonListener.Run(ctx); close(ended) }()
	s.stopListener = func() { cancel(); <-ended }
	t.Cleanup(s.stopListener)
	thread := actions.MessageThread{WatchState: actions.WatchState{LastChangeEntrySeq: 42, OpenQuestionSeq: 42}}
	receipt, err := channels["chat"].(actions.ThreadNotifier).NotifyInNewOrExistingThread(t.Context(), "10-chat", newWatchOpenedMessage(), thread)
	if err != nil {
		t.Fatal(err)
	}
	thread.DeliveredMessages = []actions.DeliveredMessage{{AboutEntrySeq: 10, Receipt: receipt, Message: newWatchOpenedMessage()}}
	if _, err := channels["chat"].(actions.ThreadNotifier).NotifyInNewOrExistingThread(t.Context(), "42-chat", newQuestionMessage(), thread); err != nil {
		t.Fatal(err)
	}
	return s
}

// newQuestionPressPayload returns the payload that Slack sends when the user presses a button of the question.
func (s *votingFixture) newQuestionPressPayload(label, user string) []byte {
	s.Helper()
	return s.newButtonPressPayload(s.listMessages()[1], label, user)
}

// waitForNthEphemeralMessage returns the nth ephemeral message.
func (s *votingFixture) waitForNthEphemeralMessage(n int) ephemeralMessage {
	s.Helper()
	waitUntil(s.T, "the reply to the person who voted", func() bool { return len(s.listEphemeralMessages()) >= n })
	return s.listEphemeralMessages()[n-1]
}

func newSignedCallbackRequest(payload []byte, at time.Time, change ...func(*http.Request)) *http.Request {
	body := url.Values{"payload": {string(payload)}}.Encode()
	r := httptest.NewRequest(http.MethodPost, slack.InteractionCallbackPath, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	stamp := strconv.FormatInt(at.Unix(), 10)
	r.Header.Set("X-Slack-Request-Timestamp", stamp)
	r.Header.Set("X-Slack-Signature", slacktest.ComputeRequestSignature(signingSecret, stamp, body))
	for _, c := range change {
		c(r)
	}
	return r
}

func (s *votingFixture) sendButtonCallback(r *http.Request) int {
	out := httptest.NewRecorder()
	s.buttonListener.ServeHTTP(out, r)
	return out.Code
}

func TestSignedVoteIsRecordedAndConfirmed(t *testing.T) {
	s := startVotingFixture(t, withSignedCallbacks)
	if code := s.sendButtonCallback(newSignedCallbackRequest(s.newQuestionPressPayload("Roll back", "U_BEN"), time.Now())); code != http.StatusOK {
		t.Fatalf("status %d", code)
	}
	if got := s.waitForNthEphemeralMessage(1); got.text != "Counted: roll-back" || got.threadTS != s.listMessages()[0].ts {
		t.Errorf("reply: %+v", got)
	}
	want := authority.Vote{QuestionSeq: 42, Choice: authority.ChoiceRollBack, Proof: authority.IdentityProof{Method: authority.AuthSlack, Subject: "U_BEN"}}
	if s.voteRecorder.votes[0] != want {
		t.Errorf("the vote is %+v, want %+v", s.voteRecorder.votes[0], want)
	}
	s.sendButtonCallback(newSignedCallbackRequest(s.newQuestionPressPayload(labelOfMoreTimeButton, "U_BEN"), time.Now()))
	if got := s.waitForNthEphemeralMessage(2); got.text != "Counted: looking" {
		t.Errorf("reply: %+v", got)
	}
}

func TestForgedStaleAndReplayedRequestsAreRejected(t *testing.T) {
	s := startVotingFixture(t, withSignedCallbacks)
	payload := s.newQuestionPressPayload("Roll back", "U_BEN")
	body := func(change func(string) string) func(*http.Request) {
		return func(r *http.Request) {
			var text bytes.Buffer
			_, _ = text.ReadFrom(r.Body)
			r.Body = http.NoBody
			changed := httptest.NewRequest(http.MethodPost, slack.InteractionCallbackPath, strings.NewReader(change(text.String())))
			changed.Header = r.Header
			*r = *changed
		}
	}
	header := func(name, value string) func(*http.Request) {
		return func(r *http.Request) { r.Header.Set(name, value) }
	}
	now := time.Now()
	for name, r := range map[string]*http.Request{
		"signed with another secret": newSignedCallbackRequest(payload, now, func(r *http.Request) {
			r.Header.Set("X-Slack-Signature", slacktest.ComputeRequestSignature("another", r.Header.Get("X-Slack-Request-Timestamp"), url.Values{"payload": {string(payload)}}.Encode()))
		}),
		"changed body":              newSignedCallbackRequest(payload, now, body(func(b string) string { return strings.Replace(b, "U_BEN", "U_EVE", 1) })),
		"extended body":             newSignedCallbackRequest(payload, now, body(func(b string) string { return b + "&payload={}" })),
		"changed timestamp":         newSignedCallbackRequest(payload, now, header("X-Slack-Request-Timestamp", strconv.FormatInt(now.Unix()+1, 10))),
		"no signature":              newSignedCallbackRequest(payload, now, header("X-Slack-Signature", "")),
		"truncated signature":       newSignedCallbackRequest(payload, now, func(r *http.Request) { h := r.Header; h.Set("X-Slack-Signature", h.Get("X-Slack-Signature")[:10]) }),
		"another signature version": newSignedCallbackRequest(payload, now, func(r *http.Request) { h := r.Header; h.Set("X-Slack-Signature", "v1"+h.Get("X-Slack-Signature")[2:]) }),
		"no timestamp":              newSignedCallbackRequest(payload, now, header("X-Slack-Request-Timestamp", "")),
		"invalid timestamp":         newSignedCallbackRequest(payload, now, header("X-Slack-Request-Timestamp", "now")),
		"more than 5 minutes old":   newSignedCallbackRequest(payload, now.Add(-301*time.Second)),
		"more than 5 minutes ahead": newSignedCallbackRequest(payload, now.Add(302*time.Second)),
		"from before the start":     newSignedCallbackRequest(payload, now.Add(-10*time.Second)),
	} {
		if code := s.sendButtonCallback(r); code != http.StatusUnauthorized {
			t.Errorf("%s: status %d", name, code)
		}
	}
	if n := s.voteRecorder.voteCount(); n != 0 {
		t.Fatalf("%d votes were recorded", n)
	}
	if code := s.sendButtonCallback(newSignedCallbackRequest(payload, now)); code != http.StatusOK {
		t.Fatalf("status %d", code)
	}
	if code := s.sendButtonCallback(newSignedCallbackRequest(payload, now)); code != http.StatusUnauthorized {
		t.Errorf("replay: status %d", code)
	}
	s.waitForNthEphemeralMessage(1)
	if n := s.voteRecorder.voteCount(); n != 1 {
		t.Errorf("%d votes were recorded", n)
	}
}

func TestUnusableSignedRequestsRecordNoVote(t *testing.T) {
	s := startVotingFixture(t, withSignedCallbacks)
	resigned := func(body, kind string) *http.Request {
		r := httptest.NewRequest(http.MethodPost, slack.InteractionCallbackPath, strings.NewReader(body))
		stamp := strconv.FormatInt(time.Now().Unix(), 10)
		r.Header.Set("X-Slack-Request-Timestamp", stamp)
		r.Header.Set("X-Slack-Signature", slacktest.ComputeRequestSignature(signingSecret, stamp, body))
		r.Header.Set("Content-Type", kind)
		return r
	}
	const form = "application/x-www-form-urlencoded"
	for name, c := range map[string]struct {
		r    *http.Request
		want int
	}{
		"not a form":          {resigned("{}", "application/json"), http.StatusBadRequest},
		"no payload":          {resigned("a=b", form), http.StatusBadRequest},
		"too large":           {resigned("payload="+strings.Repeat("x", 600<<10), form), http.StatusRequestEntityTooLarge},
		"invalid JSON":        {resigned("payload=x", form), http.StatusOK},
		"another interaction": {resigned("payload="+url.QueryEscape(`{"type":"view_submission"}`), form), http.StatusOK},
		"foreign button":      {newSignedCallbackRequest(s.newElementPressPayload(s.listMessages()[1], blockElement{ActionID: "other", Value: `{"watch":"17","question":42,"choice":"keep"}`}, "U_BEN", ""), time.Now()), http.StatusOK},
		"no question":         {newSignedCallbackRequest(s.newElementPressPayload(s.listMessages()[1], blockElement{ActionID: "bakewatch-keep", Value: `{"watch":"17","choice":"keep"}`}, "U_BEN", ""), time.Now()), http.StatusOK},
		"invalid value":       {newSignedCallbackRequest(s.newElementPressPayload(s.listMessages()[1], blockElement{ActionID: "bakewatch-keep", Value: "keep"}, "U_BEN", ""), time.Now()), http.StatusOK},
		"no user":             {newSignedCallbackRequest(s.newElementPressPayload(s.listMessages()[1], s.listMessages()[1].buttonElements()[0], "", ""), time.Now()), http.StatusOK},
	} {
		if code := s.sendButtonCallback(c.r); code != c.want {
			t.Errorf("%s: status %d, want %d", name, code, c.want)
		}
	}
	s.stopListener() // waits for votes in progress
	if n := s.voteRecorder.voteCount(); n != 0 {
		t.Errorf("%d votes were recorded", n)
	}
}

func TestOnlyTheVoterSeesThatAVoteDoesNotCount(t *testing.T) {
	s := startVotingFixture(t, withSignedCallbacks)
	for name, c := range map[string]struct {
		payload []byte
		want    string
	}{
		"unknown person": {s.newQuestionPressPayload("Roll back", "U_EVE"), "Not counted: refused: slack U_EVE is unknown &lt;!channel&gt;"},
		"another question": {
			s.newElementPressPayload(s.listMessages()[1], blockElement{ActionID: "bakewatch-keep", Value: `{"watch":"17","question":41,"choice":"keep"}`}, "U_BEN", s.URL+"/actions/x"),
			"Not counted: refused: the vote is for another question",
		},
		"panic": {
			s.newElementPressPayload(s.listMessages()[1], blockElement{ActionID: "bakewatch-boom", Value: `{"watch":"17","question":42,"choice":"boom"}`}, "U_BEN", s.URL+"/actions/y"),
			"Not counted: Bakewatch had an internal error.",
		},
	} {
		before := len(s.listEphemeralMessages())
		if code := s.sendButtonCallback(newSignedCallbackRequest(c.payload, time.Now())); code != http.StatusOK {
			t.Fatalf("%s: status %d", name, code)
		}
		if got := s.waitForNthEphemeralMessage(before + 1); !strings.HasPrefix(got.text, c.want) || got.threadTS == "" {
			t.Errorf("%s: reply %+v", name, got)
		}
	}
	if len(s.listMessages()) != 2 {
		t.Error("something was posted to the channel")
	}
}

func TestOnlyURLsOfSlacksHostsAreAccepted(t *testing.T) {
	for raw, fine := range map[string]bool{
		"https://hooks.slack.com/actions/T1/2/x": true, "https://slack.com/x": true, "https://HOOKS.Slack.COM:443/x": true,
		"https://wss-primary.slack.com/link/?ticket=x": true,
		"https://notslack.com/x":                       false, "https://slack.com.evil.example/x": false, "https://evil.example/slack.com": false,
		"http://hooks.slack.com/x": false, "https://hooks.slack.com:8443/x": false, "https://hooks.slack.com@evil.example/x": false,
		"https://evil.example#.slack.com": false, "https://169.254.169.254/x": false, "file:///slack.com": false, "//hooks.slack.com/x": false, "": false,
		"https://hooks.slack.com\\@evil.example/x": false, "https://hooks.slack.com%2eevil.example/x": false, "https://evil.example\\.slack.com/x": false,
	} {
		if err := slack.CheckSlackURLForTest("https://slack.com/api", raw); (err == nil) != fine {
			t.Errorf("%q: %v", raw, err)
		}
	}
	if err := slack.CheckSlackURLForTest("https://slack-gov.com/api", "https://hooks.slack.com/x"); err == nil {
		t.Error("a URL of slack.com is accepted for GovSlack")
	}
}

func TestForeignResponseURLIsNotCalled(t *testing.T) {
	called := make(chan string, 16)
	elsewhere := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { called <- r.URL.String() }))
	defer elsewhere.Close()
	s := startVotingFixture(t, withSignedCallbacks)
	host := strings.TrimPrefix(s.URL, "http://")
	for i, address := range []string{
		elsewhere.URL + "/actions/1", "http://169.254.169.254/latest/meta-data", "file:///etc/passwd", "gopher://" + host + "/x", "",
		"http://" + host + "@" + strings.TrimPrefix(elsewhere.URL, "http://") + "/", "http://x" + host + "/", "https://hooks.slack.com.evil.example/actions/1",
		strings.Replace(s.URL, "127.0.0.1", "127.0.0.2", 1) + "/actions/1",
	} {
		code := s.sendButtonCallback(newSignedCallbackRequest(s.newElementPressPayload(s.listMessages()[1], s.listMessages()[1].buttonElements()[1], "U_BEN", address), time.Now()))
		if got := s.waitForNthEphemeralMessage(i + 1); code != http.StatusOK || got.userID != "U_BEN" || got.text != "Counted: keep" {
			t.Errorf("%s: status %d, reply %+v", address, code, got)
		}
	}
	if n := s.callCount("response_url"); n != 0 || len(called) != 0 {
		t.Errorf("%d requests to the workspace, %d to other hosts", n, len(called))
	}
	s.mu.Lock()
	s.isResponseURLDown = true
	s.mu.Unlock()
	before := len(s.listEphemeralMessages())
	s.sendButtonCallback(newSignedCallbackRequest(s.newQuestionPressPayload(labelOfKeepButton, "U_BEN"), time.Now()))
	if got := s.waitForNthEphemeralMessage(before + 1); got.userID != "U_BEN" {
		t.Errorf("with a broken response_url: reply %+v", got)
	}
}

func TestConcurrentVotesAreLimited(t *testing.T) {
	s := startVotingFixture(t, withSignedCallbacks)
	s.voteRecorder.voteUnblockedCh = make(chan struct{})
	code, accepted := http.StatusOK, 0
	for i := 0; i < 100 && code == http.StatusOK; i++ {
		accepted = i
		code = s.sendButtonCallback(newSignedCallbackRequest(s.newQuestionPressPayload(labelOfKeepButton, fmt.Sprintf("U_%d", i)), time.Now()))
	}
	if code != http.StatusServiceUnavailable || accepted != 32 {
		t.Errorf("status %d after %d votes", code, accepted)
	}
	close(s.voteRecorder.voteUnblockedCh)
	s.waitForNthEphemeralMessage(accepted)
}

func TestLogContainsNoSecrets(t *testing.T) {
	s := startVotingFixture(t, withSignedCallbacks)
	s.failNextCall("chat.postEphemeral", "invalid_auth")
	s.sendButtonCallback(newSignedCallbackRequest(s.newElementPressPayload(s.listMessages()[1], s.listMessages()[1].buttonElements()[1], "U_BEN", "http://evil.example/"+botToken), time.Now()))
	s.sendButtonCallback(newSignedCallbackRequest(nil, time.Now().Add(-time.Hour)))
	waitUntil(t, "the failure to be logged", func() bool { return strings.Contains(s.listenerLog.String(), "can't tell a person") })
	for _, secret := range []string{botToken, appToken, signingSecret} {
		if strings.Contains(s.listenerLog.String(), secret) {
			t.Errorf("%q is in the log:\n%s", secret, s.listenerLog)
		}
	}
}
