package plantest_test

import (
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
)

func TestMistakesSayWhereAndWhatToWrite(t *testing.T) {
	for lines, want := range map[string]string{
		"lod 15s":                          `a:3: unknown command "lod"; use advance, announce`,
		"load 15\n  a 1":                   `a:3: load: "15" is not a duration`,
		"load 15s from 1d\n  a 1":          "a:3: load: write it like: load 15s, load 15s from -1d, or load 15s as control",
		"load 15s":                         "a:3: load: there are no series",
		"load 15s\n  a{b=1} 1":             "write a series like: http_requests_total",
		"load 15s\n  a":                    "a:4: a series needs a name and values",
		"load 15s\n  a 1\n  a{b=\"\"} 2":   "a:5: this load has the series twice",
		"load 15s\n  a 0+1x99999999999999": "a:4: the file has more than 5 million samples",
		"advance 1y":                       "up to 31d",
		"start noon":                       "a:3: start: write it like",
		"start 2026-01-01T00:00:00Z":       "move it to the top",
		"plan b.toml":                      "move it above the first test",
		"announce --version 1":             "write it like: announce 1.1.0 by=ana",
		"announce 1 strategy=canry":        "use rolling, blue-green",
		"announce 1 colour=red":            `"colour" is unknown; use by,`,
		"announce 1 reversible=yes":        "use true or false",
		`announce "\"} or vector(1) #"`:    "is invalid",
		"answer ana yes":                   "use roll-back, keep",
		"expect outcome pased":             "use passed, rolled-back",
		"expect message":                   "a:3: expect: write it like",
		`expect message ""`:                "is not a text",
		"expect no message to=":            "a:3: expect: write it like",
		"test b":                           `a:3: test "b" expects nothing`,
		"test a\nexpect no rollback":       "a:3: test: the test in line 1 has the same name",
	} {
		_, err := plantest.ParseScript("a", "test a\nexpect no rollback\n"+lines)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s\n got %v\nwant %s", lines, err, want)
		}
	}
}

func TestAnyTextIsTestsOrLocatedMistakes(t *testing.T) {
	word := rapid.SampledFrom(strings.Fields(`test plan start load passed announce advance answer expect no message verdict ruling outcome rollback
		15s from -1d - to= to=log by= = " "" "a \ # a{b="c"} { {{count:1}} 1+1x3 _ stale keep refused ask label.`))
	line := rapid.Custom(func(r *rapid.T) string {
		return rapid.SampledFrom([]string{"", "  "}).Draw(r, "indent") + strings.Join(rapid.SliceOfN(word, 0, 4).Draw(r, "words"), " ")
	})
	locatedMistakes := regexp.MustCompile(`^(a:\d+: .+\n?)+$`)
	rapid.Check(t, func(r *rapid.T) {
		script, err := plantest.ParseScript("a", strings.Join(rapid.SliceOf(line).Draw(r, "lines"), "\n"))
		if err == nil && len(script.Tests) == 0 || err != nil && !locatedMistakes.MatchString(err.Error()) {
			r.Fatal(err)
		}
	})
}
