package backtest

import (
	"context"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

// Search says where to look for a service's deployments in the metrics.
type Search struct {
	Sampler     rules.Sampler
	Plan        rules.Plan
	Environment string
	Period      rules.TimeRange
	// UsesReplicaSets reads kube-state-metrics even if the plan can tell versions apart.
	UsesReplicaSets bool
	// OnData is optional. It gets each instant at which the service has series. The notes then leave out when they begin.
	OnData func(at time.Time)
}

const (
	// searchStep is how exactly the time of a deployment is known.
	searchStep = time.Minute
	// day is how much of the answers is in memory at once.
	day = 24 * time.Hour
)

// replicaSetsExpr returns when each ReplicaSet that should have pods was created. A rollback scales an old one up.
const replicaSetsExpr = `topk(%d, max by (namespace, replicaset) (kube_replicaset_created%[2]s unless on (namespace, replicaset) kube_replicaset_spec_replicas%[2]s == 0))`

// FindDeployments returns the changes of the service's version, and sentences about those that it may have overlooked.
// Without versions it reads ReplicaSets, and without those restarts. A label that never changes also leads to restarts.
func (s Search) FindDeployments(ctx context.Context) (found []Deployment, notes []string) {
	t := timeline{search: s}
	var queries []rules.Query
	// The daemon ignores the selectors of rules in shadow mode, but they show the versions just as well.
	if source, ok := servicehealth.NewVersionSource(WithEnforcedRules(s.Plan), s.Environment); ok && !s.UsesReplicaSets {
		instances, requests, label := source.HistoryQueries()
		queries, t.label = []rules.Query{instances, requests}, label
	} else {
		queries, t.label, t.isOfReplicaSets = []rules.Query{s.replicaSetsQuery()}, "replicaset", true
	}
	s.readInstants(ctx, s.Period, searchStep, queries, func(at time.Time, results []rules.QueryResult) {
		var requests rules.QueryResult
		if !t.isOfReplicaSets {
			requests = results[1]
		}
		t.addInstant(at, results[0], requests.Samples)
	})
	query, seesRestarts := newRestartQuery(s.Plan, s.Environment)
	switch {
	case !seesRestarts, s.UsesReplicaSets, len(s.Plan.SeriesSelection.SlotMatchers) > 0:
	case t.lacksReplicaSets():
		found, notes = s.findRestarts(ctx, query)
		return found, append(notes, restartsNote)
	case t.hasOneLabel():
		found, notes = s.findRestarts(ctx, query)
		if len(found) > 0 {
			return found, append(notes, fmt.Sprintf(constantLabelNote, t.label, t.spans[0].version))
		}
	}
	return t.listDeployments(), append(t.describeGaps(), t.describeSmallVersions()...)
}

// readInstants calls add with a result for each query, oldest instant first.
func (s Search) readInstants(ctx context.Context, period rules.TimeRange, step time.Duration, queries []rules.Query, add func(time.Time, []rules.QueryResult)) {
	instant := make([]rules.QueryResult, len(queries))
	for from := period.From.Truncate(searchStep); !from.After(period.To) && ctx.Err() == nil; from = from.Add(day) {
		count := min(int(period.To.Sub(from)/step)+1, int(day/step))
		results := s.Sampler.QueryRange(ctx, from, from.Add(time.Duration(count-1)*step), step, queries)
		for i := range count {
			for q := range queries {
				instant[q] = results[q][i]
			}
			at := from.Add(time.Duration(i) * step)
			if add(at, instant); s.OnData != nil && len(instant[0].Samples) > 0 {
				s.OnData(at)
			}
		}
	}
}

// replicaSetsQuery takes the Deployment and its namespace from the plan's rollback or [select], if they are there.
func (s Search) replicaSetsQuery() rules.Query {
	rollback, _ := s.Plan.RollbackForStrategy(rules.StrategyRolling)
	values := map[string]string{"service": s.Plan.Service, "environment": s.Environment}
	namespace := s.Plan.SeriesSelection.LabelMatchers["namespace"]
	if name, ok := rollback.ExecutorOptions["namespace"].(string); ok {
		namespace = promql.EscapeDollars(name)
	}
	if name, ok := rollback.ExecutorOptions["deployment"].(string); ok {
		values["service"] = name
	}
	matchers := `{replicaset=~"$service-[a-z0-9]+"}`
	if namespace != "" {
		matchers = fmt.Sprintf(`{replicaset=~"$service-[a-z0-9]+", namespace=%q}`, namespace)
	}
	return rules.Query{PrometheusName: s.Plan.PrometheusName, PromQLTemplate: fmt.Sprintf(replicaSetsExpr, servicehealth.TooManyVersions, matchers), PlaceholderValues: values}
}
