package nats_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/record"
	"github.com/bakewatch/bakewatch/watcher/report"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

const journalBlock = "BAKEWATCH_JOURNAL/msgs/1.blk"

var keptServices = []string{"quiet", "shop", "search", "baking"}

func laneOf(service string) rules.LaneID {
	return rules.LaneID{Environment: "production", Service: service}
}

// keptStore drives real lanes on a real server, as the active replica does.
type keptStore struct {
	*testing.T
	dir        string
	isExternal bool
	isScratch  bool // its server doesn't wait for the disk
	now        time.Time

	server  *server.Server
	conn    *nats.Conn
	journal *nats.Journal
	keeper  *nats.Keeper // nil: it writes as the first release did
	lanes   map[rules.LaneID]watcher.Lane
	lastSeq uint64
}

func newKeptStore(t *testing.T) *keptStore {
	return &keptStore{T: t, dir: t.TempDir(), now: time.Date(2026, 3, 2, 9, 0, 0, 0, time.UTC)}
}

func (s *keptStore) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *keptStore) path(name string) string {
	return filepath.Join(s.dir, "jetstream", "$G", "streams", name)
}

func (s *keptStore) clone(t *testing.T) *keptStore {
	c := &keptStore{T: t, dir: t.TempDir(), now: s.now}
	c.must(os.CopyFS(c.dir, os.DirFS(s.dir)))
	return c
}

func (s *keptStore) open() (err error) {
	cfg := nats.Config{StoreDir: s.dir, IsScratch: s.isScratch, ListenAddress: "127.0.0.1:0", Log: newDiscardLogger()}
	if s.isExternal {
		s.server = startExternalServer(s, server.Options{StoreDir: s.dir})
		cfg = nats.Config{ExternalServerURLs: s.server.ClientURL(), CreateStreams: true, Log: cfg.Log}
	}
	cfg.Timeout = waitTimeout
	if s.conn, err = nats.StartOrConnectAndEnsureStreams(s.Context(), cfg); err != nil {
		return err
	}
	s.Cleanup(s.stop)
	s.keeper, s.lanes = nil, map[rules.LaneID]watcher.Lane{}
	s.journal, err = s.conn.Journal(s.Context())
	return err
}

func (s *keptStore) load() error {
	prepare := func(context.Context) error {
		_, err := s.newPhone(nil)
		return err
	}
	s.keeper = s.journal.NewKeeper(nats.KeeperConfig{
		Now: func() time.Time { return s.now }, Log: newDiscardLogger(), PrepareChannels: prepare,
		PlannedLanes: func() (lanes []rules.LaneID) {
			for _, service := range keptServices {
				lanes = append(lanes, laneOf(service))
			}
			return lanes
		},
	})
	clear(s.lanes)
	err := s.keeper.LoadEntriesToRebuildEachLane(s.Context(), func(id rules.LaneID, entries []watcher.Entry) error {
		s.lanes[id] = watcher.RebuildLane(id, entries)
		return nil
	})
	if err != nil {
		return err
	}
	return prepare(s.Context())
}

func (s *keptStore) start() {
	s.Helper()
	s.must(s.open())
	s.must(s.load())
}

func (s *keptStore) stop() {
	if s.conn != nil {
		_ = s.conn.Close(context.Background())
	}
	if s.server != nil {
		s.server.Shutdown()
		s.server.WaitForShutdown()
	}
	s.conn, s.server = nil, nil
}

func (s *keptStore) newPhone(deliver nats.DeliverEntryFunc) (*nats.EntryDispatcher, error) {
	return s.conn.NewEntryDispatcherWithConsumers(s.Context(), nats.EntryDispatcherConfig{},
		nats.EntrySubscriber{Name: "phone", EntryKinds: watcher.AllEntryKinds(), DeliverEntry: deliver})
}

// deliver sends all messages that are due, and returns the pages about the store.
func (s *keptStore) deliver() (pages string) {
	s.Helper()
	heard, isLastHeard := make(chan string, 1000), make(chan bool, 1000)
	phone, err := s.newPhone(func(_ context.Context, e watcher.Entry, history []watcher.Entry, _ int) error {
		if m, to := messages.BuildMessageAboutLastEntry(history); strings.HasPrefix(m.Topic, "store-") && slices.Contains(to, actions.AudiencePage) {
			heard <- strings.Join(m.Lines, " ")
		}
		if e.Seq == s.lastSeq {
			isLastHeard <- true
		}
		return nil
	})
	s.must(err)
	stop := runLoopUntilTestEnds(s, phone.Run)
	receiveWithTimeout(s, "the last entry's message", isLastHeard)
	waitUntil(s, "all messages", func() bool {
		c, err := s.conn.JetStream().Consumer(s.Context(), nats.JournalStreamName, "channel-phone")
		return err == nil && c.CachedInfo().NumPending == 0 && c.CachedInfo().NumAckPending == 0
	})
	stop()
	for len(heard) > 0 {
		pages += <-heard
	}
	return pages
}

func (s *keptStore) drive(service string, after time.Duration, in watcher.LaneInput) *watcher.Watch {
	s.Helper()
	var journal watcher.Journal = s.journal
	if s.keeper != nil {
		journal = s.keeper
	}
	l := s.lanes[laneOf(service)]
	s.now = s.now.Add(after)
	l.ID, in.Now = laneOf(service), s.now
	for e, ok := l.NextEntry(in); ok; e, ok = l.NextEntry(in) {
		written, err := journal.AppendIfLaneUnchanged(s.Context(), e)
		s.must(err)
		if l, s.lastSeq = l.WithEntryApplied(written), written.Seq; s.keeper != nil {
			s.keeper.RecordEntry(new(l), written)
		}
	}
	s.lanes[l.ID] = l
	return l.OpenWatch
}

// announce takes a version that ends in "-migration" as irreversible.
func (s *keptStore) announce(service, version string) *watcher.Watch {
	s.Helper()
	d := rules.Deployment{
		EventID: s.now.String(), Service: service, Environment: "production", Version: version, Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling,
		OccurredAt: s.now.Add(time.Minute), IsReversible: new(!strings.HasSuffix(version, "-migration")), ShouldWatchAgain: true,
	}
	plan := watchertest.NewPlan(func(p *rules.Plan) { p.Service = service })
	return s.drive(service, time.Minute, watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: plan}})
}

func (s *keptStore) judge(service string, after time.Duration, verdict rules.Verdict) *watcher.Watch {
	s.Helper()
	w := s.lanes[laneOf(service)].OpenWatch
	return s.drive(service, after, watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{
		WatchSeq: w.Seq, VerifiesRollback: w.RollbackResult != nil, ConsecutiveHealthyRounds: 10,
		Evaluations: []rules.Evaluation{{RuleName: "errors", Verdict: verdict, Reason: "made up", EvaluatedInstant: s.now.Add(after), MaxPower: rules.PowerAuto}},
	}})
}

func (s *keptStore) pass(service, version string) {
	s.Helper()
	s.announce(service, version)
	s.judge(service, 5*time.Minute, rules.VerdictHealthy)
	if w := s.judge(service, 30*time.Minute, rules.VerdictHealthy); w != nil {
		s.Fatalf("%s %s didn't pass", service, version)
	}
}

// deployBad returns the version that Bakewatch goes back to by itself, or "".
func (s *keptStore) deployBad(service, version string) string {
	s.Helper()
	s.announce(service, version)
	return s.breach(service)
}

func (s *keptStore) breach(service string) string {
	s.Helper()
	intent := s.judge(service, time.Minute, rules.VerdictBreached).RollbackIntent
	if intent == nil {
		return ""
	}
	s.drive(service, time.Second, watcher.LaneInput{RollbackResult: &actions.RollbackResult{IdempotencyKey: intent.IdempotencyKey, Status: actions.ResultDone}})
	s.judge(service, 11*time.Minute, rules.VerdictHealthy)
	return intent.Subject.TargetVersion
}

// safeTargets are the only ones after newStoreWithPast.
var safeTargets = map[string]string{"quiet": "1", "shop": "3-migration", "search": "1", "baking": "2-migration"}

// newStoreWithPast returns a stopped store. Each lane but the quiet one has a beginning that leads to a harmful target.
func newStoreWithPast(t *testing.T, hasRecord bool) *keptStore {
	s := newKeptStore(t)
	s.must(s.open())
	if hasRecord {
		s.must(s.load())
	}
	_, err := s.newPhone(nil)
	s.must(err)
	publishEvent(t, s.conn, "deployments.production.shop", []byte("{}"), nil)
	for _, step := range []func(){
		func() {
			for _, service := range keptServices {
				s.pass(service, "1")
			}
		},
		func() { s.pass("search", "2"); s.deployBad("shop", "2-bad") },
		func() { s.deployBad("search", "2"); s.pass("shop", "3-migration") },
		func() { s.announce("baking", "2-migration") },
	} {
		if step(); hasRecord {
			s.must(s.keeper.Flush(t.Context()))
		}
	}
	s.now = s.now.Add(5 * time.Minute) // a version that is replaced at once is no target
	s.deliver()
	s.stop()
	return s
}

// verify also gives all entries to those who read the journal's history.
func (s *keptStore) verify() []nats.IntegrityViolation {
	s.Helper()
	history, records, auditor := &report.History{}, record.NewRuleRecordBuilder(time.Time{}), audit.NewAuditor()
	found, err := s.journal.Verify(s.Context(), func(e watcher.Entry) {
		history.AddEntry(e)
		records.AddEntry(e)
		auditor.AuditNextEntry(e)
	})
	s.must(err)
	history.BuildReport(report.Scope{From: s.now.AddDate(0, 0, -7), To: s.now})
	records.BuildRecords(s.now)
	return found.Violations
}

func (s *keptStore) edit(name string, change func([]byte) []byte) []byte {
	s.Helper()
	content, err := os.ReadFile(s.path(name))
	s.must(err)
	content = change(content)
	s.must(os.WriteFile(s.path(name), content, 0o600))
	return content
}

func (s *keptStore) stream(name string) *jetstream.StreamInfo {
	s.Helper()
	stream, err := s.conn.JetStream().Stream(s.Context(), name)
	s.must(err)
	return stream.CachedInfo()
}

func (s *keptStore) setMaxAge(name string, age time.Duration) {
	s.Helper()
	cfg := s.stream(name).Config
	cfg.MaxAge, cfg.Duplicates = age, 100*time.Millisecond
	_, err := s.conn.JetStream().UpdateStream(s.Context(), cfg)
	s.must(err)
}
