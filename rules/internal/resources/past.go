package resources

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

// past is what earlier instances needed, and how far that ordinarily rises.
type past struct {
	*rule

	deployedAt time.Time
	rollout    course.Rollout
	labelsTell bool
	err        error
	badAt      time.Time // the last step of a bad version, which stays in rates for their span

	recent      usage   // before the deployment
	byAge       []usage // by steps since an earlier start
	heldMemory  float64 // by the largest instance, at the deployment or for half of the time before
	countBefore int
	yardsticks  [gauges]*yardstick.Yardstick
}

// learn returns the fleet at the deployment.
func (p *past) learn(from *picture.Past) *fleet {
	p.labelsTell = from.Fleet.LabelsTellVersion
	p.rollout.Learn(from)
	p.learnRecent(from.LastHealthy)
	recentFrom := p.deployedAt.Add(-recentSteps * p.step)
	present := p.learnRecent(from.Between(recentFrom, p.deployedAt))
	if !p.HasPast() { // a bad version may have filled the few minutes of a short bake
		p.learnRecent(from.Between(time.Time{}, recentFrom))
	}
	for _, youth := range from.Fleet.Youths {
		young := p.newFleet()
		young.knowsAges = true
		for _, step := range youth {
			for _, i := range p.addEarlier(young, step) {
				p.learnAge(i)
			}
		}
	}
	if p.HasPast() {
		p.learnYardsticks(from)
	}
	return present
}

// HasPast reports whether there is any usage to compare with.
func (p *past) HasPast() bool {
	return p.recent[cpu].count+p.recent[memory].count+p.recent[handles].count > 0
}

func (p *past) newFleet() *fleet {
	f := &fleet{countsRequests: p.source.Requests != nil, labelsTell: p.labelsTell}
	f.Rollout = p.rollout
	return f
}

func (p *past) learnRecent(steps []*picture.Step) *fleet {
	f := p.newFleet()
	var largest []float64
	for _, step := range steps {
		earlier := p.addEarlier(f, step)
		for _, i := range earlier {
			p.recent.add(i)
		}
		p.countBefore = max(p.countBefore, len(earlier))
		if most := usageOf(earlier)[memory].peak(); most > 0 {
			largest = append(largest, most)
		}
	}
	if n := len(largest); n > 0 {
		p.heldMemory = max(p.heldMemory, largest[n-1], slices.Sorted(slices.Values(largest))[n/2])
	}
	return f
}

// addEarlier returns the step's instances of earlier good versions.
func (p *past) addEarlier(f *fleet, step *picture.Step) []*instance {
	p.err = cmp.Or(p.err, step.Fleet.UsageErr)
	if !step.Mark.IsHealthy() {
		p.badAt = step.At
	}
	return slices.DeleteFunc(f.add(step), func(i *instance) bool { return !p.isEarlier(i) })
}

// isEarlier reports whether a reading of the past is surely that of an earlier version, and of a good one.
func (p *past) isEarlier(i *instance) bool {
	isOld := !i.BornAt.After(p.rollout.From)
	if p.labelsTell {
		isOld = !i.isSelected
	}
	return isOld && i.SeenAt.Sub(p.badAt).Abs() >= p.span
}

func (p *past) learnAge(i *instance) {
	if age := i.SeenAt.Sub(i.BornAt); age <= startSteps*p.step {
		index := int(age / p.step)
		p.byAge = append(p.byAge, make([]usage, max(0, index+1-len(p.byAge)))...)
		p.byAge[index].add(i)
	}
}

func (p *past) learnYardsticks(from *picture.Past) {
	learn := func(floor float64, measure func(picture.UsageRow) yardstick.Level) *yardstick.Yardstick {
		week := yardstick.Series{Step: picture.CoarseRow, Points: make([]yardstick.Point, len(from.Fleet.Usage))}
		for k, row := range from.Fleet.Usage {
			week.End, week.Points[k].Mark = row.At, row.Mark
			if level := measure(row); level.Sum > 0 {
				week.Points[k].Level = level
			}
		}
		c := yardstick.Config{Scale: yardstick.Gauge(), DeployedAt: p.deployedAt, Bake: p.bake}
		c.Scale.Floor = math.Log(floor)
		return new(yardstick.Learn(c, yardstick.Past{Week: week}))
	}
	p.yardsticks[memory] = learn(minGrowth, func(r picture.UsageRow) yardstick.Level { return yardstick.Level{Sum: r.Bytes, Count: 1} })
	p.yardsticks[handles] = learn(minGrowth, func(r picture.UsageRow) yardstick.Level { return yardstick.Level{Sum: r.Handles, Count: 1} })
	p.yardsticks[cpu] = learn(dearerCPU, func(r picture.UsageRow) yardstick.Level {
		return yardstick.Level{Sum: r.Cores, Count: requestsAt(from.Week, r.At)}
	})
}

// requestsAt returns those of the nearest row.
func requestsAt(rows picture.Rows, at time.Time) float64 {
	k, _ := slices.BinarySearchFunc(rows.List, at.Add(-rows.Duration/2), func(r picture.Row, at time.Time) int { return r.At.Compare(at) })
	if k == len(rows.List) || rows.List[k].At.Sub(at) > rows.Duration {
		return 0
	}
	return rows.List[k].Requests()
}

// isBeyond reports whether a rise is more than is ordinary.
func (p *past) isBeyond(g gauge, now, usual float64) bool {
	return p.yardsticks[g].Excess(yardstick.Level{Sum: now, Count: 1}, usual) > 1
}

func (p *past) ageOf(i *instance) time.Duration {
	return max(0, i.SeenAt.Sub(cmp.Or(i.BornAt, p.deployedAt)))
}

// atAge returns the usage of earlier instances. It has no readings if none is known at that age.
func (p *past) atAge(age time.Duration) usage {
	if index := int(age / p.step); index < len(p.byAge) {
		return p.byAge[index]
	}
	return usage{}
}

// peakUntil returns the most that an earlier instance had up to an age.
func (p *past) peakUntil(g gauge, age time.Duration) (peak float64) {
	for _, u := range p.byAge[:min(len(p.byAge), int(age/p.step)+1)] {
		peak = max(peak, u[g].peak())
	}
	return peak
}

// expectation is how much other instances have in the place of one.
type expectation struct {
	mean, peak float64
	whose      string
}

func (p *past) expect(g gauge, i *instance, control usage) expectation {
	age, room := p.ageOf(i), p.recent.roomFor(i)
	usual := expectation{p.recent[g].mean() * room, max(p.recent[g].peak()*room, p.peakUntil(g, age)), "Earlier instances"}
	if like := p.atAge(age); like[g].count > 0 && like.roomFor(i) == 1 && !i.BornAt.IsZero() {
		usual = expectation{like[g].mean(), p.peakUntil(g, age+2*p.step), "Earlier instances of that age"}
	}
	if control[g].peak() > max(usual.peak, minGrowth*p.recent[g].peak()) {
		usual = expectation{control[g].mean(), control[g].peak(), "Older instances in the same minutes"}
	}
	return usual
}

// findEarlierTrend returns that of earlier instances at an age or, if they didn't get so old, at their last.
func (p *past) findEarlierTrend(g gauge, age time.Duration) trend {
	var c curve
	last := min(int(age/p.step), len(p.byAge)-1)
	for index := last / warmUpDivisor; index <= last; index++ {
		then := point{seconds: float32(float64(index) * p.step.Seconds())}
		then.amounts[g] = float32(p.byAge[index][g].mean())
		c.points = append(c.points, then)
	}
	return c.findTrend(g)
}
