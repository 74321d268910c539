package survey

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// maxApplications is for one proxy. With more, its hosts are likely those of customers or previews.
const maxApplications = 50

// Applications is what a job counts by a label that names, or may name, applications behind it.
type Applications struct {
	Label string
	// Planned is how many got a candidate. The names of the others are LeftOut, the busiest first.
	Planned int
	LeftOut []string
}

// addApplications adds the services behind proxies that have no preset. It adds those with these names however unsure they are.
func (s Survey) addApplications(ctx context.Context, services map[string]Service, names []string) {
	proxies := map[*Candidate]proxy{}
	for _, service := range services {
		for _, c := range service.Candidates {
			if p := asProxy(c); len(p.counters) > 0 {
				proxies[c] = p
			}
		}
	}
	var all []*Candidate
	for c, d := range s.readDivisions(ctx, proxies) {
		// A label that is unsure and names a known service is more likely that of a caller.
		wanted := filter(names, func(name string) bool { return d.isSure || services[name].Name == "" })
		all = append(all, d.chooseApplications(c, wanted)...)
	}
	for c := range proxies {
		if c.err != nil { // or its applications would be missing without a word
			services[c.serviceName] = Service{Name: c.serviceName, Err: c.err}
		}
	}
	all = filter(all, func(c *Candidate) bool { return s.isWanted(c.serviceName) })
	slices.SortFunc(all, func(a, b *Candidate) int { return cmp.Compare(a.String(), b.String()) })
	s.examineAlike(ctx, all)
	for name, candidates := range groupByService(all) {
		services[name] = services[name].withProxy(rankCandidates(name, candidates))
	}
}

// chooseApplications notes in the proxy's candidate what it leaves out.
func (d division) chooseApplications(proxy *Candidate, names []string) []*Candidate {
	byLabels, totalByName := map[string]*Candidate{}, map[string]float64{}
	for _, row := range d.rows {
		c := d.newApplication(proxy, row.Labels)
		byLabels[c.String()+c.Labels[d.label]] = c
		totalByName[c.serviceName] += row.Value
	}
	ranked := slices.Sorted(maps.Keys(totalByName))
	slices.SortStableFunc(ranked, func(a, b string) int { return cmp.Compare(totalByName[b], totalByName[a]) })
	if d.isSure {
		names = slices.Concat(names, ranked[:min(len(ranked), maxApplications)])
	}
	leftOut := filter(ranked, func(name string) bool { return !slices.Contains(names, name) })
	proxy.Applications = Applications{Label: d.label, Planned: len(ranked) - len(leftOut), LeftOut: leftOut}
	return filter(slices.Collect(maps.Values(byLabels)), func(c *Candidate) bool { return slices.Contains(names, c.serviceName) })
}

func (d division) newApplication(proxy *Candidate, series map[string]string) *Candidate {
	c := &Candidate{
		Guess: d.Guess, Proxy: proxy.serviceName, Labels: map[string]string{}, ServiceLabel: d.label, Match: map[string]string{},
		serviceName: deriveServiceName(series[d.label], servicePlaceholder), seriesCount: usualInventorySeries,
	}
	for _, name := range slices.Concat(proxy.labelNames(), conventions.ScopeLabels, []string{d.label}) {
		c.Labels[name] = series[name]
		if _, selectsProxy := proxy.Match[name]; selectsProxy || name == d.label {
			c.Match[name] = promql.EscapeDollars(series[name])
		}
	}
	if counter := proxy.inventory.counters[d.Requests]; counter != nil {
		c.statuses = counter.statuses
	} else {
		c.statuses = proxy.statuses
	}
	return c
}

// withProxy prefers what a service counts by itself, if that includes its errors.
func (s Service) withProxy(proxied Service) Service {
	switch {
	case len(s.Candidates) == 0 && s.needsProxy():
		return proxied
	case s.needsProxy():
		s.Candidates = slices.Concat(proxied.Candidates, s.Candidates)
	case len(s.Candidates) > 0:
		s.Candidates = slices.Concat(s.Candidates, proxied.Candidates)
	}
	return s
}

// needsProxy is true for a service that is unknown, or that counts no errors of its users.
func (s Service) needsProxy() bool {
	if len(s.Candidates) == 0 {
		return s.Name == "" || s.hasNoStatus
	}
	return s.Candidates[0].ErrorsSelector == "" || s.hasOnlyProbes()
}

func (s Service) isBehindProxy() bool { return len(s.Candidates) > 0 && s.outermost().Proxy != "" }

// SelectUnavailable returns the answers of a proxy that reaches no backend.
func (c *Candidate) SelectUnavailable() string {
	status := probe.NewMatcher(labels.MatchRegexp, findHTTPStatusLabel(c.ErrorsSelector), shapes.Proxies.Unavailable)
	return formatForPlan(probe.Selector{Metric: c.Guess.Requests}.With(status))
}
