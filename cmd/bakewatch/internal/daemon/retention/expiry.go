package retention

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	day            = 24 * time.Hour
	expiryInterval = time.Hour
)

// Expiry keeps the journal's max_age at the setting, and above the age of every open watch. The server does the rest.
type Expiry struct {
	Streams jetstream.StreamManager
	Setting time.Duration // 0: max_age is never shortened
	Lanes   iter.Seq[*watcher.Lane]
	// SaveSummaries must succeed before anything expires, because they are all that is left of a quiet lane.
	SaveSummaries func(context.Context) error
	Now           func() time.Time
	Log           *slog.Logger
}

// Run is for the active replica, once its lanes are loaded. It returns nil when ctx ends.
func (e Expiry) Run(ctx context.Context) error {
	for {
		if err := e.apply(ctx); err != nil && ctx.Err() == nil {
			e.Log.Warn("can't set how long the journal keeps its entries, trying again in an hour", "err", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(expiryInterval):
		}
	}
}

func (e Expiry) apply(ctx context.Context) error {
	journal, err := e.Streams.Stream(ctx, nats.JournalStreamName)
	if err != nil {
		return err
	}
	limits := journal.CachedInfo().Config
	wanted := chooseMaxAge(e.Setting, limits.MaxAge, e.findAgeOfOldestWatch())
	if wanted == limits.MaxAge {
		return nil
	}
	if err := e.SaveSummaries(ctx); err != nil {
		return err
	}
	e.Log.Info("setting how long the journal keeps its entries", "max_age", rules.Duration(wanted).String())
	limits.MaxAge, limits.Duplicates = wanted, min(limits.Duplicates, wanted) // the server refuses a longer window
	_, err = e.Streams.UpdateStream(ctx, limits)
	return err
}

func (e Expiry) findAgeOfOldestWatch() (age time.Duration) {
	for l := range e.Lanes {
		if l.OpenWatch != nil {
			age = max(age, e.Now().Sub(l.OpenWatch.OpenedAt))
		}
	}
	return age
}

// chooseMaxAge leaves an open watch half of the retention, in case the daemon is down that long. A max_age of 0 is for ever.
func chooseMaxAge(setting, present, ageOfOldestWatch time.Duration) time.Duration {
	if setting == 0 && present == 0 {
		return 0
	}
	spare := cmp.Or(setting, min(present, nats.JournalMaxAge)) / 2
	return max(cmp.Or(setting, present), (ageOfOldestWatch + spare).Truncate(day))
}
