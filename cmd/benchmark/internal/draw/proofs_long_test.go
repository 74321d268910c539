//go:build long

package draw

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

// The proofs that are plan tests have a test of this name in package plantest. Neither may run beside other tests.
func TestEveryGuardIsNeeded(t *testing.T) {
	for _, g := range guard.List() {
		if isPlanTest := strings.Contains(g.Proof, ": "); isPlanTest || g.Name == guard.FormerLimit { // package repotest has that one's
			continue
		}
		t.Run(string(g.Name), func(t *testing.T) {
			if mistake := judgeProof(t, g.Proof); mistake != "" {
				t.Fatalf("its proof is wrong with it: %s", mistake)
			}
			guard.Intercept(func(n guard.Name) bool { return n != g.Name }, func() {
				mistake := judgeProof(t, g.Proof)
				if mistake == "" {
					t.Fatalf("%q is right without it. Delete the guard, or give it a proof that needs it", g.Proof)
				}
				t.Log(mistake)
			})
		})
	}
}

// judgeProof takes "release SEED", "days SEED", "aftermath SEED" or "situation NAME", and returns "" for a right result.
func judgeProof(t *testing.T, proof string) (mistake string) {
	t.Helper()
	kind, name, _ := strings.Cut(proof, " ")
	seed, _ := strconv.ParseUint(name, 10, 64)
	var releases []Release
	switch kind {
	case "release":
		releases = append(releases, New(seed))
	case "situation":
		releases = FindSituations(0, 1, regexp.MustCompile("^"+regexp.QuoteMeta(name)+"$"))
	case "days":
		line, _, err := NewDays(seed).Score(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		return string(cmp.Or(line.Mistakes...))
	case "aftermath":
		result, err := NewAftermath(seed).Judge(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		return result.Mistake()
	}
	if len(releases) != 1 {
		t.Fatalf("%q is neither a drawn release nor a plan test", proof)
	}
	line, _, err := releases[0].Score(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	return string(cmp.Or(line.Mistakes...))
}
