//go:build long

package nats_test

import "testing"

func TestThousandRandomDamagesAreLoudAndHarmless(t *testing.T) {
	t.Parallel()
	damageAtRandom(t, 1000, 1000)
}
