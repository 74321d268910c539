package survey

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// maxProxyCounters is enough for a proxy that counts by listener, by route and by backend.
	maxProxyCounters = 5
	// maxProxyRows is for one job: a row for each instance and application. It is below the default of limits.series.
	maxProxyRows = 10_000
)

// proxy is a job that may count the requests of applications behind it.
type proxy struct {
	*Candidate
	// counters have an HTTP status, the best first.
	counters []Guess
	// isNamed means that the job, or each of its counters, has the name of a proxy.
	isNamed bool
}

// division is the series of one of a proxy's counters, by a label that may name applications.
type division struct {
	Guess
	label string
	rows  []rules.Sample
	// isSure is false if the values may as well be tenants, modules or dependencies.
	isSure bool
}

func namesProxy(name string) bool {
	w := splitWords(name)
	return w.has(shapes.Proxies.Names) && !w.has(shapes.Proxies.OtherNames)
}

// asProxy has no counters if the candidate can't be one.
func asProxy(c *Candidate) proxy {
	p := proxy{Candidate: c, isNamed: namesProxy(c.serviceName)}
	switch {
	case c.Preset.IsShared, c.Preset.IsSidecar, c.Preset.IsUserDefined, c.Labels[exportedPrefix+jobLabel] != "":
	case !c.HasPreset():
		p.counters = c.inventory.listHTTPCounters()
		p.isNamed = p.isNamed || !slices.ContainsFunc(p.counters, func(g Guess) bool { return !namesProxy(g.Requests) })
	case p.isNamed && findHTTPStatusLabel(c.ErrorsSelector) != "":
		p.counters = []Guess{{Requests: c.Preset.RequestsSelector, Errors: c.ErrorsSelector, Histogram: cmp.Or(c.Guess.Histogram, c.Preset.HistogramSelector)}}
	}
	return p
}

// findHTTPStatusLabel returns "" if the selector finds its errors in another way.
func findHTTPStatusLabel(errorsSelector string) string {
	errors, _ := probe.ParseSelector(errorsSelector) // without it, there are no matchers
	if len(errors.Matchers) == 1 && errors.Matchers[0].Value == httpStatus.Errors {
		return errors.Matchers[0].Name
	}
	return ""
}

// listHTTPCounters adds the counters of forwarded requests to those of the job's own work.
func (v *inventory) listHTTPCounters() (found []Guess) {
	var names []string
	for _, o := range v.rankCounters() {
		names = append(names, o.name)
	}
	for _, name := range slices.Sorted(maps.Keys(v.counters)) {
		rest := filter(splitWords(name), func(word string) bool { return !shapes.Proxies.Forwarding.MatchString(word) })
		if !slices.Contains(names, name) && !v.isOwnWork(name, true) && v.isOwnWork(strings.Join(rest, "_"), true) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		errors, _ := selectErrors(probe.Selector{Metric: name}, v.counters[name].statuses, guessedStatuses)
		if findHTTPStatusLabel(errors) != "" && len(found) < maxProxyCounters {
			found = append(found, Guess{Requests: name, Errors: errors, Histogram: v.guessHistogram(name)})
		}
	}
	return found
}

// applicationLabels has the exported form of each too, because a target's own label pushes that of a series aside.
func applicationLabels() (names []string) {
	for _, name := range shapes.Proxies.Labels {
		names = append(names, exportedPrefix+name, name)
	}
	return names
}

// readDivisions returns the best division of each proxy that has one. A failed query is the error of its candidate.
func (s Survey) readDivisions(ctx context.Context, proxies map[*Candidate]proxy) map[*Candidate]division {
	found := map[*Candidate]division{}
	candidates := slices.SortedFunc(maps.Keys(proxies), func(a, b *Candidate) int { return cmp.Compare(a.String(), b.String()) })
	s.queryEachCandidate(ctx, s.Now, candidates, func(b batch) string {
		var names []string
		for _, c := range b {
			for _, g := range proxies[c].counters {
				names = append(names, regexp.QuoteMeta(g.Requests))
			}
		}
		counters := probe.MetricsLike(strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), "|"), "")
		for _, label := range slices.Compact(slices.Sorted(slices.Values(statusLabels(guessedStatuses)))) { // a scanner's made-up host gets only these
			counters = counters.With(probe.NewMatcher(labels.MatchNotRegexp, label, "4.."))
		}
		grouping := b.groupingWith(slices.Concat(applicationLabels(), conventions.ScopeLabels, []string{model.MetricNameLabel, model.InstanceLabel})...)
		return fmt.Sprintf("topk by (%s) (%d, sum by (%s) (%s)) or group by (%[3]s) (%[5]s)", b.groupingWith(), maxProxyRows, grouping, b.narrow(counters),
			b.narrow(probe.MetricsLike(shapes.Proxies.ProcessMetrics.text, "")))
	}, func(c *Candidate, rows []rules.Sample) {
		if d, isFound := proxies[c].chooseDivision(rows); isFound {
			found[c] = d
		}
	})
	return found
}

// chooseDivision prefers one that is sure, then the earlier label, and then the better counter.
func (p proxy) chooseDivision(rows []rules.Sample) (_ division, isFound bool) {
	var all []division
	for _, label := range applicationLabels() {
		isOfProcess := slices.ContainsFunc(rows, func(row rules.Sample) bool {
			return row.Labels[label] != "" && shapes.Proxies.ProcessMetrics.MatchString(row.Labels[model.MetricNameLabel])
		})
		for _, g := range p.counters {
			d := division{Guess: g, label: label, rows: filter(rows, func(row rules.Sample) bool {
				return row.Labels[model.MetricNameLabel] == g.Requests && p.namesApplication(row.Labels[label])
			})}
			hasSeveral := !hasOneValueEach(listLabelSets(d.rows), label, []string{model.InstanceLabel})
			isHost := isStandInLabel(label)
			isOnlyApplication := len(d.rows) > 0 && p.isNamed && !isHost
			isOnlyProxy := !isHost && p.onlyForwards(g)
			d.isSure = p.isNamed || isOnlyProxy
			if !isOfProcess && (hasSeveral || isOnlyApplication) {
				all = append(all, d)
			}
		}
	}
	all = slices.Concat(filter(all, func(d division) bool { return d.isSure }), all)
	if len(all) == 0 {
		return division{}, false
	}
	return all[0], true
}

// onlyForwards is true if all the job's work is HTTP requests of which it knows no routes.
func (p proxy) onlyForwards(g Guess) bool {
	isMainWork := g.Requests == p.Guess.Requests && slices.Contains(splitWords(g.Requests), "http")
	return isMainWork && !p.hasRoutes && !splitWords(p.serviceName).has(shapes.Proxies.OtherNames)
}

func (p proxy) namesApplication(value string) bool {
	name := deriveServiceName(value, servicePlaceholder)
	return name != "" && name != p.serviceName && !shapes.Proxies.NoApplication.MatchString(value)
}

func listLabelSets(rows []rules.Sample) (sets []map[string]string) {
	for _, row := range rows {
		sets = append(sets, row.Labels)
	}
	return sets
}
