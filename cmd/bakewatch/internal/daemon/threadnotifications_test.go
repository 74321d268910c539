package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/slack"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

type fakeSlack struct {
	*httptest.Server
	mu             sync.Mutex
	postedMessages []fakeSlackMessage
	editedMessages []fakeSlackMessage
	rejectsEdits   bool
}

func startFakeSlack(t *testing.T) *fakeSlack {
	t.Helper()
	w := &fakeSlack{}
	w.Server = httptest.NewServer(w)
	t.Cleanup(w.Close)
	return w
}

func (w *fakeSlack) checkQuestionShownAsClosed(t *testing.T) {
	t.Helper()
	if len(w.editedMessages) == 0 {
		t.Fatal("no message was updated")
	}
	edit := w.editedMessages[len(w.editedMessages)-1]
	if edit.TS != w.postedMessages[0].TS || strings.Contains(edit.visibleText(), "actions:") || !strings.Contains(edit.visibleText(), "Question closed") {
		t.Errorf("the question still looks open:\n%s", edit.visibleText())
	}
}

type fakeSlackMessage struct {
	Channel  string
	TS       string
	ThreadTS string `json:"thread_ts"`
	Blocks   []struct {
		Type string
		Text struct{ Text string }
	}
}

// visibleText returns a line per block.
func (p fakeSlackMessage) visibleText() (text string) {
	for _, b := range p.Blocks {
		text += b.Type + ": " + b.Text.Text + "\n"
	}
	return text
}

func (w *fakeSlack) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	var p fakeSlackMessage
	err := json.NewDecoder(r.Body).Decode(&p)
	w.mu.Lock()
	defer w.mu.Unlock()
	switch method := strings.TrimPrefix(r.URL.Path, "/api/"); {
	case err != nil:
		http.Error(out, err.Error(), http.StatusBadRequest)
		return
	case method == "chat.update" && w.rejectsEdits:
		_, _ = fmt.Fprint(out, `{"ok":false,"error":"ratelimited"}`)
		return
	case method == "chat.update":
		w.editedMessages = append(w.editedMessages, p)
	default:
		p.TS = fmt.Sprintf("1700000000.%06d", len(w.postedMessages)+1)
		w.postedMessages = append(w.postedMessages, p)
	}
	_, _ = fmt.Fprintf(out, `{"ok":true,"channel":"C0000001","ts":%q}`, p.TS)
}

// newConfigWithChannel returns a configuration with this Slack as the only channel.
func (w *fakeSlack) newConfigWithChannel(t *testing.T, set configs.LoadedConfig) *settings.Snapshot {
	t.Helper()
	t.Setenv("SLACK_TOKEN", "xoxb-1")
	t.Setenv("SLACK_SECRET", "secret")
	o := slack.NewChannelKind().NewDefaultOptions().(*slack.Options)
	o.BotTokenEnv, o.SigningSecretEnv, o.ChannelID, o.APIURL = "SLACK_TOKEN", "SLACK_SECRET", "C0000001", w.URL+"/api"
	notifier, err := o.NewNotifier("chat", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return &settings.Snapshot{LoadedConfig: set, Notifiers: map[string]actions.Notifier{"chat": notifier}, Replaced: make(chan struct{})}
}

// notificationTestDaemon is a daemon that handles no events and sends notifications only on request.
type notificationTestDaemon struct {
	*Daemon
	ownerOfAllLanes         *loop.Owner
	activeConfigWithChannel *settings.Snapshot
	stop                    func()
}

func startNotificationTestDaemon(t *testing.T, cfg Config, w *fakeSlack) *notificationTestDaemon {
	t.Helper()
	d, err := OpenDaemon(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	owner, err := d.newOwnerOfAllLanes(1, d.journal.NewKeeper(nats.KeeperConfig{}), nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := d.loadLanesWithRetries(t.Context(), owner); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ran := make(chan error, 1)
	go func() { ran <- owner.Run(ctx, time.Second) }()
	return &notificationTestDaemon{d, owner, w.newConfigWithChannel(t, d.settings.Load().LoadedConfig), sync.OnceFunc(func() {
		cancel()
		if err := <-ran; err != nil {
			t.Error(err)
		}
		d.runCleanups()
	})}
}

// notifyAboutEntriesAfter notifies the channel about every entry after a sequence, and returns the
// last one.
func (p *notificationTestDaemon) notifyAboutEntriesAfter(t *testing.T, lane rules.LaneID, after uint64) (last uint64, err error) {
	t.Helper()
	entries, err := p.journal.ReadLaneFromSeq(t.Context(), lane, 1)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		last = e.Seq
		if e.Seq <= after {
			continue
		}
		history, historyErr := p.journal.ReadWatch(t.Context(), lane, e.EffectiveWatchSeq(), e.Seq)
		if historyErr != nil {
			t.Fatal(historyErr)
		}
		err = errors.Join(err, p.sender.Deliver(t.Context(), p.ownerOfAllLanes, p.activeConfigWithChannel, "chat", e, history))
	}
	return last, err
}

// testLaneDriver drives a lane without a loop.
type testLaneDriver struct {
	*testing.T
	watcher.Lane
	plan *rules.Plan
}

// newTestLaneWithOpenQuestion returns a lane where 1.0.0 has passed and a question about 2.0.0 is open.
func newTestLaneWithOpenQuestion(t *testing.T, journal watcher.Journal) *testLaneDriver {
	t.Helper()
	yes := true
	s := &testLaneDriver{t, watcher.Lane{ID: rules.LaneID{Environment: "test", Service: "shop"}}, &rules.Plan{
		Service: "shop", Owner: "team", PrometheusName: "main", EvaluationInterval: rules.Duration(time.Hour), BakeDuration: rules.Duration(time.Hour), MaxBlindDuration: rules.Duration(time.Hour),
		Rules:                []rules.RuleSpec{{Name: "errors", Kind: "query", Severity: rules.SeverityCritical, EnforcementMode: rules.ModeEnforce, Options: json.RawMessage(`{"expr":"vector(1)","max":2}`)}},
		Rollbacks:            []rules.RollbackSpec{{ExecutorName: "tool", Timeout: rules.Duration(time.Minute), VerifyTimeout: rules.Duration(time.Minute), IsDeploymentReversible: &yes}},
		Authorities:          []rules.AuthorityClause{{Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{"oncall": 1}, VoteTimeout: rules.Duration(time.Hour), OnVoteTimeout: rules.KeepOnVoteTimeout}},
		PeopleByGroup:        map[string][]string{"oncall": {"ben"}},
		NotificationChannels: rules.NotificationChannels{PagingChannels: []string{"chat"}},
	}}
	now := time.Now().UTC()
	s.recordDeployment(journal, "1.0.0", now.Add(-3*time.Hour))
	s.recordVerdict(journal, rules.VerdictHealthy, now.Add(-time.Hour))
	s.recordDeployment(journal, "2.0.0", now)
	s.recordVerdict(journal, rules.VerdictBreached, now)
	if s.OpenWatch == nil || s.OpenWatch.Question == nil {
		t.Fatalf("no question: %+v", s.OpenWatch)
	}
	return s
}

func (s *testLaneDriver) recordDeployment(journal watcher.Journal, version string, at time.Time) {
	s.applyInputAndAppendEntries(journal, watcher.LaneInput{Now: at, DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: newTestDeployment(version, at), Plan: s.plan}})
}

func (s *testLaneDriver) recordVerdict(journal watcher.Journal, verdict rules.Verdict, at time.Time) {
	s.applyInputAndAppendEntries(journal, watcher.LaneInput{Now: at, EvaluationRound: &watcher.EvaluationRound{
		WatchSeq: s.OpenWatch.Seq, Evaluations: []rules.Evaluation{{RuleName: "errors", Verdict: verdict, MaxPower: rules.PowerAuto, Reason: "3 > 2"}},
	}})
}

func (s *testLaneDriver) applyInputAndAppendEntries(journal watcher.Journal, in watcher.LaneInput) {
	s.Helper()
	entries, err := journal.ReadEntriesToRebuildLane(s.Context(), s.ID)
	if err != nil {
		s.Fatal(err)
	}
	s.Lane = watcher.RebuildLane(s.ID, entries)
	for e, ok := s.NextEntry(in); ok; e, ok = s.NextEntry(in) {
		written, err := journal.AppendIfLaneUnchanged(s.Context(), e)
		if err != nil {
			s.Fatal(err)
		}
		s.Lane = s.WithEntryApplied(written)
	}
}

func newTestDeployment(version string, at time.Time) rules.Deployment {
	return rules.Deployment{EventID: "event-" + version, Service: "shop", Environment: "test", Version: version, Step: rules.DeploymentFinished, OccurredAt: at, DeployedBy: "ana"}
}

func TestThreadIsUpdatedAfterRestart(t *testing.T) {
	w := startFakeSlack(t)
	cfg := newMinimalTestConfig(t, "127.0.0.1:0", log.NewChannelKind())
	p := startNotificationTestDaemon(t, cfg, w)
	lane := newTestLaneWithOpenQuestion(t, p.journal).ID
	p.stop()
	p = startNotificationTestDaemon(t, cfg, w) // reads the lane
	told, err := p.notifyAboutEntriesAfter(t, lane, 0)
	if err != nil || len(w.postedMessages) != 1 || len(w.editedMessages) != 0 || !strings.Contains(w.postedMessages[0].visibleText(), "actions:") {
		t.Fatalf("a paging channel got more than the question: %+v, edited %+v, %v", w.postedMessages, w.editedMessages, err)
	}
	if _, err := p.notifyAboutEntriesAfter(t, lane, 0); err != nil || len(w.postedMessages) != 1 {
		t.Errorf("messages were sent again: %d, %v", len(w.postedMessages), err)
	}
	p.stop()

	p = startNotificationTestDaemon(t, cfg, w)
	if _, err := p.ownerOfAllLanes.RecordVote(t.Context(), watcher.WatchRef{NumberEventIDOrService: "shop"}, authority.Vote{Proof: authority.NewClaimedLocalNameProof("ben"), Choice: authority.ChoiceKeepVersion}); err != nil {
		t.Fatal(err)
	}
	w.rejectsEdits = true
	if _, err := p.notifyAboutEntriesAfter(t, lane, told); actions.ClassifyError(err) != actions.ErrorClassSafeToRetry {
		t.Errorf("a failed update is not retried: %v", err)
	}
	w.rejectsEdits = false
	if _, err := p.notifyAboutEntriesAfter(t, lane, told); err != nil || len(w.postedMessages) != 1 {
		t.Fatalf("a paging channel got the result of the vote: %+v, %v", w.postedMessages, err)
	}
	w.checkQuestionShownAsClosed(t)
	p.stop()
}

func TestSupersededQuestionLosesItsButtons(t *testing.T) {
	w := startFakeSlack(t)
	cfg := newMinimalTestConfig(t, "127.0.0.1:0", log.NewChannelKind())
	p := startNotificationTestDaemon(t, cfg, w)
	s := newTestLaneWithOpenQuestion(t, p.journal)
	p.stop()
	p = startNotificationTestDaemon(t, cfg, w)
	told, err := p.notifyAboutEntriesAfter(t, s.ID, 0)
	if err != nil || len(w.postedMessages) != 1 {
		t.Fatalf("%+v, %v", w.postedMessages, err)
	}
	s.plan.NotificationChannels = rules.NotificationChannels{PagingChannels: []string{"another"}}
	s.recordDeployment(p.journal, "3.0.0", time.Now().UTC())
	if _, err := p.notifyAboutEntriesAfter(t, s.ID, told); err != nil || len(w.postedMessages) != 1 {
		t.Fatalf("%+v, %v", w.postedMessages, err)
	}
	w.checkQuestionShownAsClosed(t)
	p.stop()
}

func TestMessagesOfOneWatchShareOneThread(t *testing.T) {
	w := startFakeSlack(t)
	cfg := newMinimalTestConfig(t, "127.0.0.1:0", log.NewChannelKind())
	p := startNotificationTestDaemon(t, cfg, w)
	s := newTestLaneWithOpenQuestion(t, p.journal)
	p.stop()
	s.plan.NotificationChannels = rules.NotificationChannels{ChatChannels: []string{"chat"}}
	p = startNotificationTestDaemon(t, cfg, w)
	s.recordDeployment(p.journal, "3.0.0", time.Now().UTC())
	s.recordVerdict(p.journal, rules.VerdictBreached, time.Now().UTC())
	p.stop()
	p = startNotificationTestDaemon(t, cfg, w)
	if _, err := p.notifyAboutEntriesAfter(t, s.ID, 0); err != nil {
		t.Fatal(err)
	}
	var threads []string
	for _, post := range w.postedMessages {
		threads = append(threads, post.ThreadTS)
	}
	// One message about 2.0.0, one about 3.0.0, and a reply to the latter.
	if want := []string{"", "", "1700000000.000002"}; !slices.Equal(threads, want) {
		t.Errorf("threads %q, want %q", threads, want)
	}
	if strings.Contains(w.postedMessages[0].visibleText(), "actions:") || !strings.Contains(w.postedMessages[2].visibleText(), "actions:") {
		t.Errorf("closed question and open question:\n%s\n%s", w.postedMessages[0].visibleText(), w.postedMessages[2].visibleText())
	}
	if last := w.editedMessages[len(w.editedMessages)-1]; last.TS != "1700000000.000002" || !strings.Contains(last.visibleText(), "Roll back to 1.0.0?") {
		t.Errorf("the first message lacks the open question:\n%s", last.visibleText())
	}
	p.stop()
}
