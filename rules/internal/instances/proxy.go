package instances

import (
	"cmp"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// unavailableShare of the requests is more than instances drop when they are replaced.
const unavailableShare = 0.15

// maxDrainedShare is less than all, because the new instances would answer some requests.
const maxDrainedShare = 0.9

// proxyEvidence knows the instances only as a proxy's backends.
type proxyEvidence struct {
	*config
	past
	deployedAt           time.Time
	rollout              rules.Rollout
	countsAnswers        bool
	hasData, wasBreached bool

	at       time.Time
	backends backends
	outage   outage
	failing  time.Duration   // for so long, many requests have found no backend
	recent   counting.Window // of all answers, and those without a backend
}

// FollowRollout tells how far the deployment has come.
func (e *proxyEvidence) FollowRollout(r rules.Rollout) { e.rollout = r }

// Onset implements rules.OnsetDetector.
func (e *proxyEvidence) Onset() (time.Time, bool) {
	lasted := max(e.backends.allDown, e.backends.someDown, e.failing)
	if outages := e.backends.outages; len(outages) >= restartsOfCrashLoop {
		lasted = max(lasted, e.at.Sub(outages[0]))
	}
	return e.at.Add(-lasted), lasted > 0
}

// Learn implements adapter.Judge.
func (e *proxyEvidence) Learn(from *picture.Past) {
	e.learn(from)
	var backends []float64
	if from.Before != nil {
		backends = from.Before.Proxy.Backends
	}
	e.backends.learn(backends, e.wasBadVersionLive)
}

// Judge implements adapter.Judge.
func (e *proxyEvidence) Judge(step *picture.Step) guard.Finding {
	if step.Fleet.Err != nil {
		return adapter.Unknown(step.Fleet.Err)
	}
	if step.At.After(e.at) {
		e.add(step.At, step.Proxy.Backends, step.Version.Answers)
		e.outage.add(step.At, e.describeOutage(step.Fleet.OnLostHosts), e.config)
	}
	return e.evaluate()
}

// Focus implements adapter.Judge.
func (e *proxyEvidence) Focus() picture.Focus {
	if e.failing > 0 && !e.isInCrashLoop() {
		return picture.Focus{Measure: picture.Unavailable}
	}
	return picture.Focus{}
}

func (e *proxyEvidence) add(at time.Time, backends []float64, now picture.Answers) {
	step := min(e.interval, at.Sub(e.deployedAt))
	e.at, e.hasData = at, len(backends) > 0 || e.countsAnswers && now.HasSeries
	e.backends.add(at, step, backends)
	e.recent.Add(at, rules.Duration(e.patience/2), now.All, now.Unavailable)
	answers, unavailable, _ := e.sumRecent()
	least := unavailableShare * answers
	if e.failing > 0 {
		least /= 2 // a crash loop has better minutes, above all if the proxy retries
	}
	e.failing = prolong(e.failing, step, unavailable > 0 && unavailable >= least)
}

// sumRecent also reports whether the last answers were still bad. A start that has ended stays in the sums for a while.
func (e *proxyEvidence) sumRecent() (answers, unavailable float64, goesOn bool) {
	var row [2]float64
	e.recent.ForEachRow(row[:], func() {
		all, failed := max(row[0], row[1]), row[1]
		answers += all
		unavailable += failed
		if all > 0 {
			goesOn = failed >= unavailableShare*all
		}
	})
	return answers, unavailable, goesOn
}

func (e *proxyEvidence) evaluate() guard.Finding {
	result := guard.Found(rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, MeasuredValue: e.backends.healthy, Reason: "The proxy reaches its backends."})
	if !e.hasData {
		result.Verdict, result.Reason = rules.VerdictNoData, "There is no series of the proxy's backends."
		return result
	}
	if e.isInCrashLoop() {
		outages := e.backends.outages
		result.Verdict, result.Sign = rules.VerdictBreached, rules.SignCrashLoop
		result.Reason = fmt.Sprintf("It is in a crash loop: the proxy lost all of its backends %d times in %s.", len(outages), phrase.Seconds(e.at.Sub(outages[0])))
		result.AddSubject(rules.Figure{Title: "Losses of all backends", Value: float64(len(outages))})
		return result
	}
	e.judgeAnswers(&result)
	if result.Verdict != rules.VerdictBreached {
		e.judgeBackends(&result)
	}
	return result
}

func (e *proxyEvidence) judgeAnswers(result *guard.Finding) {
	answers, unavailable, goesOn := e.sumRecent()
	if unavailable < course.MinRequests || e.failing == 0 {
		return
	}
	result.Verdict = rules.VerdictBreached
	result.Reason = fmt.Sprintf("The proxy reaches no backend for %s of requests (%s of %s). This has lasted %s.",
		quantity.Format(unavailable/answers, quantity.UnitRatio), quantity.FormatNumber(unavailable), quantity.FormatNumber(answers), phrase.Seconds(e.failing))
	result.AddSubject(rules.Figure{Title: "Requests that reach no backend", Value: unavailable / answers, Unit: string(quantity.UnitRatio)})
	endedBeforeBreach := !goesOn && !e.wasBreached
	if endedBeforeBreach || e.mayBeStart(e.config, e.failing) {
		result.Verdict, result.Sign = rules.VerdictInconclusive, rules.SignDoubt
	}
	e.wasBreached = result.Verdict == rules.VerdictBreached
}

func (e *proxyEvidence) isInCrashLoop() bool {
	outages := e.backends.outages
	if len(outages) < restartsOfCrashLoop {
		return false
	}
	outlastsStart := !e.mayBeStart(e.config, outages[len(outages)-1].Sub(e.deployedAt))
	return outlastsStart && isUnusual(len(outages), e.restartsPerSecond, e.at.Sub(outages[0]))
}

func (e *proxyEvidence) judgeBackends(result *guard.Finding) {
	b := &e.backends
	outlastsStart := func(down time.Duration) bool { return down > 0 && !e.mayBeStart(e.config, down) }
	switch {
	case outlastsStart(b.allDown): // or it has scaled to zero: only the expected work tells
		result.Verdict, result.Sign, result.Reason = rules.VerdictLowTraffic, "", fmt.Sprintf("The proxy has had no healthy backend for %s.", phrase.Seconds(b.allDown))
		result.Harm = result.Reason
	case outlastsStart(b.someDown):
		result.Verdict, result.Sign = rules.VerdictBreached, ""
		result.Reason = fmt.Sprintf("%d backends have failed the proxy's health checks for %s.", b.unhealthy, phrase.Seconds(b.someDown))
		result.Note(guard.UnknownVersion, "The proxy doesn't tell which version they have.")
	case b.allDown > 0 && result.Verdict == rules.VerdictHealthy:
		result.Verdict, result.Reason = rules.VerdictLowTraffic, "The proxy has no healthy backend."
	}
}

// Testify implements guard.Witness. The guards measure a claim about answers like any other about errors.
func (e *proxyEvidence) Testify(c *guard.Case) {
	switch {
	case c.Measure == picture.Errors:
		answers, unavailable, _ := e.sumRecent()
		c.IsWritten, c.HasOwnClock = c.IsWritten || e.hasWrittenTime(), e.hasWrittenTime()
		c.Course.MayBeDraining = !e.rollout.HasEndedBy(e.at.Add(-e.patience/2)) && unavailable < maxDrainedShare*answers
	case e.isInCrashLoop():
		c.Measure, c.Now = picture.Crashes, picture.Level{Sum: 1, Count: 1}
		if b := &e.backends; b.allDown == 0 && e.at.Sub(b.upSince) > e.patience {
			c.Course.EndedAt = b.upSince
		}
	default:
		e.outage.testify(c, e.config)
	}
}

// describeOutage returns nil if no more backends are down than before.
func (e *proxyEvidence) describeOutage(onLostHosts []string) *guard.Case {
	b := &e.backends
	if b.anyDown == 0 {
		return nil
	}
	c := &guard.Case{}
	c.Now = picture.Level{Sum: float64(b.unhealthy), Count: float64(b.unhealthy) + *b.healthy}
	c.Since = e.at.Add(-cmp.Or(b.allDown, b.someDown, b.anyDown))
	isOfRollout := !e.rollout.HasEndedBy(c.Since.Add(-e.patience))
	if b.allDown > 0 {
		c.Start = course.Start{IsPending: isOfRollout && len(b.outages) <= 1, Served: course.NoneServed, UsualGap: e.usualGap(e.config, b.allDown)}
	}
	if isOfRollout { // it may have ended the old backends' hosts itself
		return c
	}
	c.Course.Clean = course.TimeClean(e.rollout, later(b.upSince, e.rollout.EndedAt), c.Since)
	down := picture.Level{Sum: 1, Count: 1}
	for _, name := range onLostHosts {
		c.Instances = append(c.Instances, course.Instance{Name: name, Host: name, Level: down, IsHostGone: true})
	}
	for len(c.Instances) < b.unhealthy {
		c.Instances = append(c.Instances, course.Instance{Level: down})
	}
	return c
}
