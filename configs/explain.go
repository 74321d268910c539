package configs

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns/guessed"
	"github.com/bakewatch/bakewatch/internal/pace"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// ExplainPlan explains the plan in sentences: who decides about a rollback, when and how Bakewatch
// rolls back, and who is notified.
func (c ComponentCatalog) ExplainPlan(p rules.Plan) string {
	parts := c.ExplainPlanInParts(p)
	return parts.Title + parts.Authorities + strings.Join(parts.Rules, "") + parts.Rest
}

// PlanExplanation has the lines of ExplainPlan by topic. Details of a sentence follow it, indented.
type PlanExplanation struct {
	Title, Authorities string
	Rules              []string // in the order of the plan
	Rest               string
}

// ExplainPlanInParts is ExplainPlan for a page that arranges the parts itself.
func (c ComponentCatalog) ExplainPlanInParts(p rules.Plan) (parts PlanExplanation) {
	e := &planExplainer{componentCatalog: c}
	e.writeLine("%s %s, owned by %s", p.Service, describeEnvironmentsTierAndLabels(p), p.Owner)
	parts.Title = e.takeLines()
	e.explainAuthoritiesAndCalendars(p)
	if mistake := p.Origin.DescribeMistake(); mistake != "" {
		e.writeLine("%s", mistake)
	}
	e.explainGuess(p)
	parts.Authorities = e.takeLines()
	for _, spec := range p.Rules {
		e.explainRule(p, spec)
		e.explainMeaning(p, spec)
		parts.Rules = append(parts.Rules, e.takeLines())
	}
	for _, r := range p.Rollbacks {
		e.explainRollback(r)
	}
	e.explainReadiness(p)
	e.explainNotifications(p.NotificationChannels)
	e.explainBakeAndQueries(p)
	if !p.JudgesOnlyPods() {
		e.explainSeriesSelection(p.SeriesSelection)
	}
	if p.OwnSigns != "" {
		e.writeLine("If the application's own error counters rise, chat is notified. If no rule sees its errors, that is a breach, which never rolls back by itself.")
	}
	if p.TemplateName != "" {
		e.writeLine("This includes what the plan takes from template %q.", p.TemplateName)
	}
	for _, line := range p.Origin.Explain() {
		e.writeLine("%s", line)
	}
	e.writeLine("(plan %s, version %s)", p.File, p.Hash)
	parts.Rest = e.takeLines()
	return parts
}

type planExplainer struct {
	componentCatalog   ComponentCatalog
	explanationBuilder strings.Builder
	describedCalendars []string
}

func (e *planExplainer) takeLines() string {
	defer e.explanationBuilder.Reset()
	return e.explanationBuilder.String()
}

func (e *planExplainer) writeLine(format string, args ...any) {
	e.explanationBuilder.WriteString(printable.Line(fmt.Sprintf(format, args...)) + "\n")
}

func describeEnvironmentsTierAndLabels(p rules.Plan) string {
	where := "in every environment"
	if len(p.CoveredEnvironments) > 0 {
		where = "in " + rules.JoinAnd(p.CoveredEnvironments)
	}
	if p.Tier > 0 {
		where += fmt.Sprintf(", tier %d", p.Tier)
	}
	if len(p.Labels) > 0 {
		where += " (" + formatLabels(p.Labels) + ")"
	}
	return where
}

func formatLabels(labels map[string]string) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		parts = append(parts, name+"="+labels[name])
	}
	return strings.Join(parts, ", ")
}

// explainAuthoritiesAndCalendars explains who decides, and the calendars that this mentions.
func (e *planExplainer) explainAuthoritiesAndCalendars(p rules.Plan) {
	lines := append(ExplainPlanAuthorities(p), ExplainQuorumsForCI(p)...)
	for _, line := range lines {
		e.writeLine("%s", line)
	}
	text := strings.Join(lines, "\n")
	for _, name := range slices.Sorted(maps.Keys(p.Calendars)) {
		if strings.Contains(text, name) {
			e.explainCalendarOnce(name, p.Calendars[name])
		}
	}
}

func (e *planExplainer) explainBakeAndQueries(p rules.Plan) {
	e.writeLine("Bakewatch watches a deployment for %s after it goes live, and %s.", p.BakeDuration, e.describeWarmUp(p.Rules[0]))
	if len(p.EarlyPassGroups) > 0 {
		e.writeLine("Someone in %s can pass it early. It is still watched to the end.", rules.JoinOr(p.EarlyPassGroups))
	}
	if hasStatisticalTests(p) {
		if p.MinBakeDuration < p.BakeDuration {
			e.writeLine("A deployment can pass after %s, once the tests prove it healthy.", p.MinBakeDuration)
		}
		e.writeLine("At most %s healthy deployments is flagged by chance%s.", p.FalseAlarmRate, e.plainLimitsNotCountedNote(p))
	}
	if p.Objective > 0 {
		e.writeLine("With an objective of %s, the error budget is %s in 30 days.", p.Objective, rules.Duration(p.Objective.ErrorBudget(rules.ErrorBudgetPeriod)))
	}
	e.explainWait(p)
	e.explainPace(p)
	e.explainStages(p)
	if p.JudgesOnlyPods() {
		e.writeLine("Bakewatch reads pod state every %s, and doesn't judge requests. It notifies you if a rollout takes longer than %s.", p.EvaluationInterval, p.MaxRolloutDuration)
		return
	}
	source := "Prometheus"
	if p.PrometheusName != "" {
		source = fmt.Sprintf("Prometheus %q", p.PrometheusName)
	}
	e.writeLine("Bakewatch queries %s every %s, with a delay of %s.", source, p.EvaluationInterval, p.IngestionDelay)
	e.writeLine("It notifies you if Prometheus doesn't answer for %s or a rollout takes longer than %s.", p.MaxBlindDuration, p.MaxRolloutDuration)
	if len(p.DependsOn) > 0 {
		e.writeLine("%s depends on %s, which may be the cause instead.", p.Service, rules.JoinAnd(p.DependsOn))
	}
	e.explainReferenceServices(p)
	e.explainLaterLooks(p)
}

func (e *planExplainer) explainWait(p rules.Plan) {
	r := course.ReleaseOf(&p, rules.Deployment{})
	if r.Wait == 0 {
		e.writeLine("A rollback doesn't wait for a slow start, or for a late regression to end (wait_if_unsure).")
		return
	}
	e.writeLine("A rollback waits up to %s for a slow start, %s for a late regression to end, and %s while one fades (wait_if_unsure).",
		rules.Duration(r.Wait), rules.Duration(r.LateWait), rules.Duration(r.FadeWait))
	e.writeLine("    A longer outage can roll back a healthy version. Only a rule with for, or a static threshold, doesn't wait.")
}

func (e *planExplainer) explainPace(p rules.Plan) {
	if p.Pace != pace.Quick {
		return
	}
	e.writeLine("The pace is quick:")
	endsEarly := func(s rules.RuleSpec) bool {
		return s.EndsWarmUpEarly && time.Duration(s.WarmUpDuration) > course.SteadyTime
	}
	if slices.ContainsFunc(p.Rules, endsEarly) {
		e.writeLine("    Errors that don't fall for %s end the warm-up, unless earlier starts were like that.", rules.Duration(course.SteadyTime))
	} else {
		e.writeLine("    The warm-up stays as it is, because the plan sets it, or because it is short already.")
	}
}

func (e *planExplainer) explainStages(p rules.Plan) {
	if len(p.StageSpecs) == 0 {
		return
	}
	var each []string
	for _, s := range p.StageSpecs {
		each = append(each, fmt.Sprintf("%s for %s", s.StageName, s.BakeDuration))
	}
	e.writeLine("Before a rollout may continue, Bakewatch watches stage %s, and any other stage for %s.", rules.JoinAnd(each), p.BakeDuration)
}

func (e *planExplainer) explainReferenceServices(p rules.Plan) {
	var names []string
	for _, s := range p.Rules {
		if e.componentCatalog.canRuleUseReferenceServices(s) {
			names = append(names, fmt.Sprintf("%q", s.Name))
		}
	}
	if len(p.ReferenceServices) > 0 && len(names) > 0 {
		e.writeLine("Reference services: %s. If they get worse at the same time, %s won't flag the deployment for it.", rules.JoinAnd(p.ReferenceServices), rules.JoinAnd(names))
	}
}

func (e *planExplainer) explainSeriesSelection(s rules.SeriesSelection) {
	if len(s.LabelMatchers) > 0 {
		e.writeLine("Bakewatch reads series with %s.", formatLabels(s.LabelMatchers))
	}
	if routes := union(s.UsualProbes, s.Probes); len(routes) > 0 && len(s.RouteLabels) > 0 {
		e.writeLine("Rules leave out probes, whose %s is %s.", rules.JoinOr(s.RouteLabels), rules.JoinOr(routes))
	}
	switch {
	case s.VersionLabel != "":
		e.writeLine("The label %s tells versions apart.", s.VersionLabel)
	case s.VersionJoin != nil:
		e.writeLine("The label %s of %s, joined on %s, tells versions apart.", s.VersionJoin.VersionLabel, s.VersionJoin.MetricName, rules.JoinAnd(s.VersionJoin.SharedLabels))
	case s.PodLabel != "":
		e.writeLine("The pods of each version tell versions apart, by the label %s.", s.PodLabel)
	case len(s.SlotMatchers) > 0:
		e.writeLine("Each slot has its own series: %s.", rules.JoinAnd(describeLabelsOfVersionSlots(s.SlotMatchers)))
	default:
		e.writeLine("Nothing tells versions apart, so rules judge the old and the new version together.")
	}
}

// describeWarmUp returns text such as "ignores the first 1m".
func (e *planExplainer) describeWarmUp(s rules.RuleSpec) string {
	if toleratesBadEventsInWarmUp(s, e.componentCatalog.traitsOfRule(s)) {
		return fmt.Sprintf("tolerates more bad requests in the first %s", s.WarmUpDuration)
	}
	if s.Kind == rules.KindPods {
		return fmt.Sprintf("gives pods at least %s to start", s.WarmUpDuration)
	}
	return fmt.Sprintf("ignores the first %s", s.WarmUpDuration)
}

func (e *planExplainer) explainGuess(p rules.Plan) {
	if guess, isFound := guessed.Find(p); isFound {
		for _, line := range guess.Explain() {
			e.writeLine("%s", line)
		}
	}
}

func (e *planExplainer) explainRule(p rules.Plan, s rules.RuleSpec) {
	if s.WatchesLife() {
		e.explainLifeRule(p, s)
		return
	}
	traits := e.componentCatalog.traitsOfRule(s)
	e.writeLine("Rule %q (%s, %s) is breached %s.", phrase.Rule(&p, s.Name), phrase.Kind(s.Kind), s.Severity, cmp.Or(describeOwnCondition(p, s), describeBreachCondition(p.SeriesSelection, s, traits)))
	if isImplicit(s) {
		return
	}
	if warmUp := e.describeWarmUp(s); warmUp != e.describeWarmUp(p.Rules[0]) {
		e.writeLine("    It %s.", warmUp)
	}
	e.explainBy(s)
	if s.OnNoData != rules.WaitOnNoData {
		e.writeLine("    Without data: %s.", allowedActionTextByPower[s.OnNoData.MaxPower()])
	}
	var options map[string]any
	if err := json.Unmarshal(s.Options, &options); err == nil {
		if s.EvaluationMethod != "" && traits.MinEventsOptionName != "" {
			options[traits.MinEventsOptionName] = traits.MinEvents
		}
		if s.MaxMinRequests > 0 {
			options[traits.MinEventsOptionName] = s.MaxMinRequests
		}
		for _, key := range slices.Sorted(maps.Keys(options)) {
			e.writeLine("    %s = %s", key, formatOptionValue(options[key]))
		}
	}
	if s.PlanSeriesSelectionUse == rules.IgnorePlanSeriesSelection {
		e.writeLine(`    select = "none"`)
	}
	if s.LoadTestSummary != nil {
		e.writeLine("    load_test = %s: %s", s.LoadTestSummary.File, s.LoadTestSummary.Describe())
	}
	if reason := e.findWhySentAlone(p, s); reason != "" {
		e.writeLine("    It has a query that isn't merged with those of other deployments: %s.", reason)
	}
}

// findWhySentAlone returns "" if all queries of the rule can be merged.
func (e *planExplainer) findWhySentAlone(p rules.Plan, s rules.RuleSpec) string {
	if e.componentCatalog.BuildRules == nil {
		return ""
	}
	p.Rules = []rules.RuleSpec{s}
	built, _ := e.componentCatalog.BuildRules(p) // errors are reported when the plan is loaded
	example := rules.Deployment{Service: p.Service, Environment: "production", Version: "2", PreviousVersion: "1", Strategy: rules.StrategyCanary}
	example.OccurredAt = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC) // any time will do
	for slot := range p.SeriesSelection.SlotMatchers {
		example.Slot = max(example.Slot, slot)
	}
	for _, rule := range built {
		started := judge.StartRule(s, rule, example)
		started.SkipBaseline(judge.NoSamples)
		for _, q := range started.ExpandQueries() {
			if reason := queryShapes.ExplainWhySentAlone(q.PromQLTemplate); reason != "" {
				return reason
			}
		}
	}
	return ""
}

var queryShapes promql.ShapeCache

// formatOptionValue formats an option like in the plan.
func formatOptionValue(v any) string {
	if text, is := v.(string); is && strings.Contains(text, `"`) && !strings.ContainsAny(text, "'\n") {
		return "'" + text + "'"
	}
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return fmt.Sprint(v)
	}
	return strings.TrimSpace(b.String())
}

func (e *planExplainer) explainRollback(r rules.RollbackSpec) {
	of, target := "", "the last version that served without harm"
	if len(r.DeploymentStrategies) > 0 {
		of = " of " + rules.JoinAnd(r.DeploymentStrategies) + " deployments"
	}
	if r.TargetChoice == rules.TargetPreviousVersion {
		target = "the version that was live before"
	}
	e.writeLine("Rollbacks%s run %q, and restore %s.", of, r.ExecutorName, target)
	if len(r.ExecutorOptions) > 0 {
		e.writeLine("    with = %s", formatOptionValue(r.ExecutorOptions))
	}
	if r.Then != nil {
		e.writeLine("    Then %q reverts it in Git too.", r.Then.ExecutorName)
		if len(r.Then.ExecutorOptions) > 0 {
			e.writeLine("    then.with = %s", formatOptionValue(r.Then.ExecutorOptions))
		}
	}
	if r.StartsControl {
		e.writeLine("    At the first sign of errors or slowness, one instance of that version serves as a control, for at most %s.", rules.Duration(control.Lifetime))
		e.writeLine("    If it is fine, the rollback doesn't wait for an outage to end. If it has the regression too, people decide.")
		e.writeLine("    A rollback that is due doesn't wait for it.")
	}
	if r.ControlsBeforeRollback {
		e.writeLine("    %s before an automatic rollback for errors or slowness that began later, one instance of that version starts as a control, if the executor can.", rules.Duration(control.LeadTime))
		e.writeLine("    If it has the regression too, people decide. To switch that off, set control = false.")
	}
	if r.ExpectedDuration > 0 {
		e.writeLine("    A rollback should take %s.", r.ExpectedDuration)
	}
	e.writeLine("    Bakewatch notifies you if a rollback takes longer than %s, or if rules are still breached after %s.", r.Timeout, r.VerifyTimeout)
	if r.ExecutorNameIfRollbackImpossible != "" {
		e.writeLine("    If a rollback is impossible, Bakewatch asks whether to run %q instead.", r.ExecutorNameIfRollbackImpossible)
	}
	if r.RunbookURL != "" {
		e.writeLine("    Runbook: %s", r.RunbookURL)
	}
}

func (e *planExplainer) explainNotifications(n rules.NotificationChannels) {
	for _, to := range []struct {
		what     string
		channels []string
	}{{"Pages", n.PagingChannels}, {"All notifications", n.ChatChannels}, {"Updates for stakeholders", n.StakeholderChannels}} {
		if len(to.channels) > 0 {
			e.writeLine("%s go to %s.", to.what, rules.JoinAnd(to.channels))
		}
	}
}
