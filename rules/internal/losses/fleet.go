package losses

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// fleet finds an instance that has lost its good answers, while no other has taken them over.
type fleet struct {
	*bake
	total      *total
	roster     course.Roster[member, *member]
	members    []*member // of the last step
	hasLearned bool
	usual      headcount
	// leastRate is that of the least busy instance before the deployment. One that has never served owes as much.
	leastRate float64
}

type headcount struct{ serving, idle int }

type member struct {
	course.Life
	recent   average // of its good answers, since the first
	servedAt time.Time
	// isOld says that it isn't known to have the version. One that was down since the rollout began may be getting it.
	isOld, isDown, wasDown bool
	loss                   *memberLoss // nil while all is well
}

type memberLoss struct {
	Shortfall
	onset onset
	// rate is its own before the loss, and serving counts the instances that served then.
	rate    float64
	serving int
	refused float64
	// fate is decided once, because the total drifts afterwards.
	fate fate
}

func (f *fleet) learn(past *picture.Past) {
	f.hasLearned = true
	f.roster.Rollout.Learn(past)
	for _, step := range past.HealthySteps() {
		served := f.list(step)
		for _, m := range f.members {
			f.note(m, served[m.Name].good)
		}
	}
	f.usual = f.countHeads()
	for _, m := range f.members {
		if f.serves(m) && (f.leastRate == 0 || m.recent.rate() < f.leastRate) {
			f.leastRate = m.recent.rate()
		}
	}
	for _, step := range past.Between(f.deployedAt.Add(-rules.MaxDeployAnnouncementDelay), f.deployedAt) {
		f.list(step)
	}
}

// list brings the members up to date, and returns their answers. An instance that has left loses none.
func (f *fleet) list(step *picture.Step) map[string]answers {
	f.roster.Advance(step.At)
	for _, i := range step.Fleet.Instances {
		if !i.IsDown && !i.SampledAt.IsZero() && step.At.Sub(i.SampledAt) > max(f.MaxSampleAge, 3*picture.LongestScrape/2) {
			continue
		}
		m := f.roster.See(&i)
		if m.WasAway {
			*m = member{Life: m.Life}
		}
		m.isDown = i.IsDown
		m.wasDown = m.wasDown || i.IsDown && step.At.After(f.roster.Rollout.From)
		m.isOld = i.Version == picture.OtherVersion || i.Version == picture.VersionUnknown && !m.IsNew && !m.wasDown
	}
	f.members = f.roster.Listed()
	served := make(map[string]answers, len(step.Fleet.Shares))
	for i := range step.Fleet.Shares {
		share := &step.Fleet.Shares[i]
		served[share.Instance] = served[share.Instance].plus(f.count(&share.Counts))
	}
	return served
}

func (f *fleet) note(m *member, good float64) {
	if !m.servedAt.IsZero() { // the first count may be of any length
		m.recent.add(good, f.Interval, memoryMinutes*f.Minute)
	}
	if good > 0 {
		m.servedAt = m.SeenAt
	}
}

func (m *member) fallsShort() bool { return m.loss != nil && m.loss.isSuspect() }

func (f *fleet) hasJustServed(m *member) bool {
	return m.SeenAt.Sub(m.servedAt) <= max(picture.LongestScrape, f.Interval)
}

func (f *fleet) serves(m *member) bool { return f.hasJustServed(m) && !m.fallsShort() }

func (f *fleet) countMembers(is func(*member) bool) (count int) {
	for _, m := range f.members {
		if is(m) {
			count++
		}
	}
	return count
}

func (f *fleet) countHeads() headcount {
	serving := f.countMembers(f.serves)
	return headcount{serving, len(f.members) - serving}
}

func (f *fleet) add(step *picture.Step, now onset) {
	if !f.hasLearned || step.Fleet.Err != nil || len(step.Fleet.Shares) == 0 {
		return
	}
	serving := max(f.countHeads().serving, 1)
	served, all := f.list(step), f.count(&step.Whole.Counts).good
	// No instance owes more than an even share, which shrinks as the fleet grows.
	evenShare := 1 / float64(max(1, f.countMembers(f.hasJustServed)-1))
	for _, m := range f.members {
		own := served[m.Name]
		if m.loss == nil || m.loss.fate == fateMoved && own.good > 0 {
			m.loss = f.expect(m, now, serving)
		}
		l := m.loss
		ofOthers := min(evenShare, ratio(l.rate, l.onset.rate-l.rate))
		l.Add(Tally{f.Interval, own.good, l.rate * f.Interval.Seconds(), ofOthers * max(0, all-own.good)}, partShare)
		f.total.follow(&l.onset)
		l.refused += own.all - own.good
		if l.Duration == 0 {
			m.loss = nil
		}
		f.note(m, own.good)
	}
}

// expect holds an instance to its own last minutes or, until it has served for one, to the instances before the deployment.
func (f *fleet) expect(m *member, now onset, serving int) *memberLoss {
	if m.recent.seconds >= f.Minute.Seconds()/2 && m.servedAt.After(f.deployedAt) {
		return &memberLoss{onset: now, rate: m.recent.rate(), serving: serving}
	}
	return &memberLoss{onset: f.total.backdate(now), rate: max(f.leastRate, m.recent.rate()), serving: f.usual.serving}
}

func (f *fleet) listSuspects() (suspects []*member) {
	// Without labels or starts, any instance may have the version.
	isAnyNew := f.TellsVersionsApart || slices.ContainsFunc(f.members, func(m *member) bool { return !m.isOld })
	for _, m := range f.members {
		if !m.fallsShort() || m.loss.fate == fateMoved || f.haveAllGoneQuiet(m.loss) || m.isOld && isAnyNew {
			continue
		}
		mayBeStarting := !f.rollout.HasEndedBy(f.at) && (m.isDown || !m.servedAt.After(f.deployedAt))
		if !mayBeStarting && !f.hasLostHost(m) {
			suspects = append(suspects, m)
		}
	}
	return suspects
}

// haveAllGoneQuiet reports whether hardly anything is left, not even one instance's work. Then the first to be scraped only seems worse.
func (f *fleet) haveAllGoneQuiet(l *memberLoss) bool {
	left := l.onset.rate - f.total.fallSince(l.onset)
	return !l.IsProven && left < CollapsedShare*l.onset.rate && (left < partShare*l.rate || f.countMembers(f.hasJustServed) == 0)
}

func (f *fleet) hasAnyGoneDown() bool {
	for _, m := range f.members {
		if m.isDown && !m.servedAt.IsZero() {
			return true
		}
	}
	return false
}

// hasLostHost reports whether an instance that served has gone down with all its neighbors. That is the matter of the rule instances.
func (f *fleet) hasLostHost(m *member) bool {
	down := 0
	for _, other := range f.members {
		switch {
		case other.Host != m.Host:
		case !other.isDown:
			return false
		default:
			down++
		}
	}
	return down > 1 && m.servedAt.Sub(f.deployedAt) > picture.LongestScrape
}

func (f *fleet) find() (found *Loss) {
	suspects, heads := f.listSuspects(), f.countHeads()
	if heads.idle <= f.usual.idle { // as many stood by before
		return nil
	}
	moved := f.countMembers(func(m *member) bool { return m.fallsShort() && m.loss.fate == fateMoved })
	for _, m := range suspects {
		found = findWorst(found, f.judge(m, heads, len(suspects)+moved))
	}
	return found
}

// judge takes a silent instance for drained, unless other answers or the total show a loss.
func (f *fleet) judge(m *member, heads headcount, suspects int) *Loss {
	l := m.loss
	vacancies := min(suspects, l.serving-heads.serving)
	lost := float64(max(1, vacancies)) * (l.rate - l.Served/l.Duration.Seconds())
	found := &Loss{Instance: m.Name, IsReplaced: l.refused >= mostOf*l.lost(), IsGrave: f.total.lacksGravely(lost, l.onset)}
	found.IsGrave = found.IsGrave && !m.isDown // perhaps only its scrapes fail
	symptom := f.symptomOf(&l.Shortfall)
	symptom.Missing.AreOfPart = !found.IsGrave
	name := fmt.Sprintf("Instance %.80q", m.Name)
	fate := l.fate
	switch {
	case l.IsProven, found.IsReplaced:
		fate = fateLost
	case vacancies <= 0:
		fate = fateMoved
	case fate == fateOpen:
		fate = fateBy(f.total.weigh(lost, l.onset), symptom)
	}
	if l.hasLasted(symptom) {
		l.fate, l.IsProven = fate, fate == fateLost
	}
	switch {
	case fate == fateMoved, m.isDown && fate != fateLost:
		return nil
	case fate == fateUnknown:
		return remarkOn(name, l.Shortfall)
	}
	found.Shortfall = l.Shortfall
	found.Reason = fmt.Sprintf("%s has lost its good answers: %s All instances together give %s a second, and gave %s before.",
		name, l.describe(), formatRate(l.onset.rate-f.total.fallSince(l.onset)), formatRate(l.onset.rate))
	return found
}
