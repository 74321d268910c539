package main

import (
	"slices"
	"strings"
	"testing"
)

func textFile(text string) file { return file{data: []byte(text)} }

func TestManualHoldsWhatItsLinksLeadTo(t *testing.T) {
	shipped := tree{
		"README.md": textFile("[a](chart/README.md#set-it-up) [b](plans/) [c](words.go) [d](https://example.com/x)\n" +
			"<img src=\"logo.png\">\n```\n[e](code)\n```\n"),
		"chart/README.md":           textFile("# Set it `up`\n[back](../README.md) [here](#set-it-up) [tool](../tool)"),
		"docs/example/shop/main.go": {},
		"docs/example/rollback.sh":  {mode: 0o755},
		"logo.png":                  {},
		"plans/shop.toml":           {},
		"tool/main.go":              {},
		"words.go":                  {},
	}
	checkout := shipped.under(".")
	for _, name := range []string{"unlinked.md", "plans/load.go", "plans2/shop.toml", "chart/values.yaml"} {
		checkout[name] = file{}
	}
	manual, err := collectManual(checkout)
	if err != nil || !slices.Equal(manual.names(), shipped.names()) {
		t.Errorf("got %v, %v\nwant %v", manual.names(), err, shipped.names())
	}
	if manual["docs/example/rollback.sh"].mode != 0o755 {
		t.Error("the script isn't executable")
	}
}

func TestExamplesAreShippedWithoutALink(t *testing.T) {
	want := []string{"charts/bakewatch/templates/role.yaml", "rules/up/example.toml"}
	checkout := tree{want[0]: {}, want[1]: {}, "charts/chart_test.go": {}, "rules/up/testdata/example.toml": {}, "rules/up/notes.txt": {}}
	if got := collectExamples(checkout).names(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestManualNamesEveryDeadLink(t *testing.T) {
	_, err := collectManual(tree{
		"README.md": textFile("[a](gone.md) [b](far.md#gone) [c](far.md) [d](../outside)"),
		"far.md":    textFile("```sh\n# gone\n```\n<source srcset=\"gone.png\">"),
	})
	for _, want := range []string{"README.md: the link to gone.md", "far.md#gone", "../outside", "far.md: the link to gone.png"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is not in: %v", want, err)
		}
	}
}
