package guard

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// beganBefore finds trouble that the version has only inherited.
func beganBefore(c *Case) *Limit {
	switch {
	case c.AreOldFine():
		return nil
	case c.addsToOlderProblem():
		return c.limitAddedHarm()
	case c.wasAsBadBefore() && c.hasOutlastedEarlierTrouble():
		return limit(Ask, "The service was degraded before the deployment too, but that cause seems to be over. What is left may be this version's.")
	case c.wasAsBadBefore(): // by the course
		return limit(Notify, "It began before the deployment. Then: %s.", c.describe(cmp.Or(c.Before.OfTarget, c.Before.Level)))
	case c.Before.IsBadByRule && !c.Incident.IsOpen(): // after bad releases, the rule has seen those, and not the rollback's target
		return limit(Notify, BeganBeforeReason)
	case c.mayBeOutageAgain():
		return limit(Ask, "An outage ended %s before the deployment, and may have come back.", phrase.Minutes(c.Release.DeployedAt.Sub(c.Before.Outage.EndedAt)))
	case c.Before.IsUnreadable:
		return limit(Ask, "It is unknown whether it began before the deployment.")
	}
	return nil
}

// hasOutlastedEarlierTrouble is true once a dependency that explained it is well, or most of it has gone and the rest stays.
func (c *Case) hasOutlastedEarlierTrouble() bool {
	if !c.Course.EndedAt.IsZero() || c.followsBadVersion() || fading(c) != nil {
		return false
	}
	var hasRecovered, stillSuffers bool
	for _, n := range c.Neighbors {
		if n.Tie.IsDependency && c.canComeFrom(n) {
			isOver := c.outlasts(n.Since, n.EndedAt)
			hasExplainedIt := isOver && n.Since.Before(c.Release.DeployedAt) && n.EndedAt.After(c.Release.DeployedAt)
			hasRecovered = hasRecovered || hasExplainedIt
			stillSuffers = stillSuffers || !isOver
		}
	}
	return !stillSuffers && (hasRecovered || c.hasSettledFarLower())
}

// hasSettledFarLower needs a fall under the version. One that it brought by itself shows that it is the better one.
func (c *Case) hasSettledFarLower() bool {
	k := &c.Course
	if k.FadingBy != c.Measure {
		return false
	}
	before, rest := c.Before.Level.Mean()-c.Usual, k.Earlier.Mean()-c.Usual
	hasFallen := k.Opening.Mean()-k.Earlier.Mean() >= course.Alike*before && fellClearly(c.Measure, k.Opening, k.Earlier)
	stays := c.Scale().Suffers(k.Latest) && k.Latest.Mean()-c.Usual > fadingPart*rest
	return hasFallen && stays && rest <= before/2
}

// mayBeOutageAgain is for trouble that a recent outage would explain. If it came with the version, it must be of the same size.
func (c *Case) mayBeOutageAgain() bool {
	o := c.Before.Outage
	isFresh := c.Release.DeployedAt.Sub(o.EndedAt) <= freshOutageMinutes*time.Minute && c.Since.Sub(o.EndedAt) <= returnMinutes*time.Minute
	if !isFresh {
		return false
	}
	isRouteLate := c.Part != "" && o.BeganWell // a small route can't date its trouble
	if c.CameWithVersion() && !isRouteLate {
		return o.Times >= 1/LikeHarm && o.Times <= LikeHarm
	}
	return o.Times <= 1/course.Alike
}

// IsExcusedByBefore reports whether only the time before the deployment keeps people from being asked. A dependency may end that.
func (c *Case) IsExcusedByBefore() bool {
	return c.HasCourse() && !c.AreOldFine() && c.wasAsBadBefore()
}

// addsToOlderProblem is true for a version that is worse than a target with steady trouble, while the old instances are not.
func (c *Case) addsToOlderProblem() bool {
	before := c.Before.Level
	isSteady := c.Release.FollowsLastingHarm || !c.Before.WasGrowing && !c.followsBadVersion()
	if !isSteady || !c.ScaleOf(before).Suffers(before) {
		return false
	}
	isWorse := func(l, than picture.Level) bool { return course.RankOf(c.Measure, l, than) == course.Worse }
	areOldAsBad := c.Old.Level.Count > 0 && isWorse(c.Old.Level, before)
	isFarWorse := !c.Scale().Suffers(before) && !c.Release.FollowsLastingHarm // that is no older problem, but a new one
	return c.Now.Mean() > before.Mean() && isWorse(c.Now, cmp.Or(c.Before.Steady, before)) && !areOldAsBad && !isFarWorse
}

// limitAddedHarm blames the version for a step that came with it. Trouble also grows by itself, and durations drift with it.
func (c *Case) limitAddedHarm() *Limit {
	then := c.describe(c.Before.Steady)
	cameWithVersion := c.Course.FadingBy == c.Measure && course.RankOf(c.Measure, c.Course.Opening, c.Before.Steady) == course.Worse &&
		course.RankOf(c.Measure, c.Now, c.Course.Opening) > course.MayBeWorse
	if c.Release.FollowsLastingHarm || cameWithVersion && !c.Measure.IsOfDurations() {
		return limit(Ask, "Before the deployment, %s. The rest may be a cold start.", then).until(c.Release.DeployedAt.Add(c.minutes(graveWaitMinutes)))
	}
	return limit(Ask, "Before the deployment, %s. That problem may have grown by itself.", then)
}

// findOlderProblem returns the share of bad requests that a rollback would bring back, or 0 if its target was healthy.
func (c *Case) findOlderProblem() float64 {
	before := c.Before.Steady
	switch {
	case c.AtMax.IsClaimed && c.AtMax.Target.Mean() > c.AtMax.Share:
		return c.AtMax.Target.Mean()
	case c.Measure == picture.Errors && c.Part == "" && !c.followsBadVersion() && !c.Before.WasGrowing && c.ScaleOf(before).Suffers(before):
		return before.Mean()
	}
	return 0
}

// wasAsBadBefore is about the version that a rollback would bring back.
func (c *Case) wasAsBadBefore() bool {
	hasGoneOn := c.Course.Clean < likeOnsetMinutes*c.Release.Minute
	if c.followsBadVersion() && !c.Scale().Suffers(c.Before.OfTarget) {
		return false
	}
	return hasGoneOn && c.Scale().Suffers(c.Before.Level) && !c.addsToOlderProblem()
}

func (c *Case) followsBadVersion() bool { return c.Release.FollowsBadVersion || c.Incident.IsOpen() }

// mayBeOfBadVersion gives a fix the time to replace the instances whose requests count as its own, and then to warm up.
func mayBeOfBadVersion(c *Case) *Limit {
	r := c.Release
	if !c.followsBadVersion() || !c.Old.IsMixedIn || r.Rollout.HasFailed || !c.Scale().Suffers(c.Before.Level) {
		return nil
	}
	l := limit(Ask, "The previous version had this regression, and its instances may still serve.")
	switch {
	case r.Rollout.EndedAt.IsZero():
		return l
	case r.Rollout.EndedAt.After(r.DeployedAt) && c.Incident.Releases <= 1:
		return l.until(r.Rollout.EndedAt.Add(c.minutes(graveWaitMinutes)))
	}
	return l.until(r.Rollout.EndedAt.Add(r.Minute))
}

// oldInstances finds trouble that a rollback would keep, or make worse.
func oldInstances(c *Case) *Limit {
	old, name := c.Old, cmp.Or(c.Old.Name, "The old version")
	if old.IsAffected && c.Measure == picture.Unnamed && !c.AreOldFine() {
		return limit(Notify, "%s is affected as well.", name)
	}
	if !c.Scale().Suffers(old.Level) {
		return nil
	}
	wereNewFine := c.ScaleOf(old.Level).IsFine(old.New)
	doNewSufferNow := c.Scale().Suffers(cmp.Or(sumLevels(c.Instances), c.Now))
	switch {
	case old.IsAlone, wereNewFine && !doNewSufferNow:
		return limit(Notify, "Only the old instances are affected: %s. A rollback would bring them back.", c.describe(old.Level))
	case c.AreOldFine(), c.followsBadVersion(), c.addsToOlderProblem(): // their trouble is far less, or their own
		return nil
	case c.wasAsBadBefore() && c.hasOutlastedEarlierTrouble():
		return nil
	case c.Loss.IsOnlyMissing && !c.CameWithVersion():
		return limit(Notify, "%s lost its requests at the same time: %s.", name, c.describe(old.Level))
	case c.hadDoneWell(), c.wasAsBadBefore():
		return limit(Notify, "%s is affected as well: %s.", name, c.describe(old.Level))
	}
	if c.mayHaveBrokenBoth() {
		return nil
	}
	return limit(Ask, "%s is affected as well: %s. The new version may break something that both use.", name, c.describe(old.Level))
}

// mayHaveBrokenBoth reports whether the trouble came with the version's first request. If the old version has it too, only a rollback tells more.
func (c *Case) mayHaveBrokenBoth() bool { return c.Course.BeganAtOnce && !c.Old.FailedFirst }

// cohortsDiffer finds a toggle that may only have sorted the requests, as when all probes count as users without the feature.
func cohortsDiffer(c *Case) *Limit {
	off, on := c.Old.Off, c.Old.On
	both := off.Plus(on)
	gained := c.Usual*off.Count - off.Sum // by those without the feature, against the usual
	lost := on.Sum - c.Usual*on.Count     // by those with it
	isOfBulk := c.Part == "" && (c.Measure == picture.MeanDuration || c.Usual >= bulkShare)
	switch {
	case c.IsWritten, !c.Measure.IsOfDurations(), lost <= 0, c.Scale().Suffers(c.Old.Level):
		return nil
	case off.Count <= likeCohort*on.Count && gained >= course.Alike*lost:
		return limit(Watch, "Both cohorts together are about as fast as usual: %s. They may only get different requests.", c.describe(both))
	case isOfBulk && lost <= c.Usual*both.Count:
		return limit(Ask, "The service always has such requests, and this cohort may only get more of them. In both cohorts, %s.", c.describe(both))
	}
	return nil
}

// splitInstances returns the worst ones, as many as differ most from the rest. It leaves out those without events.
func (c *Case) splitInstances() (worst, rest []course.Instance) {
	all := slices.DeleteFunc(slices.Clone(c.Instances), func(i course.Instance) bool { return i.Level.Count <= 0 })
	slices.SortStableFunc(all, func(a, b course.Instance) int { return cmp.Compare(b.Level.Mean(), a.Level.Mean()) })
	var sum picture.Level
	count, most := 0, 0.0
	for n, i := range all {
		sum = sum.Plus(i.Level)
		if strength := (sum.Mean() - c.Usual) * math.Sqrt(sum.Count); strength > most {
			count, most = n+1, strength
		}
	}
	return all[:count], all[count:]
}

// fewSuffer finds trouble in one instance, on one host or in a small part of the fleet, while the others are fine.
func fewSuffer(c *Case) *Limit {
	worst, rest := c.splitInstances()
	ofWorst, ofRest := sumLevels(worst), sumLevels(rest)
	if !c.ScaleOf(ofWorst).IsFine(ofRest) || !c.Scale().IsFine(ofRest) || !c.standOut(worst) {
		return nil
	}
	isOnHost := func(i course.Instance) bool { return i.Host == worst[0].Host }
	isOneHost := all(worst, isOnHost) && !slices.ContainsFunc(rest, isOnHost)
	count := len(worst) + len(rest)
	few := fewInstances
	if c.Measure == picture.InstancesDown && c.Course.MayBeEvicted && !c.CameWithVersion() {
		few = zoneShare
	}
	switch {
	case len(worst) == 1:
		return limit(Ask, "Only 1 of %d instances of %s is affected: %.80q. The others: %s.", count, c.Release.Version, worst[0].Name, c.describe(ofRest))
	case isOneHost:
		return limit(Ask, "Only the instances on host %.80q are affected. The others: %s.", worst[0].Host, c.describe(ofRest))
	case float64(len(worst)) <= few*float64(count):
		return limit(Ask, "Only %d of %d instances of %s are affected, so their hosts may be the cause. The others: %s.", len(worst), count, c.Release.Version, c.describe(ofRest))
	}
	return nil
}

// standOut is false for a few bad events among many instances, which have to fall on some of them.
func (c *Case) standOut(worst []course.Instance) bool {
	sum, count := sumLevels(worst), float64(len(worst))
	return course.Scale{Measure: c.Measure, Usual: c.Usual, Trouble: sum.Mean()}.Suffers(picture.Level{Sum: sum.Sum / count, Count: sum.Count / count})
}

// hostsGone finds instances that went down with their machines.
func hostsGone(c *Case) *Limit {
	worst, _ := c.splitInstances()
	lost := slices.DeleteFunc(slices.Clone(worst), func(i course.Instance) bool { return !i.IsHostGone })
	if len(lost) == 0 || 2*len(lost) <= len(worst) {
		return nil
	}
	return limit(Ask, "%d of the %d affected instances have lost their hosts, such as %.80q.", len(lost), len(worst), lost[0].Host)
}

// loadRose finds far more demand than is usual at this time.
func loadRose(c *Case) *Limit {
	l, minute := c.Load, c.Release.Minute
	hasSurged := l.Usual > 0 && l.Now.Rate() >= surge*l.Usual
	if !hasSurged || l.RoseAt.IsZero() || c.AreOldFine() {
		return nil
	}
	lead := c.Since.Sub(l.RoseAt)
	isNewDemand := l.Now.Rate()-l.Now.FailureRate() >= moreGoodAnswers*l.Usual // and not only retries
	roseFirst := lead > minute
	switch {
	case c.CameWithVersion(): // if the old version bore the load, that is not what has changed
		hasOldBorneIt := lead > minute && !c.doOldSuffer()
		roseFirst = isNewDemand && lead >= -minute && !hasOldBorneIt
	case isNewDemand, l.Now.Rate() >= mostTries*l.Usual:
		roseFirst = lead >= -likeOnsetMinutes*minute
	}
	if !roseFirst {
		return nil
	}
	return limit(Ask, "The load rose first: %s requests a second, usually up to %s.", quantity.FormatNumber(l.Now.Rate()), quantity.FormatNumber(l.Usual))
}

func sumLevels(instances []course.Instance) (sum picture.Level) {
	for _, i := range instances {
		sum = sum.Plus(i.Level)
	}
	return sum
}

func all[T any](list []T, is func(T) bool) bool {
	return !slices.ContainsFunc(list, func(one T) bool { return !is(one) })
}
