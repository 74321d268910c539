package course

import (
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

func TestAnOutageThatIsFoundByItsLastSecondsKeepsItsSize(t *testing.T) {
	t.Parallel()
	minutes := func(n int, failed float64) Points {
		return slices.Repeat(Points{{picture.Level{Sum: failed, Count: 1000}, minute}}, n)
	}
	s := Series{picture.Errors, 0.0006, minute, slices.Concat(minutes(5, 280), minutes(1, 9), minutes(9, 1))}
	if e, _ := s.findLatest(); e.scale.Trouble < 0.2 || e.end > 6 {
		t.Errorf("%+v", e)
	}
}
