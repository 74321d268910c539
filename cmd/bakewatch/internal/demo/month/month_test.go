package month

import (
	"testing"
	"time"
)

func TestPastIsInOrderAndInWorkingHoursWheneverTheDemoStarts(t *testing.T) {
	monday := time.Date(2026, 3, 2, 0, 0, 17, 0, time.FixedZone("Kathmandu", 345*60))
	for now := monday; now.Before(monday.AddDate(0, 0, 7)); now = now.Add(317 * time.Minute) {
		m, err := Load(now)
		if err != nil {
			t.Fatal(err)
		}
		last := now.AddDate(0, 0, -30)
		for _, d := range m.deployments {
			at := d.event.OccurredAt.In(now.Location())
			isWeekend := (at.Weekday() == time.Saturday || at.Weekday() == time.Sunday) && now.Sub(at) > 25*time.Hour
			if !at.After(last) || at.After(now) || d.Running == 0 && (isWeekend || at.Hour() < 9 || at.Hour() >= 17) {
				t.Fatalf("seen from %s, %s is deployed at %s, after %s", now, d.What, at, last)
			}
			last = at
		}
	}
}
