package cluster

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// Partitions change their plans at random.
func TestClaimsGiveEachLaneOneLastingOwner(t *testing.T) {
	partitions, environments := []string{"a", "b", "c"}, []string{"production", "staging", "other"}
	random := rand.New(rand.NewPCG(1, 2))
	var claims serviceClaims
	wanted := map[string][]string{}
	wants := func(partition, environment string) bool {
		return slices.Contains(wanted[partition], environment) || slices.Contains(wanted[partition], AllEnvironments)
	}
	for range 5000 {
		changing, before := partitions[random.IntN(3)], claims
		wanted[changing] = nil
		for range random.IntN(3) {
			wanted[changing] = append(wanted[changing], []string{AllEnvironments, "production", "staging"}[random.IntN(3)])
		}
		claims = claims.withEnvironments(changing, wanted[changing])
		if again := claims.withEnvironments(changing, wanted[changing]); !slices.Equal(again, claims) {
			t.Fatalf("claiming %q again changes %v to %v", wanted[changing], claims, again)
		}
		prevailing := map[string][]string{}
		for _, environment := range environments {
			was, owner := before.ownerOf(environment), claims.ownerOf(environment)
			if wants(was, environment) && owner != was {
				t.Fatalf("%s lost %s: %v became %v", was, environment, before, claims)
			}
			if owner != "" && !wants(owner, environment) {
				t.Fatalf("%s owns %s without wanting it: %v", owner, environment, claims)
			}
			for _, p := range partitions {
				if wants(p, environment) && p != owner {
					prevailing[p] = append(prevailing[p], owner)
				}
			}
		}
		for _, p := range partitions {
			got, want := slices.Sorted(slices.Values(claims.listPrevailingPartitions(p))), slices.Compact(slices.Sorted(slices.Values(prevailing[p])))
			if !slices.Equal(got, want) {
				t.Fatalf("%v: %s is told of conflicts with %q, want %q", claims, p, got, want)
			}
		}
	}
}
