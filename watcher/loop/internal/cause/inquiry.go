package cause

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
)

// schedule is common to the watches of an environment that are evaluated at the same instants.
type schedule struct {
	environment     string
	interval, delay time.Duration
}

// instant is what the breaches of one evaluation share.
type instant struct {
	schedule
	at           time.Time
	directory    *directory
	otherWatches otherWatchesWait
	// isSurveyed says that a survey from before the end of that wait has been dropped.
	isSurveyed bool
}

// inquiry is what a rule's breach is held back for. Later instants keep the first one, so they don't restart the wait.
type inquiry struct {
	instant  *instant
	readings []*reading
	isHeld   bool // for a second try at the next instant
	// These outlast the round.
	retry       evaluate.SecondTry
	firstSince  time.Time
	recoveredAt map[string]time.Time
}

// Attribute adds what is known of other services to every breach, and lets it meet the guards again. Before a rollback
// without a control, it waits until their metrics are read and the other watches are evaluated: about an interval at most.
//
// If they can't be queried, only other watches count. A total failure must not stay live because another query fails.
func (f *Finder) Attribute(_ context.Context, r rounds.Round) (waits []rounds.Wait) {
	inquiries := f.inquiries.OfEvaluator(r.Lane)
	for i, rule := range r.Lane.Evaluator.Rules {
		e := &r.Evaluations[i]
		if e.Verdict != rules.VerdictBreached || rule.Case == nil {
			continue
		}
		if missing := len(r.Evaluations) - len(*inquiries); missing > 0 { // a watch may gain a rule
			*inquiries = append(*inquiries, make([]inquiry, missing)...)
		}
		rule.CompleteCase()
		b, q := newBreach(r.Lane, rule, e), &(*inquiries)[i]
		q.firstSince = cmp.Or(q.firstSince, b.Since)
		b.Environment.FirstSince = q.firstSince
		if q.instant == nil {
			q.instant = f.findInstant(b)
		}
		if b.needsOthers() || b.needsDependencies() {
			waits = append(waits, f.inquire(b, q)...)
		}
		f.addNeighbors(b, q)
		guard.Weigh(&b.Case).ApplyTo(e)
	}
	if waits == nil {
		for i := range *inquiries {
			(*inquiries)[i].instant, (*inquiries)[i].readings = nil, nil
		}
	}
	return waits
}

func (f *Finder) inquire(b *breach, q *inquiry) []rounds.Wait {
	if q.isHeld && b.At.After(q.instant.at) {
		q.instant, q.readings, q.isHeld = f.findInstant(b), nil, false
	}
	if q.readings == nil {
		q.readings = f.findReadings(b, q.instant)
	}
	in, readings := q.instant, q.readings
	for _, r := range readings {
		f.advance(r, in.at)
	}
	isOver := func() bool {
		isReading := slices.ContainsFunc(readings, func(r *reading) bool { return r.isRunning && r.triedAt.Before(in.at) })
		return in.otherWatches.updateAndCheckIfOver(f.Loop.Now()) && !isReading
	}
	if !isOver() {
		return []rounds.Wait{{For: "other services", IsOver: isOver}}
	}
	if !in.isSurveyed {
		in.isSurveyed = true
		delete(f.surveys, in.environment)
	}
	wasAway := slices.ContainsFunc(readings, func(r *reading) bool { return r.wasServerAway })
	q.isHeld = q.retry.Holds(in.at, wasAway && !b.rule.JudgesPods()) // pods are judged without Prometheus
	if q.isHeld {
		return []rounds.Wait{{For: "a second look at other services"}}
	}
	return nil
}

func (f *Finder) findInstant(b *breach) *instant {
	s := schedule{b.lane.ID.Environment, b.rule.Watch.Interval, b.rule.Watch.Delay}
	if i := slices.IndexFunc(f.instants, func(in *instant) bool { return in.schedule == s && in.at.Equal(b.At) }); i >= 0 {
		return f.instants[i]
	}
	in := &instant{
		schedule: s, at: b.At, directory: f.listPlans(s.environment),
		otherWatches: f.newOtherWatchesWait(b.lane, b.rule, b.At.Add(s.delay)),
	}
	f.instants = append(f.instants, in)
	return in
}

func (f *Finder) listPlans(environment string) *directory {
	own := f.PlansInEnvironment(environment)
	watchedElsewhere, unwatchedElsewhere := f.Lanes.ForeignPlans(environment, own)
	return newDirectory(environment, own, watchedElsewhere, unwatchedElsewhere)
}

// findReadings returns those of the breach's dependencies, and of other services by its own symptom.
func (f *Finder) findReadings(b *breach, in *instant) (all []*reading) {
	hasOthers := slices.ContainsFunc(in.directory.sample, func(p *rules.Plan) bool { return p.Service != b.lane.ID.Service })
	dependencies := in.directory.listDependencies(b.lane.ID.Service, b.plan().DependsOn)
	step := max(time.Second, (b.Release.Minute / course.StepsPerMinute).Truncate(time.Second))
	add := func(t topic) {
		if r := f.findReading(t, in.directory, b.plan()); r != nil && !slices.Contains(all, r) {
			all = append(all, r)
		}
	}
	for _, onset := range b.Onsets() {
		from := onset.UTC().Truncate(sharedSteps * step).Add(-lookbackSteps * step)
		for _, name := range dependencies {
			add(topic{schedule: in.schedule, dependency: name, edge: b.Edge, from: from, step: step})
		}
		for _, m := range b.LikeMeasures() {
			t := topic{schedule: in.schedule, measure: m, from: from, step: step}
			if m == picture.SlowRequests {
				t.edge = b.Edge
			}
			if hasOthers && b.needsOthers() {
				add(t)
			}
		}
	}
	return all
}

// findReading returns nil if there are too many.
func (f *Finder) findReading(t topic, d *directory, caller *rules.Plan) *reading {
	readings := f.samples
	if t.dependency != "" {
		readings = f.dependencies
	}
	if r := readings[t]; r != nil || len(readings) >= maxReadings {
		return r
	}
	r := &reading{topic: t}
	readings[t] = r
	if t.dependency != "" {
		r.addService(t.dependency, d.findSources(t.dependency, caller))
		return r
	}
	for _, p := range d.sample {
		r.addService(p.Service, servicehealth.SourcesOf(*p, d.environment))
	}
	return r
}
