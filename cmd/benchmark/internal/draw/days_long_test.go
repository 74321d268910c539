//go:build long

package draw

import (
	"fmt"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testsize"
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
