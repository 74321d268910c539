package yardstick

import (
	"testing"
	"time"
)

func TestOnlyPausesThatKeepComingAreOrdinary(t *testing.T) {
	t.Parallel()
	for every, want := range map[int]time.Duration{60: 15 * time.Minute, 720: 0, 1440: 0} {
		day := Series{Step: time.Minute}
		for minute := range 1440 {
			day.Points = append(day.Points, Point{Level: Level{Sum: float64(min(1, minute%every/10)), Count: 1}})
		}
		if got := LearnSpell(day, 0.2, 0.5); got != want {
			t.Errorf("10 of every %d minutes: a pause may last %s, want %s", every, got, want)
		}
	}
}
