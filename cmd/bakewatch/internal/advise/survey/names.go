package survey

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
)

// exportedPrefix is what Prometheus puts before a label of a series if the target has the same label.
const exportedPrefix = "exported_"

// listCandidates lists the values of the preset's service label, and then the services and scopes within each. With
// two steps, a label with too many values only hides its own service.
func (p presetSurvey) listCandidates(ctx context.Context) ([]*Candidate, error) {
	expr := fmt.Sprintf("count by (%s) (%s)", probe.LabelList(p.serviceLabel, exportedPrefix+p.serviceLabel), p.requestsOfServices())
	listed := p.QueryInstant(ctx, p.Now, []rules.Query{{PrometheusName: p.PrometheusName, PromQLTemplate: expr}})[0]
	if listed.Err != nil {
		return nil, listed.Err
	}
	groups := p.groupByServiceLabel(listed.Samples)
	var candidates []*Candidate
	p.queryEachCandidate(ctx, p.Now, groups, func(b batch) string {
		return fmt.Sprintf("count by (%s) (%s)", b.groupingWith(slices.Concat(p.nameLabels(), conventions.ScopeLabels)...), b.narrow(p.requests))
	}, func(group *Candidate, rows []rules.Sample) {
		candidates = append(candidates, p.splitGroup(group, rows)...)
	})
	candidates = append(candidates, filter(groups, func(c *Candidate) bool { return c.err != nil })...)
	slices.SortFunc(candidates, func(a, b *Candidate) int { return cmp.Compare(a.String(), b.String()) })
	return filter(candidates, func(c *Candidate) bool { return p.isWanted(c.serviceName) }), nil
}

func (s Survey) isWanted(service string) bool {
	return len(s.OnlyServices) == 0 || slices.Contains(s.OnlyServices, service)
}

// groupByServiceLabel prefers the exported label. Where there is one, the plain label names the proxy or collector.
func (p presetSurvey) groupByServiceLabel(counts []rules.Sample) (groups []*Candidate) {
	plain, exported, isCollector := p.serviceLabel, exportedPrefix+p.serviceLabel, map[string]bool{}
	for _, count := range counts {
		if count.Labels[exported] != "" && !p.isServiceInSelector {
			isCollector[count.Labels[plain]] = true
		}
	}
	for _, count := range counts {
		label := plain
		if isCollector[count.Labels[plain]] {
			label = exported
		}
		if count.Labels[label] != "" {
			groups = append(groups, p.newCandidate(count, label, plain, exported))
		}
	}
	return groups
}

// nameLabels returns the labels that may hold the service instead of the preset's.
func (i instrumentation) nameLabels() []string {
	if i.serviceLabel != jobLabel || i.isServiceInSelector {
		return nil
	}
	return conventions.NameLabels
}

// splitGroup returns a candidate for each service and scope within one value of the preset's service label.
func (p presetSurvey) splitGroup(group *Candidate, rows []rules.Sample) []*Candidate {
	label := p.chooseServiceLabel(group, rows)
	names := slices.Concat(group.labelNames(), conventions.ScopeLabels, []string{label})
	byKey := map[string]*Candidate{}
	for _, row := range rows {
		if key := keyOfLabels(row.Labels, names); byKey[key] != nil {
			byKey[key].seriesCount += row.Value
		} else if row.Labels[label] != "" {
			byKey[key] = p.newCandidate(row, label, names...)
		}
	}
	return slices.Collect(maps.Values(byKey))
}

func (p presetSurvey) chooseServiceLabel(group *Candidate, rows []rules.Sample) string {
	job := group.Labels[group.ServiceLabel]
	if p.serviceLabelByJob[job] == jobLabel && namesProxy(job) { // addApplications divides it, and leaves its process out
		return group.ServiceLabel
	}
	for _, label := range p.nameLabels() {
		values := map[string]bool{}
		for _, row := range rows {
			values[row.Labels[label]] = true
		}
		isOneService := p.serviceLabelByJob[job] == jobLabel
		maps.DeleteFunc(values, func(value string, _ bool) bool {
			isPart := isOneService && shapes.Proxies.NoApplication.MatchString(value)
			return value == "" || isPart
		})
		isShared := conventions.SharedJobs.MatchString(job) || p.serviceLabelByJob[job] == label
		switch {
		case len(values) > 1, len(values) == 1 && isShared:
			return label
		case len(values) == 1:
			return group.ServiceLabel
		}
	}
	return group.ServiceLabel
}

func (p presetSurvey) newCandidate(count rules.Sample, serviceLabel string, labelNames ...string) *Candidate {
	c := &Candidate{Preset: p.preset, Labels: map[string]string{}, ServiceLabel: serviceLabel, seriesCount: count.Value}
	for _, name := range labelNames {
		c.Labels[name] = count.Labels[name]
	}
	value := c.Labels[serviceLabel]
	c.Route = p.parseRoute(serviceLabel, value)
	c.serviceName = deriveServiceName(cmp.Or(c.Route.Name, value), p.servicePattern)
	c.Match = p.buildMatch(c)
	switch {
	case c.serviceName == "":
		c.serviceName, c.err = quoteShortened(value), fmt.Errorf("the label %s has no ASCII letter or digit for a name; write its plan by hand", serviceLabel)
	case p.isServiceInSelector && !c.IsRoute() && !p.selectsByName(c):
		c.err = fmt.Errorf("preset %s can't select %s; move $service from its selectors to select.match", p.preset.Name, quoteShortened(value))
	}
	return c
}

var (
	// namespaceOrProviderPattern matches what is around the name in "shop/checkout" and "checkout@file".
	namespaceOrProviderPattern = regexp.MustCompile(`^.*/|@.*$`)
	// notInNamePattern leaves only what is also safe in a file name.
	notInNamePattern = regexp.MustCompile(`[^A-Za-z0-9_.-]+|\.{2,}`)
)

// deriveServiceName returns a valid name, or "".
func deriveServiceName(labelValue, servicePattern string) string {
	const maxLength = 100
	prefix, suffix, _ := strings.Cut(servicePattern, servicePlaceholder)
	whole := strings.TrimSuffix(strings.TrimPrefix(labelValue, prefix), suffix)
	clean := func(text string) string {
		text = strings.Trim(notInNamePattern.ReplaceAllString(text, "-"), "_.-")
		return text[:min(len(text), maxLength)]
	}
	return strings.TrimRight(cmp.Or(clean(namespaceOrProviderPattern.ReplaceAllString(whole, "")), clean(whole)), ".")
}
