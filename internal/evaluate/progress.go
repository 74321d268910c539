package evaluate

import (
	"errors"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
)

// Progress is a rule of a Watch, and how far it has been evaluated.
type Progress struct {
	*judge.Rule
	Trace
	*cursor
	Watch         *Watch
	curveRecorder rules.CurveRecorder
}

// cursor is how far the queries have come. The rules of a group share one.
type cursor struct {
	Members         []*Progress // the first does the queries
	IsQuerying      bool        // from BeginQuery until the caller has passed its evaluation on
	HasJustCaughtUp bool        // its last results were for several instants

	prometheus           string
	next                 time.Time // the first instant that is not evaluated yet
	lastAttemptedInstant time.Time // the last instant that was queried, or was due while a query ran
	waitsForItsTurn      bool      // to catch up; then it isn't blind, although its last query timed out
	learning             *learning // nil: the baseline is learned, or the rule needs none
	waitsForPastSince    time.Time
	successor            *Progress // nil: this is no stand-in
	standIn              *Progress // that is getting ready; nil: none
	needsWholePast       bool      // it skips no optional baseline

	refusals        refusals
	isAnswerPartial bool // at the last instant, of a query that the rule needs
	partialCount    *PartialCount
	countedHarm     map[string]*rules.GraveHarm // by that, for each rule
}

// Limits of one request that catches up.
const (
	MaxCatchUp        = 500
	maxCatchUpSamples = 400_000 // of one picture, about 8 MB
	rangeQueryTimeout = 2 * time.Minute
)

func (w *Watch) newProgresses(p *judge.Plan, c judge.Config) (all []*Progress) {
	for _, rule := range p.Rules {
		f := w.newProgress(rule, c)
		if rule.Follows() {
			f.cursor = all[slices.Index(p.Rules, rule.Group.Members[0])].cursor
		}
		f.Members = append(f.Members, f)
		all = append(all, f)
	}
	return all
}

func (w *Watch) newProgress(rule *judge.Rule, c judge.Config) *Progress {
	at := c.Deployment.OccurredAt
	f := &Progress{Rule: rule, Trace: Trace{deployedAt: at}, Watch: w, cursor: &cursor{prometheus: c.Plan.PrometheusName, next: w.FirstAfter(at)}}
	if rule.JudgesPods() {
		f.prometheus, f.next = podState, f.next.Add(-2*w.Interval) // a rollout may end the previous version's pods at once
	}
	if c.CurveBeforeRollback != nil {
		f.curveRecorder = rules.NewCurveRecorderAfterRollback(c.CurveBeforeRollback(rule.Name), at)
	}
	f.scheduleNextStep(false)
	return f
}

// scheduleNextStep notes what the rule needs next: a baseline, its instants, or nothing ever again.
func (f *Progress) scheduleNextStep(holdsLongResults bool) {
	f.learning = nil
	switch {
	case f.IsBroken, f.ReadsReports():
		f.next = Never
	case f.Baseline != nil:
		f.learning = &learning{Baseline: f.Baseline, holdsLongResults: holdsLongResults}
	}
}

// BeginQueryIfDue returns the instants that the rule must be evaluated at now.
func (f *Progress) BeginQueryIfDue(last time.Time) (b Batch, isDue bool) {
	switch {
	case f.learning != nil, f.Follows():
		return b, false // evaluations wait for the baseline, or for the leader
	case f.IsQuerying:
		f.lastAttemptedInstant = last
		return b, false // it catches up later
	case f.next.After(last), f.Err != nil && !last.After(f.lastAttemptedInstant):
		return b, false // up to date, or already tried at this instant: don't overload a server in trouble
	}
	return f.BeginQuery(last), true
}

// BeginQuery returns the instants that the rule is behind by, up to last.
func (f *Progress) BeginQuery(last time.Time) Batch {
	first, step := f.next, f.Watch.Interval
	f.lastAttemptedInstant, f.IsQuerying = last, true
	if !last.After(first) {
		return Batch{Prometheus: f.prometheus, From: first, To: first, Timeout: step}
	}
	if longest := first.Add(time.Duration(f.maxCatchUp()-1) * step); last.After(longest) {
		last = longest
	}
	return Batch{Prometheus: f.prometheus, From: first, To: last, Step: step, Timeout: rangeQueryTimeout}
}

func (f *Progress) maxCatchUp() int {
	if f.Group == nil {
		return MaxCatchUp
	}
	return min(MaxCatchUp, 2+maxCatchUpSamples/max(1, f.Group.Reader.SeriesCount()))
}

// AddBatch evaluates the rule at every instant of a batch: results[i][j] is query i at the j-th
// instant. It stops at an instant that must be queried again. It overwrites the buffer. wasBehindOthers says that the
// time ran out while the server was answering other rules.
func (f *Progress) AddBatch(b Batch, results [][]rules.QueryResult, buffer []rules.QueryResult, wasBehindOthers bool) {
	defer func() { f.waitsForItsTurn = wasBehindOthers && f.hasTimedOut() }()
	defer panics.Recover(f.MakeBlind)
	f.noteRefusals(b, results)
	at, step, revision := b.From, b.Step, f.Revision()
	f.HasJustCaughtUp = step != 0
	for j := 0; !at.After(b.To); j++ {
		row := buffer[:0]
		for _, ofQuery := range results {
			row = append(row, ofQuery[j])
		}
		f.evaluateInstant(at, row)
		if f.MustRetry() || step == 0 || f.Revision() != revision {
			return
		}
		at = at.Add(step)
	}
}

// evaluateInstant evaluates the rule at one instant, and goes on to the next unless this one must be queried again.
func (f *Progress) evaluateInstant(at time.Time, results []rules.QueryResult) {
	f.Add(at, results)
	if f.Err == nil {
		f.noteArrivals(at)
	}
	if !f.MustRetry() {
		f.next = at.Add(f.Watch.Interval)
	}
	for _, member := range f.Members {
		member.record(at)
	}
}

// record adds the last evaluation to the rule's trace and curve.
func (f *Progress) record(at time.Time) {
	if f.Err == nil && (f.Group == nil || f.Last.Verdict != rules.VerdictBlind) {
		f.updateTroubleStart(f.Last, f.Watch.Interval)
		if part, _ := f.LeadingPart(f.Last); part != f.part {
			f.part, f.lastInstanceQuery = part, nil
		}
	}
	if !f.Last.EvaluatedInstant.IsZero() && !at.Before(f.deployedAt) { // it is zero after a panic
		f.curveRecorder.Record(f.Last)
	}
}

func (f *Progress) hasTimedOut() bool {
	failed, isKnown := errors.AsType[*rules.QueryError](f.Err)
	return isKnown && failed.Reason == rules.QueryTimedOut
}

// HasMissedTick reports whether a new instant is due although the one before it isn't evaluated: its query still
// runs, timed out, or was never sent. Other errors make the rule blind, which is told by itself.
func (f *Progress) HasMissedTick(last time.Time) bool {
	if f.learning != nil || f.Follows() || f.lastAttemptedInstant.IsZero() || !last.After(f.lastAttemptedInstant) {
		return false
	}
	isInTime := f.Err == nil && !f.next.Before(last)
	hasOtherError := f.Err != nil && !f.hasTimedOut()
	return f.IsQuerying || !isInTime && !hasOtherError
}

// MayStillBreachAt reports whether the evaluation of an instant is on its way.
func (f *Progress) MayStillBreachAt(instant time.Time) bool {
	switch {
	case f.IsShadow:
		return false
	case f.ReadsReports():
		return f.Last.EvaluatedInstant.Before(instant)
	case !f.next.After(instant):
		waitsForRetry := f.Err != nil && !f.IsQuerying && !f.waitsForItsTurn
		return !waitsForRetry
	}
	// A statistical test is marked as breached only when its evaluation is submitted.
	isAboutToBeSubmitted := f.IsQuerying && !f.lastAttemptedInstant.After(instant)
	return isAboutToBeSubmitted && f.IsInTrouble()
}

// Never is later than every evaluation.
var Never = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// podState stands for the server of the rule pods. So its queries share no batch with those that wait for Prometheus.
const podState = "pod state"
