package yardstick

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// Level is the one of the whole judge.
type Level = picture.Level

// Series is a measure's past. Its points follow each other without a gap, and the last one ends at End.
type Series struct {
	End    time.Time
	Step   time.Duration
	Points []Point
}

// Point is one step of a Series.
type Point struct {
	Level
	Mark picture.Mark
}

// SeriesOf takes one measure of rows.
func SeriesOf(rows picture.Rows, measure func(*picture.Row) Level) Series {
	s := Series{Step: rows.Duration, Points: make([]Point, len(rows.List))}
	for i := range rows.List {
		row := &rows.List[i]
		s.Points[i], s.End = Point{measure(row), row.Mark}, row.At
	}
	return s
}

// pointsIn returns at least 1.
func (s Series) pointsIn(span time.Duration) int { return max(1, int(span/max(1, s.Step))) }

func (s Series) beginOf(i int) time.Time { return s.End.Add(-time.Duration(len(s.Points)-i) * s.Step) }

// span begins with the first known point.
func (s Series) span() time.Duration {
	first := slices.IndexFunc(s.Points, Point.IsKnown)
	if first < 0 {
		return 0
	}
	return s.End.Sub(s.beginOf(first))
}

// withUsualStarts is for a service that is deployed so often that little else is left of its past.
func (s Series) withUsualStarts() Series {
	var counts [picture.Bad + 1]int
	for _, p := range s.Points {
		counts[p.Mark]++
	}
	if counts[picture.Starting] < counts[picture.Usual] {
		return s
	}
	s.Points = slices.Clone(s.Points)
	for i, p := range s.Points {
		if p.Mark == picture.Starting {
			s.Points[i].Mark = picture.Usual
		}
	}
	return s
}

// sumUsual is unknown if any of the points isn't marked usual.
func sumUsual(points []Point) (sum Level) {
	for _, p := range points {
		if p.Mark != picture.Usual {
			return Level{}
		}
		if p.IsKnown() {
			sum = sum.Plus(p.Level)
		}
	}
	return sum
}

// The half hour before a deployment says what to expect after it.
const usualBlock, usualBlocks = 5 * time.Minute, 6

// Usual returns the level at the end of a series, which its last good half hour tells. A quiet service needs longer.
func (s Series) Usual(scale Scale) Level {
	end := len(s.Points)
	usual := s.usualBefore(end, picture.Week, scale)
	isOld := !s.usualBefore(end, time.Hour, scale).IsKnown()
	yesterday := s.usualBefore(max(0, end-s.pointsIn(picture.Day-usualBlocks*usualBlock)), time.Hour, scale)
	if isOld && yesterday.IsKnown() && yesterday.Count >= scale.Enough { // it may be of a quieter hour
		return slices.MaxFunc([]Level{usual, yesterday}, scale.compare)
	}
	return usual
}

// usualBefore takes the middle blocks, so that an outage hides nothing. A worse level that has lasted until the end counts instead.
func (s Series) usualBefore(end int, reach time.Duration, scale Scale) (usual Level) {
	newestFirst := make([]Level, 0, usualBlocks)
	var open Level
	filled, size := 0, s.pointsIn(usualBlock)
	for _, p := range slices.Backward(s.Points[max(0, end-s.pointsIn(reach)):end]) {
		if p.IsKnown() && p.Mark.IsHealthy() {
			open = open.Plus(p.Level)
		}
		filled++
		if filled >= size && open.IsKnown() && open.Count >= scale.Enough {
			newestFirst = append(newestFirst, open)
			open, filled = Level{}, 0
		}
		if len(newestFirst) == usualBlocks {
			break
		}
	}
	n := len(newestFirst)
	if n == 0 {
		return open
	}
	lasting := slices.MinFunc(newestFirst[:min(n, 2)], scale.compare)
	slices.SortFunc(newestFirst, scale.compare)
	for _, block := range newestFirst[n/3 : n-n/3] {
		usual = usual.Plus(block)
	}
	if scale.compare(lasting, usual) > 0 {
		return lasting
	}
	return usual
}
