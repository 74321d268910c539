package evaluate

import (
	"fmt"

	"github.com/bakewatch/bakewatch/rules"
)

// maxBaselineRequests limits the requests of one rule: for its own baseline and that of every
// reference service. That is up to 6 requests for each of 6 services and 2 cutoffs, and those for routes and starts.
const maxBaselineRequests = 120

// Baseline is one step of learning what was normal before the deployment.
type Baseline struct {
	Request rules.BaselineRequest
	learner rules.EvidenceNeedingBaseline
	number  int // the first is 1
}

// Learned is the outcome of a step, for Rule.Advance.
type Learned struct {
	next *Baseline
	err  error
}

func nextBaseline(learner rules.EvidenceNeedingBaseline, number int) *Baseline {
	request, ok := learner.NextBaselineRequest()
	if !ok {
		return nil
	}
	return &Baseline{Request: request, learner: learner, number: number}
}

// ReadBaseline takes all steps at once, for a caller that can wait for its queries.
func (r *Rule) ReadBaseline(query func(rules.BaselineRequest) [][]rules.QueryResult, excluded []rules.TimeRange) {
	for r.Baseline != nil {
		r.Advance(r.Baseline.Learn(query(r.Baseline.Request), excluded))
	}
}

// Learn takes the results of Request: results[i][j] is query i at the j-th instant. It takes a while, and changes only
// the evidence. So it may run beside Plan.Combine, but not beside Rule.Add or another use of Rule.Evidence.
func (b *Baseline) Learn(results [][]rules.QueryResult, excluded []rules.TimeRange) (l Learned) {
	defer func() {
		if p := recover(); p != nil {
			l.err = fmt.Errorf("learning the baseline panicked: %v", p)
		}
	}()
	b.learner.LearnBaseline(results, excluded)
	next := nextBaseline(b.learner, b.number+1)
	if next != nil && next.number > maxBaselineRequests {
		return Learned{err: fmt.Errorf("the rule requested more than %d baselines", maxBaselineRequests)}
	}
	return Learned{next: next}
}

// Advance goes on to the next step, if there is one. A rule that failed to learn is broken. After the last step,
// the rule may have more Queries.
func (r *Rule) Advance(l Learned) {
	r.Baseline, r.Last, r.Err = l.next, Pending(r.Name), nil
	if l.err != nil {
		r.IsBroken = true
		r.makeBlind(l.err)
	} else if more, is := r.Evidence.(interface{ FurtherQueries() []rules.Query }); is && l.next == nil {
		r.Queries = append(r.Queries, rules.CompactQueries(more.FurtherQueries())...)
	}
}

// FailBaseline leaves the rule without a verdict until its request can be answered.
func (r *Rule) FailBaseline(err error) {
	r.fail(err, "Reading the baseline failed. "+rules.DescribeQueryError(err))
}

// plainLimit is evidence that may have a limit which works without a baseline. LimitAlone returns nil if it has none.
type plainLimit interface{ LimitAlone() rules.Evidence }

// UseLimitAlone gives up the baseline of a rule that has just started and has a plain limit. The cause of a breach is unknown then.
func (r *Rule) UseLimitAlone() {
	if limit, is := r.Evidence.(plainLimit); is && r.HasPlainLimit {
		r.Evidence, r.Baseline = limit.LimitAlone(), nil
	}
}
