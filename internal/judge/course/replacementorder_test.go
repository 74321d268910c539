package course

import (
	"testing"
	"time"
)

// The instances are in a map, so the test repeats.
func TestOfInstancesThatShowTogetherTheEarliestBeginsTheRollout(t *testing.T) {
	event := time.Unix(0, 0)
	seen, down := event.Add(time.Minute), event.Add(time.Second)
	turnover := &Turnover{At: seen, members: map[string]*member{}}
	for name, began := range map[string]time.Time{"a": seen, "b": down, "c": seen, "d": seen} {
		turnover.members[name] = &member{seenAt: seen, restarted: Change{BeganAt: began, SeenAt: seen}}
	}
	for range 50 {
		if got := turnover.FindReplacement(event).BeganAt; !got.Equal(down) {
			t.Fatalf("it began at %s, want %s", got, down)
		}
	}
}
