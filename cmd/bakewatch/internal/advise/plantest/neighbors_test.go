package plantest_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// ailment is what a service suffers between two minutes, counted from the deployment of shop.
type ailment struct {
	service  string
	from, to int
	// Of 300 requests in a scrape, so many fail, take 900ms instead of 200ms, or get no answer.
	failed, slow, lost int
}

func (a ailment) load() string {
	text := "load 15s from -30m\n"
	add := func(metric, label string, usual, ailing float64) {
		text += fmt.Sprintf("  %s{job=%q%s}", metric, a.service, label)
		var values strings.Builder
		sum := 0.0
		for i := -30 * 4; i < 80*4; i++ {
			fmt.Fprintf(&values, " %.0f", sum)
			sum += usual
			if i >= a.from*4 && i < a.to*4 {
				sum += ailing - usual
			}
		}
		text += values.String() + "\n"
	}
	const histogram = "http_request_duration_seconds"
	all, failed, slow := float64(300-a.lost), float64(a.failed), float64(a.slow)
	add("http_requests_total", `, code="200"`, 300, all-failed)
	add("http_requests_total", `, code="500"`, 0, failed)
	add(histogram+"_bucket", `, le="0.25"`, 300, all-slow)
	add(histogram+"_bucket", `, le="1"`, 300, all)
	add(histogram+"_bucket", `, le="+Inf"`, 300, all)
	add(histogram+"_count", "", 300, all)
	add(histogram+"_sum", "", 60, 0.2*all+0.7*slow)
	return text
}

type neighborStory struct {
	ailments             []ailment
	plan, before, script string
}

func fails(service string, from, to, failed int) ailment {
	return ailment{service: service, from: from, to: to, failed: failed}
}

func slows(service string, slow int) ailment {
	return ailment{service: service, from: 3, to: 99, slow: slow}
}

func isAskedAbout(after, reason string) string {
	return fmt.Sprintf("advance %s\nexpect no rollback\nexpect message %q to=chat\nexpect message to=pager", after, reason)
}

// runNeighborStories lets no clock save shop. It depends on payments, and on db, which has no plan.
func runNeighborStories(t *testing.T, stories map[string]neighborStory) {
	t.Helper()
	for name, story := range testsize.Cases(stories) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			folder, text := t.TempDir(), ""
			for _, service := range []string{"shop", "payments", "cart", "mail"} {
				plan := fmt.Sprintf(`service = %q
owner = "team"
mode = "enforce"
bake = "90m"
wait_if_unsure = "0s"
preset = "prometheus-http"
rollback = [{ use = "deployer", reversible = true }]
authority = [{ decide = "auto" }, { decide = "ask" }]
`, service)
				if service == "shop" {
					plan += "depends_on = [\"payments\", \"db\"]\n" + story.plan
				}
				if err := os.WriteFile(filepath.Join(folder, service+".toml"), []byte(plan), 0o600); err != nil {
					t.Fatal(err)
				}
				text += "plan " + service + ".toml\n"
			}
			for _, a := range story.ailments {
				text += a.load()
			}
			script, err := plantest.ParseScript(filepath.Join(folder, "shop.plantest"), text+"test t\n"+story.before+release+"\n"+story.script)
			if err != nil {
				t.Fatal(err)
			}
			if r := newRunner("testdata/life/bakewatch.toml").RunScript(t.Context(), script)[0]; r.Status != "passed" {
				t.Error(strings.Join(r.Details, "\n"))
			}
		})
	}
}

func TestOnlyTroubleThatFitsExcuses(t *testing.T) {
	t.Parallel()
	runNeighborStories(t, map[string]neighborStory{
		"a dependency without a plan fails first": {
			ailments: []ailment{fails("shop", 3, 99, 90), fails("db", 2, 99, 270)}, script: isAskedAbout("7m", "db is degraded itself: 90% of requests fail"),
		},
		"three services have a slow tail": {
			ailments: []ailment{slows("shop", 60), slows("cart", 60), slows("mail", 60)}, script: isAskedAbout("9m", "3 services got worse"),
		},
		"another release is bad too": {
			ailments: []ailment{fails("shop", 0, 99, 300), fails("cart", 0, 99, 300)},
			before:   "announce 7 service=cart\n", script: "advance 2m\nexpect rollback 1.0",
		},
	})
}

func TestNoOutageExcusesAScan(t *testing.T) {
	t.Parallel()
	const (
		rule = "[[rule]]\nkind = 'security-scan'\nfindings = 'findings{tag=\"$version\"}'\n"
		scan = "load 1m\n  findings{tag=\"1.1\", severity=\"critical\"} _x5 2x30\n  findings{tag=\"1.0\", severity=\"critical\"} 0x35\n"
	)
	outage := []ailment{fails("shop", 3, 99, 45), fails("cart", 3, 99, 45), fails("mail", 3, 99, 45)}
	runNeighborStories(t, map[string]neighborStory{
		"it goes back": {ailments: outage, plan: rule, before: scan, script: "advance 7m\nexpect rollback 1.0"},
		"it pages although the outage has": {
			ailments: outage, plan: rule + "severity = 'warning'", before: strings.Replace(scan, "_x5", "_x7", 1),
			script: "advance 7m\nexpect message to=pager\nadvance 90s\nexpect message \"2 new findings. Roll back to 1.0?\" to=pager",
		},
		"its question is about the scan": {
			ailments: outage, plan: rule + "severity = 'warning'", before: scan, script: isAskedAbout("9m", "2 new findings. Roll back to 1.0?"),
		},
	})
}
