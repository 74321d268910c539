package configs_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestLaterLooksAreInheritedAndChecked(t *testing.T) {
	t.Parallel()
	const daemon = "\n[defaults]\nlater_looks = ['3h', 'busy']\n[template.web]\nlater_looks = []\n"
	for plan, want := range map[string]string{
		"":                     `{"3h", "busy"}`,
		"extends = 'web'":      "[]string{}",
		"later_looks = ['6h']": `{"6h"}`,
		"later_looks = ['1h']": "a.toml:1:",
	} {
		text := plan + "\n" + planHeaderTOML + versionSelectSectionTOML + "\n[[rule]]\nkind = 'query'\nexpr = 'x'\nmax = 1\n" + notifySectionTOML
		plans, problems := loadPlans(t, minimalDaemonTOML+daemon, map[string]string{"a.toml": text})
		got := problems.String()
		if len(plans) == 1 {
			got = fmt.Sprintf("%#v", plans[0].LaterLooks)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: want %q in:\n%s", plan, want, got)
		}
	}
}

func TestEachWrongLaterLookGetsOneError(t *testing.T) {
	t.Parallel()
	text := "later_looks = [4, '1h', '6h', '48h']\n" + planHeaderTOML + versionSelectSectionTOML + "\n[[rule]]\nkind = 'query'\nexpr = 'x'\nmax = 1\n" + notifySectionTOML
	_, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": text})
	if got := strings.Count(problems.String(), "a.toml:1:"); got != 3 {
		t.Errorf("%d errors, want 3:\n%s", got, problems)
	}
}
