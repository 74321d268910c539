//go:build long

package plantest_test

import (
	"testing"

	"github.com/bakewatch/bakewatch/internal/testsize"
)

func TestOutageAtAnyRequestChangesNoDecision(t *testing.T) {
	tryOutages(t, testsize.Choose[uint64](3, 12))
}
