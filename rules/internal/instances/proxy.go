package instances

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// unavailableShare of the requests is more than instances drop when they are replaced.
const unavailableShare = 0.15

// proxyEvidence knows the instances only as a proxy's backends.
type proxyEvidence struct {
	*config
	past
	deployedAt           time.Time
	rollout              rules.Rollout
	countsAnswers        bool
	hasData, wasBreached bool
	wasUnavailable       bool

	at       time.Time
	backends backends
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

// Learn implements picture.Judge.
func (e *proxyEvidence) Learn(from *picture.Past) {
	e.learn(from)
	var backends []float64
	var answers picture.Answers
	for _, step := range from.UpToBefore(5 * time.Minute) {
		backends = step.Proxy.Backends
		answers.Add(step.Version.Answers)
	}
	e.backends.learn(backends, e.wasBadVersionLive)
	e.wasUnavailable = !e.wasBadVersionLive && answers.Unavailable >= max(minRequests, unavailableShare/2*answers.All)
}

// Judge implements picture.Judge.
func (e *proxyEvidence) Judge(step *picture.Step) rules.Evaluation {
	if step.Fleet.Err != nil {
		return picture.Unknown(step.Fleet.Err)
	}
	if step.At.After(e.at) {
		e.add(step.At, step.Proxy.Backends, step.Version.Answers)
	}
	return e.evaluate()
}

// Focus implements picture.Judge.
func (e *proxyEvidence) Focus() picture.Focus {
	if e.failing > 0 {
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
	if e.failing += step; unavailable == 0 || unavailable < least {
		e.failing = 0
	}
}

// sumRecent also reports whether the last answers were still bad. A start that has ended stays in the sums for a while.
func (e *proxyEvidence) sumRecent() (answers, unavailable float64, goesOn bool) {
	var row [2]float64
	e.recent.ForEachRow(row[:], func() {
		if answers, unavailable = answers+max(row[0], row[1]), unavailable+row[1]; row[0]+row[1] > 0 {
			goesOn = row[1] >= unavailableShare*row[0]
		}
	})
	return answers, unavailable, goesOn
}

func (e *proxyEvidence) evaluate() rules.Evaluation {
	result := rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, MeasuredValue: e.backends.healthy, Reason: "The proxy reaches its backends."}
	if !e.hasData {
		result.Verdict, result.Reason = rules.VerdictNoData, "There is no series of the proxy's backends."
		return result
	}
	if e.judgeAnswers(&result); result.Verdict != rules.VerdictBreached {
		e.judgeBackends(&result)
	}
	return result
}

func (e *proxyEvidence) judgeAnswers(result *rules.Evaluation) {
	answers, unavailable, goesOn := e.sumRecent()
	if unavailable < minRequests || e.failing == 0 {
		return
	}
	result.Verdict = rules.VerdictBreached
	result.Reason = fmt.Sprintf("The proxy reaches no backend for %s of requests (%s of %s). This has lasted %s.",
		quantity.Format(unavailable/answers, quantity.UnitRatio), quantity.FormatNumber(unavailable), quantity.FormatNumber(answers), formatDuration(e.failing))
	switch {
	case e.failing < e.timeToStart(e.config) || !goesOn && !e.wasBreached:
		result.Verdict, result.Sign = rules.VerdictInconclusive, rules.SignDoubt
	case e.wasUnavailable:
		result.Attribution = rules.BreachAttribution{Cause: rules.CauseAffectsAllVersions}
	case !e.rollout.HasEndedBy(e.at.Add(-e.patience/2)) && unavailable < 0.9*answers:
		result.LimitPower(rules.PowerAsk, "Instances that the rollout ends may be the cause.")
	}
	e.wasBreached = result.Verdict == rules.VerdictBreached
}

func (e *proxyEvidence) judgeBackends(result *rules.Evaluation) {
	b, timeToStart := &e.backends, e.timeToStart(e.config)
	switch n := len(b.outages); {
	case n >= restartsOfCrashLoop && b.outages[n-1].Sub(e.deployedAt) >= timeToStart && e.areUnusual(n, e.at.Sub(b.outages[0])):
		result.Verdict, result.Sign = rules.VerdictBreached, rules.SignCrashLoop
		result.Reason = fmt.Sprintf("It is in a crash loop: the proxy lost all of its backends %d times in %s.", n, formatDuration(e.at.Sub(b.outages[0])))
	case b.allDown >= timeToStart: // or it has scaled to zero: only the expected work tells
		result.Verdict, result.Sign, result.Reason = rules.VerdictLowTraffic, "", fmt.Sprintf("The proxy has had no healthy backend for %s.", formatDuration(b.allDown))
		result.Harm = result.Reason
	case b.someDown >= timeToStart:
		result.Verdict, result.Sign = rules.VerdictBreached, ""
		result.Reason = fmt.Sprintf("%d backends have failed the proxy's health checks for %s.", b.unhealthy, formatDuration(b.someDown))
		result.LimitPower(rules.PowerAsk, "The proxy doesn't tell which version they have.")
	case b.allDown > 0 && result.Verdict == rules.VerdictHealthy:
		result.Verdict, result.Reason = rules.VerdictLowTraffic, "The proxy has no healthy backend."
	}
}
