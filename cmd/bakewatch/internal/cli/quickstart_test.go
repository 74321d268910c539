package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/BurntSushi/toml"

	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

// The edits come from the page, and the files from try, so that neither can change without the other.
func TestQuickStartProtectsAServiceOfTry(t *testing.T) {
	var metrics strings.Builder
	for minute := range 10 {
		at := testNow.Unix() - int64(60*(9-minute)+10)
		for code, rate := range map[int]int{200: 600, 500: 1} {
			fmt.Fprintf(&metrics, "http_requests_total{job=\"checkout\",instance=\"a\",version=\"2.3.9\",code=\"%d\"} %d %d\n", code, rate*(minute+1), at)
		}
	}
	r := newTryTest(t, metrics.String())
	address := r.takeAddress()
	r.expectTry(0, address, "plans/checkout.toml")
	text, err := os.ReadFile("../../../../docs/getting-started.md")
	testkit.StopOn(t, err)
	page := manual.ParsePage("", strings.ReplaceAll(string(text), "http://prometheus:9090", address))

	instruction := regexp.MustCompile("Uncomment (`\\w+`[^.]*)").FindStringSubmatch(page.Prose)[1]
	planKeys := strings.NewReplacer("`", "", ", ", "|", " and ", "|").Replace(instruction)
	r.editFile("plans/checkout.toml", `(?m)^# ((?:`+planKeys+`) += )`, "$1")
	r.editFile("plans/checkout.toml", `unassigned`, "team-checkout")
	r.editFile("bakewatch.toml", `# (\[executor.deployer\].*\n)# (.*\n)# `, "$1$2")
	testkit.StopOn(t, os.WriteFile(filepath.Join(r.folder, "rollback.sh"), []byte("#!/bin/sh\n"), 0o700))

	r.expectFileAsShown("bakewatch.toml", page, "toml daemon")
	r.expectFileAsShown("plans/checkout.toml", page, "toml plan")
	r.runAndExpectExitCode(0, "check", "--offline", "--config", filepath.Join(r.folder, "bakewatch.toml"))
	if !strings.Contains(r.stdout.String(), "production/checkout: A bad release would be rolled back.") {
		t.Errorf("the edits don't protect:\n%s", r.stdout.String())
	}
}

func (r replayTest) editFile(name, pattern, replacement string) {
	testkit.WriteFile(r.T, filepath.Join(r.folder, name), regexp.MustCompile(pattern).ReplaceAllString(r.readFile(name), replacement))
}

// expectFileAsShown compares the values, and leaves out comments and what depends on the scrape interval.
func (r replayTest) expectFileAsShown(name string, page manual.Page, info string) {
	r.Helper()
	var got, shown map[string]any
	testkit.StopOn(r.T, toml.Unmarshal([]byte(r.readFile(name)), &got))
	delete(got, "interval")
	for _, block := range page.Blocks {
		if block.Info == info {
			testkit.StopOn(r.T, toml.Unmarshal([]byte(block.Text), &shown))
		}
	}
	if !reflect.DeepEqual(got, shown) {
		r.Errorf("%s has\n%v\nthe page shows\n%v", name, got, shown)
	}
}
