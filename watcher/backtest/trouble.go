package backtest

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

const (
	// usualSpan is the time before a deployment that says what is usual.
	usualSpan = time.Hour
	// maxTroubleSpan is how long after its deployment a version can still count as rolled back.
	maxTroubleSpan = 7 * day
	// maxRealRollback is how long trouble is followed after its version began to be replaced.
	maxRealRollback = 30 * time.Minute
	// defaultRollbackDuration is for plans that don't say how long a rollback takes. It is enough to replace a few pods.
	defaultRollbackDuration = 2 * time.Minute
	// falseAlarmSpan shows whether the trouble of a false alarm went on.
	falseAlarmSpan = 45 * time.Minute
)

// trouble is the time in which a blamed version was really live.
type trouble struct {
	*Result
	end     time.Time
	endedBy string    // such as "you rolled back"; empty: it goes on
	limit   time.Time // what comes later is unknown, or counts for another deployment
}

// findTrouble takes the index of a blamed deployment.
func (c Config) findTrouble(results []Result, index int) trouble {
	r := &results[index]
	t := trouble{Result: r, limit: earliest(c.Period.To, r.DeployedAt.Add(maxTroubleSpan))}
	switch {
	case r.fix != nil:
		t.end, t.endedBy = r.fix.at, "you fixed it"
	case r.IsBad && !r.RolledBackAt.IsZero():
		t.end, t.endedBy = r.RolledBackAt, "you rolled back"
	default:
		t.end, t.endedBy = r.deployment.replacedAt, "replaced"
	}
	later := results[index+1:]
	next := slices.IndexFunc(later, func(o Result) bool {
		return o.Grade == GradeCaught && o.Service == r.Service && o.Environment == r.Environment
	})
	if next >= 0 {
		t.limit = earliest(t.limit, later[next].DeployedAt)
	}
	if next >= 0 && t.end.After(later[next].DeployedAt) {
		t.end, t.endedBy = later[next].DeployedAt, "replaced"
	}
	if !r.IsBad {
		t.limit = earliest(t.limit, r.NotifiedAt.Add(falseAlarmSpan))
	}
	if t.end.IsZero() || t.end.After(t.limit) {
		t.end, t.endedBy = t.limit, ""
	}
	return t
}

func (t trouble) rollbackDuration() time.Duration {
	rollback, _ := t.plan.RollbackForStrategy(t.deployment.Event.Strategy)
	return cmp.Or(time.Duration(rollback.ExpectedDuration), defaultRollbackDuration)
}

// actedAt returns when Bakewatch would have rolled back or, if never or too late to help, when it would have told people.
func (t trouble) actedAt() time.Time {
	if decided := t.RollbackDecidedAt; !decided.IsZero() && decided.Add(t.rollbackDuration()).Before(t.end) {
		return decided
	}
	return cmp.Or(t.AskedAt, t.NotifiedAt)
}

// shownPeriod has some time before and after, so that a plot shows the rise and the recovery.
func (t trouble) shownPeriod(now time.Time) rules.TimeRange {
	margin := max(5*time.Minute, t.end.Sub(t.DeployedAt)/3)
	shown := rules.TimeRange{From: t.DeployedAt.Add(-margin), To: t.end}
	if t.endedBy != "" {
		shown.To = earliest(now, t.end.Add(margin))
	}
	return shown
}

// findSource prefers the blaming rule to others of its kind. It returns nil if no rule measures that.
func (t trouble) findSource(measure picture.Measure) *read.NeighborSource {
	plan := *t.plan
	if i := slices.IndexFunc(plan.Rules, func(s rules.RuleSpec) bool { return s.Name == t.blamingRule.Name }); i >= 0 {
		plan.Rules = slices.Concat(plan.Rules[i:i+1], plan.Rules)
	}
	for _, source := range servicehealth.SourcesOf(plan, t.Environment) {
		if source.Measure == measure {
			return source
		}
	}
	return nil
}

// readMinutes reads all versions of the service together, with one or two queries for each day.
func (c Config) readMinutes(ctx context.Context, t trouble, source *read.NeighborSource) minuteSeries {
	shown := t.shownPeriod(c.Period.To)
	from := earliest(shown.From, t.DeployedAt.Add(-usualSpan)).Truncate(time.Minute)
	period := rules.TimeRange{From: from.Add(time.Minute), To: earliest(c.Period.To, latest(shown.To, t.end.Add(maxRealRollback)))}
	queries, readTotals := newMinuteQueries(source)
	series := minuteSeries{From: from}
	Search{Sampler: c.Simulation.Sampler}.readInstants(ctx, period, time.Minute, queries, func(_ time.Time, results []rules.QueryResult) {
		totals := minuteTotals{Missing: 1}
		hasFailed := slices.ContainsFunc(results, func(r rules.QueryResult) bool { return r.Err != nil })
		if !hasFailed && len(results[0].Samples) > 0 {
			totals = readTotals(results)
		}
		series.Minutes = append(series.Minutes, totals)
	})
	return series
}

// newMinuteQueries returns queries of which the first has a result whenever the service has series.
func newMinuteQueries(source *read.NeighborSource) ([]rules.Query, func([]rules.QueryResult) minuteTotals) {
	if source.Measure == picture.Errors {
		failed, all := source.CountQueries(time.Minute)
		return []rules.Query{all, failed}, func(results []rules.QueryResult) minuteTotals {
			count := addSamples(results[0])
			return minuteTotals{Sum: min(count, addSamples(results[1])), Count: count, Known: 1}
		}
	}
	var rates read.Rates
	rates.Add(source, 0)
	return []rules.Query{rates.Query}, func(results []rules.QueryResult) minuteTotals {
		rate := rates.Read(results[0].Samples)[0]
		return minuteTotals{Sum: rate.Sum, Count: rate.Count, Known: 1}
	}
}

// addSamples leaves out what no counter can have grown by.
func addSamples(result rules.QueryResult) (sum float64) {
	for _, s := range result.Samples {
		if s.Value > 0 && !math.IsInf(s.Value, 1) {
			sum += s.Value
		}
	}
	return sum
}
