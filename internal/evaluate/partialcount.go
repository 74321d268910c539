package evaluate

import (
	"errors"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/internal/partial"
	"github.com/bakewatch/bakewatch/rules"
)

// PartialCount follows the failures in answers that the server calls incomplete, while those blind a rule. It has evidence of
// its own, and only a major outage leaves it. Call Advance in any goroutine, and then Progress.EndPartialCount.
type PartialCount struct {
	plan  *judge.Plan
	batch Batch // the instants that it hasn't counted yet
	// usualRate is what complete answers have shown, in requests a second; 0: unknown.
	usualRate float64
	isRunning bool
	hasFailed bool
}

// BeginPartialCountIfDue returns nil unless a rule on errors is blinded by such answers.
func (f *Progress) BeginPartialCountIfDue(last time.Time) *PartialCount {
	if f.Group == nil || f.Follows() {
		return nil
	}
	if !f.isAnswerPartial && !errors.Is(f.Err, partial.ErrIncomplete) {
		f.partialCount = nil
		f.countedHarm = nil
		return nil
	}
	if f.partialCount == nil {
		f.partialCount = f.newPartialCount()
	}
	c := f.partialCount
	if c.isRunning || len(c.plan.Rules) == 0 || !last.After(c.batch.To) {
		return nil
	}
	c.isRunning = true
	c.batch.To = last
	c.plan.FollowRollout(f.Watch.rollout)
	return c
}

func (f *Progress) newPartialCount() *PartialCount {
	c := f.Watch.subject.Describe()
	c.Controls = nil // only the loop may ask for them
	c.SkipsDays = f.Group.WantedDepth == read.WholePast
	plan := c.StartSome(func(spec rules.RuleSpec) bool {
		isMember := slices.ContainsFunc(f.Members, func(member *Progress) bool { return member.Name == spec.Name })
		return isMember && spec.Kind == "error-rate" && !c.VerifiesRollback
	})
	batch := Batch{Prometheus: f.prometheus, From: f.Watch.FirstAfter(f.deployedAt), Step: f.Watch.Interval, Timeout: rangeQueryTimeout}
	return &PartialCount{plan: plan, batch: batch, usualRate: f.UsualRate()}
}

// Prometheus names the server to ask.
func (c *PartialCount) Prometheus() string { return c.batch.Prometheus }

// Advance counts up to the newest instant. It sends each query alone, because only then does a partial answer keep its samples.
func (c *PartialCount) Advance(send func(Batch, rules.Query) []rules.QueryResult) {
	ask := func(b Batch, queries []rules.Query) (all [][]rules.QueryResult) {
		for _, q := range queries {
			results := slices.Clone(send(b, q))
			for i, r := range results {
				results[i] = partial.Reveal(r)
				c.hasFailed = c.hasFailed || IsServerAway(results[i])
			}
			all = append(all, results)
		}
		return all
	}
	leader := c.plan.Rules[0]
	leader.ReadBaseline(func(r rules.BaselineRequest) [][]rules.QueryResult {
		return ask(Batch{Prometheus: c.batch.Prometheus, From: r.From, To: r.To, Step: r.Step, Timeout: rangeQueryTimeout}, r.Queries)
	}, nil)
	for !c.hasFailed && !c.batch.From.After(c.batch.To) {
		b := c.batch
		b.To = b.From.Add(time.Duration(min(b.Len(), minInstantsPerBaselineRequest)-1) * b.Step)
		var queries []rules.Query
		for _, q := range leader.Queries {
			queries = append(queries, q.Expand())
		}
		results := ask(b, queries)
		revision := leader.Revision()
		for j := 0; j < b.Len() && leader.Revision() == revision; j++ {
			var row []rules.QueryResult
			for _, ofQuery := range results {
				row = append(row, ofQuery[j])
			}
			leader.Add(c.batch.From, row)
			c.batch.From = c.batch.From.Add(b.Step)
		}
	}
}

// EndPartialCount hands what was found to the next Combine. After a failure, the count begins anew.
func (f *Progress) EndPartialCount(c *PartialCount) {
	c.isRunning = false
	switch {
	case c != f.partialCount:
	case c.hasFailed:
		f.partialCount = nil
		f.countedHarm = nil
	default:
		f.countedHarm = c.plan.FindCountedHarm(c.usualRate)
	}
}
