package picture_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

func minute(n int) time.Time { return time.Date(2026, 1, 5, 12, n, 0, 0, time.UTC) }

// minutes returns a row with one request for each mark. Its only edge is its number.
func minutes(marks ...picture.Mark) picture.Rows {
	rows := picture.Rows{Duration: time.Minute}
	for i, mark := range marks {
		row := picture.Row{At: minute(i + 1), Mark: mark, Restarts: 1}
		row.Durations.Buckets = picture.NewBuckets([]float64{float64(i + 1)}, 1, 0)
		rows.List = append(rows.List, row)
	}
	return rows
}

func TestCoarseRowsCountFromTheEndAndKeepTheWorstMark(t *testing.T) {
	fine := minutes(picture.Usual, picture.Starting, picture.Bad, picture.Usual)
	rows := fine.Coarsen(150 * time.Second)
	first, last := rows.List[0], rows.Last(3 * time.Minute)[0]
	expect(t, "their duration", rows.Duration, 3*time.Minute)
	expect(t, "requests of the first", first.Requests(), 1)
	expect(t, "requests of the last", last.Requests(), 3)
	expect(t, "its restarts", last.Restarts, 3)
	expect(t, "its end", last.At, minute(4))
	expect(t, "its mark", last.Mark, picture.Bad)
	expect(t, "requests of a fine row", fine.List[1].Requests(), 1)
}

func TestLayoutIsThatOfTheLastGoodVersion(t *testing.T) {
	past := picture.Past{Minutes: minutes(picture.Usual, picture.Starting, picture.Missing, picture.Bad)}
	expect(t, "its edge", past.Layout().Edges()[0], 2)
	expect(t, "it is empty without a past", new(picture.Past).Layout().IsEmpty(), true)
}

func TestRecentStepsEndBeforeTheDeployment(t *testing.T) {
	past := picture.Past{Recent: []*picture.Step{{At: minute(1)}, {At: minute(2)}, {At: minute(3)}, {At: minute(4)}}}
	expect(t, "steps before an unknown one", len(past.UpToBefore(time.Hour)), 0)
	past.Before = past.Recent[2]
	expect(t, "two minutes", [2]*picture.Step(past.UpToBefore(2*time.Minute)), [2]*picture.Step(past.Recent[1:]))
}

func TestAnyOverlapWithABadVersionMarksASpan(t *testing.T) {
	p := picture.Periods{Starting: []rules.TimeRange{{From: minute(10), To: minute(30)}}, Bad: []rules.TimeRange{{From: minute(20), To: minute(30)}}}
	for end, want := range map[int]picture.Mark{9: picture.Usual, 11: picture.Starting, 21: picture.Bad, 34: picture.Bad, 36: picture.Usual} {
		expect(t, minute(end).String(), p.Mark(minute(end), 5*time.Minute), want)
	}
}
