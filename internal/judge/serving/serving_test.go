package serving

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const interval, usualShare = 15 * time.Second, 0.002

var noon = time.Date(2026, 1, 12, 12, 0, 0, 0, time.UTC)

func answering(requests, failingShare float64) picture.Traffic {
	return picture.Traffic{IsScraped: requests > 0, Counts: picture.Counts{Answers: picture.Answers{All: requests, Failed: requests * failingShare, HasSeries: true}}}
}

// pastWith has a day up to noon.
func pastWith(at func(ago time.Duration) picture.Counts) *picture.Past {
	past := &picture.Past{Minutes: picture.Rows{Duration: picture.CoarseRow}}
	past.Fleet.LabelsTellVersion = true
	for ago := picture.Day - picture.CoarseRow; ago >= 0; ago -= picture.CoarseRow {
		past.Minutes.List = append(past.Minutes.List, picture.Row{At: noon.Add(-ago), Counts: at(ago)})
	}
	return past
}

// tryRollback has one at noon. Like a watch, it takes four healthy steps in a row for a recovery.
func tryRollback(serves func(since time.Duration) (bad, target picture.Traffic)) (hasRecovered bool, found Finding) {
	stepAt := func(since time.Duration) *picture.Step {
		s := &picture.Step{At: noon.Add(since)}
		s.Previous, s.Version = serves(since)
		s.Whole.Add(&s.Previous.Counts)
		s.Whole.Add(&s.Version.Counts)
		return s
	}
	past := pastWith(func(time.Duration) picture.Counts { return answering(10000, usualShare).Counts })
	for since := -10 * time.Minute; since <= 0; since += interval {
		past.Recent = append(past.Recent, stepAt(since))
	}
	x := NewExperiment(Rollback{From: "1.1", BeganAt: noon, EndedAt: noon, Interval: interval, Minute: time.Minute, Verify: 10 * time.Minute})
	x.Learn(past)
	trial, healthySteps := x.NewTrial(Terms{Focus: picture.Focus{Measure: picture.Errors}, WarmUp: 5 * time.Minute}, past), 0
	for since := interval; since <= x.Verify && !found.IsClear; since += interval {
		x.Add(stepAt(since))
		healthySteps++
		if trial.Judge(rules.Evaluation{Verdict: rules.VerdictHealthy}, noon.Add(since)).Verdict != rules.VerdictHealthy {
			healthySteps = 0
		}
		found = x.FindRemains([]*Trial{trial})
		if found.Remains == "" {
			found = trial.Finding
		}
		if healthySteps >= 4 && found.Remains == "" {
			return true, found
		}
	}
	return false, found
}

func TestRecoveredMeansThatUsersAreServedWellAgain(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 8))
		requests, share := 100+2000*random.Float64(), 0.1+0.8*random.Float64()
		for want, after := range map[Result]struct{ leftShare, failingShare float64 }{
			"":        {0, usualShare * 2 * random.Float64()},
			Partial:   {0.06 + 0.5*random.Float64(), usualShare},
			Better:    {0, share * (0.25 + 0.15*random.Float64())},
			Unchanged: {0, share * (0.9 + 0.2*random.Float64())},
		} {
			hasRecovered, found := tryRollback(func(since time.Duration) (bad, target picture.Traffic) {
				if since <= 0 {
					return answering(requests, share), target
				}
				return answering(requests*after.leftShare, share), answering(requests*(1-after.leftShare), after.failingShare)
			})
			if hasRecovered != (want == "") || found.Result != want {
				t.Fatalf("seed %d, %.2f and then %+v: recovered %v, %+v; want %q", seed, share, after, hasRecovered, found, want)
			}
		}
	}
}

func TestPauseIsNoRecovery(t *testing.T) {
	for _, helps := range []bool{false, true} {
		hasRecovered, _ := tryRollback(func(since time.Duration) (bad, target picture.Traffic) {
			now := answering(500, usualShare)
			if (time.Hour-since)%(3*time.Minute) < time.Minute && (since <= 0 || !helps) {
				now = answering(500, 0.3)
			}
			if since <= 0 {
				return now, target
			}
			return bad, now
		})
		if hasRecovered != helps {
			t.Errorf("helps %v: recovered %v", helps, hasRecovered)
		}
	}
}

func TestFallingShareIsNotClear(t *testing.T) {
	hasRecovered, found := tryRollback(func(since time.Duration) (bad, target picture.Traffic) {
		left := min(1, max(0, 1-since.Minutes()/7))
		return answering(2000*left, 0.3), answering(2000*(1-left), usualShare)
	})
	if !hasRecovered {
		t.Errorf("a rollback of 7m ends with %+v", found)
	}
}

func TestHealthyLevelFollowsTheDayButNoIncident(t *testing.T) {
	for name, c := range map[string]struct{ yesterday, lastHours, want float64 }{
		"harm has lasted":        {1, 4, 1},
		"an incident yesterday":  {4, 1, 1},
		"every day":              {4, 4, 4},
		"the busy hours are due": {1.5, 1, 1.5},
	} {
		healthy := findHealthy(pastWith(func(ago time.Duration) (counts picture.Counts) {
			mean := 1.0
			if ago < 3*time.Hour {
				mean = c.lastHours
			} else if ago > 23*time.Hour {
				mean = c.yesterday
			}
			counts.Durations.Count, counts.Durations.Seconds = 1000, 1000*mean
			return counts
		}), Slowness, Terms{})
		if got := healthy.Mean(); got != c.want {
			t.Errorf("%s: %vs, want %v", name, got, c.want)
		}
	}
}

func TestOutageOfAnEarlierDayIsNoReference(t *testing.T) {
	for name, c := range map[string]struct {
		percents      []float64
		middle, worst float64
	}{
		"one outage":    {[]float64{1, 30, 2, 1}, 1, 2},
		"a nightly job": {[]float64{8, 9, 1, 10}, 9, 10},
		"a small rise":  {[]float64{1, 4, 1}, 1, 4},
		"no day":        {},
	} {
		h := History{Symptom: Errors}
		for _, percent := range c.percents {
			h.SameHours = append(h.SameHours, Row{Level: picture.Level{Sum: percent, Count: 100}})
		}
		if middle, worst := h.AtSameHours(); middle.Sum != c.middle || worst.Sum != c.worst {
			t.Errorf("%s: %v%% and %v%%, want %v%% and %v%%", name, middle.Sum, worst.Sum, c.middle, c.worst)
		}
	}
}

func TestHoursOfHarmNeverBecomeHealthy(t *testing.T) {
	const rows = 288
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 2))
		harmful, share := 1+random.IntN(rows/2-1), 0.02+0.9*random.Float64()
		h := History{Symptom: Errors, Step: picture.CoarseRow}
		for i := range rows {
			failing := usualShare * (0.5 + random.Float64())
			if i >= rows-harmful {
				failing = share
			}
			h.Day = append(h.Day, Row{Level: picture.Level{Sum: 5000 * failing, Count: 5000}})
		}
		h.SameHours, h.Today = h.Day[:1], h.Day[rows-1]
		if healthy := h.Healthy().Mean(); healthy == 0 || healthy > 1.5*usualShare || h.HarmAtEnd() != time.Duration(harmful)*h.Step {
			t.Fatalf("seed %d, %d rows fail %.2f: healthy is %.4f, and harm lasted %s", seed, harmful, share, healthy, h.HarmAtEnd())
		}
	}
}

func TestErrorsAreOfTheTimeOfDayIfTwoDaysHadThem(t *testing.T) {
	for days, want := range map[int]float64{1: usualShare, 3: 0.08} {
		past := &picture.Past{Minutes: picture.Rows{Duration: picture.CoarseRow}}
		for ago := 3*picture.Day - picture.CoarseRow; ago >= 0; ago -= picture.CoarseRow {
			share := usualShare
			if ago%picture.Day > 23*time.Hour && int(ago/picture.Day) < days {
				share = 0.08
			}
			past.Minutes.List = append(past.Minutes.List, picture.Row{At: noon.Add(-ago), Counts: answering(10000, share).Counts})
		}
		if got := findHealthy(past, Errors, Terms{}).Mean(); got != want {
			t.Errorf("on %d days: %v, want %v", days, got, want)
		}
	}
}

func TestEndOfTroubleNeedsTheHealthyLevelAndEnoughRequests(t *testing.T) {
	for last, want := range map[picture.Level]bool{{Sum: 3, Count: 1000}: true, {Sum: 10, Count: 1000}: false, {Count: 100}: false} {
		c := Course{Symptom: Errors, Usual: picture.Level{Sum: 2, Count: 1000}, Then: picture.Level{Sum: 80, Count: 1000}, Last: last}
		if c.HasRecovered() != want {
			t.Errorf("%+v: want %v", last, want)
		}
	}
}

func TestOnlyAProcessThatTheRollbackStartedCanCrash(t *testing.T) {
	old, fresh := picture.Instance{Process: picture.Process{StartedAt: noon.Add(-time.Hour)}}, picture.Instance{Process: picture.Process{StartedAt: noon.Add(interval)}}
	down := picture.Instance{IsDown: true}
	for want, life := range map[bool][]picture.Instance{false: {old, down, fresh, fresh}, true: {old, fresh, down, fresh}} {
		x := NewExperiment(Rollback{BeganAt: noon, EndedAt: noon, Interval: interval, Minute: time.Minute})
		for i, instance := range life {
			x.Add(&picture.Step{At: noon.Add(time.Duration(i) * interval), Fleet: picture.Fleet{Instances: []picture.Instance{instance}}})
		}
		if x.HasJustCrashed() != want {
			t.Errorf("want %v", want)
		}
	}
}

func TestBystanderKeepsALevelThatNoReleaseBroughtUnlessItIsAnOutage(t *testing.T) {
	for inherited, want := range map[float64]float64{0.03: 0.03, 0.3: usualShare} {
		past := pastWith(func(ago time.Duration) picture.Counts {
			if ago < 5*time.Hour {
				return answering(10000, inherited).Counts
			}
			return answering(10000, usualShare).Counts
		})
		if got := findHealthy(past, Errors, Terms{WasBystander: true}).Mean(); got != want {
			t.Errorf("after hours of %v: %v, want %v", inherited, got, want)
		}
	}
}

func TestSlotWithUsersLeftIsNotReverted(t *testing.T) {
	for ownRequests, want := range map[float64]bool{0: true, 2: true, 20: false} {
		log := Log{Strategy: rules.StrategyBlueGreen}
		for n := range 20 {
			own, older := answering(100, 0.3), answering(2, 0)
			if n >= 10 {
				own, older = answering(ownRequests, 0), answering(100-ownRequests, 0)
			}
			s := &picture.Step{At: noon.Add(time.Duration(n) * interval), Version: own, Others: older}
			s.Whole.Add(&own.Counts)
			s.Whole.Add(&older.Counts)
			s.Fleet.Shares = []picture.Share{{Label: "1.0", Counts: older.Counts}}
			log.noteLabels(s)
			log.Add(s)
		}
		if got := log.Now().Return.IsProven; got != want {
			t.Errorf("with %v requests left, a revert is proven: %v", ownRequests, got)
		}
	}
}
