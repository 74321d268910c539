package judge

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/effect"
	"github.com/bakewatch/bakewatch/internal/judge/grave"
	"github.com/bakewatch/bakewatch/internal/judge/percentile"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
)

// Group is the rules that judge from one picture. The first leads: it has the Queries and the Baseline of them all.
type Group struct {
	Members    []*Rule
	source     *read.Source // until the reader starts
	Reader     *read.Reader
	book       *course.Book
	turnover   *course.Turnover
	harm       *grave.Monitor
	effects    *effect.Tracker     // nil after a rollback
	controls   func() control.Runs // may be nil
	log        serving.Log
	experiment *serving.Experiment // nil before one
	revision   int                 // of the leader's Queries
	// A stand-in reads less of the past than its rules want.
	Depth, WantedDepth read.Depth
	HasDays            bool // the service is older than an hour
	isOfProxy          bool
	deployedAt         time.Time
	isFix              bool // by its event
	incident           picture.Incident
	followsBadVersion  bool
	followsLastingHarm bool
	Arrivals           Arrivals // of the last step
}

// joinGroup takes a rule's judge out of its evidence.
func (r *Rule) joinGroup(groups []*Group, d rules.Deployment) []*Group {
	own, isOfPicture := r.Evidence.(*adapter.Evidence)
	if !isOfPicture {
		return groups
	}
	i := slices.IndexFunc(groups, func(g *Group) bool { return g.source.CanMerge(&own.Source, d) })
	if i < 0 {
		r.Group = &Group{source: new(own.Source)}
		groups = append(groups, r.Group)
	} else {
		r.Group = groups[i]
		r.Group.source.Merge(&own.Source)
	}
	r.Group.Members = append(r.Group.Members, r)
	r.judge, r.Evidence = own.Judge, nil
	r.counter, r.terms.Counter = own.Source.Counter, own.Source.Counter
	r.readsDurations = own.Source.Requests == nil && own.Source.Histogram != nil
	if r.readsDurations {
		h := own.Source.Histogram
		r.latency = percentile.Meter{Quantile: cmp.Or(h.Quantiles...), Limit: h.WrittenLimit, Interval: own.Source.Interval}
	}
	return groups
}

// startGroups gives the rules that need the same series one reader, which counts from start.
func (c Config) startGroups(all []*Rule, start time.Time) {
	var groups []*Group
	d := c.Deployment
	if c.VerifiesRollback && d.Strategy == rules.StrategyCanary {
		d.Strategy = rules.StrategyRolling // the target serves the requests without a canary's mark
	}
	for _, r := range all {
		groups = r.joinGroup(groups, d)
	}
	for _, g := range groups {
		g.WantedDepth = g.source.Depth
		if c.SkipsPast {
			g.source.Depth = read.NoPast
		} else if c.SkipsDays && g.source.Depth > read.NoPast {
			g.source.Depth--
		}
		g.controls, g.source.DividesOthers = c.Controls, c.Controls != nil
		g.source.ReadsSeam = c.takesOverCount()
		g.Reader, g.Depth = read.NewReader(*g.source, d, start), g.source.Depth
		g.deployedAt, g.isFix = d.OccurredAt, d.Labels["fixes"] != ""
		g.isOfProxy = g.source.Healthy != nil || g.source.Unavailable != nil
		isCountedByProxy := g.isOfProxy || g.source.CanaryLabel != ""
		ofCourse := course.Config{Deployment: d, Interval: g.source.Interval, Minute: c.release().Minute, IsOfProxy: isCountedByProxy}
		g.book, g.turnover = course.NewBook(ofCourse), course.NewTurnover(ofCourse)
		g.harm = grave.NewMonitor(g.source.Interval)
		g.harm.FollowRollback(c.RollbackBeganAt, c.VerifiesRollback)
		for _, r := range g.Members {
			r.meters = c.newMeters(g.source.Interval)
		}
		if !c.VerifiesRollback && c.Plan != nil {
			g.effects = effect.NewTracker(d.OccurredAt, time.Duration(c.Plan.BakeDuration))
		}
		g.log.Strategy = d.Strategy
		if c.VerifiesRollback {
			g.startExperiment(c, d)
		}
		g.source = nil
		for _, r := range g.Members {
			r.Locator = g.Reader.Locator(r.judge.Focus)
			r.latency.IsAfterRollback = c.VerifiesRollback
		}
		g.Members[0].Baseline = nextBaseline(g, 1)
	}
}

// Follows reports whether another rule does this one's queries.
func (r *Rule) Follows() bool { return r.Group != nil && r.Group.Members[0] != r }

// withFollowers returns the rule, and those that it leads.
func (r *Rule) withFollowers() []*Rule {
	if r.Group == nil || r.Follows() {
		return []*Rule{r}
	}
	return r.Group.Members
}

func (g *Group) nextRequest() (rules.BaselineRequest, bool) { return g.Reader.NextRequest() }

var errPastUnread = rules.NewQueryError(rules.QueryTimedOut, "the past isn't read yet")

func (g *Group) learn(results [][]rules.QueryResult, periods picture.Periods) (gaps []pastGap) {
	g.Reader.Learn(results, periods)
	if _, hasMore := g.Reader.NextRequest(); hasMore {
		return nil
	}
	past := g.Reader.TakePast()
	g.HasDays = len(past.Week.List) > len(past.Week.Last(time.Hour))
	if g.Depth == read.NoPast && g.WantedDepth > read.NoPast {
		past.AnswersErr, past.DurationsErr = errPastUnread, errPastUnread
	}
	for _, r := range g.Members {
		r.learnPast(past)
		gaps = append(gaps, r.findPastGap(past))
	}
	return gaps
}

// add reads the next step, unless the instant must be asked again.
func (g *Group) add(at time.Time, results []rules.QueryResult) {
	leader := g.Members[0]
	for i, result := range results {
		if result.Err != nil && !IsRefusal(result.Err) && !leader.Queries[i].Expand().IsOptional {
			leader.failAt(at, result.Err)
			return
		}
	}
	step := g.Reader.Read(at, results)
	g.Arrivals = arrivalsOf(step)
	for _, r := range g.Members {
		r.AddStep(step)
	}
	g.updateQueries()
}

// Revision changes with Queries. Results that were asked for before are of no use then.
func (r *Rule) Revision() int {
	if r.Group == nil {
		return 0
	}
	return r.Group.revision
}

func (g *Group) updateQueries() {
	if revision := g.Reader.Revision(); revision != g.revision {
		g.revision = revision
		g.Members[0].Queries = rules.CompactQueries(g.Reader.Queries())
	}
}

// LearnPast is instead of Baseline, for a caller that has a picture already. Each rule needs its own call.
func (r *Rule) LearnPast(past *picture.Past) {
	r.learnPast(past)
	r.Baseline = nil
}

func (r *Rule) learnPast(past *picture.Past) {
	if g := r.Group; !r.Follows() && g.experiment == nil {
		course.MarkOutage(past, g.deployedAt, g.isFix)
	}
	r.judge.Learn(past)
	if r.showsLatency() {
		r.latency.Learn(past)
	}
	if g := r.Group; !r.Follows() {
		g.book.Learn(past)
		g.turnover.Learn(past)
		g.harm.Learn(past)
		if g.effects != nil {
			g.effects.Learn(past)
		}
		g.log.Learn(past)
		if g.experiment != nil {
			g.experiment.Learn(past)
		}
		g.followsBadVersion = past.WasBadVersionLive && past.RestoredAt.IsZero() && !past.WasPreviousExcused
		g.followsLastingHarm = past.WasPreviousExcused || past.Before != nil && past.Before.Mark == picture.Lingering
		g.incident = past.Incident
	}
	r.startTrial(past)
	r.startMeters(past)
}

// AddStep is instead of Add, likewise.
func (r *Rule) AddStep(step *picture.Step) {
	defer panics.Recover(func(err error) { // the others have counted the step, so it can't be asked again
		r.setLast(step.At, rules.Evaluation{Verdict: rules.VerdictBlind, MaxPower: rules.PowerAuto, Reason: fmt.Sprintf("The rule can't be evaluated: %v.", err)})
	})
	r.Group.harm.Add(r.Group.undiluted(step))
	r.meters.own.Add(step)
	r.meters.ofFixed.Add(step)
	r.meters.ofCutover.Add(step)
	if !r.Follows() {
		r.Group.follow(step)
	}
	if r.Kind != rules.KindWork { // that one must know where the requests have gone
		step = r.Group.withoutControl(step)
	}
	e := r.judge.Judge(step).Limited()
	if r.hasTrial() {
		e = r.trial.Judge(e, step.At)
	}
	e.PromQL = r.Group.Reader.Show(r.judge.Focus())
	r.setLast(step.At, e)
	r.addLatency(step)
	if g := r.Group; r.JudgesRequests() || g.isOfProxy || r.doRefusalsRollBack {
		g.book.Add(g.withoutControl(step), slices.ContainsFunc(g.Members, (*Rule).doubtsVersion))
	}
}

func (g *Group) follow(step *picture.Step) {
	g.log.Add(step)
	g.turnover.Add(step)
	g.addToControl(step)
	if g.effects != nil {
		g.effects.Add(g.withoutControl(step))
	}
	if g.experiment != nil {
		g.experiment.Add(step)
	}
}

// As returns a rule's judge or evidence, if it has the methods of T.
func As[T any](r *Rule) (T, bool) {
	if found, is := r.judge.(T); is {
		return found, true
	}
	found, is := r.Evidence.(T)
	return found, is
}

// Arrivals is what a step tells about samples that weren't there in time.
type Arrivals struct {
	Lateness time.Duration
	// EndsGap says that most requests came while their series were missing.
	EndsGap bool
}

func arrivalsOf(step *picture.Step) Arrivals {
	return Arrivals{Lateness: step.Lateness, EndsGap: step.Skipped > max(1, step.Whole.Requests())}
}
