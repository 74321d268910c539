package draw

import "math"

const (
	usualHandles, maxHandles = 60, 1024
	// A process starts with so much less memory, and makes up for most of it within warmUpTime.
	coldMemory = 0.2
	warmUpTime = 2 * minute
)

// usage is what a process holds at one scrape.
type usage struct {
	version string
	isNew   bool
	age     float64 // seconds
	memory  float64 // times the service's usual
	handles float64
}

// drawUsage has a warm-up, garbage, and connections that come and go.
func (p *target) drawUsage(t int) usage {
	u := usage{version: p.version, isNew: p.version == newVersion, age: float64(t - p.startedAt), handles: float64(p.dice.Poisson(usualHandles))}
	u.memory = p.speed * (1 - coldMemory*math.Exp(-u.age/warmUpTime)) * (1 + p.service.garbage*(p.dice.Float64()-0.5))
	for _, change := range p.usageChanges {
		change(&u)
	}
	return u
}

func (w *world) changeNewUsage(change func(*usage)) {
	w.usageChanges = append(w.usageChanges, func(u *usage) {
		if u.isNew {
			change(u)
		}
	})
}

func inflateMemory(w *world, d dice) {
	factor, period := d.size(6, 20), d.size(2*minute, 10*minute)
	shape := pick(d, "level", "ramp", "sawtooth", "wave")
	w.notef("a %s of %.0fs, %.0f times the memory", shape, period, factor)
	w.changeNewUsage(func(u *usage) {
		height := 1.0
		switch shape {
		case "ramp":
			height = min(1, u.age/period)
		case "sawtooth":
			height = 2 * math.Mod(u.age/period, 1)
		case "wave":
			height = 1 - math.Cos(2*math.Pi*u.age/period)
		}
		u.memory *= 1 + (factor-1)*height
	})
}

// drawLeakTime stays clear of the four hours that are promised.
func (w *world) drawLeakTime(d dice, until string) float64 {
	seconds := d.seconds(hour, 3*hour)
	w.notef("%s after %s, with %.0f%% garbage", until, duration(seconds), 100*w.service.garbage)
	return float64(seconds)
}

func leakMemory(w *world, d dice) {
	seconds := w.drawLeakTime(d, "doubled")
	w.changeNewUsage(func(u *usage) { u.memory += u.age / seconds })
}

func leakHandles(w *world, d dice) {
	seconds := w.drawLeakTime(d, "used up")
	w.changeNewUsage(func(u *usage) { u.handles = min(maxHandles, u.handles+math.Floor(maxHandles*u.age/seconds)) })
}

// fillCache levels off within the bake. If earlier instances showed the same, it may take much longer.
func fillCache(w *world, d dice) {
	size, halfLife := d.size(0.3, 1.5), d.size(minute, 5*minute)
	isUsual := w.service.hasEarlierRelease && d.chance(0.5)
	if isUsual {
		halfLife = d.size(5*minute, hour)
	}
	w.notef("%.0f%% more memory, half of it after %.0fs, usual %t", 100*size, halfLife, isUsual)
	w.usageChanges = append(w.usageChanges, func(u *usage) {
		if u.isNew || isUsual {
			u.memory += size * (1 - math.Exp2(-u.age/halfLife))
		}
	})
}
