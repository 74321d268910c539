//go:build long

package draw

import (
	"fmt"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// A mistake is also a page that is false, missing or one too many. Every other pager is down at times.
func TestRollbackGoesBackToWhatWasWorkingAndNoFurther(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testsize.Choose(12, 40)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			days := NewDays(seed)
			days.hasFlakyPager = seed%2 == 1
			result, err := days.Judge(t.Context(), "")
			if err != nil || result.Mistake() != "" {
				t.Errorf("%v %s\n%s", err, result, result.Story())
			}
		})
	}
}

// Without a version label, the first requests that count for a fix are still those of the version before.
func TestVersionWhoseStartIsOverIsTheTargetHoweverSoonItIsReplaced(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testsize.Choose(6, 20)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			days := newQuickDays(seed, workingFix, mistake)
			days.service.hasVersions = false
			fix := &days.versions[1]
			fix.life, fix.daemonDown = 3*minute, span{}
			result, err := days.Judge(t.Context(), "")
			if err != nil || result.Mistake() != "" {
				t.Errorf("%v %s\n%s", err, result, result.Story())
			}
		})
	}
}
