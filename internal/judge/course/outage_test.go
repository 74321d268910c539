package course

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// newPastOfErrors has three hours. In the minutes from troubleFrom to troubleTo before the deployment, a fifth of the requests fail.
func newPastOfErrors(deployedAt time.Time, troubleFrom, troubleTo int, markOf func(minutesBefore int) picture.Mark) *picture.Past {
	past := &picture.Past{Minutes: picture.Rows{Duration: time.Minute}}
	for before := 180; before >= 0; before-- {
		counts := picture.Counts{Answers: picture.Answers{All: 6000, Failed: 6, HasSeries: true}}
		if before <= troubleFrom && before >= troubleTo {
			counts.Answers.Failed = 1200
		}
		at := deployedAt.Add(-time.Duration(before) * time.Minute)
		past.Minutes.List = append(past.Minutes.List, picture.Row{At: at, Mark: markOf(before), Counts: counts})
		if before <= 35 {
			past.Recent = append(past.Recent, &picture.Step{At: at, Mark: markOf(before), Whole: picture.Traffic{Counts: counts}})
		}
	}
	return past
}

func TestLastRequestsOfABadVersionAreNoOutage(t *testing.T) {
	deployedAt := time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		first, then picture.Mark
		isOutage    bool
	}{
		"no release explains it":               {picture.Usual, picture.Usual, true},
		"it outlasts a bad version":            {picture.Bad, picture.Usual, true},
		"a version starts":                     {picture.Starting, picture.Starting, false},
		"the fix of a bad version replaces it": {picture.Bad, picture.Starting, false},
	} {
		past := newPastOfErrors(deployedAt, 7, 2, func(minutesBefore int) picture.Mark {
			switch {
			case minutesBefore > 12:
				return picture.Usual
			case minutesBefore > 3:
				return c.first
			}
			return c.then
		})
		MarkOutage(past, deployedAt, false)
		isOutage := past.Outage.Length() > 0
		if isOutage != c.isOutage {
			t.Errorf("%s: the outage is %+v", name, past.Outage)
		}
	}
}
