package slack_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/bakewatch/bakewatch/actions/authority"
)

func TestSocketModeVoteIsRecordedAndConfirmed(t *testing.T) {
	s := startVotingFixture(t, withSocketMode)
	line := s.waitForConnection()
	line.sendInteractionAndWaitForAck("e1", s.newQuestionPressPayload("Roll back", "U_BEN"))
	if got := s.waitForNthEphemeralMessage(1); got.text != "Counted: roll-back" || got.threadTS != s.listMessages()[0].ts {
		t.Errorf("reply: %+v", got)
	}
	want := authority.Vote{QuestionSeq: 42, Choice: authority.ChoiceRollBack, Proof: authority.IdentityProof{Method: authority.AuthSlack, Subject: "U_BEN"}}
	if s.voteRecorder.votes[0] != want {
		t.Errorf("the vote is %+v, want %+v", s.voteRecorder.votes[0], want)
	}
	line.sendInteractionAndWaitForAck("e2", s.newQuestionPressPayload(labelOfKeepButton, "U_EVE"))
	if got := s.waitForNthEphemeralMessage(2); !strings.HasPrefix(got.text, "Not counted: ") {
		t.Errorf("reply: %+v", got)
	}
	if n := s.callCount("apps.connections.open"); n != 1 {
		t.Errorf("two channels of the same app opened %d connections", n)
	}
}

func TestDuplicateEnvelopeIsAcknowledgedButRecordedOnce(t *testing.T) {
	s := startVotingFixture(t, withSocketMode)
	line := s.waitForConnection()
	for range 2 {
		line.sendInteractionAndWaitForAck("e1", s.newQuestionPressPayload("Roll back", "U_BEN"))
	}
	s.waitForNthEphemeralMessage(1)
	s.stopListener()
	if n := s.voteRecorder.voteCount(); n != 1 {
		t.Errorf("%d votes were recorded", n)
	}
}

func TestOtherSocketModeMessagesAreIgnored(t *testing.T) {
	s := startVotingFixture(t, withSocketMode)
	line := s.waitForConnection()
	line.sendText(`{"type":"slash_commands","envelope_id":"e1","payload":{"command":"/x"}}`)
	line.waitForAck("e1")
	line.sendText(`not JSON`)
	line.sendText(`{"type":"hello"}`)
	line.sendText(`{"type":"interactive","payload":{}}`)
	line.sendInteractionAndWaitForAck("e2", []byte(`{"type":"shortcut"}`))
	line.sendInteractionAndWaitForAck("e3", []byte(`"x"`))
	line.sendInteractionAndWaitForAck("e4", s.newQuestionPressPayload("Roll back", "U_BEN"))
	s.waitForNthEphemeralMessage(1)
}

func TestEnvelopeOverCapacityIsNotAcknowledgedAndCanBeRetried(t *testing.T) {
	s := startVotingFixture(t, withSocketMode)
	s.voteRecorder.voteUnblockedCh = make(chan struct{})
	line := s.waitForConnection()
	for i := range 32 {
		line.sendInteractionAndWaitForAck(fmt.Sprint("e", i), s.newQuestionPressPayload("Roll back", "U_BEN"))
	}
	envelope := func(id, user string) string {
		return fmt.Sprintf(`{"type":"interactive","envelope_id":%q,"payload":%s}`, id, s.newQuestionPressPayload("Roll back", user))
	}
	line.sendText(envelope("late", "U_EVE"))
	line.sendText(`{"type":"events_api","envelope_id":"next","payload":{}}`)
	line.waitForAck("next")
	close(s.voteRecorder.voteUnblockedCh)
	s.waitForNthEphemeralMessage(32)
	line.sendInteractionAndWaitForAck("late", s.newQuestionPressPayload("Roll back", "U_EVE"))
	s.waitForNthEphemeralMessage(33)
}

func TestClosingConnectionOverlapsWithTheNext(t *testing.T) {
	s := startVotingFixture(t, withSocketMode)
	first := s.waitForConnection()
	first.sendText(`{"type":"disconnect","reason":"refresh_requested","debug_info":{"host":"applink-1"}}`)
	second := s.waitForConnection()
	first.sendInteractionAndWaitForAck("e1", s.newQuestionPressPayload("Roll back", "U_BEN"))
	second.sendInteractionAndWaitForAck("e2", s.newQuestionPressPayload(labelOfKeepButton, "U_BEN"))
	s.waitForNthEphemeralMessage(2)
	if err := first.conn.Close(websocket.StatusNormalClosure, ""); err != nil {
		t.Error(err)
	}
	<-first.doneCh
	second.sendInteractionAndWaitForAck("e3", s.newQuestionPressPayload("Roll back", "U_BEN"))
	s.waitForNthEphemeralMessage(3)
}

func TestBrokenConnectionIsReplaced(t *testing.T) {
	s := startVotingFixture(t, withSocketMode)
	first := s.waitForConnection()
	if err := first.conn.CloseNow(); err != nil {
		t.Error(err)
	}
	s.waitForConnection().sendInteractionAndWaitForAck("e1", s.newQuestionPressPayload("Roll back", "U_BEN"))
	s.waitForNthEphemeralMessage(1)
}

func TestOpeningSocketModeIsRetried(t *testing.T) {
	w := startFakeWorkspace(t)
	w.rateLimitNextCall("apps.connections.open", 1)
	w.failNextCall("apps.connections.open", "internal_error")
	w.failNextCall("apps.connections.open", "invalid_auth")
	w.stubNextCall("apps.connections.open", func(out http.ResponseWriter) {
		_, _ = io.WriteString(out, `{"ok":true,"url":"wss://evil.example/link/?ticket=fakefakefakefake"}`)
	})
	s := startVotingFixtureInWorkspace(t, w, withSocketMode)
	line := s.waitForConnection()
	if opened := w.callTimesByMethod["apps.connections.open"]; opened[1].Sub(opened[0]) < time.Second {
		t.Errorf("Retry-After was ignored: %v", opened)
	}
	line.sendInteractionAndWaitForAck("e1", s.newQuestionPressPayload("Roll back", "U_BEN"))
	s.waitForNthEphemeralMessage(1)
	for _, want := range []string{"ratelimited", "internal_error", "new token", "does not point to Slack"} {
		if !strings.Contains(s.listenerLog.String(), want) {
			t.Errorf("the log doesn't contain %q:\n%s", want, s.listenerLog)
		}
	}
	if strings.Contains(s.listenerLog.String(), "fakefakefakefake") {
		t.Errorf("a secret is in the log:\n%s", s.listenerLog)
	}
}

func TestUnexpectedSocketModeServerIsRejected(t *testing.T) {
	for name, serve := range map[string]http.HandlerFunc{
		"not a WebSocket": func(out http.ResponseWriter, _ *http.Request) { http.Error(out, "no", http.StatusTeapot) },
		"redirect": func(out http.ResponseWriter, r *http.Request) {
			http.Redirect(out, r, "http://127.0.0.2:1/", http.StatusFound)
		},
		"closed connection": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"no hello": func(out http.ResponseWriter, r *http.Request) {
			if conn, err := websocket.Accept(out, r, nil); err == nil {
				_ = conn.Write(r.Context(), websocket.MessageText, []byte(`{"type":"interactive","envelope_id":"e","payload":{}}`))
				_, _, _ = conn.Read(r.Context())
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := startFakeWorkspace(t)
			w.socketModeOverride = serve
			s := startVotingFixtureInWorkspace(t, w, withSocketMode)
			waitUntil(t, "the failure to be logged", func() bool { return strings.Contains(s.listenerLog.String(), "can't connect to Socket Mode") })
			if strings.Contains(s.listenerLog.String(), "fakefakefakefake") {
				t.Errorf("the ticket is in the log:\n%s", s.listenerLog)
			}
			s.stopListener()
		})
	}
}

func TestHangingVoteDoesNotBlockShutdown(t *testing.T) {
	s := startVotingFixture(t, withSocketMode)
	s.voteRecorder.voteUnblockedCh = make(chan struct{})
	s.waitForConnection().sendInteractionAndWaitForAck("e1", s.newQuestionPressPayload("Roll back", "U_BEN"))
	s.stopListener()
	if errors.Is(s.voteRecorder.interruption, context.DeadlineExceeded) {
		t.Error("the shutdown waited for the vote's own timeout")
	}
}

func TestShutdownClosesConnectionsAndWaitsForVotes(t *testing.T) {
	s := startVotingFixture(t, withSocketMode)
	line := s.waitForConnection()
	s.voteRecorder.voteUnblockedCh = make(chan struct{})
	line.sendInteractionAndWaitForAck("e1", s.newQuestionPressPayload("Roll back", "U_BEN"))
	ended := make(chan struct{})
	go func() { s.stopListener(); close(ended) }()
	<-line.doneCh
	select {
	case <-ended:
		t.Error("the shutdown didn't wait for the vote")
	case <-time.After(100 * time.Millisecond):
	}
	close(s.voteRecorder.voteUnblockedCh)
	<-ended
	if got := s.listEphemeralMessages(); len(got) != 1 || s.voteRecorder.voteCount() != 1 {
		t.Errorf("replies: %+v", got)
	}
	out := httptest.NewRecorder()
	s.buttonListener.ServeHTTP(out, newSignedCallbackRequest(s.newQuestionPressPayload("Roll back", "U_BEN"), time.Now()))
	if out.Code != http.StatusUnauthorized {
		t.Errorf("signed request to an app without a signing secret: status %d", out.Code)
	}
}

func TestButtonOfAnotherClusterIsNoVote(t *testing.T) {
	s, m := startVotingFixture(t, withSocketMode), newQuestionMessage()
	connection := s.waitForConnection()
	for votes, cluster := range []string{"us", "eu"} {
		m.Cluster = cluster
		if _, err := s.newNotifier(withSocketMode).Notify(t.Context(), cluster, m); err != nil {
			t.Fatal(err)
		}
		connection.sendInteractionAndWaitForAck(cluster, s.newButtonPressPayload(s.listMessages()[2+votes], "Roll back", "U_BEN"))
		if reply := s.waitForNthEphemeralMessage(votes + 1); s.voteRecorder.voteCount() != votes {
			t.Errorf("%s: %s", cluster, reply.text)
		}
	}
}
