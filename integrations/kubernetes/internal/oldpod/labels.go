package oldpod

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/controlmark"
)

// toolDomains, with their subdomains, have the labels by which a tool takes an object for its own.
var toolDomains = []string{
	"argocd.argoproj.io", "fluxcd.io", "applyset.kubernetes.io", "applyset.k8s.io",
	"kapp.k14s.io", "tanka.dev", "objectset.rio.cattle.io",
	"kueue.x-k8s.io", // it would suspend the Job, which stops the timer
}

// jobLabels are set by the API server, which refuses a Job whose template has other values.
var jobLabels = []string{"job-name", "controller-uid"}

// copyLabels returns the workload's labels, which admission policies may ask for, without those of tools.
func copyLabels(ofWorkload labels.Set) labels.Set {
	copied := labels.Set{}
	for name, value := range ofWorkload {
		if !isToolLabel(name) {
			copied[name] = value
		}
	}
	return copied
}

func isToolLabel(name string) bool {
	isInDomain := func(domain string) bool { return strings.Contains("."+name, "."+domain+"/") }
	return slices.ContainsFunc(toolDomains, isInDomain) || slices.Contains(jobLabels, name)
}

// newObjectLabels is for the Job and the ReplicaSet themselves, which a tool could prune.
func (c Control) newObjectLabels(ofWorkload labels.Set) labels.Set {
	copied := copyLabels(ofWorkload)
	copied[controlmark.Label] = c.hash()
	// Policies ask for these names, while Argo CD and Helm go by their values.
	own := labels.Set{"app.kubernetes.io/instance": c.timerName(), "app.kubernetes.io/managed-by": workload.FieldManager}
	for name, value := range own {
		if copied.Has(name) {
			copied[name] = value
		}
	}
	return copied
}
