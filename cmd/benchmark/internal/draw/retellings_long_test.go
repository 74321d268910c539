//go:build long

package draw

import (
	"fmt"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
)

func expectNoDifference(t *testing.T, r Retellings) {
	t.Helper()
	result, err := r.Judge(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	if result.Mistake() != "" {
		t.Errorf("%s\n%s", result, result.Story())
	}
}

func TestRetellingsEndAsThePlainTelling(t *testing.T) {
	for seed := range testsize.Choose[uint64](8, 60) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { expectNoDifference(t, NewRetellings(seed)) })
	}
	t.Run("a digest that no event has told, after a rollback", func(t *testing.T) {
		r := NewRetellings(19) // two bad releases
		r.tellings = []telling{{live: liveAsDigest}}
		expectNoDifference(t, r)
	})
	t.Run("a failed job whose bad version stays live", func(t *testing.T) {
		r := NewRetellings(1650094) // three bad releases, for a budget of two rollbacks
		r.tellings = []telling{{timeTelling: timeTelling{ending: endsWithFailure}}}
		expectNoDifference(t, r)
	})
	t.Run("a late event without a label, whose errors show at once", func(t *testing.T) {
		r := NewRetellings(1660027) // one instance
		r.tellings = []telling{{timeTelling: timeTelling{delay: 4 * minute}}}
		expectNoDifference(t, r)
	})
	t.Run("pairs that a few seeds seldom draw", func(t *testing.T) {
		r := NewRetellings(2) // a good release, and then a bad one
		r.tellings = []telling{
			{naming: onlySettings, live: liveAsAnnounced},
			{naming: onlySettings, live: liveAsLabel, sending: toolFirst},
			{restartAt: releaseInterval + minute, outage: serverOutage{span{releaseInterval, releaseInterval + longestOutage}, rules.QueryResultPartial}},
		}
		expectNoDifference(t, r)
	})
}
