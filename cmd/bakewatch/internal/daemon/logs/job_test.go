package logs

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher"
)

const newError = "New since 2.0, 2 times in the sample: `no cart for <*>`"

// world has a job that reads the logs of made-up pods.
type world struct {
	*Job
	config  atomic.Pointer[configs.DaemonConfig]
	latency atomic.Int64
	reading atomic.Int64

	guard      sync.Mutex
	containers []cluster.Container
	followUps  []string
}

func inWorld(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{}
		w.configure(t, "shop*")
		w.Job = &Job{
			Config: w.config.Load, Now: time.Now, Log: slog.New(slog.DiscardHandler),
			ListContainers: func(rules.LaneID) []cluster.Container {
				w.guard.Lock()
				defer w.guard.Unlock()
				return w.containers
			},
			FollowUp: func(_ context.Context, _ rules.LaneID, _ uint64, channel string, m actions.Message) {
				w.guard.Lock()
				defer w.guard.Unlock()
				w.followUps = append(w.followUps, fmt.Sprint(channel, " ", m.Audience, " ", m.Lines))
			},
		}
		go w.Run(t.Context())
		w.runOnly("1.0", podstate.Logger{}, time.Now().Add(-time.Hour), "ERROR timeout")
		test(t, w)
	})
}

func (w *world) configure(t *testing.T, services string) {
	config, problems := configs.ParseDaemonConfig("bakewatch.toml", []byte(`plans = ["*.toml"]
		events.cluster.use = "kubernetes"
		group.oncall.people = ["ana"]
		logs.pods = { use = "kubernetes", services = ["`+services+`"], readers = ["oncall"], keep = "1h" }`), configs.ComponentCatalog{RuleKinds: kinds.AllRuleKinds(), BuildRules: kinds.BuildRules})
	if config == nil {
		t.Fatal(problems)
	}
	config.LogSources[0].Channels = []string{"chat", "pager"}
	w.config.Store(config)
}

// runOnly replaces all pods. A container that has crashed has its lines only under "previous".
func (w *world) runOnly(version string, state podstate.Logger, at time.Time, lines ...string) {
	open := func(ctx context.Context, _, _ string, options url.Values) (io.ReadCloser, error) {
		w.reading.Add(1)
		defer w.reading.Add(-1)
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(time.Duration(w.latency.Load())):
		}
		var log strings.Builder
		for _, line := range lines {
			if options.Get("previous") == fmt.Sprint(state.HasCrashed) {
				fmt.Fprintln(&log, at.Format(time.RFC3339Nano), line)
			}
		}
		return io.NopCloser(strings.NewReader(log.String())), nil
	}
	w.guard.Lock()
	defer w.guard.Unlock()
	w.containers = []cluster.Container{{Logger: state, Pod: "shop-" + version, Version: version, OpenLog: open}}
}

func (w *world) runFailingVersion() {
	w.runOnly("2.0", podstate.Logger{}, time.Now(), "ERROR no cart for ana@example.com", "ERROR timeout", "ERROR no cart for ben@example.com")
}

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func (w *world) open(seq uint64, service string) *watcher.Lane {
	d := rules.Deployment{Service: service, Environment: "production", Version: "2.0"}
	lane := &watcher.Lane{ID: d.LaneID(), OpenWatch: &watcher.Watch{Seq: seq, OpenedAt: time.Now(), Deployment: d, Plan: &rules.Plan{Service: service}, Ruling: &authority.Ruling{}}}
	w.ObserveEntry(lane, watcher.Entry{Kind: watcher.EntryWatchOpened})
	return lane
}

func (w *world) breach(lane *watcher.Lane) {
	lane.OpenWatch.Ruling.DecidingRuleName = "errors"
	w.ObserveEntry(lane, watcher.Entry{Kind: watcher.EntryRollbackDecided, Ruling: lane.OpenWatch.Ruling})
}

func (w *world) deliver(channel string, to actions.Audience) []string {
	d := Delivery{Watch: 1, EntrySeq: 5, Channel: channel}
	m := w.AddErrors(d, actions.Message{Audience: to})
	w.RecordDelivery(d, m)
	return m.Lines
}

func (w *world) sentences() string {
	f, _ := w.FindErrors(1, "")
	return strings.Join(f.Sentences(), "\n")
}

func TestThePageNamesTheErrorAlthoughTheOldPodsAreGone(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		lane := w.open(1, "shop")
		pass(time.Minute)
		w.runFailingVersion()
		w.ObserveRound(lane.OpenWatch, []rules.Evaluation{{SequentialTest: &rules.SequentialTest{EValue: 50}}})
		pass(time.Second)
		w.latency.Store(int64(time.Hour))
		w.breach(lane)
		if got := w.deliver("pager", actions.AudiencePage); !slices.Equal(got, []string{newError}) {
			t.Errorf("the page has %q", got)
		}
		if got := slices.Concat(w.deliver("public", actions.AudienceChat), w.deliver("chat", actions.AudienceStakeholders)); len(got) > 0 {
			t.Errorf("others got %q", got)
		}
		pass(time.Hour)
		if len(w.followUps) > 0 || w.sentences() != newError {
			t.Errorf("follow-ups %q, and in the end %q", w.followUps, w.sentences())
		}
	})
}

func TestLateErrorsFollowOnceAndChangeNoEarlierMessage(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		lane := w.open(1, "shop")
		pass(time.Minute)
		w.runFailingVersion()
		w.latency.Store(int64(5 * time.Second))
		w.breach(lane)
		first := slices.Concat(w.deliver("chat", actions.AudienceChat), w.deliver("public", actions.AudienceChat))
		pass(time.Minute)
		again := w.deliver("chat", actions.AudienceChat)
		pass(time.Minute)
		if len(first)+len(again) > 0 || !slices.Equal(w.followUps, []string{"chat chat [" + newError + "]"}) {
			t.Errorf("first %q, again %q, follow-ups %q", first, again, w.followUps)
		}
	})
}

func TestACrashIsSavedBeforeAnyRuleSeesItAndItsLinesExpire(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		lane := w.open(1, "shop")
		pass(time.Minute)
		w.runOnly("2.0", podstate.Logger{HasCrashed: true, IsCrashInPreviousRun: true}, time.Now(), "starting", "cannot reach db with password=horse")
		pass(2 * time.Second)
		w.runOnly("1.0", podstate.Logger{}, time.Now())
		w.breach(lane)
		w.ObserveEntry(&watcher.Lane{ID: lane.ID}, watcher.Entry{Kind: watcher.EntryWatchClosed})
		pass(30 * time.Minute)
		const masked = "Before shop-2.0 crashed, it logged: `cannot reach db with password=<*>`"
		showsSecret := func(person string) bool {
			f, _ := w.FindErrors(1, person)
			return strings.Contains(fmt.Sprintf("%+v", f), "horse")
		}
		if w.sentences() != masked || !showsSecret("ana") || showsSecret("ben") || showsSecret("") {
			t.Errorf("got %q; ana %v, ben %v", w.sentences(), showsSecret("ana"), showsSecret("ben"))
		}
		pass(time.Hour)
		if w.sentences() != masked || showsSecret("ana") {
			t.Errorf("after keep: %q, ana %v", w.sentences(), showsSecret("ana"))
		}
	})
}

func TestAReloadTakesBackWhatWasRead(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.runFailingVersion()
		w.breach(w.open(1, "shop"))
		pass(time.Minute)
		if !strings.HasPrefix(w.sentences(), "Logged by 2.0 (no earlier logs to compare with)") {
			t.Errorf("without a past: %q", w.sentences())
		}
		w.configure(t, "pay")
		pass(2 * time.Second)
		if w.sentences() != "" {
			t.Errorf("after the reload: %q", w.sentences())
		}
	})
}

func TestAMassBreachWithLogsThatHangIsBounded(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		first := w.open(1, "shop")
		pass(time.Minute) // its old pods are read
		w.runFailingVersion()
		w.latency.Store(int64(time.Hour))
		w.breach(first)
		synctest.Wait()
		for i := range uint64(999) {
			w.breach(w.open(i+2, fmt.Sprint("shop-", i)))
		}
		pass(15 * time.Second)
		if got := w.reading.Load(); got != maxReadsPerSource {
			t.Errorf("%d reads at a time", got)
		}
		if got := w.deliver("chat", actions.AudienceChat); !slices.Equal(got, []string{"The logs can't be read: pod shop-2.0: no answer within 10s."}) {
			t.Errorf("got %q", got)
		}
	})
}
