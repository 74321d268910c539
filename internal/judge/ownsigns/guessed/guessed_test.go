package guessed

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestTheAdviceFitsWhatWasGuessed(t *testing.T) {
	t.Parallel()
	written := rules.RuleSpec{Options: []byte(`{"requests": "written", "errors": "written"}`)}
	for options, want := range map[string]string{
		`{"requests": "jobs"}`:                               "a plan file",
		`{"requests": "a:b", "errors": "c"}`:                 "[preset.own-a-b]",
		`{"requests": "a", "errors": "b", "histogram": "c"}`: "rule.latency.histogram = 'c'",
	} {
		m, isFound := Find(rules.Plan{Rules: []rules.RuleSpec{written, {Origin: rules.OriginShape, Options: []byte(options)}}})
		if got := strings.Join(m.Explain(), "\n"); !isFound || !strings.Contains(got, want) {
			t.Errorf("%s: got %s", options, got)
		}
	}
}
