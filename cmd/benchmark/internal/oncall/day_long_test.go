//go:build long

package oncall

import (
	"context"
	"errors"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/draw"
	"github.com/bakewatch/bakewatch/cmd/internal/pagertest"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// Each authority comes up in ten seeds. The others have a fix that fails, a calendar that ends during a question, a
// rollback that doesn't end a major outage, and a slow one.
func drawDay(t *testing.T) Day {
	t.Helper()
	seeds := []uint64{36, 65, 92, 261}
	for seed := range uint64(testsize.Choose(10, 40)) {
		seeds = append(seeds, 100+seed)
	}
	var day Day
	for _, seed := range seeds {
		shift, err := draw.NewShift(seed).Judge(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		day.Shifts = append(day.Shifts, shift)
	}
	return day
}

func play(t *testing.T, day Day, send sender) Report {
	t.Helper()
	report, err := day.play(t.Context(), t.TempDir(), send)
	if errors.Is(err, pagertest.ErrNoAlertmanager) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// sendEachMessage keeps no book.
func sendEachMessage(ctx context.Context, _ string, to actions.Notifier, n notice) (err error) {
	if n.IsPage() || to.(actions.IncidentNotifier).WantsMessageForOtherAudience(n.message) {
		_, err = to.Notify(ctx, n.key(), n.message)
	}
	return err
}

func TestEachPageOfADayIsTrueAndNotifiesItsOwnTeam(t *testing.T) {
	day := drawDay(t)
	for _, f := range play(t, day, sendByBook()).listPromises() {
		if len(f.faults) > 0 || f.all == 0 {
			t.Errorf("%s: %q of %d", f.name, f.faults, f.all)
		}
	}

	r := play(t, day, sendEachMessage)
	inPagerDuty, inAlertmanager := r.findLostPages()
	for _, f := range []finding{inPagerDuty, inAlertmanager, r.findUnseenRollbacks(), r.findStrayEvents()} {
		t.Logf("without a book, %s: %d of %d", f.name, len(f.faults), f.all)
		if len(f.faults) == 0 {
			t.Errorf("the day can't show %s", f.name)
		}
	}
}
