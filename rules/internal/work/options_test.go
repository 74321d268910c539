package work_test

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules/internal/work"
)

func TestWrongOptionsAreNamed(t *testing.T) {
	for want, options := range map[string]work.Options{
		"requests: is required":          {},
		"histogram: can't be set beside": {Requests: "r", Histogram: "h"},
		"must be a selector":             {Requests: "rate(r[1m])"},
	} {
		if err := options.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", options, err, want)
		}
	}
}
