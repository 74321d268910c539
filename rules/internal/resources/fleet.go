package resources

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
)

const (
	// maxInstances is how many are followed. They stand for the rest.
	maxInstances = 200
	// maxGap is how long an instance may be missing and still be the same.
	maxGap = 5 * time.Minute
)

// instance is one process, as it was last seen.
type instance struct {
	bornAt, seenAt         time.Time // bornAt is zero if it was there from the first instant
	cores, bytes, requests float64   // 0: unknown
	isSelected             bool      // by the labels of the deployment

	lows []low
}

// fleet follows the instances of all versions, in the past or the present.
type fleet struct {
	byName map[string]*instance
	at     time.Time
}

// add returns the instances that count users' requests at this step. Others may be sidecars.
func (f *fleet) add(step *picture.Step) (seen []*instance) {
	if f.byName == nil {
		f.byName = map[string]*instance{}
	}
	measured := slices.DeleteFunc(slices.Clone(step.Fleet.Instances), func(i picture.Instance) bool { return i.Usage.Cores+i.Usage.Bytes == 0 })
	for _, now := range measured[:min(len(measured), maxInstances)] {
		i := f.byName[now.Name]
		if i == nil || now.Process.IsReplaced {
			i = &instance{}
			f.byName[now.Name] = i
			if !f.at.IsZero() {
				i.bornAt = step.At
			}
		}
		i.seenAt, i.isSelected = step.At, now.IsSelected
		i.cores, i.bytes, i.requests = now.Usage.Cores, now.Usage.Bytes, now.Usage.RequestsPerSecond
		if now.CountsUsers {
			seen = append(seen, i)
		}
	}
	f.at = step.At
	maps.DeleteFunc(f.byName, func(_ string, i *instance) bool { return step.At.Sub(i.seenAt) > maxGap })
	return seen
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
