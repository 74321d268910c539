package drawnplans

import (
	"fmt"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

func TestWrittenLimitsMeanWhatTheirAlertsSay(t *testing.T) {
	t.Parallel()
	for seed := range testsize.Choose[uint64](40, 400) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			result, err := New(seed).Judge(t.Context(), "")
			if err != nil {
				t.Fatal(err)
			}
			if result.Mistake() != "" {
				t.Errorf("%s\n%s", result, result.Story())
			}
		})
	}
}
