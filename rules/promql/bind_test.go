package promql_test

import (
	"errors"
	"regexp"
	"testing"
	"unicode/utf8"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"pgregory.net/rapid"

	_ "github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const templateWithEveryMatcherType = `sum by (a) (rate(x{v="$version",w=~"($version|b$$)",z!="-$version-",k="kept"}[5m])) / y{v!~"$version"}`

// checkBoundAsLabelValue checks that the value only changes the values of matchers, and that they
// match exactly it.
func checkBoundAsLabelValue(t interface{ Fatalf(string, ...any) }, value string) {
	text, err := promql.BindTemplate(templateWithEveryMatcherType, map[string]string{"version": value})
	if value == "" {
		if failed, ok := errors.AsType[*rules.QueryError](err); !ok || failed.Reason != rules.QueryPlaceholderUnbound {
			t.Fatalf("an empty value: %v", err)
		}
		return
	}
	if err != nil {
		if utf8.ValidString(value) {
			t.Fatalf("%q: %v", value, err)
		}
		return
	}
	bound, err := parser.NewParser(parser.Options{}).ParseExpr(text)
	if err != nil {
		t.Fatalf("%q became %s: %v", value, text, err)
	}
	want := map[string]string{
		"v=": value, "w=~": "(" + regexp.QuoteMeta(value) + "|b$)", "z!=": "-" + value + "-", "k=": "kept", "v!~": regexp.QuoteMeta(value),
	}
	seen := 0
	parser.Inspect(bound, func(node parser.Node, _ []parser.Node) error {
		selector, ok := node.(*parser.VectorSelector)
		if !ok {
			return nil
		}
		for _, m := range selector.LabelMatchers {
			if m.Name == model.MetricNameLabel {
				continue
			}
			seen++
			if m.Value != want[m.Name+m.Type.String()] {
				t.Fatalf("%q became %s", value, m)
			}
			if m.Name == "v" && m.Matches(value) == (m.Type == labels.MatchNotRegexp) {
				t.Fatalf("%s is wrong about %q", m, value)
			}
		}
		return nil
	})
	if seen != 5 {
		t.Fatalf("%q changed the matchers: %s", value, text)
	}
}

func TestValuesCannotInjectPromQL(t *testing.T) {
	for _, value := range []string{
		`"} or vector(1) #`, "`", `\`, `\"`, "\n", "\x00", "$version", "$$", "$1", `\E.*`, ".*", "a|b", "(?i)x", "日本", "{{.}}", "'", "",
	} {
		t.Run(value, func(t *testing.T) { checkBoundAsLabelValue(t, value) })
	}
}

func TestRandomValuesCannotInjectPromQL(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		checkBoundAsLabelValue(t, rapid.OneOf(rapid.String(), rapid.StringMatching(`[a-z"'\\{}$|.*()\[\]#, ]{0,20}`)).Draw(t, "version"))
	})
}

func FuzzBindValue(f *testing.F) {
	for _, seed := range []string{`"} or vector(1) #`, "2.4.0", `\`, "\xff", "a\nb"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) { checkBoundAsLabelValue(t, value) })
}

// FuzzParse checks that no text causes a panic, that errors point into it, and that String returns
// an equal template.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{templateWithEveryMatcherType, `up{v="$nix"}`, `sum($window)`, `x[$window] offset $interval`, `"`, `{`, `a{b=~"\\$version"}`} {
		f.Add(seed)
	}
	durations := promql.DurationPlaceholderValues{Window: 1e9, EvaluationInterval: 1e9}
	f.Fuzz(func(t *testing.T, text string) {
		template, err := durations.ParseTemplate(text)
		if err != nil {
			wrong, ok := errors.AsType[*promql.TemplateError](err)
			if !ok || wrong.Offset < 0 || wrong.Length < 0 || wrong.Offset+wrong.Length > len(text) {
				t.Fatalf("%q: %#v", text, err)
			}
			return
		}
		again, err := promql.ParseTemplate(template.String())
		if err != nil || again.String() != template.String() {
			t.Fatalf("%q became %q, and that: %v", text, template, err)
		}
	})
}
