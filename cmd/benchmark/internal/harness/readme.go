package harness

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
)

var (
	// taughtRules are the last lines of the README's plan: its rules, its rollback and its authority.
	taughtRules = regexp.MustCompile("(?s)```toml plan\n.*?\n(rule += .*?)```")
	// No world has a scanner, so the README says to leave that rule out. Each world says how it rolls back.
	linesOfWorld = regexp.MustCompile(`(?m)^(.*"security-scan"|rollback ).*\n`)
)

// ReadPlanOfREADME returns the rules and the authority that the README teaches, as lines for LoadPlans.
var ReadPlanOfREADME = sync.OnceValues(func() (string, error) {
	root, err := findRoot()
	if err != nil {
		return "", err
	}
	readme, err := os.ReadFile(filepath.Join(root, "README.md"))
	if err != nil {
		return "", err
	}
	found := taughtRules.FindSubmatch(readme)
	if found == nil {
		return "", errors.New("README.md has no block `toml plan` with a list of rules")
	}
	return linesOfWorld.ReplaceAllString(string(found[1]), ""), nil
})

// findRoot lets tests read the README too, which run in their package's folder.
func findRoot() (string, error) {
	start, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for folder := start; folder != filepath.Dir(folder); folder = filepath.Dir(folder) {
		if _, err := os.Stat(filepath.Join(folder, "go.mod")); err == nil {
			return folder, nil
		}
	}
	return "", fmt.Errorf("%s is outside the repository, whose README has the plan", start)
}
