package holds

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestAHoldIsMentionedEveryFourHoursAcrossRestartsUntilItEnds(t *testing.T) {
	start := time.Date(2026, 11, 23, 0, 0, 0, 0, time.UTC)
	hold := actions.Hold{HeldObject: "X", StartedAt: start, RollbackEndsBy: start.Add(5 * time.Minute)}
	hold.Intent.Subject = actions.RollbackSubject{Service: "shop", Environment: "production"}
	stored, _ := json.Marshal(trackedHold{Hold: hold, LastMessageAt: start})
	var got []string
	for now := start; now.Day() == start.Day(); now = now.Add(30 * time.Minute) {
		var h trackedHold
		json.Unmarshal(stored, &h)
		switch hour := now.Hour(); {
		case now.Equal(start), hour >= 18: // not made yet, and gone
			h.applyReview(actions.HoldStatus{}, nil, now)
		case hour >= 14:
			h.applyReview(actions.HoldStatus{}, errors.New("no answer"), now)
		case hour >= 9:
			h.applyReview(actions.HoldStatus{IsHeld: true, Text: "Held.", Doubt: "Git has changed."}, nil, now)
		default:
			h.applyReview(actions.HoldStatus{IsHeld: true, Text: "Held."}, nil, now)
		}
		if h.PendingMessage != nil {
			got = append(got, now.Format("15:04")+h.PendingMessage.Title[len("The rollback of shop (production)"):])
		}
		if h.PendingMessage = nil; h.canBeForgotten(now) {
			break
		}
		stored, _ = json.Marshal(h)
	}
	want := []string{"04:00 still holds X", "08:00 still holds X", "09:00 still holds X", "13:00 still holds X", "17:00 may still hold X", "18:00 no longer holds X"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRemindersAboutAClusterThatIsGoneEnd(t *testing.T) {
	var h trackedHold
	start := time.Now()
	for _, after := range []time.Duration{0, maxHoldReviewOutage / 2, maxHoldReviewOutage} {
		h.applyReview(actions.HoldStatus{}, errors.New("no answer"), start.Add(after))
		message := h.PendingMessage
		if h.PendingMessage = nil; message == nil || h.canBeForgotten(start.Add(after)) != (after == maxHoldReviewOutage) {
			t.Errorf("after %s: got %+v and the message %v", after, h, message)
		}
	}
}

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func TestLostHoldsComeBackFromTheJournal(t *testing.T) {
	ctx := t.Context()
	conn := must(nats.StartOrConnectAndEnsureStreams(ctx, nats.Config{StoreDir: t.TempDir()}))(t)
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	journal, facts := must(conn.Journal(ctx))(t), must(conn.FactStore(ctx))(t)
	for key, held := range map[string]string{"lost": "Application argocd/shop", "tracked": "a", "ended": "b", "none": ""} {
		e := must(journal.AppendIfLaneUnchanged(ctx, watcher.Entry{
			SchemaVersion: 1, Lane: rules.LaneID{Service: key}, At: time.Now(), Kind: watcher.EntryRollbackIntended, RollbackIntent: &actions.RollbackIntent{IdempotencyKey: key},
		}))(t)
		e.Kind, e.PreviousLaneEntryHash, e.RollbackResult = watcher.EntryRollbackEnded, e.Hash, &actions.RollbackResult{IdempotencyKey: key, HeldObject: held}
		must(journal.AppendIfLaneUnchanged(ctx, e))(t)
	}
	if err := errors.Join(facts.Put(ctx, nats.FactKindHold, "tracked", []byte("{}")), facts.Put(ctx, factKindEndedHold, "ended", nil), restoreJournaledHolds(ctx, journal, facts, "")); err != nil {
		t.Fatal(err)
	}
	holds := must(facts.ListFactsOfKind(ctx, nats.FactKindHold))(t)
	if len(holds) != 2 || string(holds[0].Value) != "{}" || !strings.Contains(string(holds[1].Value), "argocd/shop") {
		t.Errorf("holds: %+v", holds)
	}
}
