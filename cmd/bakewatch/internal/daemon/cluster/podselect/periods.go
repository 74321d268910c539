package podselect

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// question is whose pods a query needs. Without a revision, it is about the whole workload.
type question struct {
	lane            rules.LaneID
	revision, dueAt string
}

func readQuestion(q rules.CompactQuery) question {
	values := q.PlaceholderValues
	asked := question{lane: rules.LaneID{Service: values["service"], Environment: values["environment"]}}
	if uses(q, promql.PodsOfRevision) {
		asked.revision, asked.dueAt = values[promql.PodsRevision], values[promql.PodsDueAt]
	}
	return asked
}

// selection has the patterns of one instant, or why there are none.
type selection struct {
	namespace, workload, revision string
	problem                       problem
}

type problem struct {
	reason rules.QueryErrorReason
	text   string
}

func (s selection) bind(q rules.CompactQuery) rules.CompactQuery {
	values := maps.Clone(q.PlaceholderValues)
	values[promql.PodsNamespace], values[promql.PodsOfWorkload], values[promql.PodsOfRevision] = s.namespace, s.workload, s.revision
	q.PlaceholderValues = values
	return q
}

// period is a run of instants with the same pods.
type period struct {
	selection
	from     time.Time
	instants int
}

func (s Sampler) findPeriods(asked question, stream rules.QueryStream) (periods []period) {
	selectAt := s.newSelector(asked)
	if stream.Step == 0 {
		return []period{{selectAt(stream.From), stream.From, 1}}
	}
	for at := stream.From; !at.After(stream.To); at = at.Add(stream.Step) {
		if now := selectAt(at); len(periods) == 0 || periods[len(periods)-1].selection != now {
			periods = append(periods, period{selection: now, from: at})
		}
		periods[len(periods)-1].instants++
	}
	return periods
}

func (s Sampler) newSelector(asked question) func(time.Time) selection {
	pods := s.PodsOf(asked.lane, asked.revision)
	plan := cmp.Or(s.FindPlan(rules.Deployment{Service: asked.lane.Service, Environment: asked.lane.Environment}), &rules.Plan{})
	whole := selection{namespace: regexp.QuoteMeta(pods.Workload.Namespace), workload: MatchWorkloads(pods.Owners)}
	if len(pods.Owners) == 0 || asked.revision != "" && pods.Problem.Kind != "" {
		whole.problem = describeUnknownPods(pods)
	}
	dueAt, _ := time.Parse(time.RFC3339Nano, asked.dueAt)
	return func(at time.Time) selection {
		if asked.revision == "" || whole.problem != (problem{}) {
			return whole
		}
		own, names := whole, listNames(pods, at, time.Duration(plan.EvaluationInterval))
		switch {
		case len(names) > 0 && len(names) <= maxNames:
			own.revision = matchNames(pods.Workload.Name, names)
		case asked.dueAt == "" || !at.After(dueAt):
			own.revision = noPod
		case len(names) == 0:
			own.problem = problem{rules.QueryResultEmpty, "no pod of " + asked.revision + " is known"}
		default:
			own.problem = problem{rules.QueryWrongMetric, fmt.Sprintf("%s has more than %d pods, too many for select.pods: use a version label", asked.revision, maxNames)}
		}
		return own
	}
}

// describeUnknownPods has an instant asked again if the API server is away.
func describeUnknownPods(pods cluster.Pods) problem {
	text := "select.pods can't tell which pods to ask for. " + strings.TrimSuffix(pods.Problem.Text, ".")
	if pods.Problem.Kind == podstate.Unseen {
		return problem{rules.QueryServerUnreachable, text}
	}
	return problem{rules.QueryPlaceholderUnbound, "the plan's " + text}
}
