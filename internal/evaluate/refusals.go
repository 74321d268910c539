package evaluate

import (
	"errors"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/partial"
	"github.com/bakewatch/bakewatch/rules"
)

// A rule does without what the server refuses or calls incomplete, because that may be so for good. But it asks again.
// Once the server answers, the rule starts over, as after a restart. So no failure outlasts its cause.

const (
	// maxRefusals is more than the kinds of queries that a picture has.
	maxRefusals = 64
	// A recheck is one small query, so its pause doubles only twice. Starting over reads the past, so that pause grows further.
	maxRecheckDoublings = 2
	maxRestartDoublings = 5
)

// Recheck is a refused query, from its first refused instant on. Send it, and pass the result to EndRecheck.
type Recheck struct {
	Batch
	Query rules.Query
}

// refusals are what a rule has done without.
type refusals struct {
	waiting   []Recheck // one for each template; they take turns
	isRunning bool
	failures  int
	dueAt     time.Time
	// isBlinding says that the last instant lacked a result that the rule needs.
	isBlinding bool
	// ofPast counts those that came before the first evaluation.
	ofPast int
	// predecessor is the rule that this one is to replace, until it has read its past.
	predecessor *Progress
	// These are handed on to the rule that starts over.
	restarts  int
	notBefore time.Time
}

func isRefused(r rules.QueryResult) bool {
	return r.Err != nil && judge.IsRefusal(r.Err) && rules.VerdictForError(r.Err) == rules.VerdictBlind
}

// note takes a query's results for the instants of b.
func (r *refusals) note(q rules.Query, b Batch, results []rules.QueryResult) {
	first := slices.IndexFunc(results, isRefused)
	isKnown := func(c Recheck) bool { return c.Query.PromQLTemplate == q.PromQLTemplate }
	if first < 0 || len(r.waiting) == maxRefusals || slices.ContainsFunc(r.waiting, isKnown) {
		return
	}
	count := min(len(results)-first, minInstantsPerBaselineRequest)
	b.Prometheus = q.PrometheusName
	b.From = b.From.Add(time.Duration(first) * b.Step)
	b.To = b.From.Add(time.Duration(count-1) * b.Step)
	r.waiting = append(r.waiting, Recheck{b, q})
}

// noteRefusals takes a batch before it is evaluated. If the server answers again, the recheck needn't wait.
func (f *Progress) noteRefusals(b Batch, results [][]rules.QueryResult) {
	wasBlinding := f.refusals.isBlinding
	f.refusals.isBlinding = false
	f.isAnswerPartial = false
	for i, ofQuery := range results {
		if !slices.ContainsFunc(ofQuery, isRefused) {
			continue
		}
		q := f.Queries[i].Expand()
		f.refusals.note(q, b, ofQuery)
		if last := ofQuery[len(ofQuery)-1]; isRefused(last) && !q.IsOptional {
			f.refusals.isBlinding = true
			f.isAnswerPartial = errors.Is(last.Err, partial.ErrIncomplete)
		}
	}
	if wasBlinding && !f.refusals.isBlinding {
		f.refusals.dueAt = time.Time{}
		f.refusals.failures = 0
	}
}

// canRecheck is false while the rule reads its past, or another reads that for it.
func (f *Progress) canRecheck() bool {
	return len(f.refusals.waiting) > 0 && f.learning == nil && f.successor == nil && !f.IsBroken
}

// mayStartOver keeps a version from passing on evidence with a gap that may just have closed.
func (f *Progress) mayStartOver() bool {
	isReadingAgain := f.successor != nil && f.successor.refusals.predecessor != nil
	isUnchecked := f.canRecheck() && f.refusals.failures == 0
	return isReadingAgain || isUnchecked
}

// BeginRecheckIfDue takes the newest instant that the watch could evaluate.
func (f *Progress) BeginRecheckIfDue(last time.Time) (_ Recheck, isDue bool) {
	r := &f.refusals
	if !f.canRecheck() || f.Follows() || r.isRunning || last.Before(r.dueAt) || last.Before(r.notBefore) {
		return Recheck{}, false
	}
	next := r.waiting[0]
	r.waiting = append(r.waiting[1:], next)
	r.isRunning = true
	return next, true
}

// EndRecheck lets the rule start over if the server has answered. It goes on judging until its successor has read the past.
func (f *Progress) EndRecheck(first rules.QueryResult, last time.Time) {
	r := &f.refusals
	r.isRunning = false
	if first.Err != nil {
		r.dueAt = last.Add(f.Watch.Interval << min(r.failures, maxRecheckDoublings))
		r.failures++
		return
	}
	f.addSuccessor()
	r.notBefore = last.Add(f.Watch.Interval << min(r.restarts, maxRestartDoublings))
	r.restarts++
	f.successor.refusals = refusals{predecessor: f, restarts: r.restarts, notBefore: r.notBefore}
	if f.successor.learning == nil {
		f.successor.takeOver()
	}
	f.Watch.NoRuleDueUntil = time.Time{}
}

// endPast reports whether the rule may take over. If it was refused more of its past than its predecessor, that one stays.
func (r *refusals) endPast() bool {
	r.ofPast = len(r.waiting)
	before := r.predecessor
	r.predecessor = nil
	if before == nil || r.ofPast <= before.refusals.ofPast {
		return true
	}
	before.successor = nil
	return false
}
