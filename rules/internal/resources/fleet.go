package resources

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	// maxInstances is how many are followed. They stand for the rest.
	maxInstances = 200
	// maxGap is how long an instance may be missing and still be the same.
	maxGap = 5 * time.Minute
)

type instanceID struct{ name, version string }

func compareIDs(a, b instanceID) int {
	return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.version, b.version))
}

// instance is one process, as it was last seen.
type instance struct {
	bornAt, seenAt         time.Time // bornAt is zero if it was there from the first instant
	cores, bytes, requests float64   // 0: unknown
	isSelected             bool      // by the labels of the deployment
	hasJustRestarted       bool
	lows                   []low
}

// fleet follows the instances of all versions, in the past or the present.
type fleet struct {
	byID map[instanceID]*instance
	at   time.Time
}

// isUsable is false for NaN too.
func isUsable(value float64) bool { return value >= 0 && value < 1e15 }

// valuesByID also adds up the versions of an instance, for metrics of a process that don't name theirs.
func valuesByID(result rules.QueryResult, versionLabel string, addsUp bool) map[instanceID]float64 {
	values := make(map[instanceID]float64, len(result.Samples))
	for _, s := range result.Samples {
		if id := (instanceID{promql.InstanceNameOfSample(s), s.Labels[versionLabel]}); isUsable(s.Value) {
			if values[id] += s.Value; addsUp && id.version != "" {
				values[instanceID{name: id.name}] += s.Value
			}
		}
	}
	return values
}

// add returns the instances that count requests at this instant, in a fixed order. Others may be sidecars.
func (f *fleet) add(at time.Time, got []rules.QueryResult, versionLabel string) (seen []*instance) {
	var values [ownResult + 1]map[instanceID]float64
	for i := range values {
		values[i] = valuesByID(got[i], versionLabel, i > memoryResult)
	}
	ids := slices.AppendSeq(slices.Collect(maps.Keys(values[cpuResult])), maps.Keys(values[memoryResult]))
	slices.SortFunc(ids, compareIDs)
	ids = slices.Compact(ids)
	for _, id := range ids[:min(len(ids), maxInstances)] {
		i := f.find(id, at, values[restartsResult][id] > 0)
		requests, serves := values[requestsResult][id]
		i.cores, i.bytes, i.requests, i.isSelected = values[cpuResult][id], values[memoryResult][id], requests, values[ownResult][id] > 0
		if serves {
			seen = append(seen, i)
		}
	}
	f.at = at
	maps.DeleteFunc(f.byID, func(_ instanceID, i *instance) bool { return at.Sub(i.seenAt) > maxGap })
	return seen
}

func (f *fleet) find(id instanceID, at time.Time, hasRestarted bool) *instance {
	if f.byID == nil {
		f.byID = map[instanceID]*instance{}
	}
	i := f.byID[id]
	if i == nil || hasRestarted && !i.hasJustRestarted {
		if i = new(instance); !f.at.IsZero() {
			i.bornAt = at
		}
		f.byID[id] = i
	}
	i.seenAt, i.hasJustRestarted = at, hasRestarted
	return i
}

// usage sums up readings of instances.
type usage struct {
	readings, requests float64
	cores, cpuReadings float64
	mostCores, peak    float64
}

func (u *usage) add(i *instance) {
	u.readings++
	u.requests += i.requests
	u.mostCores, u.peak = max(u.mostCores, i.cores), max(u.peak, i.bytes)
	if i.cores > 0 {
		u.cpuReadings++
		u.cores += i.cores
	}
}

// minLoad is in requests a second. An instance with fewer is idle.
const minLoad = 0.1

// loadFactor returns how many times as busy an instance is. It is at least 1, because a process needs CPU and memory
// without any request.
func (u usage) loadFactor(i *instance) float64 {
	return max(1, i.requests/max(minLoad, u.requests/max(1, u.readings)))
}

// coresFor returns the most that these instances would need for the requests of another.
func (u usage) coresFor(i *instance) float64 {
	return u.cores / max(1, u.cpuReadings) * u.loadFactor(i)
}
