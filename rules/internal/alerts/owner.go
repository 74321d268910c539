package alerts

import (
	"cmp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// owner says whom an alert is about, from near to far.
type owner uint8

const (
	thisService owner = iota
	unclear           // it counts, but only for a question
	otherService
	elsewhere // such as another environment. It may have got the same version, so it excuses nothing
)

// maxWorkloads limits the names that are learned from a service's pods.
const maxWorkloads = 8

// identity is what the labels of a service's own alerts may say.
type identity struct {
	service, environment string
	wanted               labelSet
	isExact              bool // the plan names the labels
	isShared             bool // other workloads have the wanted labels too

	podLabels []string
	// workloads are those of its pods; empty: no cluster has told them.
	workloads []string
}

func (r *rule) identify(d rules.Deployment) *identity {
	selection := r.settings.SeriesSelection
	id := &identity{service: d.Service, environment: d.Environment, wanted: labelSet{}, isExact: len(r.labels) > 0}
	id.isShared = !id.isExact && selection.PodLabel != ""
	id.podLabels = append(slices.Clip(podLabels), selection.PodLabel)
	templates := selection.LabelMatchers
	if id.isExact {
		templates = r.labels
	}
	for name, value := range templates {
		if m, err := promql.BindMatcherPlaceholders(labels.MustNewMatcher(labels.MatchEqual, name, value), d.PlaceholderValues()); err == nil {
			value = m.Value
		}
		id.wanted[name] = value
	}
	return id
}

func (id *identity) learnPods(pods rules.QueryResult) {
	for _, s := range pods.Samples {
		if name := workloadOfPod(s.Labels["pod"]); !slices.Contains(id.workloads, name) && len(id.workloads) < maxWorkloads {
			id.workloads = append(id.workloads, name)
		}
	}
}

// findOwner also returns what the plan of an otherService would call it.
func (id *identity) findOwner(has labelSet) (_ owner, name string) {
	if id.isExact && id.matchesAll(has) {
		return thisService, ""
	}
	who, name := id.findSubject(has)
	where := compareEnvironments(cmp.Or(id.wanted.first(environmentLabels), id.environment), has.first(environmentLabels))
	switch {
	case who == otherService && where == thisService:
		return otherService, name
	case who == otherService, id.isExact, id.contradicts(has):
		return elsewhere, ""
	}
	return max(who, where), ""
}

// findSubject goes by names alone. In a known workload, pods say more than labels that its siblings may share.
func (id *identity) findSubject(has labelSet) (_ owner, name string) {
	workload := cmp.Or(has.first(workloadLabels), workloadOfPod(has.first(id.podLabels)))
	names := id.listServices(has)
	_, namespace := id.splitService(has)
	isWorkloadKnown := namespace != "" || len(id.workloads) > 0
	isNamed := slices.ContainsFunc(names, id.isOwnName)
	if isWorkloadKnown {
		names = slices.Insert(names, 0, workload)
	} else {
		names = append(names, workload)
	}
	other := cmp.Or(slices.DeleteFunc(slices.Clone(names), reporter.MatchString)...)
	isOtherWorkload := isWorkloadKnown && workload != "" && workload == other && !id.mayBeOwnName(workload)
	switch {
	case id.isOwnName(workload), cmp.Or(names...) == "":
		return thisService, ""
	case isOtherWorkload && isNamed:
		return elsewhere, ""
	case isNamed, id.matchesAll(has) && !id.isShared:
		return thisService, ""
	case other == "", !isOtherWorkload && slices.ContainsFunc(names, id.mayBeOwnName):
		return unclear, ""
	case !isWorkloadKnown && other == workload && strings.Contains("-"+workload+"-", "-"+id.service+"-"): // as a chart names it
		return unclear, ""
	case namespace != "" && !strings.Contains(other, "."):
		return otherService, other + "." + cmp.Or(has.first(namespaceLabels), namespace)
	}
	return otherService, other
}

// listServices reads labels as the plan writes them: with job = "$service-prod", the job front-prod is the service front.
func (id *identity) listServices(has labelSet) (names []string) {
	for label, wanted := range id.wanted {
		before, after, namesService := strings.Cut(wanted, id.service)
		if namesService && has[label] != "" && (id.isExact || slices.Contains(serviceLabels, label)) {
			names = append(names, strings.TrimSuffix(strings.TrimPrefix(has[label], before), after))
		}
	}
	slices.Sort(names)
	for _, value := range has.values(serviceLabels) {
		names = append(names, strings.TrimPrefix(value, has.first(namespaceLabels)+"/")) // the job of a PodMonitor
	}
	return names
}

// splitService reads checkout.shop as a workload and its namespace, if the plan or the alert shows that it is one.
func (id *identity) splitService(has labelSet) (workload, namespace string) {
	i := strings.LastIndexByte(id.service, '.')
	if i < 0 {
		return id.service, ""
	}
	workload, namespace = id.service[:i], id.service[i+1:]
	if namespace != cmp.Or(id.wanted.first(namespaceLabels), has.first(namespaceLabels)) {
		return workload, ""
	}
	return workload, namespace
}

func (id *identity) isOwnName(name string) bool {
	workload, _ := id.splitService(nil)
	return name != "" && (strings.EqualFold(name, id.service) || name == workload || slices.Contains(id.workloads, name))
}

func (id *identity) mayBeOwnName(name string) bool {
	return id.isOwnName(roleSuffix.ReplaceAllString(name, ""))
}

func (id *identity) matchesAll(has labelSet) bool {
	for name, value := range id.wanted {
		if has[name] != value {
			return false
		}
	}
	return len(id.wanted) > 0
}

// contradicts finds a namesake in another place.
func (id *identity) contradicts(has labelSet) bool {
	for name, value := range id.wanted {
		isOfReporter := name == "job" && !strings.Contains(has[name], id.service) || reporter.MatchString(has[name])
		if has[name] != "" && has[name] != value && !isOfReporter && !slices.Contains(slices.Concat(namespaceLabels, environmentLabels), name) {
			return true
		}
	}
	ours, theirs := id.wanted.first(namespaceLabels), has.first(namespaceLabels)
	if ours != "" || theirs == "" {
		return theirs != "" && theirs != ours
	}
	workload, namespace := id.splitService(has)
	isNamedInFull := id.matchesAll(has) || slices.Contains(id.listServices(has), id.service)
	return workload != id.service && namespace == "" && !isNamedInFull
}
