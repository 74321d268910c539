package survey

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
)

// probeOwners finds the service that a probe is about.
type probeOwners struct {
	services map[string]Service
	// isKnown also has the names that only probes or the user give.
	isKnown, isRequested map[string]bool
	// byAddress has what is scraped at a host:port, and at a host. Nil stands for a job that is no service, such as a proxy.
	byAddress map[string][]*Candidate
}

// newProbeOwners goes by names alone if its query fails.
func (s Survey) newProbeOwners(ctx context.Context, services map[string]Service) probeOwners {
	o := probeOwners{services: services, isKnown: map[string]bool{}, isRequested: map[string]bool{}, byAddress: map[string][]*Candidate{}}
	byJob := map[string][]*Candidate{}
	for name, service := range services {
		o.isKnown[name] = true
		for _, c := range filter(service.Candidates, (*Candidate).isScrapedItself) {
			byJob[c.Labels[jobLabel]] = append(byJob[c.Labels[jobLabel]], c)
		}
	}
	for _, name := range filter(s.OnlyServices, rules.IsValidName) {
		o.isKnown[name], o.isRequested[name] = true, services[name].Name == ""
	}
	for _, p := range s.probes {
		if name := o.findLabeledOwner(p); name != "" {
			o.isKnown[name] = true
		}
	}
	grouping := probe.LabelList(slices.Concat(conventions.NameLabels, conventions.ScopeLabels, []string{model.InstanceLabel})...)
	expr := fmt.Sprintf("group by (%s) (up %s)", grouping, unlessProbed)
	for _, target := range s.QueryInstant(ctx, s.Now, []rules.Query{{PrometheusName: s.PrometheusName, PromQLTemplate: expr}})[0].Samples {
		o.addTarget(target.Labels, byJob[target.Labels[jobLabel]])
	}
	return o
}

// unlessProbed leaves out the targets of probes, which have a series up too.
const unlessProbed = "unless on (job, instance) " + blackboxMetric

func (c *Candidate) isScrapedItself() bool {
	return !c.Preset.IsShared && c.Applications.Planned == 0 && c.Labels[exportedPrefix+jobLabel] == ""
}

func (o probeOwners) addTarget(target map[string]string, ofJob []*Candidate) {
	owners := filter(ofJob, func(c *Candidate) bool {
		return c.Labels[c.ServiceLabel] == target[c.ServiceLabel] && !differInScope(c.Labels, target)
	})
	if len(owners) == 0 && !shapes.MonitoringJobs.MatchString(target[jobLabel]) { // a node's exporter is on every host
		owners = []*Candidate{nil}
	}
	address := parseAddress(target[model.InstanceLabel])
	for _, key := range []string{joinHostPort(address), address.Hostname()} {
		o.byAddress[key] = append(o.byAddress[key], owners...)
	}
}

func joinHostPort(address url.URL) string {
	return address.Hostname() + " " + cmp.Or(address.Port(), map[string]string{"http": "80", "https": "443"}[address.Scheme])
}

// find returns "" unless exactly one service fits. A label decides alone.
func (o probeOwners) find(p Probe) string {
	if len(p.listLabeledNames()) > 0 {
		return o.findLabeledOwner(p)
	}
	names := filter(p.listHintedNames(), func(name string) bool { return o.isKnown[name] })
	for _, c := range o.listScrapedAt(p) {
		names = append(names, c.serviceName)
	}
	return onlyValue(append(names, o.listNamesInAddress(p)...))
}

// findLabeledOwner prefers a service with metrics, because app may name a whole product and service its part.
func (o probeOwners) findLabeledOwner(p Probe) string {
	names := p.listLabeledNames()
	if measured := filter(names, func(name string) bool { return o.services[name].Name != "" }); len(measured) > 0 {
		return onlyValue(measured)
	}
	return onlyValue(names)
}

func onlyValue(values []string) string {
	values = slices.Compact(slices.Sorted(slices.Values(values)))
	if len(values) != 1 {
		return ""
	}
	return values[0]
}

// listLabeledNames leaves out the labels that a probe has from its exporter.
func (p Probe) listLabeledNames() (names []string) {
	for _, label := range conventions.NameLabels {
		name := deriveServiceName(p.Labels[label], servicePlaceholder)
		if name != "" && !splitWords(name).has(shapes.Blackbox.Words) {
			names = append(names, name)
		}
	}
	return names
}

// listHintedNames returns "shop" for a job such as shop-probe. It may as well be a group of targets, such as "websites".
func (p Probe) listHintedNames() (names []string) {
	for _, label := range slices.Concat(conventions.NameLabels, []string{jobLabel, shapes.Blackbox.TargetLabel}) {
		name := deriveServiceName(p.Labels[label], servicePlaceholder)
		rest := filter(splitWords(name), func(word string) bool { return !shapes.Blackbox.Words.MatchString(word) })
		if len(rest) < len(splitWords(name)) {
			name = strings.Join(rest, "-")
		}
		if !shapes.MonitoringJobs.MatchString(name) && !strings.Contains(p.Labels[label], "://") {
			names = append(names, name)
		}
	}
	return names
}

// listNamesInAddress looks at the host, at its first label, and at the first telling segment of the path.
func (o probeOwners) listNamesInAddress(p Probe) []string {
	host := p.address.Hostname()
	names := []string{host}
	if _, err := netip.ParseAddr(host); err != nil {
		first, _, _ := strings.Cut(strings.TrimPrefix(host, "www."), ".")
		names = append(names, first)
	}
	for segment := range strings.SplitSeq(p.address.Path, "/") {
		names = append(names, segment)
		if !shapes.Blackbox.CommonNames.MatchString(segment) {
			break
		}
	}
	return filter(names, func(name string) bool {
		isTelling := o.isKnown[name] && !shapes.Blackbox.CommonNames.MatchString(name)
		return o.isRequested[name] || isTelling
	})
}

// listScrapedAt returns the candidates at the probe's port, or else the only service on the host of its URL.
func (o probeOwners) listScrapedAt(p Probe) []*Candidate {
	host, isService := p.address.Hostname(), func(c *Candidate) bool { return c != nil }
	if atPort := o.byAddress[joinHostPort(p.address)]; len(atPort) > 0 && host != "" {
		return filter(atPort, isService)
	}
	onHost := o.byAddress[host]
	isShared := slices.ContainsFunc(onHost, func(c *Candidate) bool { return c == nil || c.serviceName != onHost[0].serviceName })
	if isShared || p.address.Scheme == "" || shapes.Blackbox.Loopback.MatchString(host) { // a ping is about the machine
		return nil
	}
	return onHost
}

// divide returns the probes of the service's best candidate, and those that may be. The rest are of other environments.
func (o probeOwners) divide(service Service, probes []Probe) (own, unsure []Probe) {
	if len(service.Candidates) == 0 {
		return nil, nil
	}
	best, domains := service.Candidates[0], map[string]bool{}
	isGuessed := func(p Probe) bool {
		return len(p.listLabeledNames()) == 0 && !slices.Contains(p.listHintedNames(), service.Name) && len(o.listScrapedAt(p)) == 0
	}
	for _, p := range probes {
		fitting := o.listFitting(service, p)
		switch isRival := func(c *Candidate) bool { return differInScope(c.Labels, best.Labels) }; {
		case len(fitting) > 0 && !slices.Contains(fitting, best):
		case len(fitting) == 0, slices.ContainsFunc(fitting, isRival):
			unsure = append(unsure, p)
		default:
			own = append(own, p)
		}
	}
	for _, p := range filter(own, isGuessed) {
		domains[p.findPublicDomain()] = true
	}
	delete(domains, "")
	if len(domains) > 1 { // one of them is likely another company's
		return filter(own, func(p Probe) bool { return !isGuessed(p) }), append(unsure, filter(own, isGuessed)...)
	}
	return own, unsure
}

// listFitting returns the candidates in whose environment the probe may be.
func (o probeOwners) listFitting(service Service, p Probe) []*Candidate {
	scope, scraped := p.scope(service.Name), o.listScrapedAt(p)
	isScraped := slices.ContainsFunc(scraped, func(c *Candidate) bool { return c.serviceName == service.Name })
	return filter(service.Candidates, func(c *Candidate) bool {
		if isScraped {
			return slices.ContainsFunc(scraped, func(at *Candidate) bool {
				return at.FindTestWord() == c.FindTestWord() && !differInScope(at.Labels, c.Labels)
			})
		}
		return !differInScope(scope, c.Labels) && findTestWord(service.Name, scope) == c.FindTestWord()
	})
}

// scope returns the labels that say which environment is probed, completed from the job and the address.
func (p Probe) scope(service string) map[string]string {
	scope := map[string]string{}
	for _, name := range conventions.ScopeLabels {
		scope[name] = p.Labels[name]
	}
	if parts := strings.Split(p.address.Hostname(), "."); len(parts) > 2 && parts[2] == "svc" {
		scope["namespace"] = parts[1]
	}
	maps.DeleteFunc(scope, func(name, value string) bool {
		return name == jobLabel || value == "" || shapes.Blackbox.Words.MatchString(value)
	})
	hints := map[string]string{jobLabel: p.Labels[jobLabel], "address": "http://" + p.address.Host + p.address.Path}
	if word := findTestWord(service, hints); word != "" && findTestWord(service, scope) == "" {
		scope["env"] = word
	}
	return scope
}

// findPublicDomain returns "example" for shop.example.com, and "" for a private host.
func (p Probe) findPublicDomain() string {
	parts := strings.Split(p.address.Hostname(), ".")
	if len(parts) < 2 || shapes.Blackbox.PrivateDomains.MatchString(parts[len(parts)-1]) {
		return ""
	}
	return parts[len(parts)-2]
}
