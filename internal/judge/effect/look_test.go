package effect

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

var deployedAt = time.Date(2026, 1, 12, 6, 0, 0, 0, time.UTC)

// service returns the requests of a row and their mean duration, so many hours after the deployment.
type service func(hour float64) (requests, seconds float64)

func (s service) rows(until time.Time) picture.Rows {
	rows := picture.Rows{Duration: picture.CoarseRow}
	for at := deployedAt.Add(-picture.Week); !at.After(until); at = at.Add(picture.CoarseRow) {
		requests, seconds := s(at.Sub(deployedAt).Hours())
		row := picture.Row{At: at}
		row.Answers.All, row.Durations.Count, row.Durations.Seconds = requests, requests, requests*seconds
		rows.List = append(rows.List, row)
	}
	return rows
}

// follow takes every look of the default schedule.
func (s service) follow(t *testing.T, report *Report) *Report {
	t.Helper()
	for now := deployedAt; !now.IsZero(); {
		until, next := report.Schedule(TimesOf(&rules.Plan{}), deployedAt, now)
		if !until.IsZero() {
			result := Result{Until: until}
			Look{DeployedAt: deployedAt, Until: until, Report: report}.AddTo(&result, s.rows(until), nil, OfPass())
			if _, err := json.Marshal(result); err != nil {
				t.Fatal(err)
			}
			report = report.After(result)
		}
		now = next
	}
	return report
}

// doubled is twice as slow in some hours.
func doubled(from, to float64) service {
	return func(hour float64) (float64, float64) {
		if hour > from && hour <= to {
			return 3000, 0.2
		}
		return 3000, 0.1
	}
}

func TestWhatALookTells(t *testing.T) {
	t.Parallel()
	withPast := func(hours, requests float64) service {
		return func(hour float64) (float64, float64) {
			if hour < -hours {
				return requests, 0.1
			}
			return doubled(2, 10)(hour)
		}
	}
	for name, c := range map[string]struct {
		service
		pass []Figure
		want string
	}{
		"a lasting regression, once":     {service: doubled(1, 99), want: "200ms since 07:00 UTC"},
		"hours that two looks share":     {service: doubled(3, 5), want: "from 09:00 to 11:00"},
		"one bad hour":                   {service: doubled(6, 7)},
		"it began before the release":    {service: doubled(-3, 99)},
		"the pass has named it":          {service: doubled(0, 99), pass: []Figure{{Latency, new(0.1), 0.2, true}}},
		"less than a day of history":     {service: withPast(6, 0)},
		"a Monday after a quiet weekend": {service: withPast(0, 600)},
		"a peak that every day has":      {service: func(hour float64) (float64, float64) { return doubled(5, 9)(math.Mod(hour+240, 24)) }},
	} {
		got := c.follow(t, &Report{Figures: c.pass})
		if len(got.Later) != min(1, len(c.want)) || !strings.Contains(got.DescribeLater(), c.want) {
			t.Errorf("%s: got %q, want %q", name, got.DescribeLater(), c.want)
		}
	}
}

func TestChanceAndGapsAreNeverTold(t *testing.T) {
	t.Parallel()
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 1))
		requests, gaps := math.Round(math.Pow(1000, r.Float64())), r.Float64()/2
		noisy := service(func(float64) (float64, float64) {
			if r.Float64() < gaps {
				return 0, 0
			}
			return requests, 0.1 * math.Exp(r.NormFloat64()/math.Sqrt(requests))
		})
		if told := noisy.follow(t, &Report{}).DescribeLater(); told != "" {
			t.Errorf("seed %d: %s", seed, told)
		}
	}
}

func TestOneLookFallsIntoTheBusyHours(t *testing.T) {
	t.Parallel()
	busyAtThree := service(func(hour float64) (float64, float64) { return 2000 + 1000*math.Cos((hour-9)*math.Pi/12), 0.1 })
	report := &Report{BusyEnd: toHalfHours(busyAtThree.rows(deployedAt), nil).findBusyEnd(deployedAt)}
	if _, next := report.Schedule([]string{"24h", busyTime}, deployedAt, deployedAt); next.Sub(deployedAt.Add(10*time.Hour)).Abs() > halfHour {
		t.Errorf("the first look is at %s", next)
	}
}

func TestMissedLooksBecomeOneUntilTheyAreStale(t *testing.T) {
	t.Parallel()
	for after, want := range map[time.Duration]time.Time{30 * time.Hour: deployedAt.Add(picture.Day), 50 * time.Hour: {}} {
		if until, next := new(Report).Schedule(TimesOf(&rules.Plan{}), deployedAt, deployedAt.Add(after)); !until.Equal(want) || !next.IsZero() {
			t.Errorf("after %s: it reads until %s, and again at %s", after, until, next)
		}
	}
}

func TestTimesOfAPlan(t *testing.T) {
	t.Parallel()
	for text, isGood := range map[string]bool{"2h": true, "1d": true, "busy": true, "1h": false, "25h": false, "": false, "noon": false} {
		if err := CheckTime(text); (err == nil) != isGood {
			t.Errorf("%q: %v", text, err)
		}
	}
}
