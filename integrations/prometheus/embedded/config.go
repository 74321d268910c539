package embedded

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/model"
)

// Config configures a Server. StoreDir is required, and either ScrapeTargets or ScrapeConfigFile.
type Config struct {
	NameInMetricsAndLogs string // default "local"
	StoreDir             string // of the TSDB; only one process can use it at a time

	ScrapeTargets []string // as host:port; scraped at http://host:port/metrics
	// ScrapeConfigFile is a Prometheus configuration file. Only global and scrape_configs are
	// allowed.
	ScrapeConfigFile string

	// The next fields apply to ScrapeTargets, but not to ScrapeConfigFile.

	JobName             string // value of the label job; default "bakewatch"
	ExtraTargetLabels   map[string]string
	ScrapeInterval      time.Duration // default 15s, at least 100ms
	MaxSamplesPerScrape int           // scrapes with more samples fail; default 50,000

	Retention time.Duration // default 15 days
	// MaxStoreBytes limits the store by deleting the oldest blocks. The write-ahead log, which has
	// the last hours, counts but is never deleted. 0 means no limit.
	MaxStoreBytes int64

	QueryTimeout         time.Duration // default 30s
	MaxConcurrentQueries int           // default 4
	MaxSamplesPerQuery   int           // in memory; default 5 million, about 80 MB

	Log *slog.Logger // default: none

	// CorrectTimestamp returns the true time for a reading of the machine's clock; default: the same.
	CorrectTimestamp func(time.Time) time.Time
	Registerer       prometheus.Registerer // for the server's own metrics, with the label server; may be nil
}

const minScrapeInterval = 100 * time.Millisecond

// Check reads the configuration and its scrape file as Open does, but leaves the store alone.
func Check(cfg Config) error {
	if err := cfg.applyDefaultsAndCheck(); err != nil {
		return err
	}
	_, err := cfg.loadScrapeConfig()
	return err
}

func (c *Config) applyDefaultsAndCheck() error {
	c.NameInMetricsAndLogs = cmp.Or(c.NameInMetricsAndLogs, "local")
	c.JobName = cmp.Or(c.JobName, "bakewatch")
	c.ScrapeInterval = cmp.Or(c.ScrapeInterval, 15*time.Second)
	c.Retention = cmp.Or(c.Retention, 15*24*time.Hour)
	c.MaxSamplesPerScrape = cmp.Or(c.MaxSamplesPerScrape, 50_000)
	c.QueryTimeout = cmp.Or(c.QueryTimeout, 30*time.Second)
	c.MaxConcurrentQueries = cmp.Or(c.MaxConcurrentQueries, 4)
	c.MaxSamplesPerQuery = cmp.Or(c.MaxSamplesPerQuery, 5_000_000)
	if c.CorrectTimestamp == nil {
		c.CorrectTimestamp = func(t time.Time) time.Time { return t }
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	c.Log = c.Log.With("prometheus", c.NameInMetricsAndLogs)
	return c.validate()
}

func (c *Config) validate() error {
	var errs []error
	if c.StoreDir == "" {
		errs = append(errs, errors.New("set a store directory"))
	}
	if (len(c.ScrapeTargets) == 0) == (c.ScrapeConfigFile == "") {
		errs = append(errs, errors.New("set either scrape targets or a scrape file"))
	}
	if c.ScrapeInterval < minScrapeInterval {
		errs = append(errs, fmt.Errorf("scrape interval %v is shorter than the minimum of %v", c.ScrapeInterval, minScrapeInterval))
	}
	if c.Retention < 0 || c.MaxStoreBytes < 0 || c.MaxSamplesPerScrape < 0 || c.QueryTimeout < 0 || c.MaxConcurrentQueries < 0 || c.MaxSamplesPerQuery < 0 {
		errs = append(errs, errors.New("timeouts and limits must not be negative"))
	}
	for name := range c.ExtraTargetLabels {
		if !model.UTF8Validation.IsValidLabelName(name) {
			errs = append(errs, fmt.Errorf("%q is not a valid label name", name))
		}
	}
	return errors.Join(errs...)
}
