package scaffold

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	errorRateKind = "error-rate"
	latencyKind   = "latency"
	// maxOtherCandidatesNamed keeps a plan short if there is a namespace for each pull request.
	maxOtherCandidatesNamed = 3
)

// renderPlan leaves out what the preset and the daemon's defaults already say.
func (f Folder) renderPlan(service survey.Service, ownRules, frontRules string) string {
	c, defaults := service.Candidates[0], f.Daemon.PlanDefaults
	settings := []setting{{key: "service", value: quoteTOML(service.Name), comment: "as in your deployment events"}, {key: "owner", value: quoteTOML(cmp.Or(c.Owner, "unassigned"))}}
	if c.Owner == "" {
		settings[1].comment = "name the team"
	}
	settings = append(settings, setting{"environments", formatList([]string{f.chooseEnvironment(service)}), "where these series come from"})
	if c.HasPreset() {
		settings = append(settings, setting{"preset", quoteTOML(c.Preset.Name), describeTraffic(c)})
	} else if c.Proxy != "" {
		settings = append(settings, setting{"implicit_rules", "false", "they would watch the process of " + c.Proxy})
	}
	if service.Blackbox.Selector != "" {
		settings = append(settings, newBlackboxSetting(service.Blackbox.Selector))
	}
	if defaults.EnforcementMode == rules.ModeEnforce {
		settings = append(settings, setting{"mode", quoteTOML("notify"), "remove it once you trust the plan"})
	}
	if len(f.Daemon.PrometheusServers) > 1 && defaults.PrometheusName != f.PrometheusName {
		settings = append(settings, setting{key: "source", value: quoteTOML(f.PrometheusName)})
	}
	if c.ScrapeInterval > time.Duration(defaults.EvaluationInterval) {
		settings = append(settings, newIntervalSetting(c))
	}
	if !maps.Equal(c.Match, c.Preset.SeriesSelection.LabelMatchers) || len(defaults.SeriesSelection.LabelMatchers) > 0 {
		settings = append(settings, newMatchSetting(c, service.Name, defaults.SeriesSelection.LabelMatchers))
	}
	inherited := defaults.SeriesSelection
	if !tellsVersionsApart(inherited) {
		inherited = c.Preset.SeriesSelection
	}
	if len(c.VersionSources) == 0 || !usesVersionSource(inherited, c.VersionSources[0]) {
		settings = append(settings, newVersionSetting(c))
	}
	if labels := c.UnusualRouteLabels(); len(labels) > 0 {
		settings = append(settings, setting{key: "select.route_labels", value: formatList(labels)})
	}
	return "# From bakewatch init. It only notifies. For what it does: bakewatch check --explain\n" + formatSettings(settings) + renderRemarks(service) +
		offerProbes(service.Blackbox) + f.renderRollback(c) + ownRules + renderProbeRule(service) + frontRules + offerRefusals(c) + offerScan(service.Scans)
}

// renderRollback returns the lines from notifying to rolling back, as comments. They fit the daemon's file from init.
func (f Folder) renderRollback(c *survey.Candidate) string {
	if _, ok := f.Daemon.Executors["deployer"]; !ok && len(f.Daemon.Executors) > 0 || f.Daemon.PlanDefaults.EnforcementMode == rules.ModeEnforce {
		return ""
	}
	authority := `[{ decide = "auto" }]`
	if c.SeesOnlyConnections() {
		authority = `[{ decide = "auto" }, { decide = "ask" }]  # needs [group.oncall] in the config file`
	}
	return `
# To roll back, uncomment these lines, and [executor.deployer] in the config file.
# mode      = "enforce"
# rollback  = [{ use = "deployer", reversible = true }]  # only if a rollback is always safe
# authority = ` + authority + "\n"
}

func newIntervalSetting(c *survey.Candidate) setting {
	return setting{"interval", quoteTOML(rules.Duration(c.ScrapeInterval).String()), "the scrape interval"}
}

func newMatchSetting(c *survey.Candidate, service string, earlier map[string]string) setting {
	return setting{key: "select.match", value: formatInlineTable(mergeMatch(c, service, earlier))}
}

// mergeMatch keeps those of the earlier matchers that fit the candidate.
func mergeMatch(c *survey.Candidate, service string, earlier map[string]string) map[string]string {
	match := maps.Clone(c.Match)
	if value, isSet := match[c.ServiceLabel]; isSet && !canSelect(c, c.ServiceLabel, value, service) { // the plan has another name
		match[c.ServiceLabel] = promql.EscapeDollars(c.Labels[c.ServiceLabel])
	}
	for name, value := range earlier {
		if _, isSet := match[name]; !isSet && canSelect(c, name, value, service) {
			match[name] = value
		}
	}
	return match
}

func newVersionSetting(c *survey.Candidate) setting {
	if len(c.VersionSources) == 0 {
		return setting{key: "select.version", value: `""`}
	}
	return newSettingOfSource(c.VersionSources[0])
}

func newSettingOfSource(v survey.VersionSource) setting {
	comment := "now " + rules.JoinAnd(v.LiveVersions)
	if v.Join == nil {
		return setting{"select.version", quoteTOML(v.Label), comment}
	}
	return setting{"select.join", fmt.Sprintf("{ metric = %s, on = %s, label = %s }", quoteTOML(v.Join.MetricName), formatList(v.Join.SharedLabels), quoteTOML(v.Label)), comment}
}

// renderRemarks returns comments on what a person should look at.
func renderRemarks(service survey.Service) string {
	var text strings.Builder
	c := service.Candidates[0]
	text.WriteString(remarkOnGuess(c))
	if unproven := describeUnprovenVersion(c); unproven != "" {
		text.WriteString("# A deployment is compared with the time before it, because " + unproven + "\n")
	} else if len(c.VersionSources) == 0 && !c.IsOnlyProbed() {
		text.WriteString("# No label tells versions apart, so a deployment is compared with the time before it.\n")
	}
	if advice := adviseWayBack(c); advice != "" {
		text.WriteString("# For a first rollback, " + advice + ".\n")
	}
	text.WriteString(remarkOnVersionSource(c))
	if c.Preset.HistogramSelector != "" && !c.HasHistogram {
		fmt.Fprintf(&text, "# Latency isn't judged: %q has no durations for these series.\n", c.Preset.HistogramSelector)
	} else if c.HasOnlyMean {
		fmt.Fprintf(&text, "# Only the mean latency is judged: %q has no buckets.\n", cmp.Or(c.Guess.Histogram, c.Preset.HistogramSelector))
	}
	if c.HasOnlyProbes && c.RequestsPerSecond > 0 {
		text.WriteString("# So far it has answered only scrapes and health checks. To leave them out, list their routes in select.probes.\n")
	} else if c.HasOnlyProbes {
		text.WriteString("# So far it has answered only probes, which no rule counts. If they are its work, set select.usual_probes = []\n")
	}
	others := listCandidatesLeftOut(service)
	if len(others) > 0 {
		text.WriteString("# More series have this name. For each other environment, copy the plan and change environments and the labels to match:\n")
	}
	for i, other := range others {
		if i == maxOtherCandidatesNamed {
			fmt.Fprintf(&text, "#   and %d more\n", len(others)-i)
			break
		}
		fmt.Fprintf(&text, "#   %s\n", other)
	}
	return text.String()
}

func remarkOnVersionSource(c *survey.Candidate) string {
	if len(c.VersionSources) == 0 {
		return ""
	}
	var text strings.Builder
	if v := c.VersionSources[0]; v.HasOutlivedInstances {
		fmt.Fprintf(&text, "# %s stayed at %s while all instances were replaced. If it stays so, a deployment is compared with the time before it.\n", v.Label, v.LiveVersions[0])
		text.WriteString("# Put the deployed version or commit into it. Until then, " + wayBackAdvice + ".\n")
	} else if !v.HasChanged {
		fmt.Fprintf(&text, "# Only version %s was seen. Make sure that %s changes with each deployment.\n", c.VersionSources[0].LiveVersions[0], c.VersionSources[0].Label)
	}
	return text.String()
}

// describeUnprovenVersion returns "" unless the plan leaves out the only version that the service tells.
func describeUnprovenVersion(c *survey.Candidate) string {
	if len(c.VersionSources) > 0 || len(c.UnprovenVersions) == 0 {
		return ""
	}
	v := c.UnprovenVersions[0]
	return fmt.Sprintf("%s wasn't seen to change from %s. If it changes with each deployment, replace the plan's select.version with %s",
		v.Label, v.LiveVersions[0], newSettingOfSource(v))
}

// listCandidatesLeftOut returns other series of the same instrumentation, such as those of other namespaces.
func listCandidatesLeftOut(service survey.Service) []*survey.Candidate {
	best := service.Candidates[0]
	return slices.DeleteFunc(slices.Clone(service.Candidates[1:]), func(c *survey.Candidate) bool {
		return c.Preset.Name != best.Preset.Name || c.Preset.IsShared != best.Preset.IsShared
	})
}

// wayBackAdvice is for a service whose metrics don't say which version ran before.
const wayBackAdvice = `give the executor live = ["./live.sh"], which prints the running version, or announce with --previous VERSION`

// adviseWayBack returns "" if the metrics show a healthy version to roll back to. A proxy's errors have no version.
func adviseWayBack(c *survey.Candidate) string {
	hasOnlyErrorsAtProxy := c.Front != nil && c.ErrorsSelector == ""
	if hasOnlyErrorsAtProxy || len(c.VersionSources) == 0 {
		return wayBackAdvice
	}
	return ""
}

// renderRules returns the changes that the preset's rules need. Without data, they don't keep a version from passing.
func renderRules(c *survey.Candidate) (text string) {
	if c.ErrorsSelector != c.Preset.ErrorsSelector {
		text += renderRule(errorRateKind, newErrorRateSettings(c)...)
	}
	if c.HasUnversionedHistogram && c.HasPreset() {
		text += renderRule(latencyKind, setting{"enabled", "false", "its series have no version"})
	}
	return text + renderGuessedRules(c)
}

func renderRule(kind string, settings ...setting) string {
	return "\n[[rule]]\n" + formatSettings(append([]setting{{key: "kind", value: quoteTOML(phrase.Kind(kind))}}, settings...))
}

func newErrorRateSettings(c *survey.Candidate) []setting {
	return []setting{{key: "errors", value: quoteTOML(c.ErrorsSelector)}, {key: "requests", value: quoteTOML(c.Preset.RequestsSelector)}}
}

func describeTraffic(c *survey.Candidate) string {
	noun := "requests"
	if c.SeesOnlyConnections() {
		noun = "new connections"
	}
	switch rate := c.RequestsPerSecond; {
	case c.IsOnlyProbed():
		return "nothing counts its requests"
	case rate == 0:
		return fmt.Sprintf("no %s in the last %s", noun, survey.TrafficWindow)
	case rate < 10:
		return fmt.Sprintf("%.2g %s/s", rate, noun)
	default:
		return fmt.Sprintf("%.0f %s/s", rate, noun)
	}
}

func describeVersionSource(c *survey.Candidate) string {
	if len(c.VersionSources) == 0 {
		return "no versions"
	}
	if v := c.VersionSources[0]; v.HasOutlivedInstances {
		return v.Label + " stayed at " + v.LiveVersions[0] + " while instances were replaced"
	}
	if join := c.VersionSources[0].Join; join != nil {
		return "versions in " + join.MetricName
	}
	return "versions in the label " + c.VersionSources[0].Label
}
