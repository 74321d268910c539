package read

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// Labels that complete a route, and those that name a status, the most telling first.
var (
	methodLabels    = []string{"method", "http_method", "http_request_method"}
	actionLabels    = []string{"action", "grpc_method", "rpc_method"}
	exceptionLabels = picture.ExceptionLabels()
	rpcCodeLabels   = []string{"grpc_code", "grpc_response_status", "grpc_status", "rpc_grpc_status_code", "rpc_response_status_code", "rpc_status_code"}
	codeLabels      = []string{"code", "http_response_status_code", "http_status_code", "response_code", "status", "status_code"}
	statusLabels    = slices.Concat(exceptionLabels, rpcCodeLabels, codeLabels)
)

// unmatched is what libraries write, in any case, for a request that has no route.
var unmatched = []string{"unknown", "not_found", "notfound", "redirection", "none", "unmatched", "<unmatched>", "other", "_other", "<unnamed view>", "/**", "/*", "*", "404", "-"}

// listenerLabel has values such as orders-0. A listener's threads are one route, because a release deals their partitions anew.
const listenerLabel = "name"

var threadNumber = regexp.MustCompile(`-\d+$`)

// RouteName returns "" for a label's value that stands for no route.
func RouteName(value string) string {
	if slices.ContainsFunc(unmatched, func(u string) bool { return strings.EqualFold(u, value) }) {
		return ""
	}
	return value
}

// naming is how the requests of one metric are divided.
type naming struct {
	methods, routes, actions, by []string
	// divisions are those that exist, each with the reason why it can't be read, if any.
	divisions map[picture.Division]error
	// seenRouteLabels are those that some series has, or all if no series is known.
	seenRouteLabels []string
	// seenProbes has their routes, by label.
	seenProbes map[string][]string
	partCount  int // of the largest division
	// hasUserRoutes says that some route doesn't even end in a probe.
	hasUserRoutes bool
	// rejected has the selectors that the survey has found.
	rejected metric
}

func (n *naming) readable() []picture.Division {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(n.divisions)), func(d picture.Division) bool { return n.divisions[d] != nil })
}

func (n *naming) labelsOf(d picture.Division) []string {
	switch d {
	case picture.ByRoute:
		return slices.Concat(n.methods, n.routes, n.actions)
	case picture.ByMethod:
		return n.methods
	case picture.ByKind:
		return slices.Concat(n.methods, n.routes, n.actions, n.by)
	}
	return []string{string(d)}
}

// nameOf leaves out the labels' names, so that a route stays the same if a version moves it to another route label.
func (n *naming) nameOf(d picture.Division, series map[string]string) string {
	if d != picture.ByRoute {
		return joinValues(series, n.labelsOf(d))
	}
	name := RouteName(joinValues(series, n.routes))
	if name == "" {
		return ""
	}
	if slices.Equal(n.routes, []string{listenerLabel}) {
		name = threadNumber.ReplaceAllString(name, "")
	}
	if method := strings.ToUpper(joinValues(series, n.methods)); method != "" && !strings.HasPrefix(name, method+" ") {
		name = method + " " + name
	}
	if action := joinValues(series, n.actions); action != "" {
		name += "/" + action
	}
	return name
}

func joinValues(series map[string]string, names []string) (text string) {
	for _, name := range names {
		switch value := series[name]; {
		case text == "":
			text = value
		case value != "" && value != text:
			text += " " + value
		}
	}
	return text
}

func (s *Source) statusOf(series map[string]string) picture.Status {
	for _, label := range s.withCodeLabel(statusLabels) {
		if name := series[label]; name != "" && !slices.Contains([]string{"none", "0", "ok", "true", "false"}, strings.ToLower(name)) {
			return picture.Status{Label: label, Name: name}
		}
	}
	return picture.Status{}
}

// listing is the combinations of labels that a metric had in the last hour.
type listing []map[string]string

func (l listing) has(label string) bool {
	return slices.ContainsFunc(l, func(series map[string]string) bool { return series[label] != "" })
}

func (l listing) present(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !l.has(name) })
}

// varies reports whether the series differ in these labels.
func (l listing) varies(names []string) bool {
	return slices.ContainsFunc(l, func(series map[string]string) bool { return joinValues(series, names) != joinValues(l[0], names) })
}

// namesPort is true for the label endpoint of the Prometheus operator.
func (l listing) namesPort(label string) bool {
	return label == "endpoint" && l.has(label) && !slices.ContainsFunc(l, func(series map[string]string) bool {
		return series[label] != l[0][label] || strings.Contains(series[label], "/")
	})
}

// learnRoutes finds the labels that make up a route, and returns the combinations that aren't probes.
func (n *naming) learnRoutes(all listing, probes matchers) (ofUsers listing) {
	if len(all) > 0 {
		n.seenRouteLabels = all.present(n.routes)
	}
	for _, series := range all {
		i := slices.IndexFunc(probes, func(m *labels.Matcher) bool { return !m.Matches(series[m.Name]) })
		if i < 0 {
			ofUsers = append(ofUsers, series)
			continue
		}
		if n.seenProbes == nil {
			n.seenProbes = map[string][]string{}
		}
		label := probes[i].Name
		n.seenProbes[label] = union(n.seenProbes[label], []string{series[label]})
	}
	n.routes = slices.DeleteFunc(slices.Clone(n.routes), ofUsers.namesPort)
	isRoute := func(label string) bool { return slices.Contains(n.routes, label) }
	n.methods = slices.DeleteFunc(ofUsers.present(methodLabels), isRoute)
	n.actions = slices.DeleteFunc(ofUsers.present(actionLabels), isRoute)
	return ofUsers
}

// addDivision does so if a part has a name, or an error an exception.
func (n *naming) addDivision(d picture.Division, listed listing, err error) {
	names := map[string]bool{}
	for _, series := range listed {
		names[n.nameOf(d, series)] = true
	}
	delete(names, "")
	if len(names) > picture.MaxParts || len(listed) >= maxListed {
		err = picture.ErrTooManyParts
	}
	if err == nil && len(names) == 0 && !slices.ContainsFunc(exceptionLabels, listed.has) {
		return
	}
	if n.divisions == nil {
		n.divisions = map[picture.Division]error{}
	}
	n.divisions[d] = err
	if err == nil {
		n.partCount = max(n.partCount, len(listed))
	}
}
