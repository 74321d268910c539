package versionname

import (
	"strings"
	"testing"
)

func TestHowNamesRelate(t *testing.T) {
	digest := "sha256:" + strings.Repeat("ab", 32)
	commit := strings.Repeat("9f3c2ab0", 5)
	type relation struct{ isSameDeployment, isSameCode, mayMean, rulesOut bool }
	var (
		same          = relation{true, true, true, false}
		lacksSettings = relation{false, true, true, false}
		otherSettings = relation{false, true, false, true}
		otherCode     = relation{false, false, false, true}
		unknown       = relation{}
	)
	for _, c := range []struct {
		name, deployment string
		want             relation
	}{
		{"v1.0+config.a", "shop:1.0+config.a", same},
		{"shop:1.0_config.a", "1.0+config.a", same},
		{commit[:7] + "+config.a", commit + "+config.a", same},
		{"v1.0", "1.0+config.a", lacksSettings},
		{"1.0", "1.0@" + digest + "+config.a", lacksSettings},
		{"1.0+config.b", "1.0+config.a", otherSettings},
		{"1.0+config.a", "1.0", otherSettings},
		{"1.1+config.a", "1.0+config.a", otherCode},
		{digest, "1.0@sha256:" + strings.Repeat("cd", 32), otherCode},
		{digest, "1.0", unknown},
		{"", "1.0", unknown},
	} {
		got := relation{IsSameDeployment(c.name, c.deployment), IsSameCode(c.name, c.deployment), MayMean(c.name, c.deployment), RulesOut(c.name, c.deployment)}
		if got != c.want {
			t.Errorf("%q and %q: %+v, want %+v", c.name, c.deployment, got, c.want)
		}
	}
}
