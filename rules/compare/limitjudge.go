package compare

import (
	"cmp"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// limitRule holds a measure of the picture to a plain limit.
type limitRule struct {
	config TestOrLimitConfig
	limit  *threshold.Rule
}

// replaced says what the deployment takes the place of. Without a control, that is the version's own series.
func (r *limitRule) replaced(d rules.Deployment) (control rules.ControlGroupKind, isKnown bool) {
	c := &r.config.Config
	if d.Strategy == rules.StrategyFeatureToggle {
		if _, missing := c.Scope.ToggleOffUsersArm(d, c.Selectors...); missing == "" {
			return rules.ControlToggleOff, true
		}
		return "", true
	}
	d.Strategy = rules.StrategyRolling // before a canary, no request had its mark
	if _, missing := c.Scope.PreviousVersionOrSlotArm(d, c.Selectors...); missing == "" {
		return rules.ControlPreviousVersion, true
	}
	return "", d.PreviousVersion != "" || !c.Scope.AllSelectorsReadNewVersionOnly(c.Selectors...)
}

func (r *limitRule) source(d rules.Deployment) *read.Source {
	s := r.config.baseSource()
	s.Depth, s.Lookback = read.RecentPast, r.limit.LookBackLength()+rules.MaxDeployAnnouncementDelay
	if control, _ := r.replaced(d); control != "" {
		s.Controls = []rules.ControlGroupKind{control}
	}
	return s
}

// Queries implements rules.Rule.
func (r *limitRule) Queries(d rules.Deployment) []rules.Query { return r.source(d).Queries(d) }

// NewEvidence implements rules.Rule.
func (r *limitRule) NewEvidence(d rules.Deployment) rules.Evidence {
	j := &limitJudge{limitRule: r, tracker: r.limit.NewTracker(d), deployedAt: d.OccurredAt, replacedVersion: d.PreviousVersion}
	if d.Strategy == rules.StrategyFeatureToggle {
		j.replacedVersion = d.Version
	}
	j.control, j.looksBack = r.replaced(d)
	j.max = r.config.newMaxWindow(r.config.MinRequests)
	return adapter.NewEvidence(*r.source(d), d, j)
}

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification.
func (r *limitRule) NewVerificationEvidence(d rules.Deployment) rules.Evidence {
	source := r.source(d)
	source.Depth = read.NoPast
	return adapter.NewEvidence(*source, d, &limitJudge{limitRule: r, tracker: r.limit.NewTracker(d)})
}

// InstanceEventCountQueries implements rules.AffectedInstanceLocator.
func (r *limitRule) InstanceEventCountQueries(d rules.Deployment, span rules.Duration) []rules.Query {
	return r.locator(d).InstanceEventCountQueries(d, span)
}

// ReadInstanceEventCounts implements rules.AffectedInstanceLocator. The results are alike for all deployments.
func (r *limitRule) ReadInstanceEventCounts(got []rules.QueryResult) (rules.InstanceEventCountsByVersion, error) {
	return r.locator(rules.Deployment{}).ReadInstanceEventCounts(got)
}

func (r *limitRule) locator(d rules.Deployment) rules.AffectedInstanceLocator {
	return read.NewAlone(*r.config.baseSource(), d).Locator(r.Focus)
}

type limitJudge struct {
	*limitRule
	tracker         *threshold.Tracker
	max             *maxWindow // nil after a rollback
	looksBack       bool
	deployedAt      time.Time
	replacedVersion string
	control         rules.ControlGroupKind
	callers         unattributed
}

func (j *limitJudge) observe(t *picture.Traffic) (threshold.Observation, error) {
	return j.config.eventsOf(t).observe(&j.config.Config, j.config.FixedCutoff)
}

// Learn implements adapter.Judge. If the replaced version broke the limit too, a rollback may not help.
func (j *limitJudge) Learn(past *picture.Past) {
	j.callers.learn(past)
	if !j.looksBack || past.Before == nil && past.Err(j.config.measure()) == nil {
		return
	}
	end := j.deployedAt
	if j.control == "" { // the last metrics may be of the new version
		end = end.Add(-rules.MaxDeployAnnouncementDelay)
	}
	add := j.tracker.LookBack(j.replacedVersion, end)
	related := past.Related[picture.Relation{Control: j.control}]
	for _, step := range cmp.Or(related, past).Between(time.Time{}, end) {
		traffic := &step.Version
		if j.control != "" && related == nil {
			traffic = &step.Previous
		}
		if step.Mark != picture.Starting && step.Mark != picture.Bad {
			o, err := j.observe(traffic)
			add(step.At, o, err)
		}
	}
	if err := past.Err(j.config.measure()); err != nil {
		add(end, threshold.Observation{}, err)
	}
}

// Judge implements adapter.Judge.
func (j *limitJudge) Judge(step *picture.Step) guard.Finding {
	o, err := j.observe(&step.Version)
	result := guard.Found(j.tracker.Add(step.At, o, err))
	if j.max != nil && err == nil && result.Window > 0 { // the tracker has counted the step
		j.max.add(step.At, picture.Level{Sum: o.BadEvents, Count: o.TotalEvents}, step.Version.Durations.Buckets, true)
		j.awaitWholeWindow(&result)
		j.max.remarkOnEstimate(&result)
	}
	j.callers.add(&j.config.Config, step, j.deployedAt)
	if j.callers.recent.BadShare() > *j.config.Limit {
		j.callers.addTo(&j.config.Config, &result)
	}
	return result
}

// awaitWholeWindow keeps the first seconds of a window from standing for all of it.
func (j *limitJudge) awaitWholeWindow(result *guard.Finding) {
	isFull := j.max.all.Span >= j.max.Window
	if !j.config.Settings.MaxDecides || isFull || result.Verdict != rules.VerdictBreached || j.max.isExceeded() {
		return
	}
	result.Verdict, result.Sign, result.Attribution = rules.VerdictInconclusive, rules.SignDoubt, rules.BreachAttribution{}
	result.Reason += fmt.Sprintf(" That is of only %s. So far, these are too few for a window of %s.", result.Window, j.config.Settings.Window)
}

// BreachOfMax implements guard.MaxClaimant.
func (j *limitJudge) BreachOfMax(last rules.Evaluation) (guard.Breach, bool) {
	return j.max.breach(last)
}

// Testify implements guard.Witness.
func (j *limitJudge) Testify(c *guard.Case) {
	if j.max != nil {
		c.AtMax = j.max.atMax()
	}
}

// Focus implements adapter.Judge.
func (r *limitRule) Focus() picture.Focus { return r.config.focusAt(r.config.FixedCutoff) }
