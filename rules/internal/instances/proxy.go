package instances

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// proxyRule knows the instances only as a proxy's backends.
type proxyRule struct{ config }

// The results of its queries.
const (
	healthyResult = iota
	answersResult
	unavailableResult
)

// Queries implements rules.Rule.
func (r *proxyRule) Queries(d rules.Deployment) []rules.Query {
	return r.queriesOver(d, r.settings.EvaluationInterval)
}

// byBackend merges what the replicas of a proxy see. A gauge is either one for each backend, or their number.
func (r *proxyRule) byBackend(s promql.Series) string {
	return s.ScrapedWithin(r.settings.MaxSampleAge()).AggregatedExpr("max", "server", "upstream", "url")
}

func (r *proxyRule) queriesOver(d rules.Deployment, span rules.Duration) []rules.Query {
	exprs := []promql.Expr{{Template: r.exprOf(r.healthy, r.byBackend)}, {Template: nothing}, {Template: nothing}}
	if r.unavailable != nil {
		exprs[answersResult] = r.scope.SeriesOfDeployment(r.requests, d).SummedIncrease(span)
		exprs[unavailableResult] = r.scope.SeriesOfDeployment(r.unavailable, d).SummedIncrease(span)
	}
	return r.scope.BuildQueries(r.settings.PrometheusName, d, exprs...)
}

// NewEvidence implements rules.Rule.
func (r *proxyRule) NewEvidence(d rules.Deployment) rules.Evidence {
	e := &proxyEvidence{proxyRule: r, deployedAt: d.OccurredAt, rollout: rules.RolloutOf(d)}
	e.readBefore(d, r.queriesOver(d, rules.Duration(5*time.Minute)), func(_ time.Time, got []rules.QueryResult) {
		e.backends.learn(got[healthyResult], e.wasBadVersionLive)
		e.wasUnavailable = !e.wasBadVersionLive && sum(got[unavailableResult]) >= max(minRequests, unavailableShare/2*sum(got[answersResult]))
	})
	if r.healthy != nil {
		e.readStarts(&r.config, d, r.allVersions(r.healthy).SumExpr())
		losses := "max(" + r.allVersions(r.healthy).OverTimeExpr("resets", rules.Duration(pastStep)) + ")"
		e.readPeriod(d, r.queries(d, losses), 24*time.Hour, pastStep, e.learnRestarts)
	}
	return e
}

// unavailableShare of the requests is more than instances drop when they are replaced.
const unavailableShare = 0.15

type proxyEvidence struct {
	*proxyRule
	past
	deployedAt           time.Time
	rollout              rules.Rollout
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

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (e *proxyEvidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	if at.After(e.at) {
		e.add(at, got)
	}
	return e.evaluate()
}

func (e *proxyEvidence) add(at time.Time, got []rules.QueryResult) {
	step := min(e.interval, at.Sub(e.deployedAt))
	e.at, e.hasData = at, len(got[healthyResult].Samples)+len(got[answersResult].Samples) > 0
	e.backends.add(at, step, got[healthyResult])
	e.recent.Add(at, rules.Duration(e.patience/2), sum(got[answersResult]), sum(got[unavailableResult]))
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
	result.Verdict, result.ShownQueryNumber = rules.VerdictBreached, 1+unavailableResult
	result.Reason = fmt.Sprintf("The proxy reaches no backend for %s of requests (%s of %s). This has lasted %s.",
		quantity.Format(unavailable/answers, quantity.UnitRatio), quantity.FormatNumber(unavailable), quantity.FormatNumber(answers), formatDuration(e.failing))
	switch {
	case e.failing < e.timeToStart(&e.config) || !goesOn && !e.wasBreached:
		result.Verdict, result.Sign = rules.VerdictInconclusive, rules.SignDoubt
	case e.wasUnavailable:
		result.Attribution = rules.BreachAttribution{Cause: rules.CauseAffectsAllVersions}
	case !e.rollout.HasEndedBy(e.at.Add(-e.patience/2)) && unavailable < 0.9*answers:
		result.LimitPower(rules.PowerAsk, "Instances that the rollout ends may be the cause.")
	}
	e.wasBreached = result.Verdict == rules.VerdictBreached
}

func (e *proxyEvidence) judgeBackends(result *rules.Evaluation) {
	b, timeToStart := &e.backends, e.timeToStart(&e.config)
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
