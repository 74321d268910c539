package effect

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

const (
	// blocksOfBake are enough to leave out the highest and the lowest third.
	blocksOfBake = 6
	// Hosts differ by leastFactor. Without a past, a change needs the rules' default margin.
	leastFactor, factorWithoutPast = 1.05, 1.25
	// Rates of CPU reach back for minutes, so they are too low for a process that is younger.
	usageSettles = 5 * time.Minute
	// An instance is like those of a bake between these ages.
	youngFrom, youngUntil = 10 * time.Minute, 30 * time.Minute
)

// Tracker follows one deployment. It keeps a few sums.
type Tracker struct {
	deployedAt time.Time
	bake       time.Duration
	limits     map[Measure]float64 // ordinary rises
	busyEnd    time.Time
	routes     routes
	hourBefore hourBefore
	// before is the last half hour, replaced the last minutes of the version before, and young the instances of earlier starts.
	before, replaced, young block
	// version and others are the newest blocks of the bake.
	version, others []block
	blockEndsAt     time.Time
}

// NewTracker returns one that has yet to learn.
func NewTracker(deployedAt time.Time, bake time.Duration) *Tracker {
	return &Tracker{deployedAt: deployedAt, bake: bake}
}

// Learn comes before Add. It keeps none of the past.
func (t *Tracker) Learn(past *picture.Past) {
	week := toHalfHours(past.Week, past.Fleet.Usage)
	t.limits, t.busyEnd = learnLimits(week, t.bake), week.findBusyEnd(t.deployedAt)
	t.routes, t.hourBefore = learnRoutes(past.Splits), keepHourBefore(past, t.deployedAt)
	steps := past.HealthySteps()
	if past.Before != nil && past.Before.Mark == picture.Lingering { // to end such harm is a change
		steps = past.UpToBefore(halfHour)
	}
	before := make([]block, min(blocksOfBake, len(steps)))
	for i, step := range steps {
		before[i*len(before)/len(steps)].addStep(step, &step.Whole, func(*picture.Instance) bool { return true })
	}
	t.before = typical(before)
	t.replaced.addCounts(new(serving.ServedLast(past, t.deployedAt)))
	if past.WasBadVersionLive && past.RestoredAt.IsZero() { // the healthy steps are of an earlier version
		t.before.errors, t.before.latency = cmp.Or(t.replaced.errors, t.before.errors), cmp.Or(t.replaced.latency, t.before.latency)
	}
	for _, step := range slices.Concat(past.Fleet.Youths...) {
		t.young.addStep(step, &picture.Traffic{}, func(i *picture.Instance) bool {
			age := step.At.Sub(i.Process.StartedAt)
			return step.Mark.IsHealthy() && age >= min(youngFrom, t.bake/3) && age <= min(youngUntil, t.bake)
		})
	}
}

func learnLimits(week halfHours, bake time.Duration) map[Measure]float64 {
	limits, ends := map[Measure]float64{}, week.ends()
	for _, m := range OfPass() {
		levels := make([]picture.Level, len(ends))
		for i, end := range ends {
			levels[i] = measures[m].level(week.at(end))
		}
		limit, isKnown := yardstick.LearnDrift(m.scale(), levels, 1+int(bake/2/halfHour))
		switch {
		case m == Errors: // its rise is no factor
		case isKnown:
			limit = max(limit, math.Log(leastFactor))
		default:
			limit = math.Log(factorWithoutPast)
		}
		limits[m] = limit
	}
	return limits
}

func (b *block) addStep(step *picture.Step, traffic *picture.Traffic, counts func(*picture.Instance) bool) {
	b.addCounts(serving.Known(traffic))
	for i := range step.Fleet.Instances {
		if instance := &step.Fleet.Instances[i]; !instance.IsDown && counts(instance) {
			b.addUsage(instance.Usage)
		}
	}
}

// Add takes the steps of the watch in order.
func (t *Tracker) Add(step *picture.Step) {
	if step.At.After(t.blockEndsAt) {
		t.blockEndsAt = step.At.Add(t.bake / blocksOfBake)
		t.version, t.others = withNewBlock(t.version), withNewBlock(t.others)
	}
	last, isSettled := len(t.version)-1, step.At.Sub(t.deployedAt) >= usageSettles
	t.version[last].addStep(step, &step.Version, func(i *picture.Instance) bool { return isSettled && i.IsSelected && i.Version != picture.OtherVersion })
	t.others[last].addStep(step, &step.Others, func(*picture.Instance) bool { return false })
	t.routes.add(step, step.At.Sub(t.deployedAt) > t.bake/blocksOfBake)
}

func withNewBlock(blocks []block) []block {
	return append(slices.Delete(blocks, 0, max(0, len(blocks)+1-blocksOfBake)), block{})
}

// AddTo completes a report with those of the measures that it lacks.
func (t *Tracker) AddTo(r *Report, wanted []Measure) {
	now, beside := typical(t.version), typical(t.others)
	for _, m := range OfPass() {
		level := measures[m].level
		if _, isThere := r.Find(m); isThere || !slices.Contains(wanted, m) || !level(&now).IsKnown() {
			continue
		}
		f := Figure{Measure: m, After: round(level(&now).Mean())}
		before := t.preferUnlessMoved(m, level(&now), level(&t.before), level(&t.replaced))
		before = cmp.Or(t.preferUnlessMoved(m, level(&now), level(&beside), before), before)
		if before.IsKnown() {
			f.Before, f.IsChange = new(round(before.Mean())), t.hasChanged(m, &now, before)
		}
		r.Figures = append(r.Figures, f)
	}
	if r.NewRoutes == nil && r.LostRoutes == nil {
		r.NewRoutes, r.LostRoutes = t.routes.compare()
	}
	r.BusyEnd = cmp.Or(r.BusyEnd, t.busyEnd)
}

// preferUnlessMoved chooses between two levels of the predecessor. Where they differ, the release didn't cause that: an outage
// has ended, or an idle slot answers only probes.
func (t *Tracker) preferUnlessMoved(m Measure, now, preferred, other picture.Level) picture.Level {
	hadMoved := m.exceeds(preferred, other, t.limits[m]) || m.exceeds(other, preferred, t.limits[m])
	if hadMoved && math.Abs(now.Mean()-other.Mean()) < math.Abs(now.Mean()-preferred.Mean()) {
		return other
	}
	return preferred
}

// hasChanged wants every known comparison to agree.
func (t *Tracker) hasChanged(m Measure, now *block, before picture.Level) bool {
	level := measures[m].level
	isRise := level(now).Mean() > before.Mean()
	differs := func(now, then picture.Level) bool {
		if !isRise {
			now, then = then, now
		}
		return m.exceeds(now, then, t.limits[m])
	}
	switch young := level(&t.young); {
	case m == Memory && !young.IsKnown() && !isRise: // any new process is smaller than an old one
		return false
	case m == CPU && !differs(now.cores, t.before.cores): // an idle process needs CPU too, so the load alone moves this figure
		return false
	case young.IsKnown() && !differs(level(now), young):
		return false
	}
	return differs(level(now), before)
}
