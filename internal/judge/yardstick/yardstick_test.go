package yardstick_test

import (
	"cmp"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

// In minutes. A watch is extended to three times its bake.
const day, week, watched = 1440, 7 * 1440, 90

var noon = time.Date(2026, 3, 8, 12, 0, 0, 0, time.UTC)

// curve is a mean by the minutes since the deployment.
type curve func(minute int) float64

func steady(int) float64 { return 1 }

func (c curve) times(factor float64, from, minutes int) curve {
	return func(m int) float64 {
		if m >= from && m < from+minutes {
			return factor * c(m)
		}
		return c(m)
	}
}

func (c curve) timesEvery(period int, factor float64, from, minutes int) curve {
	return func(m int) float64 {
		if ((m-from)%period+period)%period < minutes {
			return factor * c(m)
		}
		return c(m)
	}
}

func (c curve) level(minute int) yardstick.Level {
	return yardstick.Level{Sum: 600 * c(minute), Count: 600}
}

func (c curve) series(step, span int, marks map[int]picture.Mark) yardstick.Series {
	s := yardstick.Series{End: noon, Step: time.Duration(step) * time.Minute, Points: make([]yardstick.Point, span/step)}
	for m := -span; m < 0; m++ {
		p := &s.Points[(m+span)/step]
		p.Level, p.Mark = p.Plus(c.level(m)), max(p.Mark, marks[m])
	}
	return s
}

func (c curve) past(span int, marks map[int]picture.Mark) yardstick.Past {
	return yardstick.Past{Week: c.series(5, span, marks), Minutes: c.series(1, min(day, span), marks)}
}

// bake returns after how many minutes the curve is beyond the yardstick; 0: never.
func (c curve) bake(y *yardstick.Yardstick) (minutes int, sentence string) {
	meter := y.NewMeter(time.Minute)
	for m := range watched {
		from := noon.Add(time.Duration(m) * time.Minute)
		meter.Add(from, from.Add(time.Minute), c.level(m), y.Usual)
		if meter.Finding().IsBeyond() {
			return m + 1, meter.Describe()
		}
	}
	return 0, ""
}

func ofMeans() yardstick.Config { return yardstick.Config{Scale: yardstick.Mean(1), DeployedAt: noon} }

func marked(mark picture.Mark, minutes int, froms ...int) map[int]picture.Mark {
	marks := map[int]picture.Mark{}
	for _, from := range froms {
		for m := range minutes {
			marks[from+m] = mark
		}
	}
	return marks
}

func TestOnlyWhatThePastHasShownAgainAndAgainIsOrdinary(t *testing.T) {
	t.Parallel()
	calm := curve(steady)
	tripled := calm.times(3, 0, day)
	for name, c := range map[string]struct {
		curve curve
		span  int
		marks map[int]picture.Mark
		after int
		says  string
	}{
		"nothing changes":                  {curve: calm},
		"it triples":                       {curve: tripled.timesEvery(180, 1.4, 60, 30), after: 3, says: "In the last week, nothing rose by more than 40%."},
		"the morning":                      {curve: func(m int) float64 { return math.Exp(math.Sin(2 * math.Pi * float64(m) / day)) }},
		"a burst":                          {curve: calm.times(50, 9, 2)},
		"an outage at this time yesterday": {curve: tripled.times(20, -day, 60), after: 3, says: "it seldom rose"},
		"an outage in a short past":        {curve: tripled.times(20, -120, 30), span: 240, after: 3, says: "In the last 4h"},
		"an outage just before":            {curve: tripled.times(20, -15, 10), after: 3},
		"two old spikes":                   {curve: tripled.times(3, -3000, 15).times(3, -7000, 15), after: 3},
		"a third small spike":              {curve: calm.times(1.18, -3000, 5).times(1.18, -7000, 5).times(1.18, 10, 5)},
		"a nightly job":                    {curve: calm.timesEvery(day, 3, 10, 40)},
		"a weekly job":                     {curve: calm.timesEvery(week, 3, 15, 40)},
		"an hourly job":                    {curve: calm.timesEvery(60, 5, 10, 5)},
		"it triples between hourly jobs":   {curve: tripled.timesEvery(60, 5, 40, 5), after: 7, says: "for so long"},
		"a level that changed before":      {curve: calm.times(3, -10, day)},
		"the day is as slow":               {curve: tripled.timesEvery(day, 3, 360, 720), after: 3},
		"as bad as a bad version":          {curve: calm.times(3, -120, day), marks: marked(picture.Bad, 120, -120), after: 3},
		"like earlier releases":            {curve: tripled.times(3, -3000, 99).times(3, -7000, 99), marks: marked(picture.Starting, 5, -3000, -7000)},
		"worse than their starts":          {curve: tripled.times(9, -3000, 5).times(9, -7000, 5), marks: marked(picture.Starting, 5, -3000, -7000), after: 3},
		"always being deployed":            {curve: calm.timesEvery(60, 5, 10, 5), marks: marked(picture.Starting, week, -week)},
		"ten minutes of past":              {curve: tripled, span: 10, after: 3},
		"gaps":                             {curve: tripled.timesEvery(100, math.NaN(), 40, 30), after: 3},
		"always zero":                      {curve: calm.timesEvery(1, 0, 0, 1)},
		"negative":                         {curve: tripled.timesEvery(1, -1, 0, 1)},
		"infinite":                         {curve: calm.times(math.Inf(1), 0, day)},
	} {
		y := yardstick.Learn(ofMeans(), c.curve.past(cmp.Or(c.span, week), c.marks))
		if after, says := c.curve.bake(&y); after != c.after || !strings.Contains(says, c.says) {
			t.Errorf("%s: beyond after %dm, want %dm: %s", name, after, c.after, says)
		}
	}
}

func TestAReversedScaleFindsOnlyFalls(t *testing.T) {
	t.Parallel()
	y := yardstick.Learn(yardstick.Config{Scale: yardstick.Gauge().Reversed()}, curve(steady).past(day, nil))
	for factor, want := range map[float64]int{0: 3, 0.5: 3, 0.95: 0, 2: 0} {
		if after, _ := curve(steady).times(factor, 0, day).bake(&y); after != want {
			t.Errorf("times %v: beyond after %dm, want %dm", factor, after, want)
		}
	}
}

// wander returns a day and a bake that drift, and sometimes jump.
func wander(random *rand.Rand) curve {
	means, level := make([]float64, day+watched), 0.0
	for i := range means {
		level = 0.95*level + 0.01*random.NormFloat64()*math.Exp(0.7*random.NormFloat64())
		means[i] = math.Exp(level)
	}
	return func(m int) float64 { return means[day+m] }
}

func TestAFamilyIsWrongLessOftenThanItsMembersAndStillFinds(t *testing.T) {
	t.Parallel()
	const seeds, members = 60, 19
	var wrongApart, wrongTogether int
	for seed := range uint64(seeds) {
		random := rand.New(rand.NewPCG(seed, members))
		curves, pasts := make([]curve, members), make([]yardstick.Past, members)
		for i := range curves {
			curves[i] = wander(random)
			pasts[i].Week = curves[i].series(5, day, nil)
		}
		for i, together := range yardstick.LearnFamily(ofMeans(), pasts) {
			if after, _ := curves[i].bake(new(yardstick.Learn(ofMeans(), pasts[i]))); after > 0 {
				wrongApart++
			}
			if after, _ := curves[i].bake(&together); after > 0 {
				wrongTogether++
			}
			if after, _ := curves[i].times(3, 0, day).bake(&together); after == 0 {
				t.Errorf("seed %d: member %d triples unnoticed", seed, i)
			}
		}
	}
	if wrongTogether > 1 || wrongApart <= wrongTogether {
		t.Errorf("false alarms: %d as a family, and %d apart", wrongTogether, wrongApart)
	}
}

func BenchmarkLearnAWeek(b *testing.B) {
	past := curve(steady).timesEvery(7, 1.2, 0, 3).past(week, nil)
	for b.Loop() {
		yardstick.Learn(ofMeans(), past)
	}
}
