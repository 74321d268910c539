package judge

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
)

// lookBeforeRollback is searched for trouble that no watch has counted. The past has steps for that long.
const lookBeforeRollback = 30 * time.Minute

// meters count what the deployment costs, and the rest of what the one before it did.
type meters struct {
	terms        serving.MeterTerms
	known        *serving.Totals
	earlier      *serving.Totals
	own, ofFixed *serving.Meter
	// ofCutover counts from badUntil on, for the plan's queries. A bad version may outlast the word that it is gone.
	badUntil  time.Time
	ofCutover *serving.Meter
}

func (c Config) newMeters(interval time.Duration) meters {
	m := meters{terms: serving.MeterTerms{Interval: interval, Minute: c.release().Minute, From: c.Deployment.OccurredAt}}
	if c.Plan != nil && slices.ContainsFunc(c.Plan.Rules, isQuery) {
		m.badUntil = slices.MinFunc([]time.Time{c.BadUntil, c.Deployment.OccurredAt}, time.Time.Compare)
	}
	if c.RollbackBeganAt.IsZero() {
		m.earlier = c.EarlierTotals
		return m
	}
	m.known = c.Totals
	m.terms.From = slices.MaxFunc([]time.Time{c.RollbackBeganAt.Add(-lookBeforeRollback), c.DeployedAt}, time.Time.Compare)
	return m
}

// takesOverCount reports whether the meters go on with an incident that began before the watch's first step.
func (c Config) takesOverCount() bool { return !c.RollbackBeganAt.IsZero() || c.EarlierTotals.IsOpen() }

func (r *Rule) startMeters(past *picture.Past) {
	isOfRefusals := r.Kind == rules.KindWork
	isOfRequests := r.JudgesRequests() || isOfRefusals
	if !isOfRequests || r.counter.IsSet() || r.counter.AreRetries {
		return
	}
	m, own := &r.meters, r.meters.terms
	own.Focus, own.Known = r.judge.Focus(), r.countIn(m.known)
	if isOfRefusals {
		own.Focus = picture.Focus{Measure: picture.Rejections}
	}
	followsHealthyVersion := past.Before != nil && past.Before.Mark.IsHealthy() && !past.WasBadVersionLive
	if m.known == nil && followsHealthyVersion && past.Before.At.Before(own.From) { // its rollout may have begun before its event
		own.From = past.Before.At
	}
	m.own = serving.NewMeter(own, past)
	if open := r.countIn(m.earlier); open.HadTrouble() && open.IsOpen {
		own.Known, own.EndsWithRecovery = open, true
		m.ofFixed = serving.NewMeter(own, past)
	}
	if !m.badUntil.IsZero() && !isOfRefusals {
		own.Known, own.EndsWithRecovery, own.From = nil, false, m.badUntil
		m.ofCutover = serving.NewMeter(own, past)
	}
}

func (r *Rule) countIn(t *serving.Totals) *serving.Count {
	switch {
	case t == nil:
		return nil
	case r.Kind == rules.KindWork:
		return t.Refused
	case r.readsDurations:
		return t.Slowed
	}
	return t.Failed
}

// readTotals takes each count from the first rule that has it.
func (p *Plan) readTotals(of func(meters) *serving.Meter) *serving.Totals {
	var t serving.Totals
	for _, r := range p.Rules {
		switch {
		case r.Group == nil || r.Group.Members[0].Baseline != nil:
		case r.Kind == rules.KindWork:
			t.Refused = cmp.Or(t.Refused, of(r.meters).CountReplacing())
		case r.readsDurations:
			t.Slowed = cmp.Or(t.Slowed, of(r.meters).Count())
		default:
			t.Failed = cmp.Or(t.Failed, of(r.meters).Count())
		}
	}
	if t == (serving.Totals{}) {
		return nil
	}
	return &t
}

func (m meters) ofDeployment() *serving.Meter     { return m.own }
func (m meters) ofReleaseBefore() *serving.Meter  { return m.ofFixed }
func (m meters) ofLastBadMinutes() *serving.Meter { return m.ofCutover }
