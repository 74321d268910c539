package instances

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	restartsOfCrashLoop = 3
	// briefRun is less than people leave between two restarts.
	briefRun = time.Minute
)

// death is the end of a process.
type death struct {
	at               time.Time // when the next one was seen, or now
	uptime, downtime time.Duration
	hasLostRequests  bool
}

// restarts are those of all of the version's instances.
type restarts struct {
	guard.Restarts
	of          group
	count       int
	first, last time.Time
	// areUnusual says that they are more than the service's ordinary life has, and areRepeated that the same instances died again.
	areUnusual, areRepeated bool
	areLoop, goOn           bool
}

// deathsOf includes one from which the instance hasn't come back. One failed scrape is no death.
func (e *targetEvidence) deathsOf(i *instance) []death {
	if i.timeDown(e.at) <= e.interval || e.isHostGone(i) {
		return i.restarts
	}
	return append(slices.Clip(i.restarts), i.deathAt(e.at, i.timeDown(e.at)))
}

func (e *targetEvidence) findRestarts() (r restarts) {
	// Where labels tell, an instance without the version still restarts an older one.
	r.of = e.version.where(func(i *instance) bool { return len(i.restarts) > 0 && (i.hasVersion() || !i.countsRequests) })
	if len(r.of) == 0 {
		return r
	}
	var all []death
	for _, i := range r.of {
		deaths := e.deathsOf(i)
		last := deaths[len(deaths)-1].at
		all = append(all, deaths...)
		r.count += len(i.restarts)
		r.Most = max(r.Most, len(deaths))
		r.last = later(r.last, last)
		if e.at.Sub(last) < guard.CrashLoopEnd && !e.mayBeStart(e.config, last.Sub(i.since)) {
			r.goOn = true
		}
	}
	r.first = r.of.earliest((*instance).firstRestart)
	e.describeRuns(&r, all)

	r.areRepeated = len(all)-len(r.of) >= restartsOfCrashLoop-1
	areMany := e.countLosses(r.of) >= max(manyInstances, len(e.version)/4)
	r.areUnusual = (r.areRepeated || areMany) && isUnusual(len(all), e.restartsPerSecond, e.at.Sub(r.first)+e.interval)
	r.areLoop = r.areUnusual && r.areRepeated && (r.AreLoop() || e.settings.IsRaised)
	e.weighLeak(&r, all)
	return r
}

// FollowLeak takes the time in which the rule resources has found one.
func (e *targetEvidence) FollowLeak(found rules.TimeRange) { e.leak = found }

// weighLeak takes a death that a leak has foretold for a crash. People restart what leaks, or deploy its fix, so it is a loop
// only once the leak or the death has come back.
func (e *targetEvidence) weighLeak(r *restarts, all []death) {
	i := slices.IndexFunc(all, func(d death) bool {
		endedAt := d.at.Add(-d.downtime)
		return endedAt.After(e.leak.From) && endedAt.Sub(e.leak.To) <= e.patience
	})
	if i < 0 {
		return
	}
	isBack := r.Most > 1 || len(r.of) == len(e.version) && e.leak.To.Sub(r.last) > e.patience
	r.FollowLeak, r.areUnusual = true, true
	r.areRepeated, r.areLoop = r.areRepeated || isBack, r.areLoop || isBack
	r.goOn = r.goOn || e.at.Sub(r.last) <= all[i].uptime+e.patience
}

func (e *targetEvidence) describeRuns(r *restarts, all []death) {
	byUptime := func(a, b death) int { return cmp.Compare(a.uptime, b.uptime) }
	shortest, longest := slices.MinFunc(all, byUptime).uptime, slices.MaxFunc(all, byUptime).uptime
	r.Uptime = longest
	for _, i := range r.of {
		if deaths := e.deathsOf(i); len(deaths) > 1 {
			r.Uptime = min(r.Uptime, recentUptime(deaths))
		}
	}
	wereDown := slices.ContainsFunc(all, func(d death) bool { return d.downtime > 0 })
	precision := e.interval
	if wereDown { // both ends of a run fall between scrapes
		precision *= 2
	}
	r.AreAtSameAge = longest-shortest <= precision

	r.LoseNothing = !e.mayHideLoss(*r, all, precision) && !slices.ContainsFunc(all, func(d death) bool { return d.hasLostRequests })
}

// mayHideLoss is needed because, without a proxy, no one counts the requests to an instance that is away again and again.
// People who restart twice take the instances in turn, and keep none away for long.
func (e *targetEvidence) mayHideLoss(r restarts, all []death, precision time.Duration) bool {
	longest := slices.MaxFunc(all, func(a, b death) int { return cmp.Compare(a.downtime, b.downtime) }).downtime
	lastDeaths := slices.DeleteFunc(slices.Clone(all), func(d death) bool { return !d.at.Equal(r.last) })
	switch {
	case r.Most < 2:
		return false
	case r.Most > 2:
		return longest > 0
	case r.AreAtSameAge:
		return longest > 0 || len(lastDeaths) >= len(e.version)
	}
	return longest > precision
}

// recentUptime takes the longer of the last two runs, unless the last one alone shows a crash.
func recentUptime(deaths []death) time.Duration {
	last, before := deaths[len(deaths)-1].uptime, deaths[len(deaths)-2].uptime
	if last <= briefRun {
		return last
	}
	return max(last, before)
}

func (e *targetEvidence) judgeRestarts(result *guard.Finding, r restarts) {
	span := e.at.Sub(r.first) + e.interval
	counted := fmt.Sprintf("%s of %s in %s.", quantity.FormatCountWithNoun(float64(r.count), "restarts"), countInstances(len(r.of)), phrase.Seconds(span))
	diedAtStart := func(i *instance) bool {
		return len(i.restarts) > 0 && i.lastRestart().Sub(i.since) <= e.timeToStart(e.config)
	}
	switch {
	case !r.areUnusual && result.Sign == "" && e.version.all(diedAtStart): // until that is forgiven
		doubt(result, counted+" "+result.Reason)
	case !r.areUnusual:
		result.Reason += " " + counted
	case e.awaitsNextRestart(r):
		doubt(result, counted+" "+result.Reason)
	case !r.goOn:
		result.Sign = cmp.Or(result.Sign, rules.SignRemark)
		result.Reason = counted + " " + result.Reason
	case r.areLoop:
		result.Sign = rules.SignCrashLoop
		e.claimCrashes(result, r, "It is in a crash loop: "+counted)
	default:
		if r.FollowLeak {
			result.Sign = rules.SignMayLoop
		}
		e.claimCrashes(result, r, "Instances restart: "+counted)
	}
}

// awaitsNextRestart reports whether unusual restarts allow neither a breach nor a pass yet.
func (e *targetEvidence) awaitsNextRestart(r restarts) bool {
	keepLosingRequests := r.areRepeated && !r.LoseNothing
	switch {
	case r.areLoop, keepLosingRequests: // a breach while they go on, and no pass while they pause
		return !r.goOn
	case e.settings.IsRaised, r.FollowLeak: // any are too many
		return false
	}
	timeToSee := 2 * e.interval
	recent := guard.RecentRestarts{Restarts: r.Restarts, AreRepeated: r.areRepeated, SinceLast: e.at.Sub(r.last) - timeToSee}
	return guard.IsOnHold(guard.Symptom{Restarts: recent})
}

func (e *targetEvidence) claimCrashes(result *guard.Finding, r restarts, reason string) {
	e.crashes = &r
	result.Verdict, result.Reason = rules.VerdictBreached, reason+r.of.nameFirst()
	if r.FollowLeak {
		result.Reason += " Its memory had kept growing until then."
	}
	if !r.areRepeated {
		result.Note(guard.WeakSign, "Single restarts don't prove a crash.")
	}
	e.doubtTheirVersion(result, r.of)
}

// mayCrash reports whether the instance's counters still fall like those of a crash loop, after its time to start.
func (e *targetEvidence) mayCrash(i *instance) bool {
	if !i.hasVersion() || i.mayCrashSince.IsZero() {
		return false
	}
	lastSign := later(later(i.doubtfulFallAt, i.downSince), i.lastRestart())
	goesOn := e.at.Sub(lastSign) < 2*briefRun
	return goesOn && !e.mayBeStart(e.config, e.at.Sub(i.since))
}

// claimLikelyCrashes is for processes without a start time that live for about one scrape. The proof can take minutes.
func (e *targetEvidence) claimLikelyCrashes(result *guard.Finding) {
	failing := e.version.where(e.mayCrash)
	e.crashes = &restarts{of: failing, first: failing.earliest(func(i *instance) time.Time { return i.mayCrashSince })}
	result.Verdict = rules.VerdictBreached
	result.Reason = "It seems to be in a crash loop: counters keep falling, and a scrape has failed." + failing.nameFirst()
	result.Note(guard.WeakSign, "Without process_start_time_seconds, several processes at one address look alike.")
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
