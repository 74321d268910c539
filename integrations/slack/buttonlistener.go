package slack

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/panics"
)

// VoteRecorder records the votes that people give by button.
type VoteRecorder interface {
	// RecordVote returns a text for the person who voted, or an error that says why the vote doesn't count.
	RecordVote(ctx context.Context, watch string, vote authority.Vote) (text string, err error)
}

const (
	// voteHandlingTimeout covers recording a vote and telling the person.
	voteHandlingTimeout = 10 * time.Second
	// shutdownVoteHandlingTimeout is for votes in progress at shutdown, because another replica
	// is waiting to take over.
	shutdownVoteHandlingTimeout = 2 * time.Second
	// maxConcurrentVotes limits the votes in progress. Beyond it Slack shows an error to the person who presses.
	maxConcurrentVotes = 32
)

// ButtonListener receives pressed buttons: over Socket Mode during Run, and as the HTTP handler of signed requests.
type ButtonListener struct {
	// ClusterName, if set, refuses the buttons of other clusters. Slack sends a press to any connection of the app.
	ClusterName string

	voteRecorder       VoteRecorder
	log                *slog.Logger
	socketModeBots     []*botNotifier // one for each app-level token
	signedCallbackBots []*botNotifier // one for each signing secret
	startedAt          time.Time
	voteSlots          chan struct{}    // a semaphore of maxConcurrentVotes
	recentRequestIDs   recentRequestIDs // to ignore duplicates
	runCtx             context.Context  // ends with Run
	cancelRunCtx       context.CancelFunc
}

// NewButtonListener returns a listener for all channels that have buttons.
func NewButtonListener(channels map[string]actions.Notifier, answers VoteRecorder, log *slog.Logger) *ButtonListener {
	b := &ButtonListener{voteRecorder: answers, log: log, startedAt: time.Now(), voteSlots: make(chan struct{}, maxConcurrentVotes), recentRequestIDs: recentRequestIDs{lastSeenAt: map[string]time.Time{}}}
	b.runCtx, b.cancelRunCtx = context.WithCancel(context.Background())
	for _, name := range slices.Sorted(maps.Keys(channels)) {
		to, ok := actions.UnwrapTemplatedNotifier(channels[name]).(*botNotifier)
		if !ok {
			continue
		}
		same := func(of func(*botNotifier) string) func(*botNotifier) bool {
			return func(other *botNotifier) bool { return of(other) == of(to) }
		}
		switch {
		case to.appTokenClient != nil && !slices.ContainsFunc(b.socketModeBots, same(func(b *botNotifier) string { return b.appTokenClient.token.Reveal() })):
			b.socketModeBots = append(b.socketModeBots, to)
		case !to.signingSecret.IsZero() && !slices.ContainsFunc(b.signedCallbackBots, same(func(b *botNotifier) string { return b.signingSecret.Reveal() })):
			b.signedCallbackBots = append(b.signedCallbackBots, to)
		}
	}
	return b
}

// Run keeps a Socket Mode connection open for each app until ctx ends, then waits for the votes in progress. Errors are
// logged and retried.
func (b *ButtonListener) Run(ctx context.Context) {
	var wait sync.WaitGroup
	for _, to := range b.socketModeBots {
		s := &socketModeClient{api: to.appTokenClient, log: b.log, handleInteraction: func(id string, payload []byte) bool { return b.handleEnvelopeOnce(ctx, to, id, payload) }}
		wait.Go(func() { s.keepConnected(ctx) })
	}
	<-ctx.Done()
	b.cancelRunCtx()
	wait.Wait()
	for range maxConcurrentVotes {
		b.voteSlots <- struct{}{} // waits for the votes in progress and prevents new ones
	}
}

// handleEnvelopeOnce handles an envelope's payload, unless it is a duplicate. It returns false if it has no capacity:
// Slack sends the envelope again then.
func (b *ButtonListener) handleEnvelopeOnce(ctx context.Context, to *botNotifier, id string, payload []byte) bool {
	if b.recentRequestIDs.isDuplicateOrRemember(id, time.Now()) {
		return true
	}
	handled := b.recordVoteAndReplyInBackground(ctx, to, payload)
	if !handled {
		b.recentRequestIDs.forgetID(id)
	}
	return handled
}

// recordVoteAndReplyInBackground records the vote in the background. It returns false if it has no capacity.
func (b *ButtonListener) recordVoteAndReplyInBackground(ctx context.Context, to *botNotifier, payload []byte) bool {
	p, err := parseButtonPress(payload)
	if errors.Is(err, errNotQuestionButton) {
		return true
	}
	if err != nil {
		b.log.Warn("slack: can't read a pressed button", "channel", to.channelID, "err", err)
		return true // a retry wouldn't help
	}
	select {
	case b.voteSlots <- struct{}{}:
	default:
		return false
	}
	go func() {
		defer func() { <-b.voteSlots }()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), voteHandlingTimeout)
		defer cancel()
		defer context.AfterFunc(b.runCtx, func() { time.AfterFunc(shutdownVoteHandlingTimeout, cancel) })()
		to.replyToVoter(ctx, p, b.recordVoteAndFormatReply(ctx, p))
	}()
	return true
}

// recordVoteAndFormatReply returns the reply to the person who voted.
func (b *ButtonListener) recordVoteAndFormatReply(ctx context.Context, p buttonPress) (text string) {
	log := b.log.With("watch", p.WatchID, "question", p.QuestionSeq, "choice", string(p.Choice), "user", p.userID)
	defer panics.Recover(func(error) { text = "Not counted: Bakewatch had an internal error. Its log says more." })
	if p.Cluster != "" && b.ClusterName != "" && p.Cluster != b.ClusterName {
		log.Warn("slack: received a vote for another cluster: give each cluster its own app", "cluster", p.Cluster)
		return fmt.Sprintf("Not counted: Slack sent this to the cluster %s instead of %s. Answer by command, and give each cluster its own Slack app.", b.ClusterName, p.Cluster)
	}
	text, err := b.voteRecorder.RecordVote(ctx, p.WatchID, authority.Vote{
		QuestionSeq: p.QuestionSeq, Choice: p.Choice, Proof: authority.IdentityProof{Method: authority.AuthSlack, Subject: p.userID},
	})
	if err != nil {
		log.Warn("slack: a vote doesn't count", "err", err)
		return "Not counted: " + err.Error()
	}
	log.Info("slack: vote recorded")
	return text
}

// recentRequestIDs remembers the ids of requests for twice maxRequestAge.
type recentRequestIDs struct {
	mu         sync.Mutex
	lastSeenAt map[string]time.Time
}

// isDuplicateOrRemember reports whether the id is known, and remembers it.
func (m *recentRequestIDs) isDuplicateOrRemember(id string, now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.lastSeenAt, func(_ string, at time.Time) bool { return now.Sub(at) > 2*maxRequestAge })
	_, known := m.lastSeenAt[id]
	m.lastSeenAt[id] = now
	return known
}

func (m *recentRequestIDs) forgetID(id string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.lastSeenAt, id)
}
