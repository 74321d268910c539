package judge

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
)

// maxBaselineRequests limits the requests of one rule: for its own baseline and that of every
// reference service. That is up to 6 requests for each of 6 services and 2 cutoffs. A reader has limits of its own.
const maxBaselineRequests = 120

// Baseline is one step of learning what was normal before the deployment.
type Baseline struct {
	Request rules.BaselineRequest
	learner learner
	Number  int // the first is 1
}

// Learned is the outcome of a step, for Rule.Advance.
type Learned struct {
	next *Baseline
	err  error
	gaps []pastGap // of each rule of a group, after its last step
}

// learner is a group, or the evidence of a rule with queries of its own.
type learner interface {
	nextRequest() (rules.BaselineRequest, bool)
	learn(results [][]rules.QueryResult, periods picture.Periods) []pastGap
}

type ownLearner struct{ rules.EvidenceNeedingBaseline }

func (l ownLearner) nextRequest() (rules.BaselineRequest, bool) { return l.NextBaselineRequest() }

func (l ownLearner) learn(results [][]rules.QueryResult, periods picture.Periods) []pastGap {
	l.LearnBaseline(results, slices.Concat(periods.Starting, periods.Bad))
	return nil
}

func nextBaseline(learner learner, number int) *Baseline {
	request, ok := learner.nextRequest()
	if !ok {
		return nil
	}
	return &Baseline{Request: request, learner: learner, Number: number}
}

// ReadBaseline takes all steps at once, for a caller that can wait for its queries.
func (r *Rule) ReadBaseline(query func(rules.BaselineRequest) [][]rules.QueryResult, excluded []rules.TimeRange) {
	for r.Baseline != nil {
		r.Advance(r.Baseline.Learn(query(r.Baseline.Request), picture.PeriodsOf(excluded)))
	}
}

// Learn takes the results of Request: results[i][j] is query i at the j-th instant. It takes a while, and changes only
// the evidence. So it may run beside Plan.Combine, but not beside Rule.Add or another use of Rule.Evidence.
func (b *Baseline) Learn(results [][]rules.QueryResult, periods picture.Periods) (l Learned) {
	defer panics.Into(&l.err)
	gaps := b.learner.learn(results, periods)
	next := nextBaseline(b.learner, b.Number+1)
	if _, isOwn := b.learner.(ownLearner); isOwn && next != nil && next.Number > maxBaselineRequests {
		return Learned{err: fmt.Errorf("the rule requested more than %d baselines", maxBaselineRequests)}
	}
	return Learned{next: next, gaps: gaps}
}

// Advance goes on to the next step, if there is one. A rule that failed to learn is broken. After the last step,
// the rule may have more Queries.
func (r *Rule) Advance(l Learned) {
	r.Baseline = l.next
	for i, one := range r.withFollowers() {
		one.Last, one.Err, one.IsBroken = Pending(one.Name), nil, l.err != nil
		if l.gaps != nil {
			one.pastGap = l.gaps[i]
		}
	}
	switch more, hasMore := r.Evidence.(interface{ FurtherQueries() []rules.Query }); {
	case l.err != nil:
		r.MakeBlind(l.err)
	case l.next != nil:
	case r.Group != nil:
		r.Group.updateQueries()
	case hasMore:
		r.Queries = append(r.Queries, rules.CompactQueries(more.FurtherQueries())...)
	}
}

// FailBaseline leaves the rule without a verdict until its request can be answered.
func (r *Rule) FailBaseline(err error) {
	r.fail(err, rules.Evaluation{Verdict: rules.VerdictForError(err), Reason: describeFailedBaseline(err)})
}

// plainLimit is evidence that may have a limit which works without a baseline. LimitAlone returns nil if it has none.
type plainLimit interface{ LimitAlone() rules.Evidence }

// UseLimitAlone gives up the baseline of a rule that has just started and has a plain limit. The cause of a breach is unknown then.
func (r *Rule) UseLimitAlone() {
	if limit, is := r.Evidence.(plainLimit); is && r.HasPlainLimit {
		r.Evidence, r.Baseline = limit.LimitAlone(), nil
	}
}
