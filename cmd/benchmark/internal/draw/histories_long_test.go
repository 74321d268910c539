//go:build long

package draw

import (
	"fmt"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// Each claim of the report is checked against what the platform has really run.
func TestHistoryAgreesWithWhatServed(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testsize.Choose(16, 48)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			result, err := NewHistory(seed).Judge(t.Context(), "")
			if err != nil || result.Mistake() != "" {
				t.Errorf("%v %s\n%s", err, result, result.Story())
			}
		})
	}
}
