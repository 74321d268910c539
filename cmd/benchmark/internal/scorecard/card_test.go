package scorecard

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

const recorded = `a | right | failed=10 | passed | x=1
b | WRONG: bad passed | failed=500 | passed | x=2
c | WRONG: wrong target, told late | failed=0 | left | x=3
d | WRONG: healthy paged | failed=7 | left | x=4
`

func TestLineTurnsWrongWithEveryFurtherMistake(t *testing.T) {
	card, err := Parse(recorded)
	if err != nil || card.Format([]string{"a", "b", "c", "d"}) != recorded {
		t.Fatal(card, err)
	}
	report, turnedWrong := card.Compare([]Line{
		{Name: "a", Mistakes: []Mistake{HealthyRolledBack}},
		{Name: "b", FailedRequests: 40},
		{Name: "c", Mistakes: []Mistake{WrongTarget, WrongTarget}},
		{Name: "new", Mistakes: []Mistake{ToldLate}},
	})
	if !slices.Equal(turnedWrong, []string{"a", "c"}) {
		t.Errorf("turned wrong: %v", turnedWrong)
	}
	for _, want := range []string{"+ b | right", "seeds 3 4", "healthy rolled back 0 1", "healthy paged 0 0", "bad passed 1 0", "wrong target 1 2", "rollback 510 40"} {
		if !strings.Contains(strings.Join(strings.Fields(report), " "), want) {
			t.Errorf("%q is missing in:\n%s", want, report)
		}
	}
}

func TestDamagedLineIsNamed(t *testing.T) {
	for _, row := range []string{"<<<<<<< HEAD", "e | WRONG: odd | failed=1 | left | x=5"} {
		if _, err := Parse(recorded + row); err == nil || !strings.HasPrefix(err.Error(), "line 5") {
			t.Errorf("%s: got %v", row, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(recorded)
	f.Fuzz(func(t *testing.T, text string) {
		card, err := Parse(text)
		if err != nil {
			return
		}
		again, err := Parse(card.Format(slices.Collect(maps.Keys(card))))
		if err != nil || len(again) != len(card) {
			t.Errorf("%v became %v, %v", card, again, err)
		}
	})
}
