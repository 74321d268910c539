package compare

import (
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
	"github.com/bakewatch/bakewatch/rules/internal/shift"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// recoveredFactor times the baseline's null counts as recovered, because the last evaluations still show some of the trouble.
const recoveredFactor = 2

// strayEvents in a window come by chance where only a few are usual.
const strayEvents = 15

// verification holds the target of a rollback to the plan's limit, and waits for the routes that were broken before. The judge compares
// the picture with the healthy level. A rule without one, or outside the judge, gets a limit from its healthy history instead.
type verification struct {
	*Config
	history    historyLoader
	deployment rules.Deployment
	// The target may start cold too. It has recovered if it keeps the limit either from its start or after its warm-up.
	sinceStart, sinceWarmUp *threshold.Tracker // nil: there is no limit
	splits                  []*routes.Split
	at                      time.Time
	isInExperiment          bool
}

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification.
func (r *Rule) NewVerificationEvidence(d rules.Deployment) rules.Evidence {
	switch c := &r.config; {
	case c.NoVerificationReason != "":
		return threshold.NewInapplicableEvidence(c.Settings.Name, c.NoVerificationReason)
	case c.Source == nil:
		return r.newQueriedVerification(d)
	}
	return adapter.NewEvidence(*r.source(d), d, r.newVerification(d))
}

func (r *Rule) newVerification(d rules.Deployment) *verification {
	c := new(r.config) // pinning changes it
	v := &verification{Config: c, history: newHistoryLoader(c, d), deployment: d}
	if c.PlainLimitRule != nil || c.Limit != nil && !c.learnsCutoff() {
		v.history.nextPart = historyComplete
	}
	return v
}

// JoinExperiment says, before Learn, that the caller compares the service with its healthy level.
func (v *verification) JoinExperiment() { v.isInExperiment = true }

// Learn implements adapter.Judge.
func (v *verification) Learn(past *picture.Past) {
	v.pinEdge(past)
	v.history.learnPast(past, nil)
	v.start(past)
}

func (v *verification) pinEdge(past *picture.Past) {
	if d := v.Distribution; d != nil && v.learnsCutoff() {
		d.pin(&v.history, shift.SurveyOf(&d.Source, past))
	}
}

func (v *verification) start(past *picture.Past) {
	if v.judgesRoutes() {
		config := v.routesConfig(v.deployment.OccurredAt)
		config.Verifies = true
		v.splits = routes.NewSplits(config, past, v.history.appendCutoff(nil))
	}
	c := TestOrLimitConfig{Config: *v.Config, FixedCutoff: v.history.cutoff}
	c.Settings.MinBreachDuration, c.Settings.EvaluationMethod = 0, "threshold"
	if !c.FewerIsWorse {
		v.history.rows = withoutHarmAtEnd(v.history.rows, v.history.rowDuration())
	}
	switch baseline, hasHistory := v.history.estimateBaselineAndFreeRows(); {
	case c.Limit != nil, v.isInExperiment:
	case c.Rate != nil: // without a minimum of its own, it would wait until one event is within the limit
		c.Limit, c.MinRequests = new(max(recoveredFactor*baseline.NullShare, c.Rate.LargeRegressionRate)), 1
	case hasHistory && c.testsForHigherBadShare():
		c.Limit = new(max(recoveredFactor*baseline.NullShare, v.findStrayShare(past)))
	case hasHistory:
		c.Limit = new(recoveredFactor * baseline.NullShare)
	}
	if rule, err := c.newPlainLimitRule(); err == nil {
		v.sinceWarmUp = rule.NewTracker(v.deployment)
	}
	c.Settings.WarmUpDuration = 0
	if rule, err := c.newPlainLimitRule(); err == nil && c.testsForHigherBadShare() {
		v.sinceStart = rule.NewTracker(v.deployment)
	}
}

// withoutHarmAtEnd leaves the time before the trouble began. A baseline would take its last half hour for usual.
func withoutHarmAtEnd(rows []eprocess.Counts, rowDuration time.Duration) []eprocess.Counts {
	const step = 15 * time.Minute // such rules count few events
	size := max(1, int(step/rowDuration))
	h := serving.History{Symptom: serving.Errors, Step: time.Duration(size) * rowDuration}
	for _, sum := range eprocess.SumInGroups(rows[len(rows)%size:], size) {
		h.Day = append(h.Day, serving.Row{Level: picture.Level{Sum: sum.Bad, Count: sum.Total}})
	}
	return rows[:len(rows)-int(h.HarmAtEnd()/rowDuration)]
}

// findStrayShare returns the least limit that chance doesn't break. The past may be nil.
func (v *verification) findStrayShare(past *picture.Past) float64 {
	if past == nil || past.Before == nil {
		return 0
	}
	requests := 0.0
	for _, step := range past.Between(past.Before.At.Add(-time.Duration(v.Settings.Window)), past.Before.At) {
		requests += step.Whole.Requests()
	}
	return min(guard.NegligibleShare, strayEvents/max(1, requests))
}

// Focus implements adapter.Judge.
func (v *verification) Focus() picture.Focus { return v.focusAt(v.history.cutoff) }

// Judge implements adapter.Judge.
func (v *verification) Judge(step *picture.Step) guard.Finding {
	return guard.Found(v.evaluate(step, v.eventsOf(&step.Version)))
}

func (v *verification) evaluate(step *picture.Step, version events) rules.Evaluation {
	if step.At.After(v.at) && step.At.Sub(v.deployment.OccurredAt) >= v.evaluationInterval() {
		v.at = step.At
		for _, s := range v.splits {
			s.Read(step)
		}
	}
	result := v.evaluateSum(step.At, version)
	for _, s := range v.splits {
		verdict, reason := s.Verify(step.At)
		result.Figures = append(result.Figures, s.VerifiedFigures()...)
		if verdict == rules.VerdictBreached || verdict != rules.VerdictHealthy && result.Verdict == rules.VerdictHealthy {
			result.Verdict, result.Reason = verdict, reason
		}
	}
	return result
}

func (v *verification) evaluateSum(at time.Time, version events) rules.Evaluation {
	if v.sinceWarmUp == nil {
		return v.evaluateWithoutLimit(at, version)
	}
	o, err := version.observe(v.Config, v.history.cutoff)
	result := v.sinceWarmUp.Add(at, o, err)
	if v.sinceStart == nil {
		return result
	}
	early := v.sinceStart.Add(at, o, err)
	if early.Verdict == rules.VerdictHealthy && result.Verdict != rules.VerdictBreached {
		return early
	}
	return result
}

// evaluateWithoutLimit says healthy only once the target has served requests, which shows that it is live.
func (v *verification) evaluateWithoutLimit(at time.Time, version events) rules.Evaluation {
	h := &v.history
	result := rules.Evaluation{
		RuleName: v.Settings.Name, EvaluatedInstant: at, MaxPower: rules.PowerAuto,
		Verdict: rules.VerdictLowTraffic, Reason: strings.TrimSpace("The target has had no requests that this rule can judge. " + h.missingReason),
	}
	if h.isCutoffUnknown() {
		return result
	}
	switch counts, err := h.reader.readCounts(v.Config, version, h.cutoff); {
	case err != nil:
		result.Verdict, result.Reason = rules.VerdictForError(err), rules.DescribeQueryError(err)
	case counts.Total > 0:
		result.Verdict, result.BadEvents, result.TotalEvents = rules.VerdictHealthy, counts.Bad, counts.Total
		result.Reason = strings.TrimSpace("There is no limit to check. " + h.missingReason)
	}
	return result
}
