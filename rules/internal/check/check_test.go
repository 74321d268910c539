package check

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestNameIsRequiredAndLimited(t *testing.T) {
	for name, isValid := range map[string]bool{"smoke": true, " ": false, strings.Repeat("x", 121): false} {
		if err := (&Options{TestName: name}).Check(); (err == nil) != isValid {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestEveryFileOfOneCommandIsRead(t *testing.T) {
	for name, want := range map[string]bool{"smoke": true, "smoke 2": true, "smoke eu": false, "smoke2": false} {
		if (&Options{TestName: "smoke"}).reads(rules.Report{TestResult: rules.TestResult{Name: name}, IsAfterDeployment: true}) != want {
			t.Errorf("%q: want %v", name, want)
		}
	}
}
