//go:build long

package nats_test

import (
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

func TestManyRandomDamagesAreLoudAndHarmless(t *testing.T) {
	t.Parallel()
	damageAtRandom(t, 1000, testsize.Choose[uint64](150, 1000))
}
