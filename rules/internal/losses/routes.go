package losses

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// routes finds one that has lost its good answers, while no other has gained them.
type routes struct {
	*bake
	total *total
	// division is picture.ByMethod for a service without routes.
	division picture.Division
	// lacksPast says that a small route isn't known to be steady.
	lacksPast bool
	known     []*route // the busiest first
	// unlisted are the version's good answers on all others, and unlistedRate is their usual rate.
	unlisted     average
	unlistedRate float64
	// These are the requests of the last minute, and tell the version's part of the work.
	ofVersion, ofAll average
	// These are what the last look has found: that other routes gained the lacking answers, and that most routes refuse them.
	haveMoved, doMostRefuse bool
}

type route struct {
	name string
	routeHabit
	recent average // of the version's good answers
	// These are of the version, and of the others. They are nil while all is well, which saves memory.
	own, old *routeLoss
	// isInherited says that the release before had lost it, and was replaced before anyone was told.
	isInherited bool
}

func (r *route) haveOldLost() bool {
	return r.old != nil && r.old.missing.deviations() >= deviationsToDoubt
}

type routeLoss struct {
	missing, refused Shortfall
	onset            onset
	labels           map[string]string
	status           picture.Status
	beside           Tally // the other versions, while answers are missing
	hasMoved         bool
	plain            answers // while they are refused
	// lowestOdds must be made up for, or else one of many looks would find a loss by chance.
	lowestOdds odds
}

func (l *routeLoss) isOver() bool { return l.missing.Duration+l.refused.Duration == 0 }

func (rs *routes) sumGood(split picture.Split) (good float64) {
	for _, part := range split.Parts {
		good += rs.count(&part.Counts).good
	}
	return good
}

func (rs *routes) sumUnlisted(split picture.Split) float64 {
	good := rs.sumGood(split)
	for _, r := range rs.known {
		_, good = rs.countRoute(r, split, good)
	}
	return good
}

// countRoute takes the good answers of all routes, and returns those of the others too.
func (rs *routes) countRoute(r *route, split picture.Split, good float64) (own answers, others float64) {
	part := split.Parts[r.name]
	if part == nil {
		return own, good
	}
	own = rs.count(&part.Counts)
	others = max(0, good-own.good)
	for status, count := range part.Rejections {
		if r.isCustomary(status) {
			own.good = min(own.all, own.good+count)
		}
	}
	return own, others
}

// routeStep is what some versions did on a route. share is their part of the service's work.
type routeStep struct {
	answers
	others, share float64
	span          time.Duration
}

func (r *route) tallyOf(s routeStep) Tally {
	return Tally{s.span, s.good, s.share * r.rate * s.span.Seconds(), r.ofOthers * s.others}
}

func (r *route) follow(l *routeLoss, s routeStep, now onset) *routeLoss {
	if l == nil {
		l = &routeLoss{onset: now}
	}
	t := r.tallyOf(s)
	l.missing.Add(t, r.missing.depth)
	t.byShare = r.goodShare * s.all
	l.refused.Add(t, r.refused.depth)
	if l.isOver() {
		return nil
	}
	return l
}

// addOld keeps what the other versions last showed, once they are gone.
func (rs *routes) addOld(split picture.Split, span time.Duration, share float64) {
	if len(split.Parts) == 0 {
		return
	}
	good := rs.sumGood(split)
	for _, r := range rs.known {
		s := routeStep{share: share, span: span}
		s.answers, s.others = rs.countRoute(r, split, good)
		r.old = r.follow(r.old, s, onset{})
		if r.own != nil {
			r.own.beside = r.own.beside.plus(r.tallyOf(s))
		}
	}
}

func (rs *routes) add(step *picture.Step, now onset) {
	split := step.Version.Split(rs.Measure, rs.division)
	version, whole := rs.count(&step.Version.Counts), rs.count(&step.Whole.Counts)
	if split.Err != nil || len(split.Parts) == 0 && version.all > 0 {
		return
	}
	memory, good := memoryMinutes*rs.Minute, rs.sumGood(split)
	rs.ofVersion.add(version.all, rs.Interval, rs.Minute)
	rs.ofAll.add(whole.all, rs.Interval, rs.Minute)
	share := rs.share()
	rs.unlisted.add(rs.sumUnlisted(split), rs.Interval, memory)
	for _, r := range rs.known {
		s := routeStep{share: share, span: rs.Interval}
		s.answers, s.others = rs.countRoute(r, split, good)
		r.recent.add(s.good, rs.Interval, memory)
		r.own = r.follow(r.own, s, now)
		if r.own == nil {
			continue
		}
		rs.total.follow(&r.own.onset)
		if part := split.Parts[r.name]; part != nil && s.good < s.all {
			r.own.labels, r.own.status = part.Labels, findMajority(part.Rejections, part.Answers.Rejected)
		}
		if part := split.Parts[r.name]; part != nil && r.own.refused.Duration > 0 {
			r.own.plain = r.own.plain.plus(r.countPlain(s.all, part.Rejections))
		}
	}
	rs.addOld(step.Previous.Split(rs.Measure, rs.division), rs.Interval, 1-share)
}

func (rs *routes) share() float64 { return ratio(rs.ofVersion.count, rs.ofAll.count) }

// isSuspect leaves out answers that aren't expected now, or that the other versions explain.
func (rs *routes) isSuspect(r *route) bool {
	l := r.own
	switch {
	case l == nil, l.hasMoved:
		return false
	case l.refused.isSuspect():
		return true
	}
	mayRest := r.rests.Bit(slotOf(rs.age())) == 1 && !l.missing.IsProven
	haveOldLost := r.haveOldLost() && !r.isInherited
	haveOldGained := l.beside.Served-l.beside.byShare >= max(mostOf*l.missing.lost(), deviationsOfGain*math.Sqrt(l.beside.Served))
	return l.missing.isSuspect() && !mayRest && !haveOldLost && !haveOldGained
}

func (rs *routes) areOnlySomeAffected() bool {
	isFine := func(r *route) bool { return !rs.isSuspect(r) && r.recent.count >= MinExpectedToBreach }
	return slices.ContainsFunc(rs.known, rs.isSuspect) && slices.ContainsFunc(rs.known, isFine)
}

func (r *route) isLacking() bool {
	return r.own != nil && (r.own.missing.isSuspect() || r.own.refused.isSuspect())
}

func (rs *routes) listLacking() (names []string) {
	for _, r := range rs.known {
		if rs.isSuspect(r) {
			names = append(names, r.name)
		}
	}
	return names
}

// sumRecent returns the answers of the last minutes, and the usual ones of a second.
func (rs *routes) sumRecent() (lacking, rest Tally) {
	for _, r := range rs.known {
		if t := (Tally{Served: r.recent.count, byRate: r.rate}); r.isLacking() {
			lacking = lacking.plus(t)
		} else {
			rest = rest.plus(t)
		}
	}
	return lacking, rest
}

// weighMix returns the odds against the likeliest heir of the missing answers. It would have grown beside its peers, whatever the demand did.
func (rs *routes) weighMix() odds {
	lacking, rest := rs.sumRecent()
	span := min(rs.age(), 2*memoryMinutes*rs.Minute)
	var heirs []odds
	for _, r := range rs.known {
		if r.isLacking() {
			continue
		}
		peers := rest.Served - r.recent.count
		if peers < MinExpectedToDoubt {
			return 0
		}
		seconds := peers / (rest.byRate - r.rate)
		expected, missing := seconds*r.rate, seconds*lacking.byRate-lacking.Served
		chance := math.Sqrt((1/expected + 1/peers) * ratio(r.recent.seconds, span.Seconds()))
		deviation := expected * max(chance, r.noise.deviation(pastOfSteady, rs.age()-span, span))
		heirs = append(heirs, weigh(expected+missing-r.recent.count, missing, deviation))
	}
	if len(heirs) == 0 {
		return 0
	}
	return slices.Min(heirs)
}

// weigh takes what all suspects lack, in answers a second.
func (rs *routes) weigh(lacking float64, o onset) odds {
	ofTotal := rs.total.weigh(lacking, o)
	if ofTotal <= -clearOdds { // they may have spread evenly, which the mix doesn't show
		return ofTotal
	}
	return ofTotal + rs.weighMix()
}

// haveOthersGained reports whether new routes, or some that grew more than the rest, have most of what the suspects lack.
func (rs *routes) haveOthersGained() bool {
	lacking, rest := rs.sumRecent()
	gained, unchanged := 0.0, rest
	for _, r := range rs.known {
		peers := rest.Served - r.recent.count
		if r.isLacking() || peers < MinExpectedToBreach {
			continue
		}
		expected := r.rate * peers / (rest.byRate - r.rate)
		chance := deviationsOfGain * math.Sqrt(1/expected+1/peers)
		if r.recent.count > expected*(leastGrowth+chance) {
			gained += r.recent.count - expected
			unchanged.Served -= r.recent.count - expected
		}
	}
	// So many seconds of the usual demand has the version had.
	seconds := ratio(unchanged.Served, unchanged.byRate)
	if unchanged.Served < MinExpectedToBreach {
		seconds = rs.share() * rs.unlisted.seconds
	}
	gained += max(0, rs.unlisted.count-seconds*rs.unlistedRate)
	return gained > 0 && gained >= mostOf*(seconds*lacking.byRate-lacking.Served)
}

// find returns the loss of the busiest route that has one, a proven one first. Of accepted ones, it returns the answers lost in a second.
func (rs *routes) find(accepted ceiling.List) (found *Loss, acceptedRate float64) {
	var suspects []*route
	lost := 0.0
	for _, r := range rs.known {
		if !rs.isSuspect(r) {
			continue
		}
		rate := max(r.own.missing.lostRate(), r.own.refused.lostRate())
		share := max(r.own.missing.Level().Mean(), r.own.refused.Level().Mean())
		if slices.ContainsFunc(accepted, func(c ceiling.Ceiling) bool { return c.Route == r.name && share <= c.Value }) {
			acceptedRate += rate
			continue
		}
		suspects = append(suspects, r)
		lost += rate
	}
	rs.haveMoved = len(suspects) > 0 && rs.haveOthersGained()
	rs.doMostRefuse = rs.refuseOnMostRoutes(suspects)
	for _, r := range suspects {
		found = findWorst(found, rs.judge(r, lost, rs.haveMoved))
	}
	if found != nil && len(suspects) > 1 {
		found.Reason += fmt.Sprintf(" %d %s are affected. They include %s.", len(suspects), rs.noun(), nameOthers(suspects, found.Route))
	}
	return found, acceptedRate
}

func (rs *routes) noun() string {
	if rs.division == picture.ByMethod {
		return "methods"
	}
	return "routes"
}

// maxNamedOthers fit into a page.
const maxNamedOthers = 4

func nameOthers(suspects []*route, named string) string {
	var names []string
	for _, r := range suspects {
		if r.name != named && len(names) < maxNamedOthers {
			names = append(names, fmt.Sprintf("%.80s", r.name))
		}
	}
	return rules.JoinAnd(names)
}

// judge takes what all suspects lose, in answers a second. It decides once whether they have moved, because the mix drifts afterwards.
func (rs *routes) judge(r *route, lost float64, haveMoved bool) *Loss {
	l := r.own
	found := &Loss{Route: r.name, Labels: l.labels, IsReplaced: l.refused.isSuspect(), IsGrave: rs.total.lacksGravely(lost, l.onset)}
	s, spell := &l.missing, r.missing.spell
	if found.IsReplaced {
		s, spell = &l.refused, r.refused.spell
	}
	symptom := rs.symptomOf(s)
	symptom.Missing.AreOfPart = !found.IsGrave
	symptom.Missing.AreOfSmallRoute = !found.IsReplaced && r.ofOthers < smallShare
	if haveMoved && !s.IsProven {
		l.hasMoved = s.hasLasted(symptom)
		return nil
	}
	fate, name := fateLost, fmt.Sprintf("%.80s", r.name)
	if isInTotal := r.customary.Name == ""; isInTotal && !s.IsProven && !found.IsReplaced {
		now := rs.weigh(lost, l.onset)
		if now > 0 {
			now = max(0, now+l.lowestOdds)
		}
		fate = fateBy(now, symptom)
		if s.hasLasted(symptom) {
			l.lowestOdds = min(l.lowestOdds, now)
		}
	}
	switch {
	case fate == fateMoved, guard.IsOnHold(guard.Symptom{Lasted: s.Duration, UsualLength: spell}):
		return nil
	case fate == fateUnknown:
		return remarkOn(name, *s)
	}
	s.IsProven = fate == fateLost && s.hasLasted(symptom)
	found.Shortfall = *s
	found.Reason = name + " has lost its good answers: " + s.describe()
	if found.IsReplaced {
		found.Reason = name + ": " + describeRefusals(answers{s.byShare / r.goodShare, s.Served}, l.status, r.goodShare)
	}
	found.Old = l.beside
	if r.isInherited && r.haveOldLost() {
		found.Before = r.old.missing.Tally
	}
	if r.old != nil && r.old.refused.Duration > l.beside.Duration+picture.LongestScrape {
		found.Before = r.old.refused.Tally
	}
	return found
}
