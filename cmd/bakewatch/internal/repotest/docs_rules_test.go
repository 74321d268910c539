package repotest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

// Other tests add each block to the quick start alone. A reader of this page adds them all up.
func TestDocsOnRulesWorkFromTopToBottom(t *testing.T) {
	folder := t.TempDir()
	testkit.StopOn(t, os.CopyFS(folder, os.DirFS(repositoryRoot+"/docs/example")))
	var daemonFile, plan, planTest string
	run := func(args ...string) {
		t.Helper()
		testkit.WriteFile(t, filepath.Join(folder, cli.DefaultDaemonConfigFile), daemonFile)
		testkit.WriteFile(t, filepath.Join(folder, "plans", "checkout.toml"), plan)
		testkit.WriteFile(t, filepath.Join(folder, "plans", "checkout.plantest"), planTest)
		runCommandInFolder(t, folder, args)
	}
	for _, block := range readBlocks(t, "getting-started.md") {
		switch block.Info {
		case "toml daemon":
			daemonFile = block.Text
		case "toml plan":
			plan = block.Text
		}
	}
	for _, block := range readBlocks(t, "rules.md") {
		switch block.Info {
		case "toml daemon add":
			daemonFile += block.Text
		case "toml plan add":
			plan = addToPlan(plan, block.Text)
		case "toml plan":
			testkit.WriteFile(t, filepath.Join(folder, "plans", "other.toml"), block.Text)
		case "plantest":
			planTest = block.Text
			run("test")
		default:
			continue
		}
		run("check", "--offline")
	}

	// The page gives these steps for staging in prose.
	plan = strings.Replace(plan, `{job="$service", `, `{env="$environment", job="$service", `, 1)
	planTest = strings.ReplaceAll(planTest, "{job=", `{env="staging", job=`)
	planTest = regexp.MustCompile(`(?m)^(passed|announce) .*`).ReplaceAllString(planTest, "$0 environment=staging")
	run("test")
}

func readBlocks(t *testing.T, page string) []manual.Block {
	t.Helper()
	text, err := os.ReadFile(repositoryRoot + "/docs/" + page)
	testkit.StopOn(t, err)
	return manual.ParsePage(page, string(text)).Blocks
}

// addToPlan puts tables at the end, and single keys at the top, in place of those with the same name.
func addToPlan(plan, added string) string {
	if strings.HasPrefix(added, "[") {
		return plan + added
	}
	for line := range strings.Lines(added) {
		key := regexp.QuoteMeta(strings.Fields(line)[0])
		plan = regexp.MustCompile(`(?m)^`+key+` .*\n`).ReplaceAllString(plan, "")
	}
	return added + plan
}
