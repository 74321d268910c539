package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/natstest"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// malformedEventsByName returns invalid events by name.
func malformedEventsByName() map[string][]byte {
	huge := 10 << 20
	if testing.Short() {
		huge = 1 << 20 // under the race detector, 10 MB stall the NATS server until the daemon loses its lease
	}
	return map[string][]byte{
		"a huge field":             fmt.Appendf(nil, `{"id":"big","service":"rubbish","environment":"production","version":"1","notes":%q}`, strings.Repeat("x", huge)),
		"only zeros":               make([]byte, huge),
		"deeply nested objects":    []byte(strings.Repeat(`{"a":`, 200_000)),
		"deeply nested lists":      []byte(`{"id":"x","labels":` + strings.Repeat("[", 500_000) + strings.Repeat("]", 500_000) + "}"),
		"invalid UTF-8":            []byte("{\"id\":\"\xff\xfe\",\"service\":\"rubbish\",\"version\":\"1\"}"),
		"wrong types":              []byte(`{"id":7,"service":["rubbish"],"version":{},"at":"yesterday"}`),
		"unknown step":             []byte(`{"id":"x","service":"rubbish","environment":"production","version":"1","step":"begun"}`),
		"shell command as service": []byte(`{"id":"x","service":"rubbish; rm -rf /","environment":"production","version":"1"}`),
		"empty":                    {},
		"not JSON":                 []byte("deployed!"),
		"two JSON objects":         []byte(`{"id":"x","service":"rubbish","environment":"production","version":"1"} {}`),
	}
}

func TestMalformedEventsBecomeDeadLetters(t *testing.T) {
	t.Parallel()
	v := idempotentLiveVersionFixtureOptions
	v.NATSURL = natstest.Start(t, server.Options{MaxPayload: 16 << 20}).ClientURL()
	s := newDaemonFixture(t, startTestPrometheusWithTarget(t), "tidy", v)
	p := s.startDaemon("")
	var conn *nats.Conn
	testkit.ExpectWithin(t, testkit.Patience, "the daemon is running", func() bool {
		conn = s.openNATSConnOrNil(t.Context())
		if conn == nil {
			return false
		}
		_, err := conn.JetStream().Stream(t.Context(), nats.DeadLetterStreamName)
		return err == nil
	})
	defer conn.RawConn().Close()
	publishing, cancel := context.WithTimeout(t.Context(), testkit.Patience) // the default is 5s
	defer cancel()
	sent := 0
	for what, data := range malformedEventsByName() {
		for _, subject := range []string{"deployments.production.rubbish", "dev.cdevents.service.deployed.0.2.0"} {
			if _, err := conn.JetStream().Publish(publishing, subject, data); err != nil {
				t.Fatalf("%s: %v", what, err)
			}
			sent++
		}
	}
	d := newFinishedTestDeployment(s.Service, "1.0.0")
	s.publishDeploymentEvent(d)
	testkit.ExpectWithin(t, testkit.Patience, "the valid event is watched", func() bool { return len(s.readJournal()) > 0 })
	s.waitUntilEventsHandled(conn)
	letters := s.readDeadLetterReasons(conn)
	if len(letters) != sent {
		t.Errorf("%d dead letters for %d malformed events", len(letters), sent)
	}
	for seq, reason := range letters {
		if reason == "" {
			t.Errorf("dead letter %d has no reason", seq)
		}
	}
	// The daemon must not keep all events in memory: 4 have 10 MB, and are copied several times.
	peak := peakMemoryOfRunningProcess(t, p.command.Process.Pid)
	t.Logf("%d malformed events; the daemon used at most %d MB", sent, peak>>20)
	if peak > 700<<20 {
		t.Errorf("the daemon used %d MB", peak>>20)
	}
	p.stopGracefully()
}

func (s *daemonFixture) waitUntilEventsHandled(conn *nats.Conn) {
	s.Helper()
	testkit.ExpectWithin(s.T, testkit.Patience, "every event is handled", func() bool {
		c, err := conn.JetStream().Consumer(s.Context(), nats.DefaultDeploymentStreamName, "bakewatch")
		if err != nil {
			return false
		}
		info := c.CachedInfo()
		return info.NumPending == 0 && info.NumAckPending == 0
	})
}

// readDeadLetterReasons returns the reasons by sequence.
func (s *daemonFixture) readDeadLetterReasons(conn *nats.Conn) map[uint64]string {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 2*time.Minute)
	defer cancel()
	stream, err := conn.JetStream().Stream(ctx, nats.DeadLetterStreamName)
	if err != nil {
		s.Fatal(err)
	}
	// Under the race detector, the server needs seconds to send a body of 10 MB as JSON.
	headers, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{HeadersOnly: true, AckPolicy: jetstream.AckNonePolicy, InactiveThreshold: time.Minute})
	if err != nil {
		s.Fatal(err)
	}
	batch, err := headers.Fetch(int(stream.CachedInfo().State.Msgs), jetstream.FetchContext(ctx))
	if err != nil {
		s.Fatal(err)
	}
	letters := map[uint64]string{}
	for msg := range batch.Messages() {
		letters[uint64(len(letters)+1)] = msg.Headers().Get(nats.DeadLetterHeaderReason)
	}
	return letters
}

// peakMemoryOfRunningProcess returns the peak resident memory of a process in bytes, or 0 if the system doesn't tell.
func peakMemoryOfRunningProcess(t testing.TB, pid int) (peak int64) {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(text)) {
		if _, err := fmt.Sscanf(line, "VmHWM: %d kB", &peak); err == nil {
			return peak << 10
		}
	}
	return 0
}

func TestRepeatedEventsOpenOneWatch(t *testing.T) {
	t.Parallel()
	s := newDaemonFixture(t, startTestPrometheusWithTarget(t), "echo", idempotentLiveVersionFixtureOptions)
	d := newFinishedTestDeployment(s.Service, "1.0.0")
	subject, event, err := events.Encode(d)
	if err != nil {
		t.Fatal(err)
	}
	// The first event is stored before the daemon's first start.
	s.withStoppedDaemonStore(func(conn *nats.Conn, _ *nats.Journal) {
		if _, err := conn.JetStream().Publish(t.Context(), subject, event); err != nil {
			t.Fatal(err)
		}
	})
	for range 2 {
		p := s.startDaemon("")
		for range 5 {
			s.publishDeploymentEvent(d)
		}
		testkit.ExpectWithin(t, testkit.Patience, "all events are handled", func() bool {
			return s.tryOnceWithNATS(func(ctx context.Context, conn *nats.Conn) error { s.waitUntilEventsHandled(conn); return nil })
		})
		p.kill()
	}
	p := s.startDaemon("")
	testkit.ExpectWithin(t, testkit.Patience, "a notification says that it is watched", func() bool { return s.wasAudienceNotifiedOfTopic(actions.AudienceChat, "opened") })
	var lanes []watcher.LaneView
	testkit.ExpectWithin(t, testkit.Patience, "the daemon answers", func() bool { lanes = s.listLanes(); return lanes != nil })
	p.stopGracefully()
	s.withStoppedDaemonStore(func(conn *nats.Conn, journal *nats.Journal) {
		opened := 0
		for _, e := range s.checkInvariantsAndReadJournal(conn, journal, watchertest.RunResult{LaneViews: lanes, AcceptedEventIDs: []string{d.EventID}}) {
			if e.Kind == watcher.EntryWatchOpened || e.Kind == watcher.EntryStepReported || e.Kind == watcher.EntryNoted {
				opened++
			}
		}
		if opened != 1 {
			t.Errorf("11 copies of an event made %d entries", opened)
		}
	})
}

var loggedHTTPAddressPattern = regexp.MustCompile(`msg="bakewatch is running" http=(\S+)`)

func (p *testProcess) waitForHTTPURL() (url string) {
	p.t.Helper()
	testkit.ExpectWithin(p.t, testkit.Patience, "the daemon is running", func() bool {
		found := loggedHTTPAddressPattern.FindAllStringSubmatch(p.output.String(), -1)
		select {
		case <-p.exitedCh:
			p.t.Fatalf("the daemon doesn't start:\n%s", p.output.LastLinesOrRaceReport(5))
		default:
		}
		if len(found) > 0 {
			url = "http://" + found[len(found)-1][1]
		}
		return url != ""
	})
	return url
}

func (p *testProcess) requestReloadByHTTP() (status int, said string) {
	p.t.Helper()
	req, err := http.NewRequestWithContext(p.t.Context(), http.MethodPost, p.waitForHTTPURL()+"/-/reload", http.NoBody)
	if err != nil {
		p.t.Fatal(err)
	}
	reply, err := http.DefaultClient.Do(req)
	if err != nil {
		p.t.Fatal(err)
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	if err != nil {
		p.t.Fatal(err)
	}
	return reply.StatusCode, string(body)
}

func TestReloadKeepsTheLastValidPlan(t *testing.T) {
	t.Parallel()
	s := newDaemonFixture(t, startTestPrometheusWithTarget(t), "steady", idempotentLiveVersionFixtureOptions)
	s.withStoppedDaemonStore(func(_ *nats.Conn, journal *nats.Journal) { s.writePassedDeploymentToJournal(journal) })
	p := s.startDaemon("")
	if status, said := p.requestReloadByHTTP(); status != http.StatusOK {
		t.Fatalf("reload with a valid plan: %d %s", status, said)
	}
	good, err := os.ReadFile(s.Dir + "/plan.toml")
	if err != nil {
		t.Fatal(err)
	}
	s.createOrReplaceDaemonFile("plan.toml", string(bytes.Replace(good, []byte("max   = 0"), []byte("maks  = 0"), 1)))
	status, said := p.requestReloadByHTTP()
	if status == http.StatusOK || !strings.Contains(said, "plan.toml:") || !strings.Contains(said, "maks") {
		t.Errorf("reload with a broken plan: %d %s", status, said)
	}
	testkit.ExpectWithin(t, testkit.Patience, "the owner is notified", func() bool { return s.wasAudienceNotifiedOfTopic(actions.AudienceChat, "plan-broken") })
	before := strings.Count(p.output.String(), "parts of the old one stay in use")
	p.sendSignal(syscall.SIGHUP)
	testkit.ExpectWithin(t, testkit.Patience, "SIGHUP reloads the plan", func() bool {
		return strings.Count(p.output.String(), "parts of the old one stay in use") > before
	})
	p.kill() // the last valid plan also survives a restart
	p = s.startDaemon("")
	s.setLiveVersion("2.0.0")
	d := newFinishedTestDeployment(s.Service, "2.0.0")
	s.publishDeploymentEvent(d)
	s.voteIfAskedAndWaitForWatchEnd(d)
	lanes := s.awaitLanes()
	if past := lanes[0].PastWatches; past[len(past)-1].Outcome != watcher.OutcomeRolledBack {
		t.Errorf("the watch of 2.0.0 ended as %s", past[len(past)-1].Outcome)
	}
	p.stopGracefully()
}
