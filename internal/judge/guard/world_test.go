package guard_test

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	interval     = 15 * time.Second
	usualFailing = 0.003
	forever      = 100 * time.Hour
)

var deployedAt = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// moment is one instance during the step that ends at an age of the deployment.
type moment struct {
	age, ownAge time.Duration
	number      int
	isNew       bool
}

func (m moment) within(from, to time.Duration) bool { return m.age > from && m.age <= to }

// world is a service whose instances are replaced one by one.
type world struct {
	random      *rand.Rand
	instances   int
	rate        float64
	pace        time.Duration
	hasLabel    bool
	scrapeEvery int // steps
	story

	unscraped map[string]*picture.Answers
}

// story says what happens. Only failing is required.
type story struct {
	failing func(moment) float64
	// load is a factor, and extra are failing requests as a share of the usual ones.
	load, extra func(moment) float64
}

func drawWorld(seed uint64, s story) *world {
	random := rand.New(rand.NewPCG(seed, 1))
	w := &world{random: random, story: s, unscraped: map[string]*picture.Answers{}}
	w.instances = 3 + random.IntN(6)
	w.rate = 5 * math.Pow(40, random.Float64())
	w.hasLabel = random.IntN(2) == 0
	w.scrapeEvery = 1 << random.IntN(3)
	return w
}

func (w *world) String() string {
	return fmt.Sprintf("%d instances, %.0f/s, label: %t, scraped every %d steps", w.instances, w.rate, w.hasLabel, w.scrapeEvery)
}

func (w *world) count(mean float64) (n float64) {
	if mean > 30 {
		return math.Round(mean + math.Sqrt(mean)*w.random.NormFloat64())
	}
	for sum := w.random.ExpFloat64(); sum < mean; sum += w.random.ExpFloat64() {
		n++
	}
	return n
}

func (w *world) serve(m moment) picture.Answers {
	requests, share := w.rate*interval.Seconds()/float64(w.instances), max(usualFailing, w.failing(m))
	if w.load != nil {
		requests *= max(1, w.load(m))
	}
	failed := w.count(requests * share)
	if w.extra != nil {
		failed += w.count(requests * w.extra(m))
	}
	return picture.Answers{All: failed + w.count(requests*(1-share)), Failed: failed, HasSeries: true}
}

func (w *world) step(age time.Duration) *picture.Step {
	step := &picture.Step{At: deployedAt.Add(age)}
	for n := range w.instances {
		m := moment{age: age, ownAge: age - time.Duration(n)*w.pace, number: n}
		m.isNew = m.ownAge > 0
		name := fmt.Sprintf("%d-%t", n, m.isNew)
		share := picture.Share{ID: name, Instance: name, IsVersion: m.isNew || !w.hasLabel}
		w.unscraped[name] = cmp.Or(w.unscraped[name], &picture.Answers{})
		w.unscraped[name].Add(w.serve(m))
		if (int(age/interval)+n)%w.scrapeEvery == 0 {
			share.Answers = *w.unscraped[name]
			delete(w.unscraped, name)
		}
		step.Fleet.Shares = append(step.Fleet.Shares, share)
		step.Whole.Add(&share.Counts)
		if share.IsVersion {
			step.Version.Add(&share.Counts)
		} else {
			step.Others.Add(&share.Counts)
		}
	}
	return step
}

func (w *world) newBook() *course.Book {
	past := &picture.Past{Fleet: picture.FleetPast{LabelsTellVersion: w.hasLabel}, Minutes: picture.Rows{Duration: interval}}
	for age := -35 * time.Minute; age <= 0; age += interval {
		step := w.step(age)
		past.Recent = append(past.Recent, step)
		if age <= -rules.MaxDeployAnnouncementDelay {
			past.Before = step
			past.Minutes.List = append(past.Minutes.List, picture.Row{At: step.At, Counts: step.Whole.Counts})
		}
	}
	past.Week = past.Minutes.Coarsen(picture.CoarseRow)
	b := course.NewBook(course.Config{Deployment: deployment, Interval: interval, Minute: time.Minute})
	b.Learn(past)
	return b
}

var deployment = rules.Deployment{Version: "2", PreviousVersion: "1", OccurredAt: deployedAt}

func newCase(age time.Duration, m picture.Measure, usual float64) *guard.Case {
	return &guard.Case{Account: course.Account{Claim: course.Claim{Measure: m, At: deployedAt.Add(age), Usual: usual}, Release: course.ReleaseOf(&rules.Plan{}, deployment)}}
}

// claims yields the case of each evaluation from one age to another.
func (w *world) claims(from, to time.Duration) iter.Seq2[time.Duration, *guard.Case] {
	return func(yield func(time.Duration, *guard.Case) bool) {
		b := w.newBook()
		for age := interval; age <= to; age += interval {
			step := w.step(age)
			b.Add(step, step.Whole.Answers.Failed > 5*usualFailing*step.Whole.Answers.All)
			if age < from {
				continue
			}
			c := newCase(age, picture.Errors, usualFailing)
			b.Testify(&c.Account, "")
			if !yield(age, c) {
				return
			}
		}
	}
}

func guardsOf(c *guard.Case) []string {
	e := rules.Evaluation{Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto}
	guard.Weigh(c).ApplyTo(&e)
	return e.Reasoning.Guards
}

// when returns a value while the condition holds, and else 0.
func when(value float64, holds func(moment) bool) func(moment) float64 {
	return func(m moment) float64 {
		if holds(m) {
			return value
		}
		return 0
	}
}

func during(from, to time.Duration, value float64) func(moment) float64 {
	return when(value, func(m moment) bool { return m.within(from, to) })
}
