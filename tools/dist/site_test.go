package main

import (
	"slices"
	"strings"
	"testing"
)

func TestSiteFollowsTheNavigation(t *testing.T) {
	sources, unlisted, err := arrangeSite(tree{
		"README.md":            textFile("[a](docs/kinds/README.md#x) [b](docs/scripts) [c](docs/kinds/) [d](#top) [e](CONTRIBUTING.md)"),
		"CONTRIBUTING.md":      textFile("# Contributing"),
		"docs/README.md":       textFile("# Manual\n## Start\n- [Kinds](kinds/README.md)\n  - [Up](kinds/up.md)\n"),
		"docs/kinds/README.md": textFile("# X"),
		"docs/kinds/up.md":     textFile("[back](README.md) [source](up.go)"),
		"docs/kinds/up.go":     textFile("package up"),
		"docs/scripts/a.sh":    {},
	})
	if want := []string{"CONTRIBUTING.md", "docs/scripts/index.md"}; err != nil || !slices.Equal(unlisted, want) {
		t.Fatalf("got %v, %v\nwant %v", unlisted, err, want)
	}
	for name, want := range map[string]string{
		"index.md":              "[a](docs/kinds/index.md#x) [b](docs/scripts/index.md) [c](docs/kinds/index.md) [d](#top)",
		"docs/kinds/up.md":      "[back](index.md) [source](up.go.txt)",
		"docs/kinds/up.go.txt":  "package up",
		"docs/scripts/index.md": "(a.sh)",
		"SUMMARY.md":            "# Start\n\n- [Kinds](docs/kinds/index.md)\n  - [Up](docs/kinds/up.md)\n",
	} {
		if got := string(sources[name].data); !strings.Contains(got, want) {
			t.Errorf("%s lacks %q:\n%s", name, want, got)
		}
	}
}

func TestSiteRefusesAPageThatTheNavigationLacks(t *testing.T) {
	_, _, err := arrangeSite(tree{"README.md": {}, "docs/README.md": {}, "docs/new.md": {}})
	if err == nil || !strings.Contains(err.Error(), "docs/new.md is missing from the navigation") {
		t.Errorf("got %v", err)
	}
}

func TestSiteNamesEveryDeadLink(t *testing.T) {
	err := findDeadSiteLinks(tree{
		"index.html": textFile(`<a href="a/b.html#here"></a> <a href="https://example.com"></a> <a href="a/b.html#gone"></a> <a href="/a/b.html"></a>`),
		"a/b.html":   textFile(`<h1 id="here"><a href="#here"></a></h1> <img src="../gone.png"> <script src="//example.com/x.js"></script>`),
	})
	want := []string{"../gone.png is dead", "x.js, which doesn't work offline", "a/b.html#gone is dead", "/a/b.html is dead"}
	if err == nil || !slices.EqualFunc(strings.Split(err.Error(), "\n"), want, strings.HasSuffix) {
		t.Errorf("got %v\nwant %q", err, want)
	}
}
