package work

import (
	"testing"
	"time"
)

func TestADipInWhatIsExpectedEndsNoProvenShortfall(t *testing.T) {
	t.Parallel()
	s := shortfall{duration: 3 * time.Minute, served: 100, expected: 1000, isProven: true}
	for range 30 {
		s.add(time.Minute, 33, 100)
	}
	if s.duration != 33*time.Minute {
		t.Errorf("with as few requests as before, it has lasted %s", s.duration)
	}
	s.add(time.Minute, 90, 100)
	if s.duration != 0 {
		t.Errorf("after a recovery, it has lasted %s", s.duration)
	}
}
