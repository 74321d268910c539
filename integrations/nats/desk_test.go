package nats_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// fakeDesk records calls and returns fixed values.
type fakeDesk struct {
	lanes         []watcher.LaneView
	returnedError error
	lastCallText  string
	lastVote      authority.Vote
}

func (d *fakeDesk) recordCallAndReturnWatch(args ...any) (watcher.WatchView, error) {
	d.lastCallText = fmt.Sprint(args...)
	return watcher.WatchView{EventID: "checkout-1", WatchSeq: 7, Lane: checkoutLaneID, Phase: watcher.PhaseAwaitingVotes, OpenedAt: time.Unix(1, 0).UTC()}, d.returnedError
}

func formatWatchRef(ref watcher.WatchRef) string {
	return fmt.Sprintf("{%s %s}", ref.NumberEventIDOrService, ref.Environment)
}

func (d *fakeDesk) ListLanes(context.Context) ([]watcher.LaneView, error) {
	return d.lanes, d.returnedError
}

func (d *fakeDesk) ShowWatch(_ context.Context, ref watcher.WatchRef) (watcher.WatchView, error) {
	if ref.NumberEventIDOrService == "panic" {
		panic(panics.Deliberate)
	}
	return d.recordCallAndReturnWatch("show ", formatWatchRef(ref))
}

func (d *fakeDesk) RecordVote(_ context.Context, ref watcher.WatchRef, vote authority.Vote) (watcher.WatchView, error) {
	d.lastVote = vote
	return d.recordCallAndReturnWatch("answer ", formatWatchRef(ref), " ", vote.Proof, " ", vote.Choice, " ", vote.QuestionSeq)
}

func (d *fakeDesk) CancelWatch(_ context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	return d.recordCallAndReturnWatch("cancel ", formatWatchRef(ref), " ", by, " ", reason)
}

func (d *fakeDesk) OpenRollbackQuestion(_ context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	return d.recordCallAndReturnWatch("rollback ", formatWatchRef(ref), " ", by, " ", reason)
}

func (d *fakeDesk) ReportFalseAlarm(_ context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	return d.recordCallAndReturnWatch("wrong ", formatWatchRef(ref), " ", by, " ", reason)
}

func (d *fakeDesk) DisarmRollbacks(_ context.Context, order watcher.RollbackArmingOrder) error {
	_, err := d.recordCallAndReturnWatch("disarm ", order)
	return err
}

func (d *fakeDesk) ArmRollbacks(_ context.Context, order watcher.RollbackArmingOrder) error {
	_, err := d.recordCallAndReturnWatch("arm ", order)
	return err
}

func serveDeskAndConnect(t testing.TB, conn *nats.Conn, desk watcher.Desk) watcher.Desk {
	t.Helper()
	serveDesk(t, conn, nats.DeskServerConfig{Desk: desk, SignedClusterName: "main"})
	return nats.NewUnsignedDeskClient(conn.RawConn())
}

func serveDesk(t testing.TB, conn *nats.Conn, cfg nats.DeskServerConfig) (stop func()) {
	t.Helper()
	cfg.Log, cfg.SeenSignatureStore = newDiscardLogger(), openFactStore(t, conn)
	end, err := conn.StartDeskServer(cfg)
	if err != nil {
		t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		if err := end(); err != nil {
			t.Errorf("stop: %v", err)
		}
	})
	t.Cleanup(stop)
	return stop
}

func TestDeskClientCallsEveryMethod(t *testing.T) {
	desk := &fakeDesk{}
	deskClient := serveDeskAndConnect(t, startEmbeddedServerAndConnect(t, t.TempDir()), desk)
	ref := watcher.WatchRef{NumberEventIDOrService: "checkout", Environment: "production"}
	want, _ := desk.recordCallAndReturnWatch()
	checkView := func(v watcher.WatchView, err error) error {
		if err == nil && !reflect.DeepEqual(v, want) {
			return fmt.Errorf("got %+v, want %+v", v, want)
		}
		return err
	}
	calls := map[string]func() error{
		"show {checkout production}": func() error { return checkView(deskClient.ShowWatch(t.Context(), ref)) },
		"answer {checkout production} local ana keep 9": func() error {
			return checkView(deskClient.RecordVote(t.Context(), ref, authority.Vote{Proof: authority.NewClaimedLocalNameProof("ana"), Choice: authority.ChoiceKeepVersion, QuestionSeq: 9}))
		},
		"cancel {checkout production} local ana not <needed>\nany \"more\"": func() error {
			return checkView(deskClient.CancelWatch(t.Context(), ref, authority.NewClaimedLocalNameProof("ana"), "not <needed>\nany \"more\""))
		},
		"rollback {checkout production} local ana worse": func() error {
			return checkView(deskClient.OpenRollbackQuestion(t.Context(), ref, authority.NewClaimedLocalNameProof("ana"), "worse"))
		},
		"wrong {checkout production} local ana load test": func() error {
			return checkView(deskClient.ReportFalseAlarm(t.Context(), ref, authority.NewClaimedLocalNameProof("ana"), "load test"))
		},
		"disarm {checkout local ana holiday true 0s false}": func() error {
			return deskClient.DisarmRollbacks(t.Context(), watcher.RollbackArmingOrder{Service: "checkout", RequesterProof: authority.NewClaimedLocalNameProof("ana"), DisarmedReason: "holiday", AllowsUnknownService: true})
		},
		"arm {checkout local ana  false 0s true}": func() error {
			return deskClient.ArmRollbacks(t.Context(), watcher.RollbackArmingOrder{Service: "checkout", RequesterProof: authority.NewClaimedLocalNameProof("ana"), ClearsDamage: true})
		},
	}
	for want, call := range calls {
		t.Run(want, func(t *testing.T) {
			if err := call(); err != nil || desk.lastCallText != want {
				t.Errorf("got call %q, %v", desk.lastCallText, err)
			}
		})
	}
	t.Run("errors keep their type and text", func(t *testing.T) {
		for _, kind := range []error{watcher.ErrNotFound, watcher.ErrRefused, watcher.ErrJournalConflict, authority.ErrIdentityNotProven} {
			desk.returnedError = fmt.Errorf("ana: %w", kind)
			for name, call := range calls {
				if err := call(); !errors.Is(err, kind) || err.Error() != desk.returnedError.Error() {
					t.Errorf("%s: got %v, want %v", name, err, desk.returnedError)
				}
			}
			if _, err := deskClient.ListLanes(t.Context()); !errors.Is(err, kind) {
				t.Errorf("list: got %v, want %v", err, desk.returnedError)
			}
		}
		desk.returnedError = errors.New("disk full")
		if err := calls["arm {checkout local ana  false 0s true}"](); err == nil || err.Error() != "disk full" || errors.Is(err, watcher.ErrRefused) {
			t.Errorf("got %v", err)
		}
	})
	t.Run("a panic becomes an error", func(t *testing.T) {
		if _, err := deskClient.ShowWatch(t.Context(), watcher.WatchRef{NumberEventIDOrService: "panic"}); err == nil {
			t.Error("no error")
		}
	})
}

func TestListLanesInPages(t *testing.T) {
	desk := &fakeDesk{}
	reason := strings.Repeat("because ", 4000) // 32 kB per lane, 40 MB in total
	for i := range 1300 {
		lane := rules.LaneID{Environment: "production", Service: fmt.Sprintf("s%04d", i)}
		desk.lanes = append(desk.lanes, watcher.LaneView{Lane: lane, DisarmedReason: reason})
	}
	got, err := serveDeskAndConnect(t, startEmbeddedServerAndConnect(t, t.TempDir()), desk).ListLanes(t.Context())
	if err != nil || !reflect.DeepEqual(got, desk.lanes) {
		t.Errorf("got %d of %d lanes: %v", len(got), len(desk.lanes), err)
	}
}

func TestReplyThatIsTooLargeIsError(t *testing.T) {
	desk := &fakeDesk{lanes: []watcher.LaneView{{DisarmedReason: strings.Repeat("x", nats.EmbeddedServerMaxPayload)}}}
	_, err := serveDeskAndConnect(t, startEmbeddedServerAndConnect(t, t.TempDir()), desk).ListLanes(t.Context())
	if err == nil || !strings.Contains(err.Error(), "max_payload") {
		t.Errorf("got %v", err)
	}
}

func TestDeskClientWithoutDaemon(t *testing.T) {
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	if _, err := nats.NewUnsignedDeskClient(conn.RawConn()).ListLanes(t.Context()); !errors.Is(err, nats.ErrNoDaemonResponse) {
		t.Errorf("got %v, want ErrNoDaemonResponse", err)
	}
}

func TestInvalidJSONIsBadRequest(t *testing.T) {
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	serveDeskAndConnect(t, conn, &fakeDesk{})
	reply, err := conn.RawConn().RequestWithContext(t.Context(), "bakewatch.api.show", []byte("{"))
	if err != nil || reply.Header.Get("Nats-Service-Error-Code") != "400" {
		t.Errorf("got %v, %v, want code 400", reply, err)
	}
}

func TestVoteRequestCannotSetPersonOrProof(t *testing.T) {
	desk := &fakeDesk{}
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	serveDeskAndConnect(t, conn, desk)
	const body = `{"by":"ana","ref":{"name":"checkout"},"vote":{"question":9,"choice":"keep","reason":"fine","person":"ben","at":"2020-01-01T00:00:00Z","through":7,"proof":{"way":"oidc","subject":"ben"}}}`
	reply, err := conn.RawConn().RequestWithContext(t.Context(), "bakewatch.api.answer", []byte(body))
	if err != nil || reply.Header.Get("Nats-Service-Error-Code") != "" {
		t.Fatalf("%v, %v", reply, err)
	}
	if want := (authority.Vote{QuestionSeq: 9, Choice: authority.ChoiceKeepVersion, Reason: "fine", Proof: authority.NewClaimedLocalNameProof("ana")}); desk.lastVote != want {
		t.Errorf("got vote %+v, want %+v", desk.lastVote, want)
	}
}

func TestLongReasonIsRefused(t *testing.T) {
	desk := &fakeDesk{}
	deskClient := serveDeskAndConnect(t, startEmbeddedServerAndConnect(t, t.TempDir()), desk)
	ref, ana := watcher.WatchRef{NumberEventIDOrService: "checkout"}, authority.NewClaimedLocalNameProof("ana")
	for name, call := range map[string]func(reason string) error{
		"answer": func(reason string) error {
			_, err := deskClient.RecordVote(t.Context(), ref, authority.Vote{QuestionSeq: 9, Choice: authority.ChoiceKeepVersion, Reason: reason, Proof: ana})
			return err
		},
		"cancel": func(reason string) error { _, err := deskClient.CancelWatch(t.Context(), ref, ana, reason); return err },
		"rollback": func(reason string) error {
			_, err := deskClient.OpenRollbackQuestion(t.Context(), ref, ana, reason)
			return err
		},
		"wrong": func(reason string) error {
			_, err := deskClient.ReportFalseAlarm(t.Context(), ref, ana, reason)
			return err
		},
		"disarm": func(reason string) error {
			return deskClient.DisarmRollbacks(t.Context(), watcher.RollbackArmingOrder{RequesterProof: ana, DisarmedReason: reason})
		},
	} {
		if err := call(strings.Repeat("ü", watcher.MaxPersonReasonLength)); err != nil {
			t.Errorf("%s with the longest reason: %v", name, err)
		}
		desk.lastCallText = ""
		if err := call(strings.Repeat("ü", watcher.MaxPersonReasonLength+1)); err == nil || desk.lastCallText != "" || !strings.Contains(err.Error(), "1001 characters") {
			t.Errorf("%s with a longer reason: got %v, want an error", name, err)
		}
	}
}

// detailedDesk has its lanes only in detail.
type detailedDesk struct{ fakeDesk }

func (*detailedDesk) ListLanesInDetail() (lanes []watcher.LaneView, err error) {
	err = json.Unmarshal([]byte(`[{"watch": {"ruling": {}, "answers": [{"query": "up"}]}}]`), &lanes)
	return lanes, err
}

func TestListsHaveQueriesOnRequest(t *testing.T) {
	conn := startEmbeddedServerAndConnect(t, t.TempDir())
	serveDeskAndConnect(t, conn, &detailedDesk{})
	for _, withQueries := range []bool{false, true} {
		lanes, err := watcher.ListLanes(t.Context(), conn.NewDeskRouter(nil, ""), withQueries)
		if text, _ := json.Marshal(lanes); err != nil || strings.Contains(string(text), `"query":"up"`) != withQueries {
			t.Errorf("with queries %t: %s %v", withQueries, text, err)
		}
	}
}
