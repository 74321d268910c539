//go:build long

package loop_test

import (
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

func TestEveryRollbackIsAuthorizedInLongRandomSimulation(t *testing.T) {
	simulateAndAuditWatches(t, testsize.Choose(2_000, 10_000))
}

func TestAtMostOneRollbackInManyRandomSharedOutages(t *testing.T) {
	simulateRandomSharedOutages(t, testsize.Choose(30, 100))
}

func TestManyRacesOfReplicasRollBackAtMostOnce(t *testing.T) { raceReplicas(t, 25) }

func TestManyReleasesFinishAfterCrashes(t *testing.T) {
	simulateReleases(t, testsize.Choose(100, 3_000))
}

func TestReleaseOf200PartsGoesBack(t *testing.T) { rollBackLargeRelease(t, 200) }
