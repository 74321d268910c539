//go:build long

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/common/promslog"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/tsdb"

	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
)

// steerableServices are the services of one story, with their past. Their samples are written when they are needed,
// with the times of punctual scrapes. A real scraper would leave gaps on a busy machine.
type steerableServices struct {
	mu             sync.Mutex
	servicesByName map[string]*steerableService
	countedUntil   time.Time
	store          *tsdb.DB // nil: it isn't open
	scrapedAt      time.Time
	lastScrape     []seriesValue
	labelsBySeries map[string]labels.Labels
}

// changeService changes a service, which is created if it's new. Its requests until now still count as before.
func (s *steerableServices) changeService(name string, change func(*steerableService) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.scrapeUntil(time.Now()); err != nil {
		return err
	}
	if s.servicesByName[name] == nil {
		s.servicesByName[name] = newSteerableService(name)
	}
	return change(s.servicesByName[name])
}

const steerableScrapeInterval = 500 * time.Millisecond

// scrapeUntil writes the scrapes that are due. It needs the lock.
func (s *steerableServices) scrapeUntil(now time.Time) error {
	if s.store == nil {
		return nil
	}
	for now.Sub(s.scrapedAt) >= steerableScrapeInterval {
		if err := s.scrape(s.scrapedAt.Add(steerableScrapeInterval)); err != nil {
			return err
		}
	}
	s.countRequestsUntil(now)
	return nil
}

func (s *steerableServices) countRequestsUntil(now time.Time) {
	for _, service := range s.servicesByName {
		service.countRequestsDuring(now.Sub(s.countedUntil))
	}
	s.countedUntil = now
}

// scrape writes a sample of every series, and ends those that are gone, as Prometheus does.
func (s *steerableServices) scrape(at time.Time) error {
	s.countRequestsUntil(at)
	values := make(map[string]float64, len(s.lastScrape))
	for _, m := range s.lastScrape {
		values[m.series] = math.Float64frombits(value.StaleNaN)
	}
	s.scrapedAt, s.lastScrape = at, s.lastScrape[:0]
	for _, service := range s.servicesByName {
		s.lastScrape = append(s.lastScrape, service.collectMetrics()...)
	}
	for _, m := range s.lastScrape {
		values[m.series] = m.value
	}
	appender := s.store.Appender(context.Background())
	for series, v := range values {
		known, err := s.parseSeries(series)
		if err == nil {
			_, err = appender.Append(0, known, at.UnixMilli(), v)
		}
		if err != nil {
			return errors.Join(fmt.Errorf("%s at %s: %w", series, at, err), appender.Rollback())
		}
	}
	return appender.Commit()
}

func (s *steerableServices) parseSeries(series string) (known labels.Labels, err error) {
	known, found := s.labelsBySeries[series]
	if !found {
		known, err = parser.NewParser(parser.Options{}).ParseMetric(series)
		s.labelsBySeries[series] = known
	}
	return known, err
}

// steerablePastPeriod is a part of a service's past, in which a version did the same all the time.
type steerablePastPeriod struct {
	service, version string
	options          []string
	duration         time.Duration
	startsAt         time.Time
	wasWatched       bool
}

// setStartOfPastPeriods lets the periods of each service follow each other until the end.
func setStartOfPastPeriods(periods []steerablePastPeriod, end time.Time) {
	nextStart := map[string]time.Time{}
	for i, p := range slices.Backward(periods) {
		if nextStart[p.service].IsZero() {
			nextStart[p.service] = end
		}
		periods[i].startsAt = nextStart[p.service].Add(-p.duration)
		nextStart[p.service] = periods[i].startsAt
	}
}

// writePast opens the store, and writes a scrape for every second of the past.
func (s *steerableServices) writePast(storeDir string, periods []steerablePastPeriod, end time.Time) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	options := tsdb.DefaultOptions()
	options.WALSegmentSize, options.StripeSize = -1, 1<<8 // no log, and few series
	if s.store, err = tsdb.Open(storeDir, promslog.NewNopLogger(), nil, options, nil); err != nil {
		return err
	}
	s.store.DisableCompactions()
	periods = slices.SortedStableFunc(slices.Values(periods), func(a, b steerablePastPeriod) int { return a.startsAt.Compare(b.startsAt) })
	s.countedUntil, s.labelsBySeries = periods[0].startsAt.Add(-time.Second), map[string]labels.Labels{}
	for at := periods[0].startsAt; at.Before(end); at = at.Add(time.Second) {
		for len(periods) > 0 && !periods[0].startsAt.After(at) {
			if err := s.beginPastPeriod(periods[0]); err != nil {
				return err
			}
			periods = periods[1:]
		}
		if err := s.scrape(at); err != nil {
			return err
		}
	}
	return nil
}

func (s *steerableServices) beginPastPeriod(p steerablePastPeriod) error {
	service := s.servicesByName[p.service]
	if service == nil {
		service = newSteerableService(p.service)
		s.servicesByName[p.service] = service
	}
	if service.liveVersion() != p.version {
		service.deploy(p.version, 1)
	}
	return service.steer(p.version, p.options)
}

// answerQuery passes a request to Prometheus' API, once the samples up to now are written.
func (s *steerableServices) answerQuery(w http.ResponseWriter, r *http.Request) error {
	s.mu.Lock()
	err := s.scrapeUntil(time.Now())
	archive := embedded.NewArchive(s.store) // one for each request, because it runs one query at a time
	s.mu.Unlock()
	defer archive.Close()
	form, errForm := io.ReadAll(r.Body)
	if err := errors.Join(err, errForm); err != nil {
		return err
	}
	request := r.Clone(r.Context())
	request.URL.Scheme, request.URL.Host, request.Body = "http", r.Host, io.NopCloser(bytes.NewReader(form))
	response, err := archive.Transport().RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	w.Header().Set("Content-Type", response.Header.Get("Content-Type"))
	w.WriteHeader(response.StatusCode)
	_, _ = io.Copy(w, response.Body) // the client may have given up
	return nil
}

// startSteerablePrometheus returns the URL of the API. The past must be written.
func startSteerablePrometheus(s *steerableServices) (url string, stop func() error) {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := s.answerQuery(w, r); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}))
	return api.URL + "/prometheus", func() error {
		api.Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		store := s.store
		s.store = nil
		return store.Close()
	}
}
