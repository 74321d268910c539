package clients

import (
	"testing"

	"github.com/bakewatch/bakewatch/configs"
)

func TestQueryLimitsAndStoreSizeAreApplied(t *testing.T) {
	p := configs.PrometheusServerConfig{MaxStoreBytes: 1 << 30, QueryLimits: configs.QueryLimits{MaxConcurrentQueries: 2, MaxQueriesPerSecond: 7, MaxSeriesPerResponse: 3, MaxResponseBytes: 4}}
	if got := NewPrometheusConfig(p); got.MaxConcurrentQueries != 2 || got.MaxQueriesPerSecond != 7 || got.MaxSeriesPerResponse != 3 || got.MaxResponseBytes != 4 {
		t.Errorf("query limits: %+v", got)
	}
	if got := NewEmbeddedPrometheusConfig("main", p); got.MaxStoreBytes != 1<<30 {
		t.Errorf("maximum store size: %d bytes", got.MaxStoreBytes)
	}
}
