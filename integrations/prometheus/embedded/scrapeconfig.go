package embedded

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/common/model"
	promconfig "github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/discovery"

	// Service discovery for scrape files, in addition to static_configs.
	_ "github.com/prometheus/prometheus/discovery/file"
	_ "github.com/prometheus/prometheus/discovery/http"

	"github.com/bakewatch/bakewatch/internal/userfile"
)

func (c *Config) loadScrapeConfig() (*promconfig.Config, error) {
	if c.ScrapeConfigFile != "" {
		return c.loadScrapeConfigFile()
	}
	// A Prometheus configuration must be loaded from YAML, which includes JSON.
	text, err := json.Marshal(c.toPrometheusConfig())
	if err != nil {
		return nil, fmt.Errorf("scrape targets: %w", err)
	}
	loaded, err := promconfig.Load(string(text), c.Log)
	if err != nil {
		return nil, fmt.Errorf("scrape targets %q: %w", c.ScrapeTargets, err)
	}
	return loaded, nil
}

func (c *Config) toPrometheusConfig() map[string]any {
	return map[string]any{"scrape_configs": []any{map[string]any{
		"job_name":         c.JobName,
		"scrape_interval":  formatPrometheusDuration(c.ScrapeInterval),
		"scrape_timeout":   formatPrometheusDuration(min(c.ScrapeInterval, 10*time.Second)),
		"sample_limit":     c.MaxSamplesPerScrape,
		"body_size_limit":  "64MB",
		"follow_redirects": false,
		// Rules can use native or classic histograms.
		"scrape_native_histograms":         true,
		"always_scrape_classic_histograms": true,
		"static_configs":                   []any{map[string]any{"targets": c.ScrapeTargets, "labels": c.ExtraTargetLabels}},
	}}}
}

func formatPrometheusDuration(d time.Duration) string { return model.Duration(d).String() }

func (c *Config) loadScrapeConfigFile() (*promconfig.Config, error) {
	if err := userfile.CheckSize(c.ScrapeConfigFile, userfile.MaxYAML); err != nil {
		return nil, fmt.Errorf("scrape file: %w", err)
	}
	loaded, err := promconfig.LoadFile(c.ScrapeConfigFile, false, c.Log)
	if err != nil {
		return nil, fmt.Errorf("scrape file (it may use static_configs, file_sd_configs and http_sd_configs): %w", err)
	}
	scrapes, err := loaded.GetScrapeConfigs()
	if err != nil {
		return nil, fmt.Errorf("scrape file %s: %w", c.ScrapeConfigFile, err)
	}
	if len(scrapes) == 0 {
		return nil, fmt.Errorf("scrape file %s has no scrape_configs", c.ScrapeConfigFile)
	}
	if err := rejectUnsupportedConfig(loaded); err != nil {
		return nil, fmt.Errorf("scrape file %s: %w", c.ScrapeConfigFile, err)
	}
	return loaded, nil
}

// rejectUnsupportedConfig refuses settings that would have no effect, such as alerts.
func rejectUnsupportedConfig(c *promconfig.Config) error {
	switch {
	case len(c.RuleFiles) > 0:
		return errors.New("the embedded server doesn't evaluate rules; remove rule_files")
	case len(c.AlertingConfig.AlertmanagerConfigs) > 0:
		return errors.New("the embedded server doesn't send alerts; remove alerting")
	case len(c.RemoteWriteConfigs) > 0 || len(c.RemoteReadConfigs) > 0:
		return errors.New("the embedded server has no remote storage; remove remote_write and remote_read")
	}
	return nil
}

// discoveryConfigsAndLongestInterval returns the service discovery of each job, and the longest scrape interval.
func discoveryConfigsAndLongestInterval(c *promconfig.Config) (jobs map[string]discovery.Configs, longestInterval time.Duration, err error) {
	scrapes, err := c.GetScrapeConfigs()
	if err != nil {
		return nil, 0, fmt.Errorf("scrape configuration: %w", err)
	}
	jobs = map[string]discovery.Configs{}
	for _, scrape := range scrapes {
		jobs[scrape.JobName] = scrape.ServiceDiscoveryConfigs
		longestInterval = max(longestInterval, time.Duration(scrape.ScrapeInterval))
	}
	return jobs, longestInterval, nil
}
