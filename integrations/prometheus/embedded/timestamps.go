package embedded

import (
	"context"
	"sync"
	"time"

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
