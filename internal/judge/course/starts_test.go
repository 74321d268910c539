package course

import (
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

func TestUsualGapIsTheLastStartOrWhatHasRecurred(t *testing.T) {
	t.Parallel()
	gap := func(minutes int, mark picture.Mark) []picture.Row {
		row := picture.Row{Mark: mark}
		row.Answers = picture.Answers{All: 4, Failed: 4}
		return append(slices.Repeat([]picture.Row{row}, minutes), make([]picture.Row, picture.Day/minute)...)
	}
	for want, rows := range map[time.Duration][]picture.Row{
		0:          slices.Concat(gap(3, picture.Usual), gap(3, picture.Bad)),
		minute:     slices.Concat(gap(12, picture.Starting), gap(1, picture.Starting)),
		5 * minute: slices.Concat(gap(6, picture.Usual), gap(6, picture.Usual)),
	} {
		if got := LearnStart(EarlierStarts{Past: &picture.Past{Minutes: picture.Rows{Duration: minute, List: rows}}}).Gap; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
