package cli

import (
	"fmt"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clients"
	"github.com/bakewatch/bakewatch/configs"
	prom "github.com/bakewatch/bakewatch/integrations/prometheus"
)

// openSampler connects a command to the servers of the daemon's file. An embedded server is asked through the running
// daemon. The functions may change the configuration of each server.
func openSampler(d *configs.DaemonConfig, adjustments ...func(*prom.Config)) (*prom.Sampler, error) {
	var sources []*prom.Source
	for name, server := range d.PrometheusServers {
		cfg, err := newCommandPrometheusConfig(d, server)
		if err != nil {
			return nil, fmt.Errorf("[prometheus.%s]: %w", name, err)
		}
		for _, adjust := range adjustments {
			adjust(&cfg)
		}
		source, err := prom.NewSource(name, cfg)
		if err != nil {
			return nil, err
		}
		sources = append(sources, source)
	}
	return prom.NewSampler(nil, sources...)
}

func newCommandPrometheusConfig(d *configs.DaemonConfig, server configs.PrometheusServerConfig) (cfg prom.Config, err error) {
	cfg = clients.NewPrometheusConfig(server)
	if !server.IsEmbedded {
		cfg.HTTPClientConfig, err = server.PrometheusClientConfig()
		return cfg, err
	}
	address, err := readHTTPAddressFromConfigFile(d.FilePath)
	cfg.URL, cfg.TransportOverride = address.baseURL+"/prometheus", address.newHTTPClientWithoutLocalCertCheck().Transport
	cfg.MaxConcurrentQueries = 1                      // the daemon serves no more to other clients
	cfg.MaxQueryBytes = min(cfg.MaxQueryBytes, 8<<10) // and no longer requests than 16 KiB, URL-encoded
	return cfg, err
}
