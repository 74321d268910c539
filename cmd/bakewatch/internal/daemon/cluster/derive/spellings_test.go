package derive

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

func deriveWithAnnotation(t *testing.T, maySet, annotation string) rules.Plan {
	t.Helper()
	text := withPrometheus + `
template.named = { rule = [{ name = "slow", kind = "latency", max = "9s" }] }
workloads.all = { template = "named", may_set = [` + maySet + "] }"
	d, problems := configs.ParseDaemonConfig("bakewatch.toml", []byte(text), catalog)
	if d == nil {
		t.Fatal(problems)
	}
	p, _ := d.DerivePlan(newWeb("open", annotation), catalog)
	return p
}

func TestAKeyOfARuleIsAllowedOrRefusedInEverySpelling(t *testing.T) {
	for _, name := range []string{"latency", "slow"} {
		for _, spelling := range []string{
			"rule.NAME.max = '2s'", "[rule.NAME]\nmax = '2s'", "rule = { NAME = { max = '2s' } }", "[rule]\nname = 'NAME'\nmax = '2s'",
			"[[rule]]\nname = 'NAME'\nmax = '2s'", "rule.other = { name = 'NAME', max = '2s' }",
		} {
			annotation := strings.ReplaceAll(spelling, "NAME", name)
			p := deriveWithAnnotation(t, "'rule."+name+".max'", annotation)
			if rule, _ := p.FindRule(name); p.Origin.Mistake != "" || !strings.Contains(string(rule.Options), `"2s"`) {
				t.Errorf("%q: got %s, %q", annotation, rule.Options, p.Origin.Mistake)
			}
			p = deriveWithAnnotation(t, "'rule.other.max', 'rule.*.mode'", annotation)
			if !strings.Contains(p.Origin.Mistake, "rule."+name+".max is not among the keys") {
				t.Errorf("%q isn't refused: %q", annotation, p.Origin.Mistake)
			}
		}
	}
}

func TestARefusedAnnotationShowsWhatToWrite(t *testing.T) {
	const maySet = "'rule.*.max', 'notify.chat', 'authority.decide'"
	for annotation, want := range map[string]string{
		`"rule.latency.max" = "2s"`:               `write it without quotes: rule.latency.max = "2s"`,
		`"notify.chat" = ["log"]`:                 `write it without quotes: notify.chat = ["log"]`,
		`"notify.page" = ["log"]`:                 "may_set in [workloads.all] has rule.*.max",
		"\nrule.*.max = '2s'":                     "line 2: * only works in may_set; name the rule",
		"rule.max = '2s'":                         `write it like rule.latency.max = "2s"`,
		"[[rule.latency]]\nmax = '2s'":            `write it like rule.latency.max = "2s"`,
		"rule = '2s'":                             `write it like rule.latency.max = "2s"`,
		"authority.decide = 'auto'":               `needs "authority" instead of "authority.decide"`,
		"rule.slow = { kind = 'crash', max = 1 }": "rule.slow.kind is not among the keys",
		"rule.latency.enabled = false":            "rule.latency.enabled is not among the keys",
		"rule.latency.load_test = 'file'":         "load_test would read a file",
		"[rule.crash]":                            "the rule sets no key",
	} {
		if got := deriveWithAnnotation(t, maySet, annotation).Origin.Mistake; !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", annotation, got, want)
		}
	}
}

func TestAnAnnotationCanUseTheOtherNameOfReferenceServices(t *testing.T) {
	if p := deriveWithAnnotation(t, "'weather'", "weather = ['cart']"); len(p.ReferenceServices) != 1 {
		t.Errorf("got %q, %q", p.ReferenceServices, p.Origin.Mistake)
	}
}
