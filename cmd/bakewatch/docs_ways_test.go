package main

import (
	"os"
	"regexp"
	"testing"
)

func TestDocsShowTheWaysThroughTheCodeWithNamesThatExist(t *testing.T) {
	page, err := os.ReadFile("../../CONTRIBUTING.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, way := range []string{"From an event to a rollback", "From a sample to a verdict"} {
		table := regexp.MustCompile(`(?s)## ` + way + `\n\n.*?\n\n`).FindString(string(page))
		steps := regexp.MustCompile("`(?:(\\w+)\\.)?(\\w+)` \\| `(.+)`").FindAllStringSubmatch(table, -1)
		if len(steps) < 5 {
			t.Errorf("%q has %d steps", way, len(steps))
		}
		for _, step := range steps {
			receiver, name, file := step[1], step[2], step[3]
			if receiver != "" {
				receiver = `\(\w+ \*?` + receiver + `\) `
			}
			if source, err := os.ReadFile("../../" + file); err != nil || !regexp.MustCompile(`\nfunc `+receiver+name+`\(`).Match(source) {
				t.Errorf("CONTRIBUTING.md names what doesn't exist: %s", step[0])
			}
		}
	}
}
