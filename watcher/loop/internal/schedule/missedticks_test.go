package schedule

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

func TestSeriesOfMissedTicksWarnsOnceAtItsThird(t *testing.T) {
	var logged strings.Builder
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	loop := tasks.NewLoop(func() time.Time { return now }, slog.New(slog.NewTextHandler(&logged, nil)))
	loop.Ctx = t.Context()
	s := &Scheduler{Config: Config{Loop: loop}}
	for i, want := range []int{0, 0, 1, 1} {
		now = now.Add(time.Minute)
		s.recordMissedTick(now, now)
		if got := strings.Count(logged.String(), "level=WARN"); got != want {
			t.Errorf("got %d warnings after %d missed ticks, want %d", got, i+1, want)
		}
	}
}
