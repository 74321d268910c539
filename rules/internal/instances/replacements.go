package instances

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// luckyShare of the instances may outlive crashes that come at random. An autoscaler leaves more of them alone.
	luckyShare = 0.1
	// promptReplacement is sooner than any autoscaler reverses a step.
	promptReplacement = 90 * time.Second
)

// replacements are the deaths of instances that came back under new addresses, again and again.
type replacements struct {
	guard.Restarts

	replicas    []*replica
	dead        turnover
	first, last time.Time
	// haveFailed says that most were still listed when they stopped answering. One that is told to end is dropped first.
	haveFailed bool
	arePrompt  bool
}

// findReplacements returns nil unless the version is in such a loop.
func (e *targetEvidence) findReplacements() *replacements {
	if !slices.ContainsFunc(e.runs, func(r *run) bool { return r.hasVersion() && e.hasEnded(r) }) {
		return nil
	}
	r := &replacements{replicas: e.findReplicas((*run).hasVersion), arePrompt: true}
	for _, p := range r.replicas {
		if p.keepsDying() {
			r.dead = append(r.dead, p.replaced...)
			r.Most = max(r.Most, len(p.replaced))
			r.arePrompt = r.arePrompt && p.longestVacancy <= promptReplacement
		}
	}
	if len(r.dead) < restartsOfCrashLoop {
		return nil
	}
	r.describeDeaths(e.interval)

	mayBeRolledTwice := !r.haveFailed && r.Most < restartsOfCrashLoop
	haveStopped := e.at.Sub(r.last) >= r.Uptime+guard.CrashLoopEnd
	areUsual := !isUnusual(len(r.dead), e.departuresPerSecond, e.at.Sub(r.first))
	switch {
	case !r.AreLoop(), haveStopped:
		return nil
	case mayBeRolledTwice, areUsual, r.mayBeScaling():
		return nil
	case e.mayBeStart(e.config, r.last.Sub(r.dead[0].from)):
		return nil
	}
	return r
}

// hasEnded also takes pushed series that get no more samples.
func (e *targetEvidence) hasEnded(r *run) bool {
	return r.SeenAt.Before(e.at) || e.at.Sub(r.aliveAt) > e.patience
}

// findReplicas leaves out the places that have been given up.
func (e *targetEvidence) findReplicas(of func(*run) bool) []*replica {
	return slices.DeleteFunc(e.runs.where(of).findReplicas(e.hasEnded), func(p *replica) bool {
		return e.at.Sub(p.current.aliveAt) > maxReplacementDelay
	})
}

func (r *replacements) describeDeaths(interval time.Duration) {
	byUptime := slices.SortedFunc(slices.Values(r.dead), func(a, b *run) int { return cmp.Compare(a.uptime(), b.uptime()) })
	r.Uptime = byUptime[len(byUptime)/2].uptime()
	r.AreAtSameAge = byUptime[len(byUptime)-1].uptime()-byUptime[0].uptime() <= 2*interval
	slices.SortStableFunc(r.dead, func(a, b *run) int { return a.aliveAt.Compare(b.aliveAt) })
	r.first, r.last = r.dead[0].aliveAt, r.dead[len(r.dead)-1].aliveAt
	r.haveFailed = 2*len(r.dead.where((*run).isUp)) < len(r.dead)
}

// mayBeScaling reports whether enough instances stay for the others to be those of an autoscaler, or on spot hosts.
func (r *replacements) mayBeScaling() bool {
	if levelOf(r.replicas, (*replica).keepsDying).Mean() < 0.5 {
		return true
	}
	survivors := levelOf(r.replicas, func(p *replica) bool { return !p.current.from.After(r.first) })
	return survivors.Mean() > luckyShare && !r.areSurelyCrashes()
}

func (r *replacements) areSurelyCrashes() bool {
	return r.haveFailed && r.arePrompt && r.Most >= restartsOfCrashLoop
}

func levelOf(replicas []*replica, is func(*replica) bool) picture.Level {
	level := picture.Level{Count: float64(len(replicas))}
	for _, p := range replicas {
		if is(p) {
			level.Sum++
		}
	}
	return level
}

func (e *targetEvidence) claimReplacements(result *guard.Finding, r *replacements) {
	e.replaced = r
	result.Verdict, result.Sign = rules.VerdictBreached, rules.SignCrashLoop
	result.Reason = fmt.Sprintf("Instances keep dying and come back under new addresses: %d in %s, after about %s each.%s",
		len(r.dead), phrase.Seconds(e.at.Sub(r.dead[0].from)), phrase.Seconds(r.Uptime), group{r.dead[len(r.dead)-1].instance}.nameFirst())
	result.AddSubject(rules.Figure{Title: "Instances that died", Value: float64(len(r.dead))})
	if !r.areSurelyCrashes() || levelOf(r.replicas, (*replica).keepsDying).Mean() < 1-luckyShare {
		result.Note(guard.WeakSign, "They may have been told to end.")
	}
}

func (e *targetEvidence) testifyReplacements(c *guard.Case) {
	r := e.replaced
	c.Measure, c.Restarts = picture.Crashes, r.Restarts
	c.Now = levelOf(r.replicas, (*replica).keepsDying)
	for _, p := range r.replicas {
		one := course.Instance{Name: p.current.Label(), Host: p.current.Host, Level: picture.Level{Count: 1}}
		if p.keepsDying() {
			first := p.replaced[0]
			one.Level.Sum = 1
			one.StartedAt, one.Since = first.from, first.aliveAt
			one.IsHostGone = slices.ContainsFunc(p.replaced, func(r *run) bool { return !r.HostGoneAt.IsZero() })
		}
		c.Instances = append(c.Instances, one)
	}
	c.Old.Level = levelOf(e.findReplicas(func(r *run) bool { return !r.hasVersion() }), (*replica).keepsDying)
	c.Before.Level = e.crashingBefore
	if e.at.Sub(r.last) > 2*r.Uptime+maxReplacementDelay {
		c.Course.EndedAt = r.last
	}
}
