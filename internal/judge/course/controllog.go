package course

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// userShare of what an instance of the version serves is more than health checks under unknown names.
const userShare = 0.25

// controlLog has the steps of one control that Bakewatch has started, with its requests as the old ones. They are never
// joined, so that what it has shown stays the same.
type controlLog struct {
	periods periods
	// instance has served its requests.
	instance  string
	downSince time.Time
	crashedAt time.Time
}

// AddControl takes a step in which the requests of other versions are those of a control. Add must get that step without them.
func (b *Book) AddControl(step *picture.Step, run control.Run) {
	if b.controls == nil {
		b.controls = map[string]*controlLog{}
	}
	if b.controls[run.Key] == nil {
		b.controls[run.Key] = &controlLog{}
	}
	log := b.controls[run.Key]
	isStandby := func(s picture.Share) bool { return slices.Contains(b.standby, s.ID) }
	own := slices.DeleteFunc(slices.Clone(step.Fleet.Shares), func(s picture.Share) bool { return s.IsVersion || isStandby(s) })
	served := &step.Others
	if slices.ContainsFunc(step.Fleet.Shares, isStandby) { // its health checks would make the control look better
		served = &picture.Traffic{}
		for i := range own {
			served.Add(&own[i].Counts)
		}
	}
	log.periods = append(log.periods, b.newPeriod(step, served))
	if !b.isOfProxy {
		log.followProcess(step, own)
	}
}

// SumStandby returns the requests of the idle slot alone, while a control of the same version runs.
func (b *Book) SumStandby(step *picture.Step) (sum picture.Traffic) {
	for i := range step.Fleet.Shares {
		if share := &step.Fleet.Shares[i]; slices.Contains(b.standby, share.ID) {
			sum.Add(&share.Counts)
		}
	}
	return sum
}

func (b *Book) noteStandby(step *picture.Step) {
	if !b.fleet.keepsStandby || b.isOfProxy || step.Others.Requests() == 0 {
		return
	}
	b.standby = b.standby[:0]
	for i := range step.Fleet.Shares {
		if share := &step.Fleet.Shares[i]; !share.IsVersion {
			b.standby = append(b.standby, share.ID)
		}
	}
}

func (l *controlLog) followProcess(step *picture.Step, own []picture.Share) {
	hasRestarted := false
	for i := range own {
		share := &own[i]
		hasRestarted = hasRestarted || share.HasRestarted && share.Instance == l.instance
		if share.Requests() > 0 {
			l.instance = share.Instance
		}
	}
	isDown := slices.ContainsFunc(step.Fleet.Instances, func(i picture.Instance) bool { return i.Name == l.instance && i.IsDown })
	if !isDown || l.downSince.IsZero() {
		l.downSince = step.At
	}
	staysDown := step.At.Sub(l.downSince) > picture.LongestScrape
	if l.crashedAt.IsZero() && (hasRestarted || staysDown) {
		l.crashedAt = step.At
	}
}

// counted returns the steps of the run.
func (l *controlLog) counted(run control.Run) periods {
	if l == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(l.periods), func(p *period) bool { return !run.Counts(p.to) })
}

// HasCrashed reports whether a control has restarted, or stays down, after its first request.
func (b *Book) HasCrashed(run control.Run) bool {
	log := b.controls[run.Key]
	return log != nil && run.Counts(log.crashedAt)
}

// HasUsers reports whether a control has had a real share of the requests in its last minutes.
func (b *Book) HasUsers(run control.Run) bool {
	return b.hasUsers(b.controls[run.Key].counted(run).last(nowMinutes * b.minute))
}

func (b *Book) hasUsers(ps periods) bool {
	requests, instances := ps.sum(ofOld).requests(), len(ps.sumByInstance())
	if b.isOfProxy || instances == 0 {
		return requests > 0
	}
	return requests >= userShare*ps.sum(ofVersion).requests()/float64(instances)
}

// CanTellControl reports whether a control's requests would be told from all others: no older instance serves users any more.
func (b *Book) CanTellControl(rollout rules.Rollout) bool {
	last := b.periods.last(b.minute / 2)
	isOnlyStandby := len(b.standby) > 0 && rollout.HasEndedBy(last[0].from)
	return b.past.labelsTell && (isOnlyStandby || last.sum(ofOld).requests() == 0)
}
