package clients

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/oidc"
	prom "github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/userfile"
)

// The daemon opens these servers and connections once, at its start. Here they are only tried.

func tryWebConfig(file string) Client {
	usesTLS, err := web.CheckConfigFile(file)
	return Client{Err: err, ReadAtStart: fmt.Sprint("TLS: ", usesTLS)} // users and certificates are read for each use
}

func tryOIDC(options *oidc.Options) Client {
	_, err := options.NewProvider("")
	return Client{Err: err, ReadAtStart: hashFile(options.ClientSecretFile)}
}

func tryPrometheus(name string, server configs.PrometheusServerConfig) Client {
	if server.IsEmbedded {
		return Client{Err: embedded.Check(NewEmbeddedPrometheusConfig(name, server)), ReadAtStart: hashFile(server.ScrapeConfigFile)}
	}
	httpClient, err := server.PrometheusClientConfig()
	if err != nil {
		return Client{Err: err}
	}
	cfg := NewPrometheusConfig(server)
	cfg.HTTPClientConfig = httpClient
	_, err = prom.NewSource(name, cfg)
	return Client{Err: err}
}

func hashFile(name string) string {
	content, _ := userfile.ReadBytes(name, userfile.MaxYAML) // its section has the error
	return fmt.Sprintf("%x", sha256.Sum256(content))
}

// NewPrometheusConfig returns the address and the limits of a server, without its HTTP client.
func NewPrometheusConfig(p configs.PrometheusServerConfig) prom.Config {
	return prom.Config{
		URL: p.URL, QueryTimeout: time.Duration(p.QueryTimeout), MaxConcurrentQueries: p.QueryLimits.MaxConcurrentQueries, MaxQueriesPerSecond: float64(p.QueryLimits.MaxQueriesPerSecond),
		MaxSeriesPerResponse: p.QueryLimits.MaxSeriesPerResponse, MaxResponseBytes: int64(p.QueryLimits.MaxResponseBytes),
		MaxQueriesPerBatch: p.QueryLimits.MaxQueriesPerBatch, MaxQueryBytes: p.QueryLimits.MaxQueryBytes, CloudLogin: p.Cloud,
	}
}

// NewEmbeddedPrometheusConfig returns what an embedded server scrapes and stores.
func NewEmbeddedPrometheusConfig(name string, p configs.PrometheusServerConfig) embedded.Config {
	return embedded.Config{
		NameInMetricsAndLogs: name, StoreDir: p.StoreDir, ScrapeTargets: p.ScrapeTargets, ScrapeConfigFile: p.ScrapeConfigFile, JobName: p.ScrapeJobLabelValue, ExtraTargetLabels: p.ExtraTargetLabels,
		ScrapeInterval: time.Duration(p.ScrapeInterval), Retention: time.Duration(p.Retention), MaxStoreBytes: int64(p.MaxStoreBytes),
	}
}
