package livecheck

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/survey"
	"github.com/bakewatch/bakewatch/rules"
)

const checkVersionsName = "versions"

// checkVersions checks that the series tell versions apart in the way that the plan says.
func (c *ruleCheck) checkVersions(key string, s selector) {
	c.findExampleValues(s)
	own := slices.IndexFunc(s.matchers, func(m matcher) bool { return m.openPlaceholder == "version" })
	switch label := c.selection.VersionLabel; {
	case own >= 0:
		c.reportLiveVersions(s.matchers[own].key, s.matchers[own].Name, s)
	case label != "" && c.overridesLabel(key, label):
	case label != "" && c.hasLabel(s, label):
		c.reportLiveVersions("select.version", label, s)
		c.warnOfSeriesWithoutVersion("select.version", s, s.with(labelPresent(label)).String())
	case label != "":
		c.report(newFinding(LevelError, checkVersionsName, "select.version", "%s has no label %s; its labels are %s", s.metric, formatWord(label), formatWords(c.listLabels(s))).
			withHint("%s", c.suggestVersionSelection(s, "remove version, to compare only with the time before")))
	case c.selection.VersionJoin != nil:
		c.checkJoin(*c.selection.VersionJoin, s)
	case len(c.selection.SlotMatchers) > 0:
		c.checkSlots(key, s)
	case c.spec.PlanSeriesSelectionUse != rules.IgnorePlanSeriesSelection && !strings.Contains(c.option(key), "$version"):
		c.report(newFinding(LevelNote, checkVersionsName, "select.version", "versions can't be told apart, so rules compare only with the time before").
			withHint("%s", c.suggestVersionSelection(s, "")))
	}
}

// notAVersionLabelPattern matches the usual labels of targets and requests.
var notAVersionLabelPattern = regexp.MustCompile(`^(exported_)?(instance|pod|job|namespace|container|endpoint|service|app|code|status|status_code|method|path|route|handler|uri)$`)

func (c *ruleCheck) reportLiveVersions(key, label string, expr any) {
	versions := c.currentValues(label, expr)
	if len(versions) == 0 {
		return
	}
	c.exampleValues["version"] = versions[0]
	if len(versions) == 1 && slices.Contains([]string{"latest", "unknown", "main", "master", "dev", "(devel)"}, strings.ToLower(versions[0])) {
		c.report(newFinding(LevelWarning, checkVersionsName, key, "%s is %s, which won't change with a deployment", formatWord(label), versions[0]).
			withHint("set it to the version that you announce"))
		return
	}
	slices.Sort(versions)
	if notAVersionLabelPattern.MatchString(label) || runtimeVersionLabelPattern.MatchString(label) {
		c.report(newFinding(LevelWarning, checkVersionsName, key, "%s is %s, which doesn't look like the version of the service", formatWord(label), formatWords(versions)).
			withHint("use a label with the version that you announce, or a join"))
		return
	}
	c.report(newFinding(LevelNote, checkVersionsName, key, "%s tells versions apart. Live now: %s", formatWord(label), formatWords(versions)))
}

func (c *ruleCheck) warnOfSeriesWithoutVersion(key string, s selector, versionedExpr string) {
	if all, versioned := c.countSeries(s), c.queryNumber("count(%s)", versionedExpr); versioned < all/2 { // a few are of pods that come or go
		c.report(newFinding(LevelWarning, checkVersionsName, key, "only %v of the %v series of %s have a version, and the others aren't counted", versioned, all, s).
			withHint("give all instances a version"))
	}
}

func (c *ruleCheck) checkPartHasVersion(key string, part selector) {
	if label := c.selection.VersionLabel; label != "" && !c.overridesLabel(key, label) && c.hadSeries(part) && !c.hasLabel(part, label) {
		c.report(newFinding(LevelError, checkVersionsName, key, "%s has no label %s, so no version has any %s", part.metric, formatWord(label), key).
			withHint("add the label, or use join in [select]"))
	}
}

// Info metrics and labels that have the version of a runtime or library, not that of the service.
var (
	runtimeInfoMetricPattern   = regexp.MustCompile(`^(jvm|java|go|python|nodejs|ruby|php|dotnet|erlang|kube_node|kubernetes|nginx_ingress_controller|envoy|istio|flask_exporter)_(build_|runtime_|version_)?info$`)
	runtimeVersionLabelPattern = regexp.MustCompile(`(?i)(^|_)(go|java|jvm|python|node|runtime|sdk|distro|scope|os|kernel|kubelet|protocol|http|tls|api|chart)_?version$`)
)

func (c *ruleCheck) checkJoin(join rules.VersionJoin, s selector) {
	on := formatLabelList(join.SharedLabels...)
	shared := bindLabelValues("select.match", c.selection.LabelMatchers, c.placeholderValues)
	info := selector{join.MetricName, shared}.keepMatchers(func(m matcher) bool { return slices.Contains(join.SharedLabels, m.Name) })
	joined := fmt.Sprintf("%s and on (%s) %s", info, on, s)
	refuse := func(key, format string, args ...any) {
		c.report(newFinding(LevelError, checkVersionsName, key, format, args...).withHint("%s", c.suggestVersionSelection(s, "remove join, to compare only with the time before")))
	}
	if !c.hadSeries(selector{metric: join.MetricName}) {
		cause, hasSimilar := c.explainMissingMetric("select.join.metric", info, selector{})
		if !hasSimilar {
			cause.Hint = c.suggestVersionSelection(s, cause.Hint)
		}
		c.report(cause.Finding)
		return
	}
	for _, side := range []selector{s, {metric: join.MetricName}} {
		if i := slices.IndexFunc(join.SharedLabels, func(label string) bool { return !c.hadSeries(side.with(labelPresent(label))) }); i >= 0 {
			refuse("select.join.on", "%s has no label %s to join on; its labels are %s", side.metric, formatWord(join.SharedLabels[i]), formatWords(c.listLabels(side)))
			return
		}
	}
	switch versions := c.currentValues(join.VersionLabel, joined); {
	case c.queryNumber("count(%s)", joined) == 0:
		refuse("select.join.on", "no series of %s has the same %s as one of %s", join.MetricName, rules.JoinAnd(join.SharedLabels), s)
	case len(versions) == 0:
		refuse("select.join.label", "%s has no label %s for this service; its labels are %s", join.MetricName, formatWord(join.VersionLabel), formatWords(labelNamesOf(c.query("topk(1, %s)", joined))))
	case runtimeInfoMetricPattern.MatchString(join.MetricName) || runtimeVersionLabelPattern.MatchString(join.VersionLabel):
		refuse("select.join.metric", "%s of %s is the version of the runtime (%s), not of the service, so no deployment will match it", join.VersionLabel, join.MetricName, formatWords(versions))
	case c.newSurvey().IsShared(s.metric) && c.newSurvey().IsShared(join.MetricName):
		refuse("select.join.metric", "%s of %s is the version of the proxy or exporter (%s), not of the service, so no deployment will match it", join.VersionLabel, join.MetricName, formatWords(versions))
	case !slices.ContainsFunc(join.SharedLabels, isInstanceLabel) && c.queryNumber("max(count by (%s) (%s))", on, joined) > 1:
		refuse("select.join.on", "several series of %s have the same %s, so nothing is counted while two versions run", join.MetricName, rules.JoinAnd(join.SharedLabels))
	default:
		c.reportLiveVersions("select.join", join.VersionLabel, joined)
		c.warnOfSeriesWithoutVersion("select.join", s, fmt.Sprintf("%s and on (%s) %s", s, on, info.with(labelPresent(join.VersionLabel))))
	}
}

func isInstanceLabel(label string) bool {
	return strings.Contains(label, "instance") || strings.Contains(label, "pod")
}

func labelNamesOf(samples []rules.Sample) []string {
	if len(samples) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(samples[0].Labels)), func(name string) bool { return strings.HasPrefix(name, "__") })
}

// checkSlots accepts a slot that is idle now.
func (c *ruleCheck) checkSlots(key string, s selector) {
	var live []string
	for _, name := range slices.Sorted(maps.Keys(c.selection.SlotMatchers)) {
		slot := s.with(bindLabelValues("select.slots."+name, c.selection.SlotMatchers[name], c.placeholderValues)...)
		if c.countSeries(slot) > 0 {
			live, c.exampleValues["slot"] = append(live, name), name
		} else if !c.hadSeries(slot) {
			cause := c.explainMissingSeries(key, slot)
			if cause.CheckName == checkUnknownValue && !cause.isTypo {
				cause.Level = LevelWarning // it may not have been used yet
			}
			c.report(cause.Finding)
		}
	}
	c.report(newFinding(LevelNote, checkVersionsName, "select.slots", "slots tell versions apart. Live now: %s", cmp.Or(formatWords(live), "none")))
}

// suggestVersionSelection proposes what init would write.
func (c *ruleCheck) suggestVersionSelection(s selector, otherwise string) string {
	var found []survey.VersionSource
	if c.err == nil {
		found, c.err = c.newSurvey().FindVersionSources(c.ctx, s.String())
	}
	if len(found) == 0 {
		return otherwise
	}
	if j := found[0].Join; j != nil {
		return fmt.Sprintf(`in [select], use join = { metric = %q, on = ["%s"], label = %q }`, j.MetricName, strings.Join(j.SharedLabels, `", "`), j.VersionLabel)
	}
	return fmt.Sprintf("in [select], use version = %q", found[0].Label)
}

func findVersionLabel(names []string) string {
	for _, name := range names {
		if strings.HasSuffix(name, "version") && !runtimeVersionLabelPattern.MatchString(name) && !strings.HasPrefix(name, "source_") {
			return name
		}
	}
	return ""
}
