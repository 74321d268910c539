package draw

import (
	"testing"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// A limit says how bad, and not whose fault.
func TestPlanOfTheREADMEKeepsTheHealthyReleasesThatTheDefaultRulesKeep(t *testing.T) {
	t.Parallel()
	taught, err := harness.ReadPlanOfREADME()
	if err != nil {
		t.Fatal(err)
	}
	for _, story := range []Story{
		{change: withShortOutage},
		{change: withEvenFade(5*minute, 10*minute)},
		{Lines: "warm_up = '8m'\n", change: withSlowStart},
		{change: withDistraction("scanner", failing)},
		{change: withDistraction("odd-probe", failing)},
	} {
		for _, r := range story.Find(FirstFullSeed, testsize.Seeds(4)) {
			results, err := r.JudgeBy(t.Context(), story.Lines, story.Lines+taught)
			if err != nil {
				t.Fatal(err)
			}
			if byDefault, byREADME := results[0], results[1]; byREADME.isRolledBack() && !byDefault.isRolledBack() {
				t.Errorf("%s\n%s", byREADME, byREADME.Story())
			}
		}
	}
}
