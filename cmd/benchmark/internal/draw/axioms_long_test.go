//go:build long

package draw

import (
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// firstLongSeed is beyond those of the everyday tests.
const firstLongSeed = 3000

func TestMoreDrawnReleasesAreJudgedRight(t *testing.T) {
	checkEach(t, find(firstLongSeed, 60, ""), checkNoMistake)
}

func TestAxiomsHoldForMoreDrawnReleases(t *testing.T) {
	t.Parallel()
	count := testsize.Choose(16, 40)
	t.Run("mix of routes", func(t *testing.T) { checkEach(t, find(firstLongSeed, count, routeMixes), checkNoMistake) })
	t.Run("version label", func(t *testing.T) { checkEach(t, find(firstLongSeed, count, labelled), checkWithoutVersions) })
	t.Run("trouble elsewhere", func(t *testing.T) { checkEach(t, find(firstLongSeed, count, plainFaults), checkWithTroubleElsewhere) })
}

func TestChangedMixOfRoutesCausesNoRollback(t *testing.T) {
	checkEach(t, find(0, 4, routeMixes), checkNoMistake)
}

func TestMissingVersionLabelCausesNoRollback(t *testing.T) {
	checkEach(t, find(0, 4, labelled), checkWithoutVersions)
}

func TestUnlikeTroubleElsewhereChangesNoRuling(t *testing.T) {
	checkEach(t, find(0, 4, plainFaults), checkWithTroubleElsewhere)
}
