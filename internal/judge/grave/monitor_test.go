package grave

import (
	"cmp"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const interval, settle, never = 15 * time.Second, 5 * time.Second, time.Duration(-1)

var deployedAt = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// state has requests a second, which come at random.
type state struct {
	good, failed float64
	change       func(*picture.Step)
}

// scene is a service that changes its state some time after a deployment.
type scene struct {
	before, after        state
	onset, lasts, scrape time.Duration
	past                 picture.Past
	isRollingOut         bool
}

// timeToPage counts from the onset.
func (s scene) timeToPage(r *rand.Rand) time.Duration {
	draw := func(rate float64) (n float64) {
		for sum := r.ExpFloat64(); sum < rate; sum += r.ExpFloat64() {
			n++
		}
		return n
	}
	m, terms := NewMonitor(interval), Terms{DeployedAt: deployedAt, Interval: interval, Settle: settle}
	if !s.isRollingOut {
		terms.Rollout = rules.Rollout{EndedAt: deployedAt}
	}
	var counted, scraped picture.Answers
	var seen state
	phase := time.Duration(r.IntN(60)) * time.Second
	for at := -30 * time.Minute; at < 20*time.Minute; at += time.Second {
		now := s.before
		if at > s.onset && at <= s.onset+cmp.Or(s.lasts, time.Hour) {
			now = s.after
		}
		failed := draw(now.failed)
		counted.Add(picture.Answers{All: failed + draw(now.good), Failed: failed})
		if (at+phase)%cmp.Or(s.scrape, interval) == 0 {
			scraped, counted, seen = counted, picture.Answers{}, now
		}
		if at%interval != 0 {
			continue
		}
		step := seen.newStep(at, scraped)
		scraped = picture.Answers{}
		if at < 0 {
			s.past.Recent, s.past.Before = append(s.past.Recent, step), step
			continue
		}
		if at == 0 {
			m.Learn(&s.past)
		}
		m.Add(step)
		if m.Failures(terms).MustPage() || m.Downtime(terms).MustPage() {
			return at + settle - s.onset
		}
	}
	return never
}

func (s state) newStep(at time.Duration, answers picture.Answers) *picture.Step {
	step := &picture.Step{At: deployedAt.Add(at)}
	answers.HasSeries = true
	step.Whole.Answers = answers
	step.Fleet = picture.Fleet{Instances: []picture.Instance{{}}, Shares: []picture.Share{{Counts: step.Whole.Counts}}}
	if s.change != nil {
		s.change(step)
	}
	return step
}

func down(s *picture.Step)    { s.Fleet.Instances[0].IsDown = true }
func unready(s *picture.Step) { s.Whole.Probes.Failed = 1 }
func gone(s *picture.Step)    { s.Fleet.Instances = nil }

func TestGraveHarmPagesWithinThreeMinutes(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		rate, share := []float64{1, 2, 10}[r.IntN(3)], 0.3+0.7*r.Float64()*r.Float64()
		s := scene{before: state{good: rate}, after: state{good: rate * (1 - share), failed: rate * share}}
		s.onset, s.scrape = time.Duration(r.IntN(600))*time.Second, interval<<r.IntN(3)
		if r.IntN(5) == 0 {
			s.after = state{change: down}
		}
		if took := s.timeToPage(r); took < 0 || took > deadline {
			t.Errorf("seed %d: %.2f of %v a second, scraped every %s: paged after %s", seed, share, rate, s.scrape, took)
		}
	}
}

func TestOnlyNewAndLastingHarmIsGrave(t *testing.T) {
	t.Parallel()
	const late = 5 * time.Minute
	busy, dead, failing := state{good: 10}, state{change: down}, state{failed: 10}
	slowStarts := picture.Past{Fleet: picture.FleetPast{Downtimes: []picture.Downtime{{Duration: 4 * time.Minute}}}}
	lost := picture.Row{Mark: picture.Starting, Counts: picture.Counts{Answers: picture.Answers{All: 600, Failed: 600}}}
	failingStarts := picture.Past{Minutes: picture.Rows{Duration: time.Minute, List: []picture.Row{lost, lost, lost, lost, {}}}}
	asleep := picture.Past{Minutes: picture.Rows{Duration: time.Hour, List: []picture.Row{{HasInstances: true, AreAllDown: true}}}}
	for name, c := range map[string]struct {
		scene
		within time.Duration
	}{
		"lower demand":              {scene{before: busy, after: state{good: 0.1}}, never},
		"a sixth fails":             {scene{before: busy, after: state{good: 10, failed: 2}}, never},
		"a blip":                    {scene{before: busy, after: failing, lasts: 100 * time.Second}, never},
		"it always fails that much": {scene{before: state{good: 0.6, failed: 0.4}, after: state{good: 0.6, failed: 0.4}}, never},
		"it fails even more":        {scene{before: state{good: 6, failed: 4}, after: failing}, deadline},
		"a scanner":                 {scene{before: busy, after: state{good: 10, failed: 10}, onset: late}, never},
		"retries from the start":    {scene{before: busy, after: state{good: 10, failed: 10}}, deadline},
		"a scanner takes it down":   {scene{before: busy, after: state{good: 2, failed: 50}, onset: late}, deadline},
		"too many users":            {scene{before: busy, after: state{good: 20, failed: 20}, onset: late}, deadline},
		"it began just before":      {scene{before: busy, after: failing, onset: -late}, late + deadline},
		"a fix rolls out":           {scene{before: busy, after: failing, onset: -late, isRollingOut: true, past: picture.Past{WasBadVersionLive: true}}, never},
		"an idle service stops":     {scene{after: dead}, never},
		"it often sleeps":           {scene{before: busy, after: dead, past: asleep}, never},
		"it never had metrics":      {scene{before: dead, after: dead}, never},
		"missing data":              {scene{before: busy, after: state{change: gone}, onset: late}, never},
		"a rollout leaves none":     {scene{before: busy, after: state{change: gone}, isRollingOut: true}, deadline},
		"the proxy is served":       {scene{before: busy, after: state{change: func(s *picture.Step) { down(s); s.Proxy.Answers.All = 150 }}}, never},
		"the pods are ready":        {scene{before: busy, after: state{change: func(s *picture.Step) { down(s); s.Fleet.Instances[0].PodState = picture.PodReady }}}, never},
		"all are unready":           {scene{before: busy, after: state{change: unready}, onset: late, scrape: time.Minute}, deadline},
		"some are unready":          {scene{before: busy, after: state{good: 1, change: unready}, scrape: time.Minute}, never},
		"a usual gap":               {scene{before: busy, after: dead, lasts: 270 * time.Second, past: slowStarts}, never},
		"a usual gap at a proxy":    {scene{before: busy, after: failing, lasts: 270 * time.Second, past: failingStarts}, never},
		"a gap that doesn't end":    {scene{before: busy, after: dead, past: slowStarts}, 4*time.Minute + deadline},
		"a gap that is no start":    {scene{before: busy, after: failing, onset: late, past: failingStarts}, deadline},
	} {
		for seed := range uint64(5) {
			if took := c.timeToPage(rand.New(rand.NewPCG(seed, 2))); took > c.within || took < 0 && c.within != never {
				t.Errorf("%s, seed %d: paged after %s, want %s at most", name, seed, took, c.within)
			}
		}
	}
}
