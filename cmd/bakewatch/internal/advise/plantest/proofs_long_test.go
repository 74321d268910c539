//go:build long

package plantest_test

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

// The drawn proofs have a test of this name in package draw. Neither may run beside other tests.
func TestEveryGuardIsNeeded(t *testing.T) {
	for _, g := range guard.List() {
		file, name, isPlanTest := strings.Cut(g.Proof, ": ")
		if !isPlanTest {
			continue
		}
		t.Run(string(g.Name), func(t *testing.T) {
			if with := runProof(t, file, name); with.Status != plantest.StatusPassed {
				t.Fatalf("its proof fails with it: %s", strings.Join(with.Details, "\n"))
			}
			guard.Intercept(func(n guard.Name) bool { return n != g.Name }, func() {
				without := runProof(t, file, name)
				if without.Status != plantest.StatusFailed {
					t.Fatalf("%q is right without it. Delete the guard, or give it a proof that needs it", g.Proof)
				}
				t.Log(without.Details[0])
			})
		})
	}
}

var wantedWords = regexp.MustCompile(`(?m)^expect message "[^"]*"`)

// runProof expects no words of a message, because a guard mustn't be needed only for its own sentence.
func runProof(t *testing.T, file, name string) plantest.Result {
	t.Helper()
	path := "testdata/" + file + plantest.FileExtension
	script, err := plantest.ParseScript(path, wantedWords.ReplaceAllString(readText(t, path), `expect message " "`))
	if err != nil {
		t.Fatal(err)
	}
	script.Tests = slices.DeleteFunc(script.Tests, func(test *plantest.Test) bool { return test.Name != name })
	if len(script.Tests) != 1 {
		t.Fatalf("%s has %d tests named %q", path, len(script.Tests), name)
	}
	return newRunner(findDaemonFile(path)).RunScript(t.Context(), script)[0]
}

// Each of these needs one condition of a guard, or of the facts that it reads.
func TestSituationsThatTheDrawLacks(t *testing.T) {
	t.Parallel()
	scripts, err := filepath.Glob("testdata/proofs/*.plantest")
	if err != nil || len(scripts) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	for _, script := range scripts {
		requireScriptPasses(t, "testdata/proofs/bakewatch.toml", script)
	}
}

func TestErrorsThatFallThinlyOnManyInstancesAreNotThoseOfAFew(t *testing.T) {
	forSeeds(t, 1, "long-bake", func(*rand.Rand) string {
		const series = "  http_requests_total{job='shop', version=%q, instance='%d', code='%d'} %s\n"
		var loads strings.Builder
		fmt.Fprintf(&loads, "load 15s from -40m\n"+series+"load 15s\n", "1.0", -1, 200, "0+800x160 stale")
		for i := range 200 {
			fmt.Fprintf(&loads, series, "1.1", i, 200, "0+4x80")
			fmt.Fprintf(&loads, series, "1.1", i, 500, fmt.Sprintf("0x%d 1x33 2x33 3x33", i/6))
		}
		return loads.String() + "announce 1.1 by=eve\nadvance 15m\nexpect rollback 1.0"
	})
}
