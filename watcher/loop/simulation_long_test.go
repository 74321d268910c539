//go:build long

package loop_test

import "testing"

func TestEveryRollbackIsAuthorizedInLongRandomSimulation(t *testing.T) {
	simulateAndAuditWatches(t, 10_000)
}

func TestAtMostOneRollbackInManyRandomSharedOutages(t *testing.T) {
	simulateRandomSharedOutages(t, 100)
}
