package embedded

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/scrape"
	"github.com/prometheus/prometheus/storage"
)

// disableScrapeAlignment is needed because aligned timestamps stand still after the clock steps back, until it has
// caught up. The setting is global.
var disableScrapeAlignment = sync.OnceFunc(func() { scrape.AlignScrapeTimestamps = false })

// timestampCorrectingStore protects the store from a wrong clock. After one scrape from an hour ahead, it would
// refuse all samples for an hour.
type timestampCorrectingStore struct {
	store   storage.AppendableV2
	correct func(time.Time) time.Time
}

func (s timestampCorrectingStore) AppenderV2(ctx context.Context) storage.AppenderV2 {
	return &timestampCorrectingAppender{AppenderV2: s.store.AppenderV2(ctx), correct: s.correct}
}

type timestampCorrectingAppender struct {
	storage.AppenderV2
	correct                       func(time.Time) time.Time
	scrapeMillis, correctedMillis int64 // the samples of a scrape must keep one timestamp
}

func (a *timestampCorrectingAppender) Append(ref storage.SeriesRef, series labels.Labels, start, millis int64, value float64,
	h *histogram.Histogram, fh *histogram.FloatHistogram, options storage.AppendV2Options,
) (storage.SeriesRef, error) {
	if millis != a.scrapeMillis {
		a.scrapeMillis, a.correctedMillis = millis, a.correct(time.UnixMilli(millis)).UnixMilli()
	}
	return a.AppenderV2.Append(ref, series, start, a.correctedMillis, value, h, fh, options)
}

// FollowClockStepBack lets the store accept samples again, if it was opened with a clock that was ahead. It deletes
// those from that time: mixed with the true ones, they would look like counter resets. A step forward (by ≤ 0) needs nothing.
func (s *Server) FollowClockStepBack(ctx context.Context, now time.Time, by time.Duration) error {
	if by <= 0 || !s.openedAt.After(now) {
		return nil // all the time until the clock has caught up has samples already
	}
	all := labels.MustNewMatcher(labels.MatchNotEqual, model.MetricNameLabel, "")
	if err := s.timeSeriesDB.Delete(ctx, s.openedAt.UnixMilli(), math.MaxInt64, all); err != nil {
		return fmt.Errorf("delete samples from the future: %w", err)
	}
	window := &config.TSDBConfig{OutOfOrderTimeWindow: (by + time.Minute).Milliseconds()}
	return s.timeSeriesDB.ApplyConfig(&config.Config{StorageConfig: config.StorageConfig{TSDBConfig: window}})
}
