package survey

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
)

// VersionSource is a label that tells versions apart.
type VersionSource struct {
	Label string
	// Join is nil if the requests have the label themselves.
	Join *rules.VersionJoin
	// LiveVersions are valid versions, so they are safe to print.
	LiveVersions []string
	// HasChanged means that it had another value within two weeks.
	HasChanged bool
	// HasOutlivedInstances means that it had no other value, although all instances were replaced. Only the first source has it.
	HasOutlivedInstances bool
}

// fitsSeries reports whether the source can tell the version of a series with these labels.
func (v VersionSource) fitsSeries(series map[string]string) bool {
	if v.Join == nil {
		return series[v.Label] != ""
	}
	return hasAllLabels(series, v.Join.SharedLabels)
}

func hasAllLabels(series map[string]string, names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return series[name] == "" })
}

// versionLabels returns the labels of the requests that may hold the version. Those of a proxy hold its own.
func (i instrumentation) versionLabels() (names []string) {
	if i.versionLabel != "" {
		names = append(names, i.versionLabel)
	}
	if i.preset.IsShared {
		return names
	}
	return append(names, filter(conventions.VersionLabels, func(name string) bool { return name != i.versionLabel })...)
}

// namedVersionLabels returns labels such as mlflow_version, which begin like the services or their counter.
func (i instrumentation) namedVersionLabels(candidates ...*Candidate) (names []string) {
	if i.preset.IsShared {
		return nil
	}
	names = nameVersionLabels(i.requests.Metric)
	for _, c := range candidates {
		names = append(names, nameVersionLabels(c.serviceName)...)
	}
	names = filter(names, func(name string) bool { return !slices.Contains(i.versionLabels(), name) })
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// nameVersionLabels returns my_version and my_shop_version for my_shop_http_requests_total. It stops at a word for
// the work, or for something else that has versions, such as a protocol or a library.
func nameVersionLabels(name string) (names []string) {
	prefix := ""
	for _, word := range splitWords(name) {
		if (words{word}).namesWork() || shapes.Words.OtherVersions.MatchString(word) {
			break
		}
		prefix += word + "_"
		names = append(names, prefix+"version")
	}
	return filter(names, model.LegacyValidation.IsValidLabelName)
}

func (i instrumentation) versionJoins() (joins []joinConvention) {
	if j := i.preset.SeriesSelection.VersionJoin; j != nil {
		joins = append(joins, joinConvention{Metric: regexp.QuoteMeta(j.MetricName), On: j.SharedLabels, Labels: []string{j.VersionLabel}})
	}
	if i.preset.IsShared {
		return joins
	}
	return append(joins, conventions.Joins...)
}

// findVersionSources prefers sources that were seen to change, then the usual labels, then joins, and then named labels.
func (p presetSurvey) findVersionSources(ctx context.Context, candidates []*Candidate) {
	for _, c := range candidates {
		for _, label := range p.versionLabels() {
			// The preset's label may have several values in one process: a mesh reports on other pods.
			if label == p.versionLabel || hasOneValueEach(c.examples[0], label, conventions.ProcessLabels) {
				c.addVersionSource(VersionSource{Label: label}, c.examples)
			}
		}
	}
	for _, join := range p.versionJoins() {
		p.tryVersionJoin(ctx, filter(candidates, func(c *Candidate) bool { return len(c.examples[0]) > 0 && hasAllLabels(c.examples[0][0], join.On) }), join)
	}
	for _, c := range candidates {
		for _, label := range p.namedVersionLabels(c) {
			if hasOneValueEach(c.examples[0], label, conventions.ProcessLabels) {
				c.addVersionSource(VersionSource{Label: label}, c.examples)
			}
		}
		c.VersionSources = slices.Concat(
			filter(c.VersionSources, func(v VersionSource) bool { return v.HasChanged }),
			filter(c.VersionSources, func(v VersionSource) bool { return !v.HasChanged }))
		p.holdBackVersions(c)
	}
	p.findConstantLabels(ctx, candidates)
}

// holdBackVersions wants to see a change where the version may be that of another's program, which stays in a release
// of settings. A watch that waits for requests with the announced version would then page people.
func (p presetSurvey) holdBackVersions(c *Candidate) {
	isUnproven := func(v VersionSource) bool {
		isNamed := v.Join == nil && slices.Contains(p.namedVersionLabels(c), v.Label)
		hidesSeries := v.Join == nil || c.Guess.Requests != "" // a join alone doesn't hide up
		isRiskBesideProxy := c.isOwnJob && hidesSeries
		needsProof := isNamed || isRiskBesideProxy
		return needsProof && !v.HasChanged
	}
	c.UnprovenVersions = filter(c.VersionSources, isUnproven)
	c.VersionSources = slices.DeleteFunc(c.VersionSources, isUnproven)
}

func (c *Candidate) hasAnyVersion() bool { return len(c.VersionSources)+len(c.UnprovenVersions) > 0 }

// findConstantLabels compares today's instances with those of the oldest instant that has any.
func (p presetSurvey) findConstantLabels(ctx context.Context, candidates []*Candidate) {
	for n, ago := range lookbacks[1:] {
		suspects := filter(candidates, func(c *Candidate) bool {
			isOldest := len(c.examples[n+1]) > 0 && !slices.ContainsFunc(c.examples[n+2:], func(e []map[string]string) bool { return len(e) > 0 })
			return isOldest && len(c.VersionSources) > 0 && !c.VersionSources[0].HasChanged && !p.preset.IsShared
		})
		p.queryEachCandidate(ctx, p.Now, suspects, func(b batch) string {
			return fmt.Sprintf("group by (%s) (%s) unless group by (%[1]s) (%[2]s and on (%s) %[2]s offset %[4]s)",
				b.groupingWith(), b.narrow(p.requests), b.groupingWith(conventions.ProcessLabels...), rules.Duration(ago))
		}, func(c *Candidate, _ []rules.Sample) { c.VersionSources[0].HasOutlivedInstances = true })
	}
}

// hasOneValueEach reports whether series that agree in the key's labels also agree in the label. The version of an
// API or a protocol differs within a process.
func hasOneValueEach(series []map[string]string, label string, key []string) bool {
	values := map[string]string{}
	for _, s := range series {
		k := keyOfLabels(s, key)
		if value, isKnown := values[k]; isKnown && value != s[label] {
			return false
		}
		values[k] = s[label]
	}
	return true
}

// addVersionSource adds it if its label holds a version now.
func (c *Candidate) addVersionSource(v VersionSource, history seriesHistory) {
	var seen []string
	for n, series := range history {
		for _, s := range series {
			if value := s[v.Label]; rules.IsValidVersion(value) && !probe.FixedVersion.MatchString(value) && !conventions.NoVersion.MatchString(value) {
				seen = append(seen, value)
			}
		}
		if seen = slices.Compact(slices.Sorted(slices.Values(seen))); n == 0 {
			v.LiveVersions = slices.Clone(seen)
		}
	}
	if v.HasChanged = len(seen) > 1; len(v.LiveVersions) > 0 {
		c.VersionSources = append(c.VersionSources, v)
	}
}
