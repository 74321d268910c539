package rules_test

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestOnlySpellingsOfOneVersionAreTheSame(t *testing.T) {
	const commit = "94fcc5e8673e0d2d7fbca6b1c6c455ba308314fc"
	a, b := "sha256:"+strings.Repeat("5f", 32), "sha256:"+strings.Repeat("6e", 32)
	versions := [][]string{
		{"1.4.0", "v1.4.0", "refs/tags/v1.4.0", "registry:5000/acme/shop:1.4.0", "pkg:oci/shop?tag=v1.4.0", "shop:1.4.0@sha256:0123456"},
		{commit, commit[:7], "sha-" + commit[:7], "main@sha1:" + commit, "shop:" + commit},
		{a, "shop@" + a, "shop:latest@" + a},
		{"shop:latest@" + b},
		{"latest"},
		{"1.4.0+7", "shop:1.4.0_7"},
		{"1.4"},
		{"1.40"},
		{"1.4.0-rc1"},
		{commit[:6]},
		{"20261225"},
		{"20261225a"},
		{"cart:2.0"},
		{"envoy:2.0"},
		{"2026-12-25T10:30"},
		{"30"},
	}
	for i, spellings := range versions {
		for j, others := range versions {
			for _, x := range spellings {
				for _, y := range others {
					if got := rules.IsSameVersion(x, y); got != (i == j) {
						t.Errorf("%s and %s: %t", x, y, got)
					}
				}
			}
		}
	}
}
