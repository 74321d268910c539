// Package signs looks at the services' own counters of failures now and then, and hands what has risen to their lanes.
// It works beside the rules, so a query that is slow or fails holds none of them up.
package signs

import (
	"context"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/query"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

const (
	// With more watches than these allow on a server, each is looked at less often.
	looksPerSecond, looksAtOnce = 2, 20
	// queryTimeout is below the default interval, because a query takes a slot that a rule may need.
	queryTimeout = 10 * time.Second
	// maxBreachWait lets the message about a breach name the signs. Later ones get a message of their own.
	maxBreachWait = 500 * time.Millisecond
	// maxBackoff is how often failures double the pause.
	maxBackoff = 4
)

// Finder is a job of the loop.
type Finder struct {
	Loop    *tasks.Loop
	Queries query.Runner
	Rounds  *rounds.Pipeline
	Apply   lanes.ApplyFunc

	searches lanes.Slots[*search]
	servers  map[string]*server
}

// server paces the looks at one Prometheus. Those at a breach don't queue behind the others' turns.
type server struct {
	turns, breachTurns *rate.Limiter
	slot               chan struct{}
}

// search is about one watch.
type search struct {
	tracker   *ownsigns.Tracker // nil before the first look
	dueAt     time.Time
	hasTurn   bool // dueAt allows for the server's pace
	isRunning bool
	failures  int

	hasSeenBreach bool
	awaitedUntil  time.Time // zero: no breach waits
}

// Look is a stage. It starts a look that is due. Only a watch's first breach waits for one.
func (f *Finder) Look(_ context.Context, r rounds.Round) []rounds.Wait {
	w := r.Lane.OpenWatch
	isFull := len(w.OwnSigns) >= ownsigns.MaxSigns && !hasClaim(w)
	if w.Plan.OwnSigns == "" || r.VerifiesRollback || isFull {
		return nil
	}
	s, server := f.searchOf(r), f.serverOf(w.Plan.PrometheusName)
	isBreached := !hasClaim(w) && slices.ContainsFunc(r.Evaluations, func(e rules.Evaluation) bool { return e.Verdict == rules.VerdictBreached })
	switch {
	case s.isRunning:
	case isBreached && !s.hasSeenBreach && server.breachTurns.AllowN(r.Now, 1):
		s.hasSeenBreach, s.awaitedUntil = true, r.Now.Add(maxBreachWait)
		f.start(r, s, (*ownsigns.Tracker).LookAtBreach)
	default:
		s.queueIfDue(server.turns, r.Now)
		if !r.Now.Before(s.dueAt) {
			s.schedule(r)
			f.start(r, s, (*ownsigns.Tracker).Look)
		}
	}
	if !s.isAwaited(r.Now) {
		return nil
	}
	return []rounds.Wait{{For: "the service's own signs", IsOver: func() bool { return !s.isAwaited(f.Loop.Now()) }}}
}

func hasClaim(w *watcher.Watch) bool { return len(ownsigns.ListClaims(w.OwnSigns)) > 0 }

// isAwaited also ends if the clock is set back.
func (s *search) isAwaited(now time.Time) bool {
	left := s.awaitedUntil.Sub(now)
	return left > 0 && left <= maxBreachWait
}

func (s *search) queueIfDue(turns *rate.Limiter, now time.Time) {
	if !s.hasTurn && !now.Before(s.dueAt) {
		s.dueAt, s.hasTurn = now.Add(turns.ReserveN(now, 1).DelayFrom(now)), true
	}
}

func (s *search) schedule(r rounds.Round) {
	w := r.Lane.OpenWatch
	pause := ownsigns.Pause(w.Plan, r.Lane.Evaluator.Latest(r.Now).Sub(w.Deployment.OccurredAt))
	s.dueAt, s.hasTurn = r.Now.Add(pause<<min(s.failures, maxBackoff)), false
}

func (f *Finder) searchOf(r rounds.Round) *search {
	s := f.searches.OfEvaluator(r.Lane)
	if *s == nil {
		*s = &search{}
		(*s).schedule(r)
	}
	return *s
}

func (f *Finder) serverOf(name string) *server {
	if f.servers == nil {
		f.servers = map[string]*server{}
	}
	if f.servers[name] == nil {
		f.servers[name] = &server{rate.NewLimiter(looksPerSecond, looksAtOnce), rate.NewLimiter(looksPerSecond, looksAtOnce), make(chan struct{}, 1)}
	}
	return f.servers[name]
}

// OnEntry frees the search of a watch that has ended. It may be called for several lanes concurrently.
func (f *Finder) OnEntry(h *lanes.State) {
	if h.OpenWatch == nil {
		f.searches.Forget(h)
	}
}

type lookFunc func(*ownsigns.Tracker, time.Time) ([]ownsigns.Sign, error)

func (f *Finder) start(r rounds.Round, s *search, look lookFunc) {
	w, evaluator := r.Lane.OpenWatch, r.Lane.Evaluator
	config := ownsigns.Config{Plan: w.Plan, Deployment: w.CurrentlyJudgedDeployment(), Periods: r.Lane.Periods()}
	at, ask := evaluator.Latest(r.Now), f.newQueryFunc(w.Plan.PrometheusName)
	s.isRunning = true
	f.Loop.Go(func() {
		found, err := s.run(config, ask, look, at)
		f.Loop.Send(func(ctx context.Context) {
			f.countFailure(s, evaluator.Lane, err)
			if len(found) > 0 || err == nil && hasClaim(w) {
				_ = f.Apply(ctx, evaluator.Lane, watcher.LaneInput{Findings: &watcher.Findings{WatchSeq: w.Seq, Counters: &found}}) // the next look finds them again
			}
			wasAwaited := s.isAwaited(f.Loop.Now())
			s.isRunning, s.awaitedUntil = false, time.Time{}
			if wasAwaited {
				f.Rounds.Run(ctx, evaluator, f.Loop.Now())
			}
		})
	})
}

// run is called outside the loop, and touches only the tracker.
func (s *search) run(c ownsigns.Config, ask ownsigns.QueryFunc, look lookFunc, at time.Time) (_ []ownsigns.Sign, err error) {
	defer panics.Into(&err)
	if s.tracker == nil {
		s.tracker, err = ownsigns.NewTracker(c, ask)
	}
	if err != nil {
		return nil, err
	}
	return look(s.tracker, at)
}

func (f *Finder) countFailure(s *search, lane rules.LaneID, err error) {
	if err == nil {
		s.failures = 0
		return
	}
	if s.failures == 0 {
		f.Loop.Log.Info("reading the service's own counters failed", "lane", lane.String(), "err", err)
	}
	s.failures++
}

// newQueryFunc sends one query at a time to a server, and none once the loop has closed.
func (f *Finder) newQueryFunc(prometheus string) ownsigns.QueryFunc {
	slot := f.serverOf(prometheus).slot
	return func(r rules.BaselineRequest) [][]rules.QueryResult {
		slot <- struct{}{}
		defer func() { <-slot }()
		if err := f.Loop.Err(); err != nil {
			return [][]rules.QueryResult{{{Err: err}}}
		}
		b := evaluate.Batch{Prometheus: prometheus, From: r.From, To: r.To, Step: r.Step, Timeout: queryTimeout}
		return f.Queries.Run(b, r.Queries, make(chan struct{}, 1))
	}
}
