package retention

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/watcher"
)

func (s *fakeServer) UpdateStream(_ context.Context, limits jetstream.StreamConfig) (jetstream.Stream, error) {
	s.journal.Config = limits
	return fakeStream{info: &s.journal}, nil
}

func TestMaxAgeFollowsTheSettingButOutlastsOpenWatches(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		setting, present, ageOfWatch, want time.Duration
		summariesErr                       error
	}{
		"a shorter setting":        {setting: 30 * day, present: nats.JournalMaxAge, ageOfWatch: time.Hour, want: 30 * day},
		"a setting ends for ever":  {setting: 90 * day, want: 90 * day},
		"no setting keeps more":    {present: 2555 * day, want: 2555 * day},
		"no setting keeps forever": {ageOfWatch: 500 * day},
		"an old watch":             {setting: 30 * day, present: nats.JournalMaxAge, ageOfWatch: 40 * day, want: 55 * day},
		"an old watch by default":  {present: nats.JournalMaxAge, ageOfWatch: 390 * day, want: 590 * day},
		"that watch has ended":     {setting: 30 * day, present: 55 * day, want: 30 * day},
		"no summaries":             {setting: 30 * day, present: nats.JournalMaxAge, summariesErr: errors.New("full"), want: nats.JournalMaxAge},
	} {
		_, server := newTestMonitor(t, c.present)
		lanes := []*watcher.Lane{{}, {OpenWatch: &watcher.Watch{OpenedAt: now.Add(-c.ageOfWatch)}}}
		err := Expiry{
			Streams: server, Setting: c.setting, Lanes: slices.Values(lanes), Now: func() time.Time { return now }, Log: slog.New(slog.DiscardHandler),
			SaveSummaries: func(context.Context) error { return c.summariesErr },
		}.apply(t.Context())
		if got := server.journal.Config.MaxAge; got != c.want || !errors.Is(err, c.summariesErr) {
			t.Errorf("%s: %s and %v, want %s", name, got, err, c.want)
		}
	}
}
