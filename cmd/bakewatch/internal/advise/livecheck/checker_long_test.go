//go:build long

package livecheck

import (
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

func TestAnyMissingAnswerIsNeitherPassNorMistake(t *testing.T) {
	failRequestsInTurn(t, testsize.Choose(5, 1))
}
