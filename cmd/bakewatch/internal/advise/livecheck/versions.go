package livecheck

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podselect"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const checkVersionsName = "versions"

// checkVersions checks that the series tell versions apart in the way that the plan says.
func (c *ruleCheck) checkVersions(key string, s probe.Selector) {
	c.findExampleValues(s)
	own := slices.IndexFunc(s.Matchers, func(m probe.Matcher) bool { return m.OpenPlaceholder == "version" })
	switch label := c.selection.VersionLabel; {
	case own >= 0:
		c.reportLiveVersions(s.Matchers[own].Key, s.Matchers[own].Name, s)
	case label != "" && c.overridesLabel(key, label):
	case label != "" && c.hasLabel(s, label):
		c.reportLiveVersions("select.version", label, s)
		c.warnOfSeriesWithoutVersion("select.version", s, s.With(probe.Present(label)).String())
	case label != "":
		c.report(newFinding(LevelError, checkVersionsName, "select.version", "%s has no label %s; its labels are %s", s.Metric, formatWord(label), formatWords(c.listLabels(s))).
			withHint("%s", c.suggestVersionSelection(s, `set version = "", to compare only with the time before`)))
	case c.selection.VersionJoin != nil:
		c.checkJoin(*c.selection.VersionJoin, s)
	case c.selection.PodLabel != "":
		c.checkPods(key, s)
	case len(c.selection.SlotMatchers) > 0:
		c.checkSlots(key, s)
	case c.spec.PlanSeriesSelectionUse != rules.IgnorePlanSeriesSelection && !strings.Contains(c.option(key), "$version"):
		c.report(newFinding(LevelNote, checkVersionsName, "select.version", "versions can't be told apart, so rules compare only with the time before").
			withHint("%s", c.suggestVersionSelection(s, "")).withGist("Versions can't be told apart"))
	}
}

// checkPods checks only the labels. Which pods a version has is the daemon's to know.
func (c *ruleCheck) checkPods(key string, s probe.Selector) {
	label, namespace := c.selection.PodLabel, promql.NamespaceLabelOf(c.selection.PodLabel)
	_, isMatched := c.selection.LabelMatchers[namespace]
	switch {
	case c.overridesLabel(key, label):
	case !c.hasLabel(s, label):
		c.report(newFinding(LevelError, checkVersionsName, "select.pods", "%s has no label %s; its labels are %s", s.Metric, formatWord(label), formatWords(c.listLabels(s))).
			withHint("set pods to the label with the pod's name"))
	case !isMatched && !c.overridesLabel(key, namespace) && !c.hasLabel(s, namespace):
		c.report(newFinding(LevelError, checkVersionsName, "select.pods", "%s has no label %s, so pods of other namespaces can't be left out", s.Metric, formatWord(namespace)).
			withHint(`add the label or, if match selects only one namespace anyway, add %q = "" to it`, namespace))
	case c.matchOwnPods() != "":
		c.report(newFinding(LevelNote, checkVersionsName, "select.pods", "pods tell versions apart. Live now: %s", formatWords(c.currentValues(label, s))))
	default:
		c.report(newFinding(LevelNote, checkVersionsName, "select.pods", "pods tell versions apart. The workload's own must be among these: %s", formatWords(c.currentValues(label, s))))
	}
}

// matchOwnPods returns "" unless the plan is derived. That names the workload, but not its kind, or whether Flagger copies it.
func (c *ruleCheck) matchOwnPods() string {
	name := configs.WorkloadNameOf(c.plan)
	if name == "" || c.selection.PodLabel == "" {
		return ""
	}
	return podselect.MatchWorkloads([]workload.ID{{Name: name}, {Name: name + "-primary"}, {Name: name, Kind: workload.StatefulSet.Name}, {Name: name, Kind: workload.DaemonSet.Name}})
}

func (c *ruleCheck) reportLiveVersions(key, label string, expr any) {
	versions := c.currentValues(label, expr)
	if len(versions) == 0 {
		return
	}
	c.exampleValues["version"] = versions[0]
	if len(versions) == 1 && probe.FixedVersion.MatchString(versions[0]) {
		c.report(newFinding(LevelWarning, checkVersionsName, key, "%s is %s, which won't change with a deployment", formatWord(label), versions[0]).
			withHint("set it to the version that you announce"))
		return
	}
	slices.Sort(versions)
	if probe.UsualLabel.MatchString(label) || probe.RuntimeLabel.MatchString(label) {
		c.report(newFinding(LevelWarning, checkVersionsName, key, "%s is %s, which doesn't look like the version of the service", formatWord(label), formatWords(versions)).
			withHint("use a label with the version that you announce, or a join"))
		return
	}
	if key == "findings" { // a scanner also knows images that don't run
		c.report(newFinding(LevelNote, checkVersionsName, key, "%s tells versions apart. Scanned: %s", formatWord(label), formatWords(versions)))
		return
	}
	c.report(newFinding(LevelNote, checkVersionsName, key, "%s tells versions apart. Live now: %s", formatWord(label), formatWords(versions)).
		withGist("Live now: %s", formatWords(versions)))
}

func (c *ruleCheck) warnOfSeriesWithoutVersion(key string, s probe.Selector, versionedExpr string) {
	if all, versioned := c.countSeries(s), c.queryNumber("count(%s)", versionedExpr); versioned < all/2 { // a few are of pods that come or go
		c.report(newFinding(LevelWarning, checkVersionsName, key, "only %v of the %v series of %s have a version, and the others aren't counted", versioned, all, s).
			withHint("give all instances a version"))
	}
}

func (c *ruleCheck) checkPartHasVersion(key string, part probe.Selector) {
	if label := cmp.Or(c.selection.VersionLabel, c.selection.PodLabel); label != "" && !c.overridesLabel(key, label) && c.hadSeries(part) && !c.hasLabel(part, label) {
		c.report(newFinding(LevelError, checkVersionsName, key, "%s has no label %s, so no version has any %s", part.Metric, formatWord(label), key).
			withHint("add the label, or use join in [select]"))
	}
}

func (c *ruleCheck) checkJoin(join rules.VersionJoin, s probe.Selector) {
	on := probe.LabelList(join.SharedLabels...)
	shared := bindLabelValues("select.match", c.selection.LabelMatchers, c.placeholderValues)
	info := probe.Selector{Metric: join.MetricName, Matchers: shared}.Keep(func(m probe.Matcher) bool { return slices.Contains(join.SharedLabels, m.Name) })
	joined := fmt.Sprintf("%s and on (%s) %s", info, on, s)
	refuse := func(key, format string, args ...any) {
		c.report(newFinding(LevelError, checkVersionsName, key, format, args...).withHint("%s", c.suggestVersionSelection(s, `set version = "" instead of join, to compare only with the time before`)))
	}
	if !c.hadSeries(probe.Selector{Metric: join.MetricName}) {
		cause, hasSimilar := c.explainMissingMetric("select.join.metric", info, probe.Selector{})
		if !hasSimilar {
			cause.Hint = c.suggestVersionSelection(s, cause.Hint)
		}
		c.report(cause.Finding)
		return
	}
	for _, side := range []probe.Selector{s, {Metric: join.MetricName}} {
		if i := slices.IndexFunc(join.SharedLabels, func(label string) bool { return !c.hadSeries(side.With(probe.Present(label))) }); i >= 0 {
			refuse("select.join.on", "%s has no label %s to join on; its labels are %s", side.Metric, formatWord(join.SharedLabels[i]), formatWords(c.listLabels(side)))
			return
		}
	}
	switch versions := c.currentValues(join.VersionLabel, joined); {
	case c.queryNumber("count(%s)", joined) == 0:
		refuse("select.join.on", "no series of %s has the same %s as one of %s", join.MetricName, rules.JoinAnd(join.SharedLabels), s)
	case len(versions) == 0:
		refuse("select.join.label", "%s has no label %s for this service; its labels are %s", join.MetricName, formatWord(join.VersionLabel), formatWords(labelNamesOf(c.query("topk(1, %s)", joined))))
	case probe.RuntimeMetric.MatchString(join.MetricName) || probe.RuntimeLabel.MatchString(join.VersionLabel):
		refuse("select.join.metric", "%s of %s is the version of the runtime (%s), not of the service, so no deployment will match it", join.VersionLabel, join.MetricName, formatWords(versions))
	case c.newSurvey().IsShared(s.Metric) && c.newSurvey().IsShared(join.MetricName):
		refuse("select.join.metric", "%s of %s is the version of the proxy or exporter (%s), not of the service, so no deployment will match it", join.VersionLabel, join.MetricName, formatWords(versions))
	case !slices.ContainsFunc(join.SharedLabels, isInstanceLabel) && c.queryNumber("max(count by (%s) (%s))", on, joined) > 1:
		refuse("select.join.on", "several series of %s have the same %s, so nothing is counted while two versions run", join.MetricName, rules.JoinAnd(join.SharedLabels))
	default:
		c.reportLiveVersions("select.join", join.VersionLabel, joined)
		c.warnOfSeriesWithoutVersion("select.join", s, fmt.Sprintf("%s and on (%s) %s", s, on, info.With(probe.Present(join.VersionLabel))))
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
func (c *ruleCheck) checkSlots(key string, s probe.Selector) {
	var live []string
	for _, name := range slices.Sorted(maps.Keys(c.selection.SlotMatchers)) {
		slot := s.With(bindLabelValues("select.slots."+name, c.selection.SlotMatchers[name], c.placeholderValues)...)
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
func (c *ruleCheck) suggestVersionSelection(s probe.Selector, otherwise string) string {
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
		if strings.HasSuffix(name, "version") && !probe.RuntimeLabel.MatchString(name) && !strings.HasPrefix(name, "source_") {
			return name
		}
	}
	return ""
}
