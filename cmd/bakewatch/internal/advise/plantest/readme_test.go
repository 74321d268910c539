package plantest_test

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

const repositoryRoot = shippedConfigFolder + "/.."

// The files come from the README, so that it can't promise what they don't do.
func TestPlanOfTheREADMEDoesWhatItSays(t *testing.T) {
	runInParallel(t, false)
	readme, folder := readText(t, repositoryRoot+"/README.md"), t.TempDir()
	block := func(kind string) string {
		return regexp.MustCompile("(?s)```toml " + kind + "\n(.*?)```").FindStringSubmatch(readme)[1]
	}
	const pager = "\n[channel.pager]\nuse = 'webhook'\nurl = 'http://127.0.0.1:9'\n[notify]\npage = ['pager']\nchat = ['log']\n"
	script := "plan plans/shop.toml\n"
	for _, r := range readmeReleases {
		script += fmt.Sprintf("test %s\nload 15s from -1h\n%spassed 1.0.0\nload 15s\n%sannounce 1.1.0 by=ana\nadvance 31m\n%s\n",
			r.name, r.old.series("1.0.0", "x240 stale"), r.fresh.series("1.1.0", "x130"), r.want)
	}
	if err := os.Mkdir(filepath.Join(folder, "plans"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"bakewatch.toml": block("daemon") + pager, "plans/shop.toml": block("plan"), "shop.plantest": script} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	requireScriptPasses(t, filepath.Join(folder, "bakewatch.toml"), filepath.Join(folder, "shop.plantest"))
}

// shopVersion gets 1,000 requests a scrape.
type shopVersion struct {
	failed, slow, findings float64
	isUnscanned            bool
}

var readmeReleases = []struct {
	name       string
	old, fresh shopVersion
	want       string
}{
	{"healthy, with old findings", shopVersion{failed: 1, findings: 3}, shopVersion{failed: 1, findings: 3}, "expect outcome passed\nexpect pages 0"},
	{"worse, within the limit", shopVersion{failed: 1}, shopVersion{failed: 5}, "expect outcome passed\nexpect pages 0\nexpect message topic=within-limit"},
	{"errors", shopVersion{failed: 1}, shopVersion{failed: 200}, "expect rollback 1.0.0\nexpect message \"20% of requests fail\" to=pager"},
	{"slow", shopVersion{slow: 1}, shopVersion{slow: 50}, "expect rollback 1.0.0"},
	{"a fix halves the errors", shopVersion{failed: 80}, shopVersion{failed: 40}, "expect no rollback\nexpect no message \"passed\"\nexpect pages 1"},
	{"a new finding", shopVersion{findings: 3}, shopVersion{findings: 4}, "expect no rollback\nexpect message \"Roll back to 1.0.0\" to=pager\nexpect message \"1.1.0 stays live\" to=pager"},
	{"unscanned", shopVersion{}, shopVersion{isUnscanned: true}, "expect no rollback\nexpect no message \"passed\""},
	{"clean, after an unscanned one", shopVersion{isUnscanned: true}, shopVersion{}, "expect outcome passed\nexpect pages 0"},
}

func (v shopVersion) series(version, values string) string {
	const requests = 1000
	h := histogramShape{edges: []float64{0.1, 0.25, 0.5, 1, math.Inf(1)}}
	text := h.series(version, values, []timedRoute{{"/", requests - v.failed - v.slow, 0.08}, {"/slow", v.slow, 0.8}})
	text += fmt.Sprintf("  http_requests_total{job=\"shop\", version=%q, path=\"/\", code=\"500\"} 0+%g%s\n", version, v.failed, values)
	if v.isUnscanned {
		return text
	}
	return text + fmt.Sprintf("  trivy_image_vulnerabilities{image_repository=\"acme/shop\", image_tag=%q, severity=\"High\"} %gx400\n", version, v.findings)
}

func readText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
