package survey

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	blackboxMetric = "probe_success"
	// BlackboxPreset is for a service that has only probes.
	BlackboxPreset = "blackbox"
	// maxProbesPerService is what the rule blackbox takes.
	maxProbesPerService = 50
	// OtherProbesName is that of the entry for probes without a service. No service can have it.
	OtherProbesName = "other probes"
)

// Blackbox is what the blackbox exporter probes of a service.
type Blackbox struct {
	// Selector selects exactly Own, or is "".
	Selector string
	Own      []Probe
	// Unmatched are the probes of which no service is sure.
	Unmatched []Probe
}

// Probe is a series of probe_success.
type Probe struct {
	Labels map[string]string
	// address is empty if the target can't be read as one.
	address url.URL
}

func newProbe(series map[string]string) Probe {
	target := series[model.InstanceLabel]
	if own := series[shapes.Blackbox.TargetLabel]; strings.Contains(own, "://") { // the instance may be the exporter
		target = own
	}
	return Probe{Labels: series, address: parseAddress(target)}
}

// parseAddress takes a URL or host:port. It drops the login and the parameters, which may be secrets.
func parseAddress(target string) url.URL {
	if !strings.Contains(target, "://") {
		target = "//" + target
	}
	target, _, _ = strings.Cut(target, "?")
	parsed, err := url.Parse(target)
	if err != nil {
		return url.URL{}
	}
	return url.URL{Scheme: parsed.Scheme, Host: strings.ToLower(parsed.Host), Path: parsed.Path}
}

// String returns the target for people, on one line.
func (p Probe) String() string {
	return quoteShortened(cmp.Or(strings.TrimPrefix(p.address.String(), "//"), p.Labels[jobLabel]))
}

// listProbes sorts them by their targets.
func (s Survey) listProbes(ctx context.Context) (probes []Probe, _ error) {
	listed := s.QueryInstant(ctx, s.Now, []rules.Query{{PrometheusName: s.PrometheusName, PromQLTemplate: blackboxMetric}})[0]
	for _, sample := range listed.Samples {
		delete(sample.Labels, model.MetricNameLabel)
		probes = append(probes, newProbe(sample.Labels))
	}
	slices.SortStableFunc(probes, func(a, b Probe) int { return cmp.Compare(a.address.String(), b.address.String()) })
	return probes, listed.Err
}

// isProbed reports whether some targets of the candidate are those of probes.
func (s Survey) isProbed(target *Candidate) bool {
	names := target.labelNames()
	return slices.ContainsFunc(s.probes, func(p Probe) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return p.Labels[name] != target.Labels[name] })
	})
}

// addProbes gives the services their probes, and adds those that have nothing else. All has the services that weren't asked for too.
func (s Survey) addProbes(ctx context.Context, services, all map[string]Service) {
	owners := s.newProbeOwners(ctx, all)
	byName := map[string][]Probe{}
	for _, p := range s.probes {
		name := owners.find(p)
		byName[name] = append(byName[name], p)
	}
	unmatched := byName[""]
	delete(byName, "")
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		service := all[name]
		if service.Name == "" {
			service = newProbedService(name, byName[name])
		}
		own, unsure := owners.divide(service, byName[name])
		if selector := selectProbes(name, own, s.probes); selector != "" {
			service.Blackbox = Blackbox{Selector: selector, Own: own}
		} else {
			unsure = append(unsure, own...)
		}
		unmatched = append(unmatched, unsure...)
		if s.isWanted(name) && service.Blackbox.Selector != "" {
			services[name] = service
		}
	}
	if len(unmatched) > 0 && len(s.OnlyServices) == 0 {
		services[OtherProbesName] = Service{Name: OtherProbesName, NoPlanReason: "they match no service"}
	}
	for name, service := range services {
		service.Blackbox.Unmatched = unmatched
		services[name] = service
	}
}

// newProbedService has a candidate for each environment.
func newProbedService(name string, probes []Probe) Service {
	var all []*Candidate
	for _, p := range probes {
		scope := p.scope(name)
		if !slices.ContainsFunc(all, func(c *Candidate) bool { return maps.Equal(c.Labels, scope) }) {
			all = append(all, &Candidate{Preset: configs.Preset{Name: BlackboxPreset}, Labels: scope, Match: map[string]string{}, serviceName: name})
		}
	}
	sortByMerits(all)
	return Service{Name: name, Candidates: all}
}

// IsOnlyProbed is true if the service has no metrics of its own.
func (c *Candidate) IsOnlyProbed() bool { return c.Preset.Name == BlackboxPreset }
