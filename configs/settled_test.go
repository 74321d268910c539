package configs_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

// settledCase is a key with its one value, its former one, and a word of the hint.
type settledCase struct{ key, kept, former, hint string }

var (
	settledInPlans = []settledCase{
		{"edition", `"2027"`, `"2026"`, "changelog"},
		{"merge_rules", "true", "false", "enabled = false"},
		{"max_decides", "true", "false", "worse_by"},
		{"wait_for_instances", "true", "false", "roll_out"},
	}
	settledInRules = []settledCase{{"ask_without_old_scan", "true", "false", "new_only = false"}}
)

const (
	settledPlanTOML = planHeaderTOML + "extends = 'web'\npreset = 'prometheus-http'\nselect.version = 'version'\n"
	scanRuleTOML    = "[[rule]]\nkind = 'security-scan'\n"
	webTemplateTOML = "[template.web]\n"
)

// loadWithLine puts the line where a file has %s. It returns the plan's hash, what check notes, and the errors.
func loadWithLine(t *testing.T, daemon, plan, line string) (hash string, notes, errs configs.Problems) {
	t.Helper()
	folder := t.TempDir()
	writeFiles(t, folder, map[string]string{"bakewatch.toml": strings.ReplaceAll(daemon, "%s", line), "plans/a.toml": strings.ReplaceAll(plan, "%s", line)})
	d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithChatAndCluster())
	if d == nil {
		return "", nil, problems.WithoutWarnings()
	}
	plans, problems := configs.LoadConfiguredPlans(d, newCatalogWithChatAndCluster())
	if len(plans) == 0 {
		return "", nil, problems.WithoutWarnings()
	}
	return plans[0].Hash, append(d.NoteOutdatedKeys(), d.NoteOutdatedKeysOfPlan(plans[0])...), nil
}

func TestASettledKeyChangesNothingOrIsRefusedWithItsHint(t *testing.T) {
	t.Parallel()
	const daemon, plan = minimalDaemonTOML + webTemplateTOML, settledPlanTOML + scanRuleTOML
	for name, place := range map[string]struct {
		daemon, plan string
		cases        []settledCase
	}{
		"a plan":            {daemon, "%s\n" + plan, settledInPlans},
		"a template":        {daemon + "%s\n", plan, settledInPlans},
		"the defaults":      {daemon + "[defaults]\n%s\n", plan, settledInPlans},
		"a rule":            {daemon, plan + "%s\n", settledInRules},
		"a template's rule": {daemon + "[[template.web.rule]]\nkind = 'security-scan'\n%s\n", plan, settledInRules},
		"the config file":   {"%s\n" + daemon, plan, []settledCase{settledInPlans[0], {"new_rules", `"enforce"`, `"notify"`, "mode = "}}},
		"http":              {daemon + "[http]\n%s\n", plan, []settledCase{{"guard_ready", "true", "false", "token"}}},
		"a source":          {daemon + "[events.ci]\nsubject = 'ci.>'\n%s\n", plan, []settledCase{{"watch_from_start", "true", "false", "status"}}},
		"a channel": {daemon + "[channel.a]\nuse = 'chat'\n%s\n", plan, []settledCase{
			{"name_by_severity", "true", "false", "BakewatchRollback.*"}, {"keep_outage_critical", "true", "false", "nothing"},
		}},
	} {
		plain, notes, errs := loadWithLine(t, place.daemon, place.plan, "")
		if len(notes)+len(errs) > 0 {
			t.Fatalf("%s: %v %v", name, notes, errs)
		}
		for _, c := range place.cases {
			hash, notes, errs := loadWithLine(t, place.daemon, place.plan, c.key+" = "+c.kept)
			if hash != plain || len(notes) != 1 || notes[0].Line == 0 || !strings.HasPrefix(notes[0].Message, c.key) {
				t.Errorf("%s = %s in %s: another plan: %t, notes: %v, errors: %v", c.key, c.kept, name, hash != plain, notes, errs)
			}
			_, _, errs = loadWithLine(t, place.daemon, place.plan, c.key+" = "+c.former)
			if len(errs) != 1 || errs[0].Line == 0 || !strings.Contains(errs[0].Hint, c.hint) {
				t.Errorf("%s = %s in %s: %v", c.key, c.former, name, errs)
			}
		}
	}
}

func TestAReplayMaySetASettledKeyOnlyToItsValue(t *testing.T) {
	t.Parallel()
	d, problems := configs.ParseDaemonConfig("bakewatch.toml", []byte(minimalDaemonTOML), newCatalogWithChatAndCluster())
	if d == nil {
		t.Fatal(problems)
	}
	plans := []rules.Plan{{Rules: []rules.RuleSpec{{Name: "scan", Kind: rules.KindSecurityScan}}}}
	for prefix, cases := range map[string][]settledCase{"": settledInPlans, "scan.": settledInRules} {
		for _, c := range cases {
			set := func(value string) error {
				_, err := d.WithPlanOverrides([]string{prefix + c.key + "=" + strings.Trim(value, `"`)}, plans)
				return err
			}
			if kept, former := set(c.kept), set(c.former); kept != nil || !strings.Contains(fmt.Sprint(former), c.hint) {
				t.Errorf("%s: %v, and with the former value: %v", c.key, kept, former)
			}
		}
	}
}

func TestAnAnnotationMaySetASettledKeyOnlyToItsValue(t *testing.T) {
	t.Parallel()
	const workloads = `[events.cluster]
use = "kubernetes"
[executor.cluster]
use = "exec"
command = ["/x"]
[workloads.all]
source = "cluster"
executor = "cluster"
may_set = ["edition", "merge_rules", "rule.*.ask_without_old_scan", "rule.security-scan.max"]
`
	catalog := newCatalogWithChatAndCluster()
	d, problems := configs.ParseDaemonConfig("bakewatch.toml", []byte(minimalDaemonTOML+workloads), catalog)
	if d == nil || len(d.NoteOutdatedKeys()) != 3 {
		t.Fatal(problems)
	}
	for prefix, cases := range map[string][]settledCase{"": settledInPlans, "rule.security-scan.max = 1\nrule.security-scan.": settledInRules} {
		for _, c := range cases {
			annotate := func(value string) configs.Problems {
				w := configs.Workload{Source: "cluster", Kind: "Deployment", Namespace: "shop", Name: "cart"}
				w.Annotations.Plan = prefix + c.key + " = " + value
				_, problems := d.DerivePlan(w, catalog)
				return problems
			}
			if kept, former := annotate(c.kept), annotate(c.former); len(kept) > 0 || len(former) != 1 || !strings.Contains(former[0].Hint, c.hint) {
				t.Errorf("%s: %v, and with the former value: %v", c.key, kept, former)
			}
		}
	}
}

func TestCheckNotesThePresentNames(t *testing.T) {
	t.Parallel()
	const plan = settledPlanTOML + `own_signs = false
later_looks = []
weather = ["search"]
ready.block = ["eyes", "way-back"]
rule = [{ kind = "work" }]
authority = [{ decide = "ask", silence = "keep", needs = { oncall = 1 } }]
`
	_, notes, errs := loadWithLine(t, daemonWithVotersTOML+webTemplateTOML+"[budget]\nlane = '2 in 1h'\n", plan, "")
	for _, name := range []string{"error_counters", "follow_up_checks", "reference_services", "observability", "rollback", "throughput", "on_timeout", "per_service"} {
		if !strings.Contains(fmt.Sprint(notes), "is now called "+name) {
			t.Errorf("no note names %s: %v %v", name, notes, errs)
		}
	}
}
