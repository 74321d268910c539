package daemon

import (
	"context"
	"fmt"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clients"
	"github.com/bakewatch/bakewatch/configs"
	prom "github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
)

// createSamplerAndStartEmbeddedPrometheus connects to the configured servers and starts the embedded ones.
func (d *Daemon) createSamplerAndStartEmbeddedPrometheus(context.Context) error {
	var sources []*prom.Source
	for name, p := range d.cfg.DaemonConfigAtStart.PrometheusServers {
		cfg, err := d.buildSourceConfigAndStartEmbedded(name, p)
		if err != nil {
			return fmt.Errorf("[prometheus.%s]: %w", name, err)
		}
		source, err := prom.NewSource(name, cfg)
		if err != nil {
			return fmt.Errorf("[prometheus.%s]: %w", name, err)
		}
		sources = append(sources, source)
		if !p.IsEmbedded {
			d.clockFollower.SkewMeters = append(d.clockFollower.SkewMeters, source.MeasureClockSkew)
		}
	}
	var err error
	d.prometheusSampler, err = prom.NewSampler(d.metrics.Registry, sources...)
	if err == nil {
		d.intake.Deriver.Query = d.prometheusSampler.QueryInstant
		d.cleanups = append(d.cleanups, func() { _ = d.prometheusSampler.Close() })
	}
	return err
}

func (d *Daemon) buildSourceConfigAndStartEmbedded(name string, p configs.PrometheusServerConfig) (prom.Config, error) {
	cfg := clients.NewPrometheusConfig(p)
	cfg.Log = d.cfg.Log
	if !p.IsEmbedded {
		var err error
		cfg.Now = d.clock.Now
		cfg.HTTPClientConfig, err = p.PrometheusClientConfig()
		return cfg, err
	}
	within := clients.NewEmbeddedPrometheusConfig(name, p)
	within.Log, within.Registerer = d.cfg.Log, d.metrics.Registry
	within.CorrectTimestamp = d.clock.CorrectTimestamp
	server, err := embedded.Open(within)
	if err != nil {
		return cfg, err
	}
	d.embeddedPrometheusServers = append(d.embeddedPrometheusServers, server)
	d.clockFollower.Stores = append(d.clockFollower.Stores, server.FollowClockStepBack)
	d.cleanups = append(d.cleanups, func() {
		if err := server.Close(); err != nil {
			d.cfg.Log.Warn("the embedded Prometheus did not close cleanly", "err", err)
		}
	})
	cfg.URL, cfg.TransportOverride = server.URLForTransport(), server.Transport()
	return cfg, nil
}
