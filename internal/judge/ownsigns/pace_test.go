package ownsigns

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestOnlyClockworkHasAPace(t *testing.T) {
	for text, want := range map[string]int{
		strings.Repeat("..x...", 8):                          6,
		strings.Repeat("xx....", 8):                          6,
		strings.Repeat("x.", 24):                             2,
		"x.x..x.x...x..x.x..x.x..x...x.x..x":                 0,
		"x.....x......x....x.....x...........x.....x.....x.": 6,
		"....x...........x...........x......":                12,
		"....x...........x......":                            0,
		"..............................x.....x.....x.....":   0,
		"x.....x.....x.....x.....x.....x.....x..........":    0,
		"............xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx":   0,
		"": 0,
	} {
		var rows jobRows
		for _, mark := range text {
			rows = append(rows, float64(strings.Count(string(mark), "x")))
		}
		if got := rows.findPace(); got != want {
			t.Errorf("%s: got %d, want %d", text, got, want)
		}
	}
}

func TestFailuresByChanceAreRarelyTakenForAJob(t *testing.T) {
	const counters, day, allowed = 5000, 288, 15
	random := rand.New(rand.NewPCG(1, 2))
	for _, perDay := range []float64{1, 3, 10, 30, 200} {
		told := 0
		for range counters {
			rows := make(jobRows, 2*day)
			for i := range rows {
				if random.Float64() < perDay/day {
					rows[i] = 1
				}
			}
			for _, look := range []int{day / 6, day / 2, day} {
				now := rows[day : day+look]
				if now.recurs() && describeFailures(now, 0) != "" && now.isNewSince(rows[:day]) {
					told++
				}
			}
		}
		if told > allowed {
			t.Errorf("%v failures a day: %d of %d counters", perDay, told, counters)
		}
	}
}
