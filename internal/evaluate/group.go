package evaluate

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/guard/course"
	"github.com/bakewatch/bakewatch/internal/guard/grave"
	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/internal/picture/read"
	"github.com/bakewatch/bakewatch/rules"
)

// group is the rules that judge from one picture. The first leads: it has the Queries and the Baseline of them all.
type group struct {
	members  []*Rule
	source   *read.Source // until the reader starts
	reader   *read.Reader
	book     *course.Book
	harm     *grave.Monitor
	revision int // of the leader's Queries
	// A stand-in reads less of the past than its rules want.
	depth, wantedDepth read.Depth
	hasDays            bool // the service is older than an hour
	isOfProxy          bool
	followsBadVersion  bool
	arrivals           arrivals // of the last step
}

// joinGroup takes a rule's judge out of its evidence.
func (r *Rule) joinGroup(groups []*group, d rules.Deployment) []*group {
	own, isOfPicture := r.Evidence.(*read.Evidence)
	if !isOfPicture {
		return groups
	}
	i := slices.IndexFunc(groups, func(g *group) bool { return g.source.CanMerge(&own.Source, d) })
	if i < 0 {
		r.group = &group{source: new(own.Source)}
		groups = append(groups, r.group)
	} else {
		r.group = groups[i]
		r.group.source.Merge(&own.Source)
	}
	r.group.members = append(r.group.members, r)
	r.judge, r.Evidence = own.Judge, nil
	r.readsDurations = own.Source.Requests == nil && own.Source.Histogram != nil
	return groups
}

// startGroups gives the rules that need the same series one reader, which counts from start.
func (c Config) startGroups(all []*Rule, start time.Time) {
	var groups []*group
	d := c.Deployment
	if c.VerifiesRollback && d.Strategy == rules.StrategyCanary {
		d.Strategy = rules.StrategyRolling // the target serves the requests without a canary's mark
	}
	for _, r := range all {
		groups = r.joinGroup(groups, d)
	}
	for _, g := range groups {
		g.wantedDepth = g.source.Depth
		if c.skipsPast {
			g.source.Depth = read.NoPast
		} else if c.SkipsDays && g.source.Depth > read.NoPast {
			g.source.Depth--
		}
		g.reader, g.depth = read.NewReader(*g.source, d, start), g.source.Depth
		g.isOfProxy = g.source.Healthy != nil || g.source.Unavailable != nil
		isCountedByProxy := g.isOfProxy || g.source.CanaryLabel != ""
		g.book = course.NewBook(course.Config{Deployment: d, Interval: g.source.Interval, Minute: c.release().Minute, IsOfProxy: isCountedByProxy})
		g.harm = grave.NewMonitor(g.source.Interval)
		g.source = nil
		for _, r := range g.members {
			r.Locator = g.reader.Locator(r.judge.Focus)
		}
		g.members[0].Baseline = nextBaseline(g, 1)
	}
}

// follows reports whether another rule does this one's queries.
func (r *Rule) follows() bool { return r.group != nil && r.group.members[0] != r }

// withFollowers returns the rule, and those that it leads.
func (r *Rule) withFollowers() []*Rule {
	if r.group == nil || r.follows() {
		return []*Rule{r}
	}
	return r.group.members
}

func (g *group) nextRequest() (rules.BaselineRequest, bool) { return g.reader.NextRequest() }

var errPastUnread = rules.NewQueryError(rules.QueryTimedOut, "the past isn't read yet")

func (g *group) learn(results [][]rules.QueryResult, periods picture.Periods) (gaps []pastGap) {
	g.reader.Learn(results, periods)
	if _, hasMore := g.reader.NextRequest(); hasMore {
		return nil
	}
	past := g.reader.TakePast()
	g.hasDays = len(past.Week.List) > len(past.Week.Last(time.Hour))
	if g.depth == read.NoPast && g.wantedDepth > read.NoPast {
		past.AnswersErr, past.DurationsErr = errPastUnread, errPastUnread
	}
	for _, r := range g.members {
		r.learnPast(past)
		gaps = append(gaps, r.findPastGap(past))
	}
	return gaps
}

// add reads the next step, unless the instant must be asked again.
func (g *group) add(at time.Time, results []rules.QueryResult) {
	leader := g.members[0]
	for i, result := range results {
		if result.Err != nil && !IsRefusal(result.Err) && !leader.Queries[i].Expand().IsOptional {
			leader.failAt(at, result.Err)
			return
		}
	}
	step := g.reader.Read(at, results)
	g.arrivals = arrivalsOf(step)
	for _, r := range g.members {
		r.AddStep(step)
	}
	g.updateQueries()
}

// Revision changes with Queries. Results that were asked for before are of no use then.
func (r *Rule) Revision() int {
	if r.group == nil {
		return 0
	}
	return r.group.revision
}

func (g *group) updateQueries() {
	if revision := g.reader.Revision(); revision != g.revision {
		g.revision = revision
		g.members[0].Queries = rules.CompactQueries(g.reader.Queries())
	}
}

// LearnPast is instead of Baseline, for a caller that has a picture already. Each rule needs its own call.
func (r *Rule) LearnPast(past *picture.Past) {
	r.learnPast(past)
	r.Baseline = nil
}

func (r *Rule) learnPast(past *picture.Past) {
	r.judge.Learn(past)
	if g := r.group; !r.follows() {
		g.book.Learn(past)
		g.harm.Learn(past)
		g.followsBadVersion = past.WasBadVersionLive
	}
}

// AddStep is instead of Add, likewise.
func (r *Rule) AddStep(step *picture.Step) {
	defer func() {
		if p := recover(); p != nil { // the others have counted the step, so it can't be asked again
			r.setLast(step.At, rules.Evaluation{Verdict: rules.VerdictBlind, MaxPower: rules.PowerAuto, Reason: fmt.Sprintf("The rule can't be evaluated: it panicked: %v.", p)})
		}
	}()
	r.group.harm.Add(step)
	e := r.judge.Judge(step)
	e.PromQL = r.group.reader.Show(r.judge.Focus())
	r.setLast(step.At, e)
	if g := r.group; r.judgesRequests() || g.isOfProxy {
		g.book.Add(step, slices.ContainsFunc(g.members, (*Rule).doubtsVersion))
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
