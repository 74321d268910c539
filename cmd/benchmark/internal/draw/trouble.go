package draw

import "fmt"

type symptom string

const (
	failing symptom = "errors"
	slow    symptom = "slowness"
	down    symptom = "down"
)

// trouble is what happens to requests. Its zero value is nothing.
type trouble struct {
	symptom symptom
	failing float64 // a share
	delay   float64 // seconds
}

// drawTrouble draws a size that users notice. The delay at least triples the main route's median.
func drawTrouble(d dice, symptoms []symptom) trouble {
	if len(symptoms) == 0 {
		return trouble{}
	}
	t := trouble{symptom: pick(d, symptoms...)}
	switch t.symptom {
	case failing:
		t.failing = min(1, d.size(0.05, 1.2))
	case slow:
		t.delay = d.size(0.3, 2)
	case down:
	}
	return t
}

func (t trouble) times(factor float64) trouble {
	return trouble{t.symptom, min(1, factor*t.failing), factor * t.delay}
}

func (t trouble) String() string {
	if t.delay > 0 {
		return fmt.Sprintf("%.0fms more", 1000*t.delay)
	}
	return fmt.Sprintf("%.0f%% errors", 100*t.failing)
}

// flow is the requests of one route at one instance, during one tick.
type flow struct {
	*instance
	t     int
	past  int // that of its service
	route *route
	isNew bool // the new code answers

	rate           float64 // requests a second
	failing, delay float64 // beyond the usual
	slowness       float64 // times the usual duration
	refused        float64 // the share that gets the status refusal
	refusal        string
	hung           float64 // requests a second that only a proxy counts
}

// age is at most that of the history, whose counters begin at 0 as after a start.
func (f *flow) age() int { return f.t - max(f.routed.from, -f.past) }

func (f *flow) suffer(t trouble) {
	f.failing += (1 - f.failing) * t.failing
	f.delay += t.delay
}

// effect changes the flows of a service for some time.
type effect struct {
	job    string
	during span
	change func(*flow)
}

func (w *world) change(job string, during span, change func(*flow)) {
	w.effects = append(w.effects, effect{job, during, change})
}

// harm gives trouble to the users' requests that are chosen.
func (w *world) harm(job string, during span, t trouble, isChosen func(*flow) bool) {
	w.notef("%s: %s", job, t)
	w.change(job, during, func(f *flow) {
		if f.route.hasUsers() && isChosen(f) {
			f.suffer(t)
		}
	})
}

func everywhere(*flow) bool { return true }
func onNew(f *flow) bool    { return f.isNew }
func onOld(f *flow) bool    { return !f.isNew }
