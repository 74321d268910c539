package instances_test

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules/internal/instances"
)

func TestWrongOptionsAreNamed(t *testing.T) {
	for want, options := range map[string]instances.Options{
		"targets: is required":                   {},
		"requests: is required":                  {Unavailable: "u"},
		"targets: can't be set beside":           {Targets: "up", Healthy: "h"},
		"has 1 counters, and proxy_errors has 0": {Targets: "up", ProxyRequests: []string{"p"}},
	} {
		if err := options.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", options, err, want)
		}
	}
}
