package podselect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

var deployedAt = time.Unix(1e9, 0)

// server answers with the series that a query selects. Each pod has a namesake in another namespace.
type server struct {
	pods    []string
	streams atomic.Int32
}

func (s *server) StreamResults(_ context.Context, stream rules.QueryStream) {
	s.streams.Add(1)
	for i, q := range stream.Queries {
		text, errBind := promql.BindTemplate(q.Expand().PromQLTemplate, q.PlaceholderValues)
		expr, err := parser.NewParser(parser.Options{}).ParseExpr(text)
		result := rules.QueryResult{Err: cmp.Or(errBind, err)}
		for j := 0; j < 2*len(s.pods) && err == nil; j++ {
			series := map[string]string{"__name__": "up", "namespace": []string{"web", "web-test"}[j%2], "pod": s.pods[j/2]}
			if !slices.ContainsFunc(parser.ExtractSelectors(expr)[0], func(m *labels.Matcher) bool { return !m.Matches(series[m.Name]) }) {
				result.Samples = append(result.Samples, rules.Sample{Labels: series})
			}
		}
		stream.Deliver(i, slices.Repeat([]rules.QueryResult{result}, 1+int(stream.To.Sub(stream.From)/stream.Step)))
	}
}

// ask returns what the version, its control, the other versions and the service get in the minutes after the deployment.
func (s *server) ask(kind, name string, own, previous cluster.Pods, minutes time.Duration) (answers []string) {
	const version = "1+config.5d41402a"
	plan := &rules.Plan{SeriesSelection: rules.SeriesSelection{PodLabel: "pod"}, EvaluationInterval: rules.Duration(15 * time.Second)}
	sampler := Sampler{Next: s, FindPlan: func(rules.Deployment) *rules.Plan { return plan }, PodsOf: func(_ rules.LaneID, asked string) cluster.Pods {
		pods := map[string]cluster.Pods{version: own, "1": previous}[asked]
		if pods.Problem = own.Problem; kind != "" {
			pods.Workload = workload.ID{Kind: kind, Namespace: "web", Name: name}
			pods.Owners = []workload.ID{pods.Workload}
		}
		return pods
	}}
	d := rules.Deployment{Service: "shop", Environment: "production", Version: version, Revision: version, PreviousVersion: "1", OccurredAt: deployedAt}
	scope, _ := promql.NewSeriesScope(plan.SeriesSelection)
	up, _ := promql.ParseSelector("up")
	control, _ := scope.PreviousVersionOrSlotArm(d, up)
	others, _ := scope.OtherVersionsArm(d, up)
	var queries []rules.Query
	for _, arm := range []promql.ComparisonArm{promql.DeployedVersionArm(d), control, others, promql.WholeServiceArm(d)} {
		queries = append(queries, scope.BuildQueriesFromTemplates("", arm.Deployment, scope.SeriesOfArm(up, arm).SumExpr())...)
	}
	for _, results := range sampler.QueryRange(context.Background(), deployedAt.Add(time.Minute), deployedAt.Add(minutes*time.Minute), time.Minute, queries) {
		instants := make([]string, len(results))
		for i, result := range results {
			if result.Err != nil {
				instants[i] = fmt.Sprint(rules.VerdictForError(result.Err))
			}
			for _, sample := range result.Samples {
				instants[i] += fmt.Sprint(slices.Index(s.pods, sample.Labels["pod"]))
			}
		}
		answers = append(answers, strings.Join(instants, ","))
	}
	return answers
}

func TestOnlyTheWorkloadsOwnPodsCount(t *testing.T) {
	s := &server{pods: []string{
		"a.shop-7d9c5b6f4-x2k4p", "a.shop-66b8c4d9f-m7q2z", "a.shop-5f6c7d8b9-t8w4n", "a.shop-fd54c7b88-h2j4k",
		"a.shop-api-7d9c5b6f4-x2k4p", "a.shop-worker-x2k4p", "a.shop-db-x2k4p", "a.shop-29812345-x2k4p", "a.shop-0", "axshop-7d9c5b6f4-x2k4p",
	}}
	got := s.ask("Deployment", "a.shop", cluster.Pods{ReplicaSets: []string{"a.shop-7d9c5b6f4", "a.shop-66b8c4d9f"}}, cluster.Pods{ReplicaSets: []string{"a.shop-5f6c7d8b9"}}, 2)
	if want := []string{"01,01", "2,2", "23,23", "0123,0123"}; !slices.Equal(got, want) || s.streams.Load() != 1 {
		t.Errorf("got %q in %d streams, want %q in one", got, s.streams.Load(), want)
	}
}

func TestPodsWithCutNamesAreFound(t *testing.T) {
	for length := 44; length < 64; length++ {
		name := strings.Repeat("a", length)
		prefix := fmt.Sprintf("%.58s", name+"-7d9c5b6f44-")
		s := &server{pods: []string{prefix + "x2k4p", prefix + "m7q2z"}}
		got := s.ask("Deployment", name, cluster.Pods{Named: []cluster.NamedPod{{Name: s.pods[0]}}}, cluster.Pods{}, 1)
		if want := []string{"0", "", "1", "01"}; !slices.Equal(got, want) {
			t.Errorf("%d letters: got %q, want %q", length, got, want)
		}
	}
}

func TestAStatefulSetsPodCountsForTheVersionThatItHadThen(t *testing.T) {
	first, second := deployedAt.Add(70*time.Second), deployedAt.Add(170*time.Second)
	s := &server{pods: []string{"db-0", "db-1", "db-1-0"}}
	got := s.ask("StatefulSet", "db", cluster.Pods{Named: []cluster.NamedPod{{Name: "db-0", From: second}, {Name: "db-1", From: first}}},
		cluster.Pods{Named: []cluster.NamedPod{{Name: "db-0", To: second}, {Name: "db-1", To: first}}}, 4)
	if want := []string{"no-data,1,1,01", "01,0,,", "no-data,0,0,", "01,01,01,01"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestUnknownPodsAreMissingData(t *testing.T) {
	var many cluster.Pods
	for i := range maxNames + 1 {
		many.Named = append(many.Named, cluster.NamedPod{Name: fmt.Sprintf("shop-%05d", i)})
	}
	for name, c := range map[string]struct {
		kind string
		pods cluster.Pods
		want string
	}{
		"none yet":               {"DaemonSet", cluster.Pods{}, "no-data  no-data 0"},
		"too many":               {"DaemonSet", many, "no-data  no-data 0"},
		"the API server is away": {"DaemonSet", cluster.Pods{Named: many.Named[:1], Problem: podstate.Problem{Kind: podstate.Unseen}}, "blind blind blind 0"},
		"a missing right":        {"DaemonSet", cluster.Pods{Problem: podstate.Problem{Kind: podstate.Forbidden}}, "no-data no-data no-data 0"},
		"no workload":            {"", cluster.Pods{Problem: podstate.Problem{Kind: podstate.Unfollowed}}, "no-data no-data no-data no-data"},
	} {
		s := &server{pods: []string{"shop-00000"}}
		if got := strings.Join(s.ask(c.kind, "shop", c.pods, cluster.Pods{}, 1), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestANeighborsErrorsAreNoPartOfAServicesHealth(t *testing.T) {
	plan := rules.Plan{
		Service: "shop", SeriesSelection: rules.SeriesSelection{PodLabel: "pod"},
		Rules: []rules.RuleSpec{{Kind: "error-rate", Options: []byte(`{"errors": "up", "requests": "up"}`)}},
	}
	sampler := Sampler{Next: &server{pods: []string{"shop-0", "cart-0"}}, FindPlan: func(rules.Deployment) *rules.Plan { return &plan }, PodsOf: func(lane rules.LaneID, _ string) cluster.Pods {
		id := workload.ID{Kind: "StatefulSet", Namespace: "web", Name: lane.Service}
		return cluster.Pods{Workload: id, Owners: []workload.ID{id}}
	}}
	budget, _ := servicehealth.NewFailedShareQuery(plan, "production")
	outage := servicehealth.NewComparison([]rules.Plan{plan}, "production", servicehealth.ComparedPeriods{}).Queries[0]
	for _, results := range sampler.QueryRange(t.Context(), deployedAt, deployedAt, time.Minute, []rules.Query{budget, outage}) {
		if len(results[0].Samples) != 1 {
			t.Errorf("got %v, want only web/shop-0", results)
		}
	}
}
