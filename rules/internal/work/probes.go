package work

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/internal/lessons"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

const (
	// minUserRate is in requests a second. Fewer than two a minute are stray ones, and show too little of a version.
	minUserRate = 2.0 / 60
	// minFailingShare is above the usual one. It is low, because scrapes and liveness checks succeed while readiness fails.
	minFailingShare = 0.1
	// minFailedProbes are needed beyond what chance explains. Kubernetes gives up after three.
	minFailedProbes = 5
	// probeWindow holds a check of the slowest usual prober.
	probeWindow = time.Minute
	// probePastRows are about half an hour.
	probePastRows = 30
)

// probes judges the health checks of a service without users, such as a worker. They can only speak against a version.
type probes struct {
	lessons.Queue
	queries   []rules.Query
	isQueried bool
	usual     probeCounts

	window      counting.Window
	recent      probeCounts // in the window
	failure     probeFailure
	recoveredAt time.Time // from a breach
}

// The results of the probes' queries.
const (
	failedWithProbes = iota
	allWithProbes
	allOfUsers // by the same counter, which the rule's own count may not be
)

type probeCounts struct{ failed, all float64 }

func (c probeCounts) plus(other probeCounts) probeCounts {
	return probeCounts{c.failed + other.failed, c.all + other.all}
}

func (c probeCounts) share() float64 { return c.failed / max(1, c.all) }

// probeFailure is the time, up to now, in which more checks failed than usual.
type probeFailure struct {
	probeCounts
	first, last time.Time
	isBreach    bool
}

func (r *rule) prepareProbeQueries(withProbes promql.SeriesScope) {
	failed, errFailed := promql.ParseRequiredSelectorOption("errors", r.settings.PlanErrors)
	all, errAll := promql.ParseRequiredSelectorOption("requests", r.settings.PlanRequests)
	if errFailed != nil || errAll != nil || len(r.scope.ProbeMatchers(all)) == 0 {
		return // the plan has no error rate, or that counts the probes itself
	}
	r.buildProbeQueries = withProbes.NewArmQueryBuilder(r.settings.PrometheusName, func(arm promql.ComparisonArm, step rules.Duration) []promql.Expr {
		return []promql.Expr{
			failedWithProbes: withProbes.SeriesOfArm(failed, arm).SummedIncrease(step),
			allWithProbes:    withProbes.SeriesOfArm(all, arm).SummedIncrease(step),
			allOfUsers:       r.scope.SeriesOfArm(all, arm).SummedIncrease(step),
		}
	})
}

func (r *rule) newProbes(d rules.Deployment) *probes {
	if r.buildProbeQueries == nil {
		return nil
	}
	row := r.rowDuration()
	p := &probes{queries: optional(r.buildProbeQueries(promql.DeployedVersionArm(d), r.settings.EvaluationInterval))}
	end := d.OccurredAt.Add(-rules.MaxDeployAnnouncementDelay).Truncate(row)
	p.Ask(lessons.Lesson{
		Request: rules.BaselineRequest{Queries: r.buildProbeQueries(promql.WholeServiceArm(d), rules.Duration(row)), From: end.Add(-probePastRows * row), To: end, Step: row},
		Add: func(at time.Time, got []rules.QueryResult) {
			if !p.WasBad(at, row) {
				p.usual = p.usual.plus(readProbes(got))
			}
		},
	})
	return p
}

// readProbes leaves out the users' requests, any of which may have failed. It returns zero for unusable results.
func readProbes(got []rules.QueryResult) probeCounts {
	failed, _, errFailed := threshold.ReadCount(got[failedWithProbes], "errors")
	all, _, errAll := threshold.ReadCount(got[allWithProbes], "requests")
	users, _, errUsers := threshold.ReadCount(got[allOfUsers], "requests")
	if cmp.Or(lessons.FirstError(got), errFailed, errAll, errUsers) != nil {
		return probeCounts{}
	}
	return probeCounts{failed: max(0, min(failed, all)-users), all: max(0, all-users)}
}

// cutResults separates those of the probes' queries, which are the rule's last.
func (p *probes) cutResults(got []rules.QueryResult) (others, own []rules.QueryResult) {
	if p == nil || !p.isQueried {
		return got, nil
	}
	n := len(got) - len(p.queries)
	return got[:n], got[n:]
}

func (p *probes) lasted() time.Duration {
	if p == nil {
		return 0
	}
	return p.failure.last.Sub(p.failure.first)
}

func (e *evidence) addProbes(got []rules.QueryResult) {
	if _, isDue := e.dueShare(); got == nil || !isDue {
		return
	}
	p, counts := e.probes, readProbes(got)
	row := []float64{counts.failed, counts.all}
	p.window.Add(e.at, rules.Duration(max(e.interval, probeWindow)), row...)
	p.recent = probeCounts{}
	p.window.ForEachRow(row, func() { p.recent = p.recent.plus(probeCounts{failed: row[0], all: row[1]}) })
	switch {
	case p.recent.all == 0: // missing data neither prolongs a failure nor ends it
	case p.recent.share() >= p.usual.share()+minFailingShare:
		p.prolongFailure(e.at, counts, e.patience)
	case p.failure.isBreach:
		p.failure, p.recoveredAt = probeFailure{}, e.at
	default:
		p.failure = probeFailure{}
	}
}

func (p *probes) prolongFailure(at time.Time, counts probeCounts, patience time.Duration) {
	f := &p.failure
	f.probeCounts = f.plus(counts)
	if counts.failed > 0 {
		f.first, f.last = cmp.Or(f.first, at), at
	}
	expected := p.usual.share() * f.all
	byChance := expected + 4*math.Sqrt(expected)
	if p.lasted() >= patience && f.failed >= byChance+minFailedProbes {
		f.isBreach = true
	}
}

func (e *evidence) withProbes(result rules.Evaluation) rules.Evaluation {
	p := e.probes
	if p == nil || p.recent.all == 0 || result.Verdict == rules.VerdictBreached || e.sumRecent().version >= minExpectedToDoubt {
		return result
	}
	switch f := p.failure; {
	case f.isBreach:
		result = rules.Evaluation{Verdict: rules.VerdictBreached, Sign: rules.SignWorkStopped, MaxPower: rules.PowerAuto, Reason: p.describeFailure()}
		result.LimitPower(rules.PowerAsk, "Health checks can fail for other reasons, and there are no other requests to judge.")
	case f.failed >= minFailedProbes:
		result.Verdict, result.Sign, result.Reason = rules.VerdictInconclusive, rules.SignDoubt, p.describeFailure()
	case e.at.Sub(p.recoveredAt) < min(probeWindow, e.patience): // long enough to end the breach, and too short for a pass
		result.Verdict, result.Sign, result.Reason = rules.VerdictHealthy, "", "Its health checks succeed again."
	}
	return result
}

func (p *probes) describeFailure() string {
	f := p.failure
	text := fmt.Sprintf("%s of health checks fail (%s of %s).", quantity.Format(f.share(), quantity.UnitRatio), formatCount(f.failed), formatCount(f.all))
	if p.usual.all > 0 {
		text += " Usual: " + quantity.Format(p.usual.share(), quantity.UnitRatio) + "."
	}
	return text
}
