package plantest

import (
	"strings"
	"testing"
)

func FuzzParseScript(f *testing.F) {
	f.Add("test a\nload 1m\n  up{a=\"b\"} 1+1x5\nexpect outcome passed\ntest a\n")
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := ParseScript("a.plantest", text); err != nil && !strings.HasPrefix(err.Error(), "a.plantest:") {
			t.Errorf("an error without a place: %v", err)
		}
	})
}
