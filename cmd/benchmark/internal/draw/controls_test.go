package draw

import (
	"testing"

	"github.com/bakewatch/bakewatch/internal/control"
)

func TestADrawnControlTellsALateBugFromAnOutage(t *testing.T) {
	const seed = 100003 // a rolling update, and an outage that lasts
	for story, want := range []control.Result{control.AsBad, control.Fine} {
		r, err := Stories[story].Find(seed, 1)[0].Judge(t.Context(), controlLine)
		if err != nil {
			t.Fatal(err)
		}
		if run := r.controls.Last(); run.Result != want || run.StoppedAt.IsZero() || r.isRolledBack() != (want == control.Fine) {
			t.Errorf("%s\n%s", r, r.Story())
		}
	}
}

func TestAControlBesideAnIdleSlotPagesNoOneForAFadingStart(t *testing.T) {
	const seed = 100075 // blue-green, and 1% of errors that halve every 45s
	story := Story{change: withDistraction("fading-start", failing)}
	r, err := story.Find(seed, 1)[0].Judge(t.Context(), controlLine)
	if err != nil {
		t.Fatal(err)
	}
	if len(r.controls) == 0 || r.isPaged() {
		t.Errorf("%s\n%s", r, r.Story())
	}
}
