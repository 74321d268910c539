package resources

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	// maxInstances is how many are followed. They stand for the rest.
	maxInstances = 200
)

// gauge is something of which an instance has an amount.
type gauge uint8

const (
	memory gauge = iota
	handles
	load // in requests a second
	cpu  // in cores
	gauges
)

// instance is one process, as it was last seen.
type instance struct {
	course.Life
	isSelected bool // by the labels of the deployment

	now        [gauges]float64 // 0: unknown
	maxHandles float64
	curve      curve
	bloatedAt  time.Time // when it last had far too much memory
}

// fleet follows the instances of all versions, in the past or the present.
type fleet struct {
	course.Roster[instance, *instance]

	countsRequests, labelsTell bool
	// knowsAges lets start times tell the age of those that are there from the first instant.
	knowsAges bool
}

// add returns the step's instances. If requests are counted, it leaves out those without users, which may be sidecars.
func (f *fleet) add(step *picture.Step) (seen []*instance) {
	measured := slices.DeleteFunc(slices.Clone(step.Fleet.Instances), func(i picture.Instance) bool {
		return i.Usage.Cores+i.Usage.Bytes+i.Usage.Handles == 0
	})
	f.Advance(step.At)
	for _, now := range measured[:min(len(measured), maxInstances)] {
		if now.Process.IsReplaced {
			f.Forget(now.Name)
		}
		i, u := f.See(&now), now.Usage
		if f.knowsAges && i.BornAt.IsZero() && !now.Process.StartedAt.After(step.At) {
			i.BornAt = now.Process.StartedAt
		}
		i.isSelected = f.isSelected(&now)
		i.now = [gauges]float64{memory: u.Bytes, handles: u.Handles, load: u.RequestsPerSecond, cpu: u.Cores}
		i.maxHandles = u.MaxHandles
		if now.CountsUsers || !f.countsRequests {
			seen = append(seen, i)
		}
	}
	return seen
}

func (f *fleet) isSelected(i *picture.Instance) bool {
	if f.countsRequests {
		return i.IsSelected
	}
	return i.Version == picture.ThisVersion || i.Version == picture.VersionUnknown && !f.labelsTell
}

// readings sums up those of one gauge.
type readings struct{ sum, count, most float32 }

func (r *readings) add(amount float32) {
	*r = readings{r.sum + amount, r.count + 1, max(r.most, amount)}
}

func (r readings) mean() float64 { return float64(r.sum / max(1, r.count)) }

func (r readings) peak() float64 { return float64(r.most) }

// usage sums up readings of instances.
type usage [gauges]readings

func usageOf(all []*instance) (u usage) {
	for _, i := range all {
		u.add(i)
	}
	return u
}

func (u *usage) add(i *instance) {
	for g := range gauges {
		if now := float32(i.now[g]); now > 0 || g == load {
			u[g].add(now)
		}
	}
}

// loadFactor returns how many times their load this is. It is at least 1, because a process needs CPU without any request.
func (u usage) loadFactor(requests float64) float64 {
	return max(1, requests/max(minLoad, u[load].mean()))
}

// coresFor returns the most that one of these instances would need for a load.
func (u usage) coresFor(requests float64) float64 { return u[cpu].mean() * u.loadFactor(requests) }

// roomFor is loadFactor for memory and handles, which follow the load only roughly.
func (u usage) roomFor(i *instance) float64 {
	if factor := u.loadFactor(i.now[load]); factor > likeLoad {
		return factor
	}
	return 1
}
