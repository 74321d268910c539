//go:build long

package draw

import (
	"fmt"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// Each claim of the report is a guarantee: about targets, acceptances, passes, pages, recoveries, and a person's rollback.
func TestGuaranteesHoldWhenTheTruthChangesAfterADecision(t *testing.T) {
	t.Parallel()
	const newerAsControl, idleSlot, mixedAttempts, fadingEvidence = 1100015, 1100099, 1100062, 1200233
	const lateFirstInstance, restartInPlace, probedSlot = 1200274, 1200419, 1300005
	seeds := []uint64{newerAsControl, idleSlot, mixedAttempts, fadingEvidence, lateFirstInstance, restartInPlace, probedSlot}
	for seed := range uint64(testsize.Choose(1, 2) * len(stories)) {
		seeds = append(seeds, seed)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			result, err := NewAftermath(seed).Judge(t.Context(), "")
			if err != nil || result.Mistake() != "" {
				t.Errorf("%v %s\n%s", err, result, result.Story())
			}
		})
	}
}
