//go:build long

package plantest_test

import "testing"

func TestDefaultRulesTellDeadReleasesFromOrdinaryLife(t *testing.T) {
	runLifeScripts(t, "work", "habits", "instances", "in-place", "joined", "proxy", "pods")
}
