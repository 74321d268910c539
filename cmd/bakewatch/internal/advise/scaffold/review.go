package scaffold

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/rules"
)

// reviewPlan compares what the plan selects with what was found. Owners, limits, modes and other choices of the team
// cause no proposal.
func (f Folder) reviewPlan(p existingPlan, service survey.Service) Result {
	result := Result{Service: p.Service, Status: StatusUpToDate, File: filepath.Join(filepath.Dir(f.Daemon.FilePath), filepath.FromSlash(p.File))}
	measured := slices.DeleteFunc(slices.Clone(service.Candidates), func(c *survey.Candidate) bool {
		return !p.measuresRequestsOf(c) || f.describeOtherReporter(p, c) != ""
	})
	switch best := service.Candidates[0]; {
	case p.PrometheusName != f.PrometheusName:
		result.Status, result.Details = StatusNotCompared, []string{"it uses [prometheus." + p.PrometheusName + "]"}
	case best.IsOnlyProbed() && len(p.probes) > 0:
	case len(measured) == 0 && best.SeesOnlyConnections():
		result.Status, result.Details = StatusNotCompared, []string{"only ztunnel's TCP connections have its name now"}
	case p.seesOnlyProbes():
		result.Details = []string{"move the plan away and run init again: it sees only probes, but the service is scraped too"}
	case best.IsOnlyProbed():
		result.Status, result.Details = StatusNotCompared, []string{"only probes have its name now"}
	case len(measured) == 0 && p.seesOnlyInstances():
		result.Details = []string{"move the plan away and run init again: it sees only instances, but the service has " + metricNameOf(best.Preset.RequestsSelector)}
	case len(measured) == 0 && p.seesOnlyConnections() && best.Preset.RequestsSelector != "":
		result.Details = []string{"move the plan away and run init again: it sees only connections, but the service has " + metricNameOf(best.Preset.RequestsSelector)}
	case len(measured) == 0 && !best.HasPreset():
		result.Status, result.Details = StatusNotCompared, []string{"no preset fits the service now, and the plan has its own choice of metrics"}
	case len(measured) == 0 && p.measuresRequestsOf(best):
		result.Details = []string{"move the plan away and run init again: " + f.describeOtherReporter(p, best)}
	case len(measured) == 0 && f.isMetricOfAnyPreset(p.requestsMetric):
		result.Details = []string{fmt.Sprintf("set preset = %s: the service has %s, but no %s", quoteTOML(best.Preset.Name), metricNameOf(best.Preset.RequestsSelector), p.requestsMetric)}
	case len(measured) == 0:
		result.Status, result.Details = StatusNotCompared, []string{"it measures no preset's requests"}
	case p.describeWrongRoutes(measured) != "":
		result.Details = []string{"move the plan away and run init again: " + p.describeWrongRoutes(measured)}
	default:
		result.Details = proposeChanges(p, measured)
	}
	if result.Status == StatusUpToDate && len(result.Details) > 0 {
		result.Status = StatusProposed
	}
	if i := slices.IndexFunc(measured, p.selects); i >= 0 && result.Status != StatusNotCompared {
		result.Details = append(result.Details, adviseProbes(p.SeriesSelection, measured[i])...)
		result.Details = append(result.Details, adviseErrors(p, measured[i])...)
	}
	if p.PrometheusName == f.PrometheusName && p.selects(service.Candidates[0]) {
		result.Details = append(result.Details, adviseBlackbox(p, service)...)
	}
	result.Details = append(result.Details, adviseScan(p.Plan, service.Scans)...)
	return result
}

// adviseErrors proposes no change, because the team may have removed the rule.
func adviseErrors(p existingPlan, c *survey.Candidate) []string {
	if p.errorRate.ErrorsSelector != "" || c.Guess.Errors == "" {
		return nil
	}
	return []string{"the plan judges no errors, but " + c.Guess.Errors + " may count them. For a plan that does, move this one away and run init again"}
}

func (f Folder) isMetricOfAnyPreset(metric string) bool {
	for _, preset := range f.Daemon.PresetsWithErrorRate(f.Catalog) {
		if metricNameOf(preset.RequestsSelector) == metric {
			return true
		}
	}
	return false
}

// proposeChanges takes the candidates whose metric the plan uses.
func proposeChanges(p existingPlan, candidates []*survey.Candidate) (changes []string) {
	propose := func(format string, args ...any) { changes = append(changes, fmt.Sprintf(format, args...)) }
	selected := slices.DeleteFunc(slices.Clone(candidates), func(c *survey.Candidate) bool { return !p.selects(c) })
	c := slices.Concat(selected, candidates)[0]
	match := newMatchSetting(c, p.Service, p.SeriesSelection.LabelMatchers)
	if len(selected) == 0 {
		propose("set %s: the plan selects no series", match)
	} else if i := slices.IndexFunc(selected, func(other *survey.Candidate) bool { return p.addsUp(c, other) }); i >= 0 {
		propose("set %s: the plan also counts the series with %s", match, selected[i])
	}
	if c.ScrapeInterval > time.Duration(p.EvaluationInterval) {
		propose("set %s: that is the scrape interval", newIntervalSetting(c))
	}
	if reason := describeWrongVersionSelection(p.SeriesSelection, c); reason != "" {
		propose("set %s: %s", newVersionSetting(c), reason)
	}
	if !c.CanSelectErrors(p.errorRate.ErrorsSelector) {
		propose("set %s %s: %s can't match", rules.JoinAnd(newErrorRateSettings(c)), p.describePlaceOfRule(errorRateKind), p.errorRate.ErrorsSelector)
	}
	switch histogram := p.latency.HistogramSelector; {
	case histogram == "": // the team has switched it off
	case p.takesFromPreset(latencyKind) && !c.HasUnversionedHistogram:
	case histogram != "" && histogram == c.Preset.HistogramSelector && !c.HasHistogram && p.latency.MaxLatencyAtQuantile.IsZero():
		propose("set enabled = false %s: %s has no durations for these series", p.describePlaceOfRule(latencyKind), histogram)
	}
	return changes
}

// addsUp reports whether the candidates differ only in labels that the plan doesn't select by.
func (p existingPlan) addsUp(c, other *survey.Candidate) bool {
	if c.Preset.Name != other.Preset.Name { // such as a sidecar and a waypoint
		return false
	}
	differs := false
	for name, value := range c.Labels {
		if _, isSelected := p.SeriesSelection.LabelMatchers[name]; other.Labels[name] != value {
			if differs = true; isSelected {
				return false
			}
		}
	}
	return differs
}

// describeWrongVersionSelection returns "" for what may be right, such as a label of the team's own.
func describeWrongVersionSelection(s rules.SeriesSelection, c *survey.Candidate) string {
	switch {
	case slices.ContainsFunc(slices.Concat(c.VersionSources, c.UnprovenVersions), func(v survey.VersionSource) bool { return usesVersionSource(s, v) }):
		return ""
	case !tellsVersionsApart(s) && len(c.VersionSources) > 0:
		return "it tells versions apart"
	case s.VersionLabel != "" && c.ExampleValue(s.VersionLabel) == "":
		return "the series have no label " + s.VersionLabel
	case s.VersionJoin != nil && c.WasJoinTried(*s.VersionJoin):
		return "the join with " + s.VersionJoin.MetricName + " finds no version"
	}
	return ""
}

func tellsVersionsApart(s rules.SeriesSelection) bool {
	return s.VersionLabel != "" || s.VersionJoin != nil || len(s.SlotMatchers) > 0 || s.PodLabel != ""
}

func usesVersionSource(s rules.SeriesSelection, v survey.VersionSource) bool {
	if v.Join == nil {
		return s.VersionLabel == v.Label
	}
	return reflect.DeepEqual(s.VersionJoin, v.Join)
}
