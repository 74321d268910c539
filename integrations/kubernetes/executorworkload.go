package kubernetes

import (
	"cmp"
	"fmt"
	"sync"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/integrations/outbound"
)

// FindWorkloadOfExecutor returns what an executor would roll back, or the zero ID for other kinds of executors.
// The container may be empty.
func FindWorkloadOfExecutor(e actions.Executor) (id workload.ID, container string) {
	x, ok := e.(*executor)
	if !ok {
		return id, ""
	}
	return workload.ID{Kind: x.kind.Name, Namespace: x.namespace, Name: x.name}, x.with.Container
}

// LocateWorkload says what a plan rolls back, without reading the kubeconfig. The namespace is empty if it is the default.
func (o *Options) LocateWorkload(service string, with map[string]any) (namespace, uniqueName string) {
	var options RollbackOptions
	_ = outbound.DecodeAndCheckRollbackOptions(with, &options) // the plan's loader reports it
	kind, name := options.Workload(service)
	return options.Namespace, fmt.Sprintf("%q", []string{o.Kubeconfig, o.Context, kind.Name, options.Namespace, name})
}

// NewWorkloadFinder is like LocateWorkload, but its function reads the server and the default namespace from the kubeconfig, once.
func (o *Options) NewWorkloadFinder() func(service string, with map[string]any) (cluster, namespace, kindAndName string) {
	findCluster := sync.OnceValues(o.findCluster)
	return func(service string, with map[string]any) (string, string, string) {
		var options RollbackOptions
		_ = outbound.DecodeAndCheckRollbackOptions(with, &options) // the plan's loader reports it
		kind, name := options.Workload(service)
		cluster, namespace := findCluster()
		return cluster, cmp.Or(options.Namespace, namespace, "default"), kind.Name + "/" + name
	}
}
