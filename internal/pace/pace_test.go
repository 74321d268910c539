package pace

import (
	"slices"
	"testing"
)

func TestPacesKeepTheNamesThatPlansAndJournalsHave(t *testing.T) {
	if got := Quick.ValidValues(); !slices.Equal(got, []string{"patient", "quick"}) {
		t.Errorf("got %q", got)
	}
}
