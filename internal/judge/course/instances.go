package course

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// sharpEvents in a step are so many that the steps before it can't have had none by chance.
const sharpEvents = 6

// onsetMinutes hold a scrape of every instance, with half a minute of trouble that has met them all at once.
const onsetMinutes = 1.5

// byInstance returns the claim's measure for the tallies of instances, which have no routes; nil: they don't show the claim's.
func (v *view) byInstance(during periods) measure {
	if !v.isPart {
		return v.measure
	}
	part, all := v.measure(during.sum(v.claimed)), v.measure(during.sum(ofVersion))
	if 2*part.Sum < all.Sum || all.Count <= 0 {
		return nil
	}
	return func(t tally) picture.Level {
		l := v.measure(t)
		share := l.Count / all.Count
		return picture.Level{Sum: min(max(0, l.Sum-share*(all.Sum-part.Sum)), share*part.Count), Count: share * part.Count}
	}
}

func (v *view) listInstances() (list []Instance) {
	by := v.byInstance(v.now)
	if by == nil {
		return nil
	}

	onsets, atOnset := v.findOnsets(by), map[*instance]picture.Level{}
	for _, c := range v.trouble.first(time.Duration(onsetMinutes * float64(v.minute))).sumByInstance() {
		atOnset[c.key] = by(c.tally)
	}
	for _, c := range v.now.sumByInstance() {
		if i := c.key; v.fleet.isNew(i) {
			list = append(list, Instance{Name: i.Label(), Host: i.Host, Level: by(c.tally), AtOnset: atOnset[i], StartedAt: i.startedAt, Since: onsets[i]})
		}
	}
	return list
}

// findOnsets returns when each instance began to suffer, if a single step shows that, and it was fine until then.
func (v *view) findOnsets(by measure) map[*instance]time.Time {
	onsets, before := map[*instance]time.Time{}, map[*instance]picture.Level{}
	hasSuffered := map[*instance]bool{}
	lead := v.periods[:v.begin].last(searchMinutes * v.minute)
	for _, p := range slices.Concat(lead, v.trouble) {
		for _, c := range p.instances {
			l := by(c.tally)
			if !v.scale.Suffers(l) {
				before[c.key] = before[c.key].Plus(l)
				continue
			}
			isSharp := p.to.Sub(p.from) <= max(v.interval, v.minute/4) && (v.kind == picture.MeanDuration || l.Sum >= sharpEvents)
			if isSharp && !hasSuffered[c.key] && v.scale.IsFine(before[c.key]) {
				onsets[c.key] = p.from
			}
			hasSuffered[c.key] = true
		}
	}
	return onsets
}

// describeOld keeps what the rule has compared if the book knows no old instances.
func (v *view) describeOld(c *Account) {
	old, fresh := v.old, v.claimed
	mayStillRollOut := !c.Release.Rollout.HasEndedBy(c.At) || c.Incident.IsOpen() && c.At.Sub(c.Release.DeployedAt) < c.Release.Wait
	switch f := &v.fleet; {
	case f.isSplit():
		old, fresh = ofInstances(f.isOld), ofInstances(f.isNew)
	case f.startsTell && f.hasStartTimes && mayStillRollOut:
		c.Old = Old{Level: c.Now, IsAlone: true}
		return
	}
	if v.periods.sum(old).requests() == 0 {
		c.Old.IsMixedIn = !v.past.labelsTell && !v.fleet.isSplit()
		return
	}
	c.Old.IsServing = v.periods.last(v.minute).sum(old).requests() > 0
	c.Old.FailedFirst = v.sufferedBeforeFirstRequest(old, fresh)
	beside := v.trouble
	hasServedBefore := v.periods[:v.begin].served(fresh).span() >= v.minute/2
	if hasServedBefore { // old instances may have ended just before the onset, within its period
		beside = beside[1:]
	}
	beside = v.lastMinutes(beside.served(old), old)
	by := v.measure
	if v.fleet.isSplit() {
		by = v.byInstance(beside)
	}
	if by == nil {
		return
	}
	c.Old.Level, c.Old.New = by(beside.sum(old)), by(beside.sum(fresh))
	if v.fleet.control == rules.ControlToggleOff {
		c.Old.Off, c.Old.On = by(v.periods.sum(old)), by(v.periods.sum(fresh))
	}
	if c.AreOldFine() && v.mayOnlySeemFine(c, v.trouble.served(old)) {
		c.Old.Level = picture.Level{}
	}
	// Instances often fail their last requests. That says nothing about trouble that goes on without them.
	if beside.span() < v.minute/2 && c.CameWithVersion() && c.Scale().Suffers(c.Old.Level) {
		c.Old.Level = picture.Level{}
	}
}

// sufferedBeforeFirstRequest leaves out the last step, whose scrapes may have come after that request.
func (v *view) sufferedBeforeFirstRequest(old, fresh place) bool {
	first := slices.IndexFunc(v.periods, func(p *period) bool { return fresh(p).requests() > 0 })
	if first <= 1 {
		return false
	}
	return v.scale.Suffers(v.measure(v.periods[:first-1].last(v.minute / 2).sum(old)))
}

// mayOnlySeemFine is true for a standby, which answers only probes, and for old instances that the trouble touched as they left.
func (v *view) mayOnlySeemFine(c *Account, beside periods) bool {
	isStandby := v.fleet.keepsStandby && c.Release.Rollout.HasEndedBy(beside.end())
	haveLeftSoon := beside.span() <= lastingMinutes*v.minute && beside.end().Before(v.trouble.end())
	return isStandby || haveLeftSoon && c.Old.Level.Mean() > c.Scale().At(TouchedPart)
}

func (ps periods) sumByInstance() (cells []cell[*instance]) {
	for _, p := range ps {
		cells = joinCells(cells, p.instances)
	}
	return cells
}
