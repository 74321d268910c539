package configs

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

var (
	clusterOnlyKeys   = []string{"kubeconfig", "context", "namespaces"}
	clusterSourceKeys = append([]string{"use", "services", "environments"}, clusterOnlyKeys...)
	namespacePattern  = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)
)

// loadClusterSource loads an [events.NAME] with use = "kubernetes".
func (d *DaemonConfig) loadClusterSource(t strict.Table, source *eventsource.Source) {
	errorCount := t.FileErrorCount()
	if t.Decode(source); t.FileErrorCount() > errorCount {
		return
	}
	for _, key := range t.Keys() {
		if !slices.Contains(clusterSourceKeys, key) {
			t.AddError(key, key+` has no effect with use = "kubernetes"`, strict.DidYouMeanHint(key, clusterSourceKeys))
		}
	}
	for i, namespace := range source.Namespaces {
		if !namespacePattern.MatchString(namespace) {
			t.AddError(fmt.Sprintf("namespaces.%d", i), fmt.Sprintf("%q is not the name of a namespace", strict.ShortenText(namespace)), "for the whole cluster, leave namespaces out")
		}
	}
	if source.Kubeconfig != "" {
		source.Kubeconfig = t.ResolvePath(source.Kubeconfig)
		t.RecordRequiredFile("kubeconfig", source.Kubeconfig)
	}
	checkAnnouncedNames(t, source.Services, source.Environments)
	// A cluster is no sender with rights. As in plans, its lists select, and an empty one selects all.
	if len(source.Services) == 0 {
		source.Services = nil
	}
	if len(source.Environments) == 0 {
		source.Environments = nil
	}
	for _, other := range d.Events.ClusterSources {
		if mayOverlap(source.Environments, other.Environments) && mayOverlap(source.Services, other.Services) {
			t.AddWarning("", fmt.Sprintf("[events.%s] may announce the same services, so a rollout in one cluster could roll back the other", other.Name), "give each its own environments or services")
		}
	}
	d.Events.ClusterSources = append(d.Events.ClusterSources, source)
}

// mayOverlap reports whether a name can match both lists. An empty list matches all, and * at the end any rest.
func mayOverlap(a, b []string) bool {
	covers := func(patterns, names []string) bool {
		scope := eventsource.Source{Services: patterns}
		return len(patterns) == 0 || slices.ContainsFunc(names, func(name string) bool { return scope.MayAnnounce(rules.Deployment{Service: name}) })
	}
	return covers(a, b) || covers(b, a)
}
