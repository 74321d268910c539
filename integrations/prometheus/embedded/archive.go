package embedded

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"

	prom "github.com/bakewatch/bakewatch/integrations/prometheus"
)

// Archive is the query API over stored samples. It scrapes nothing and listens on no port.
type Archive struct {
	transport http.RoundTripper
	cleanups  []func() error
}

// NewArchive serves the samples of a store, one query at a time.
func NewArchive(store storage.Queryable) *Archive {
	cfg := Config{Log: slog.New(slog.DiscardHandler), MaxSamplesPerQuery: 50_000_000, QueryTimeout: 2 * time.Minute, MaxConcurrentQueries: 1}
	api := &queryAPI{store: store, promQLEngine: promql.NewEngine(cfg.promQLEngineOptions(nil)), parser: parser.NewParser(parser.Options{}), log: cfg.Log}
	transport, stop := newMemoryListener().startHTTPServer(api.newHandler())
	return &Archive{transport: transport, cleanups: []func() error{func() error { stop(); return nil }}}
}

// NewEmptyArchive returns an archive and the way to fill it. Series may come in any order, but the samples of each
// must be in the order of time.
func NewEmptyArchive() (*Archive, storage.Appendable, error) {
	folder, err := os.MkdirTemp("", "bakewatch-samples-")
	if err != nil {
		return nil, nil, err
	}
	options := tsdb.DefaultHeadOptions()
	// A head refuses samples that are half its range older than its newest.
	options.ChunkDirRoot, options.ChunkRange, options.StripeSize = folder, (100 * 365 * 24 * time.Hour).Milliseconds(), 1<<8
	head, err := tsdb.NewHead(nil, nil, nil, nil, options, nil)
	if err != nil {
		return nil, nil, errors.Join(err, os.RemoveAll(folder))
	}
	a := NewArchive(storage.QueryableFunc(func(from, to int64) (storage.Querier, error) {
		return tsdb.NewBlockQuerier(tsdb.NewRangeHead(head, from, to), from, to)
	}))
	a.cleanups = append(a.cleanups, head.Close, func() error { return os.RemoveAll(folder) })
	return a, head, nil
}

// OpenArchive reads the data folder of a Prometheus, or an OpenMetrics file with timestamps (.gz or plain).
// It changes neither.
func OpenArchive(ctx context.Context, path string) (*Archive, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		return openTSDBFolder(path)
	}
	a, store, err := NewEmptyArchive()
	if err != nil {
		return nil, err
	}
	if err := loadOpenMetricsFile(ctx, path, store); err != nil {
		return nil, errors.Join(err, a.Close())
	}
	return a, nil
}

// URL returns the address of the API for requests through Transport.
func (*Archive) URL() string { return "http://archive/prometheus" }

// Transport returns a transport that reaches the API without a network.
func (a *Archive) Transport() http.RoundTripper { return a.transport }

// NewSampler lets the archive stand for the servers with these names.
func (a *Archive) NewSampler(names ...string) (*prom.Sampler, error) {
	var sources []*prom.Source
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		source, err := prom.NewSource(name, prom.Config{URL: a.URL(), TransportOverride: a.transport, IsArchive: true, QueryTimeout: time.Hour, MaxQueriesPerSecond: 1e6})
		if err != nil {
			return nil, err
		}
		sources = append(sources, source)
	}
	return prom.NewSampler(nil, sources...)
}

// Close stops the API and removes temporary files.
func (a *Archive) Close() (err error) {
	for _, cleanup := range a.cleanups {
		err = errors.Join(err, cleanup())
	}
	return err
}
