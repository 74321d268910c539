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
}

const (
	// searchStep is how exactly the time of a deployment is known.
	searchStep = time.Minute
	// searchStepsPerQuery keeps only a day of answers in memory.
	searchStepsPerQuery = 1440
)

// replicaSetsExpr returns when each ReplicaSet that should have pods was created. A rollback scales an old one up.
const replicaSetsExpr = `topk(%d, max by (namespace, replicaset) (kube_replicaset_created%[2]s unless on (namespace, replicaset) kube_replicaset_spec_replicas%[2]s == 0))`

// FindDeployments returns the changes of the service's version, and sentences about those that it may have overlooked.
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
	for from := s.Period.From.Truncate(searchStep); !from.After(s.Period.To) && ctx.Err() == nil; from = from.Add(searchStepsPerQuery * searchStep) {
		count := min(int(s.Period.To.Sub(from)/searchStep)+1, searchStepsPerQuery)
		results := s.Sampler.QueryRange(ctx, from, from.Add(time.Duration(count-1)*searchStep), searchStep, queries)
		for i := range count {
			var requests rules.QueryResult
			if !t.isOfReplicaSets {
				requests = results[1][i]
			}
			t.addInstant(from.Add(time.Duration(i)*searchStep), results[0][i], requests.Samples)
		}
	}
	return t.listDeployments(), append(t.describeGaps(), t.describeSmallVersions()...)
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
