package cli

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/alertmanager"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/internal/pace"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// editionChanges are what check --edition prints. They come from loading the same files twice.
type editionChanges struct {
	Fewer   []editionChange `json:"no_longer"`
	More    []editionChange `json:"newly"`
	Secrets []editionChange `json:"secrets"`
	Pages   []editionChange `json:"on_call"`
}

type editionChange struct {
	Text     string   `json:"what"`
	Services []string `json:"services,omitempty"`
}

// addChange names the services together that have the same change. The service may be empty.
func addChange(list *[]editionChange, service, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	i := slices.IndexFunc(*list, func(c editionChange) bool { return c.Text == text })
	if i < 0 {
		i, *list = len(*list), append(*list, editionChange{Text: text})
	}
	if service != "" {
		(*list)[i].Services = append((*list)[i].Services, service)
	}
}

func (p *Program) printEditionChanges(found configCheckResult, c configCheckOptions) error {
	changes := editionChanges{Fewer: []editionChange{}, More: []editionChange{}, Secrets: []editionChange{}, Pages: []editionChange{}}
	var problems configs.Problems
	for daemon, plans := range found.plansByDaemonConfig {
		if daemon == nil {
			return newUsageError("--edition needs a config file: name it with --config")
		}
		if known := daemon.Edition.ValidValues(); !slices.Contains(known, c.edition) {
			return newUsageError("unknown --edition %q: use %s", c.edition, rules.JoinOr(known))
		}
		if c.edition < string(daemon.Edition) {
			return newUsageError("%s already has the later %s", daemon.FilePath, daemon.Edition)
		}
		problems = append(problems, changes.addFiles(daemon, plans, c)...)
	}
	if problems.HasErrors() {
		return p.printConfigCheckResultAndReturnFailure(configCheckResult{problems: problems.WithoutWarnings()}, c)
	}
	if c.format == "json" {
		return p.printJSON(changes)
	}
	changes.print(p.newTerminalPrinter(), c.edition)
	return nil
}

// addFiles loads them again, as if each had the line.
func (e *editionChanges) addFiles(daemon *configs.DaemonConfig, plans []rules.Plan, c configCheckOptions) configs.Problems {
	values := maps.Clone(daemon.Values())
	values["edition"] = c.edition
	moved, problems := daemon.WithValues(values, c.newCatalog())
	if moved == nil {
		return problems
	}
	for _, name := range slices.Sorted(maps.Keys(daemon.Channels)) {
		e.addChannel(name, daemon.Channels[name], moved.Channels[name])
	}
	if moved.Events.WatchesFromStart && !daemon.Events.WatchesFromStart && slices.ContainsFunc(daemon.Events.Sources, mayTellOfJobs) {
		addChange(&e.More, "", "A deployment job of GitLab or GitHub is watched from its start, and also if it fails (watch_from_start).")
	}
	if daemon.DerivesPlans("") {
		addChange(&e.More, "", "The plans of [workloads] change in the same ways. They aren't listed, because they come from the cluster.")
	}
	moved, _ = moved.WithPlanOverrides([]string{"edition=" + c.edition}, nil) // it names no rule, so it can't fail
	var files []string
	for _, plan := range plans {
		files = append(files, daemon.LocatePlanKey(plan, "", "service").File)
	}
	after, problems := configs.LoadAndCheckPlanFiles(files, moved, c.newCatalog())
	byFile := map[string]rules.Plan{}
	for _, plan := range after {
		byFile[plan.File] = plan
	}
	for _, before := range plans {
		e.addPlan(before, byFile[before.File])
	}
	return problems
}

func (e *editionChanges) addChannel(name string, was, now configs.ChannelOrExecutorConfig) {
	if settings.ChatFilterOf(was) != settings.ChatFilterOf(now) {
		addChange(&e.Pages, "", "Channel %s gets results and problems, but no progress (messages).", name)
	}
	switch before := was.Options.(type) {
	case *pagerduty.Options:
		if after, _ := now.Options.(*pagerduty.Options); after.AlertsOnRollback && !before.AlertsOnRollback {
			addChange(&e.Pages, "", "Channel %s gets an alert for each automatic rollback, which wakes people unless its service gives warnings a low urgency (alert_on_rollback).", name)
		}
	case *alertmanager.Options:
		after, _ := now.Options.(*alertmanager.Options)
		if after.NamesBySeverity && !before.NamesBySeverity {
			addChange(&e.Pages, "", `Channel %s renames its warnings and infos. Match alertname=~"BakewatchRollback.*" in routes and silences (name_by_severity).`, name)
		}
		if after.KeepsOutageCritical && !before.KeepsOutageCritical {
			addChange(&e.Pages, "", "Channel %s gets a critical alert while a major outage is rolled back (keep_outage_critical).", name)
		}
	}
}

func mayTellOfJobs(s *eventsource.Source) bool {
	return !s.WatchesFromStart && slices.Contains([]string{"", "github", "gitlab"}, s.Use)
}

func (e *editionChanges) addPlan(before, after rules.Plan) {
	var added []string
	for _, now := range after.Rules {
		was, existed := before.FindRule(now.Name)
		if !existed || was.Origin == rules.OriginAdded && now.Origin != was.Origin {
			added = append(added, now.Name)
		} else {
			e.addRule(before.Service, was, now)
		}
	}
	if len(added) > 0 {
		addChange(&e.More, before.Service, "The default rules %s get all the power that the authority gives them (merge_rules).", rules.JoinAnd(phrase.Rules(&after, added)))
	}
	if before.Pace != after.Pace && after.Pace == pace.Quick {
		addChange(&e.More, before.Service, "Errors that don't fall end the warm-up early, and a late major outage gets only 5m to end (pace).")
	}
	if after.Paging.OnHarm && !before.Paging.OnHarm {
		addChange(&e.Pages, before.Service, "Harm that stays live pages when it is proven. During a disarm, and for another cause, only a major outage pages early (page_on_harm).")
	}
	if after.WaitsForInstances && !before.WaitsForInstances {
		addChange(&e.Pages, before.Service, "A version that is announced before its rollout pages only after %s, and its bake begins when it appears (wait_for_instances).", after.MaxRolloutDuration)
	}
	e.addConfigMaps(before, after)
	if after.Paging.Once && !before.Paging.Once {
		addChange(&e.Pages, before.Service, "A rollback that people know of doesn't page, nor an approval request within 2m of an automatic one (page_once).")
	}
	if !slices.Equal(before.NotificationChannels.PagingChannels, after.NotificationChannels.PagingChannels) {
		addChange(&e.More, before.Service, "Pages also go to %s, from [notify] in the config file (merge_rules).", rules.JoinAnd(after.NotificationChannels.PagingChannels))
	}
}

func (e *editionChanges) addConfigMaps(before, after rules.Plan) {
	_, hasPods := after.FindRule(rules.KindPods)
	if hasPods && after.WatchesEdits && !before.WatchesEdits {
		addChange(&e.More, before.Service, "A restart after an edit of a ConfigMap is watched (watch_configmaps).")
	}
	restores := func(r rules.RollbackSpec) bool { return r.ExecutorOptions["restore_configmaps"] == true }
	if slices.ContainsFunc(after.Rollbacks, restores) && !slices.ContainsFunc(before.Rollbacks, restores) {
		addChange(&e.More, before.Service, "A rollback also undoes the release's edits of ConfigMaps (restore_configmaps).")
	}
}

func (e *editionChanges) addRule(service string, was, now rules.RuleSpec) {
	if now.MaxDecides && !was.MaxDecides {
		addChange(&e.Fewer, service, "Rule %q leaves a version alone that is above max only briefly (max_decides).", now.Name)
		compares := now.EvaluationMethod == "" && (now.ControlGroups == nil || len(now.ControlGroups) > 0)
		if compares && now.RegressionMargin.IsZero() && now.RequiredImprovement.IsZero() {
			addChange(&e.Fewer, service, "Rule %q passes a version that is worse than before, but below max (max_decides).", now.Name)
		}
	}
	if now.RefusalsRollBack && !was.RefusalsRollBack {
		addChange(&e.More, service, "Rule %q counts refusals such as 403 or 404 like errors, if they replace most successes (refusals_roll_back).", phrase.Kind(now.Name))
	}
	if now.Kind == "security-scan" && !bytes.Equal(was.Options, now.Options) {
		addChange(&e.Fewer, service, "Rule %q passes findings that the previous version has too (new_only).", now.Name)
	}
	if now.AsksWithoutOldScan && !was.AsksWithoutOldScan {
		addChange(&e.Fewer, service, "If the previous version has no scan, rule %q counts all findings: it passes a version within max, and otherwise asks at most (ask_without_old_scan).", now.Name)
	}
}

func (e *editionChanges) print(out terminalPrinter, edition string) {
	for _, part := range []struct {
		title   string
		changes []editionChange
	}{
		{"No longer rolled back or blocked with edition " + edition, e.Fewer},
		{"Newly rolled back or blocked", e.More},
		{"Newly needs a secret", e.Secrets},
		{"Changes for on-call", e.Pages},
	} {
		out.printLine(noStyle, "%s:", part.title)
		if len(part.changes) == 0 {
			out.printLine(noStyle, "  Nothing.")
		}
		for _, c := range part.changes {
			out.printLine(noStyle, "  %s", strings.TrimPrefix(joinFewServices(c.Services)+": "+c.Text, ": "))
		}
	}
}
