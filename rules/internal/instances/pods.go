package instances

import (
	"fmt"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// podState is what kube-state-metrics knows about a target that is down.
type podState uint8

const (
	podReady podState = 1 + iota // so only its scrapes fail
	podInitializing
	podEnding
)

// podQueries asks for the podState of each instance.
func (r *targetRule) podQueries(d rules.Deployment) []rules.Query {
	down := r.allVersions(r.targets).AggregatedExpr("max", "instance", "namespace", "pod") + " == 0"
	withState := func(state podState, expr string) string {
		return fmt.Sprintf("(%s and on (namespace, pod) %s) + %d", down, expr, state)
	}
	return r.queries(d, strings.Join([]string{
		withState(podEnding, "kube_pod_deletion_timestamp"),
		withState(podInitializing, "kube_pod_init_container_status_running == 1"),
		withState(podReady, `kube_pod_status_ready{condition="true"} == 1`),
	}, " or "))
}

// HasOnlyFailedScrapes reports whether no process keeps restarting, and no proxy sees harm.
func (e *targetEvidence) HasOnlyFailedScrapes() bool {
	version, _ := e.split()
	return e.witness.describeHarm() == "" && len(version.where(func(i *instance) bool { return len(i.restarts) > 1 })) == 0
}

// FurtherQueries returns what to ask after the rule's own queries. The past has shown whether there are pods and a proxy.
func (e *targetEvidence) FurtherQueries() []rules.Query { return e.furtherQueries }

func (e *targetEvidence) chooseFurtherQueries(d rules.Deployment) {
	for _, i := range e.byName {
		e.hasPods = e.hasPods || i.pod != ""
	}
	if e.hasPods {
		e.furtherQueries = e.podQueries(d)
	}
	if e.witness != nil {
		e.furtherQueries = append(e.furtherQueries, e.witness.queries...)
	}
}
