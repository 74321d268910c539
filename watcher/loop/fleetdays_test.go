package loop_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// daysRecorder notes which service each query about days was for.
type daysRecorder struct {
	*healthyFleetSampler
	mu       sync.Mutex
	services []string
}

func (r *daysRecorder) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	if to.Sub(from) > 12*time.Hour {
		r.mu.Lock()
		for _, q := range queries {
			if service := q.PlaceholderValues["service"]; service != "" { // a rule's query
				r.services = append(r.services, service)
			}
		}
		r.mu.Unlock()
	}
	return r.healthyFleetSampler.QueryRange(ctx, from, to, step, queries)
}

// countReaders takes a service for a reader from its first query to its last.
func (r *daysRecorder) countReaders() (all, mostAtOnce int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	lastQuery, reading := map[string]int{}, map[string]bool{}
	for i, service := range r.services {
		lastQuery[service] = i
	}
	for i, service := range r.services {
		reading[service] = true
		mostAtOnce = max(mostAtOnce, len(reading))
		if i == lastQuery[service] {
			delete(reading, service)
		}
	}
	return len(lastQuery), mostAtOnce
}

func TestBaselineCacheLetsFewServicesHoldDaysAtOnce(t *testing.T) {
	const services, allowed = 30, 12
	recorder := &daysRecorder{healthyFleetSampler: newHealthyFleetSampler(t, fleetDeployedAt)}
	owner, runInterval := startFleet(t, recorder)
	deployFleet(t, owner, services)
	runInterval()
	if all, mostAtOnce := recorder.countReaders(); all != services || mostAtOnce > allowed {
		t.Errorf("%d of %d services read their days, %d of them at once", all, services, mostAtOnce)
	}
}
