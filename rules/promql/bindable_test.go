package promql_test

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules/promql"
)

func TestCheckBindableFailsExactlyLikeBinding(t *testing.T) {
	matcher := rapid.SampledFrom([]string{`a="$service"`, `b="$service"`, `a=~"$service"`, `a!="$version"`, `a=~"v$version|$previous"`, `a="$$"`, `a="$nothing"`})
	values := rapid.MapOf(rapid.SampledFrom([]string{"service", "version", "previous"}), rapid.SampledFrom([]string{"", "x", `"(`, "\xff"}))
	rapid.Check(t, func(t *rapid.T) {
		template, values := fmt.Sprintf("m{%s} / m{%s}", matcher.Draw(t, "first"), matcher.Draw(t, "second")), values.Draw(t, "values")
		_, want := promql.BindTemplate(template, values)
		if got := promql.CheckBindable(template, values); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}
