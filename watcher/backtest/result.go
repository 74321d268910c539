package backtest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/plot"
)

// Grade compares what Bakewatch would have done about a deployment with what it was.
type Grade string

// The grades.
const (
	GradeCaught     Grade = "caught"      // bad, and blamed
	GradeMissed     Grade = "missed"      // bad, and not blamed
	GradeFalseAlarm Grade = "false alarm" // blamed or asked about, and not bad
	GradeHealthy    Grade = "healthy"     // neither bad nor blamed, with complete data
	GradeUnclear    Grade = "can't tell"  // not blamed, but nothing shows that it was healthy, or its watch didn't end
)

// Result is what Bakewatch would have done about one deployment.
type Result struct {
	Service      string    `json:"service"`
	Environment  string    `json:"environment"`
	Version      string    `json:"version"`
	DeployedAt   time.Time `json:"at"`
	IsBad        bool      `json:"bad"`
	RolledBackAt time.Time `json:"really_rolled_back,omitzero"`

	Grade Grade `json:"grade"`
	// Reason is that of the first ruling that blames the deployment, or else why the watch ended.
	Reason  string   `json:"why,omitempty"`
	Rulings []Ruling `json:"rulings,omitempty"`
	// These are zero if it wouldn't have happened. NotifiedAt is the first ruling that blames the deployment.
	NotifiedAt        time.Time            `json:"notified,omitzero"`
	AskedAt           time.Time            `json:"asked,omitzero"`
	RollbackDecidedAt time.Time            `json:"rolled_back,omitzero"`
	Outcome           watcher.WatchOutcome `json:"outcome,omitempty"` // empty: the watch didn't end
	// HasPaged is false if it only joined the page of another deployment.
	HasPaged bool `json:"paged,omitempty"`
	// Doubts say where data is missing.
	Doubts []string `json:"doubts,omitempty"`
	// BreachedAtByRule has the first breach that led to a question or isn't blamed on something else, also of rules in shadow mode.
	BreachedAtByRule map[string]time.Time `json:"breaches,omitempty"`
	// Spared is set by MeasureSpared, and Plot by PlotTroubles.
	Spared *Spared    `json:"spared,omitempty"`
	Plot   *plot.Past `json:"-"`
	// Watch is for plots. It ends with the decision to roll back.
	Watch *watcher.WatchView `json:"-"`

	deployment  Deployment
	plan        *rules.Plan
	fix         *fix            // nil unless it was fixed forward
	entries     []watcher.Entry // until the watch has ended
	rules       map[string]*ruleCoverage
	wasHealthy  bool
	closeReason string

	// These are of the first ruling that blames the deployment.
	blamingRule       rules.RuleSpec
	blamingEvaluation rules.Evaluation
}

// Ruling is a change in what Bakewatch may do.
type Ruling struct {
	At      time.Time   `json:"at"`
	Power   rules.Power `json:"power"`
	Rule    string      `json:"rule,omitempty"` // empty: no rule is breached any more
	Reasons []string    `json:"why,omitempty"`  // the symptom, its likely cause, and what lowers the power
}

// ruleCoverage says whether a rule had data for the whole watch.
type ruleCoverage struct {
	isShadow, hadData bool
	latest            rules.Evaluation
	gap               gap // from the first to the last evaluation without data
}

func newResult(d Deployment) *Result {
	return &Result{
		Service: d.Event.Service, Environment: d.Event.Environment, Version: d.Event.Version, DeployedAt: d.Event.OccurredAt, IsBad: d.isBad(), RolledBackAt: d.rolledBackAt,
		BreachedAtByRule: map[string]time.Time{}, deployment: d, rules: map[string]*ruleCoverage{},
	}
}

// mayBeGap reports whether work only seems to stop, because the history has no series. Prometheus was probably down then,
// and the daemon would have waited for it. That excuses a notice, but never a question.
func (r *Result) mayBeGap(e rules.Evaluation) bool {
	return !r.IsBad && e.Sign == rules.SignWorkStopped && e.MeasuredValue == nil && e.MaxPower < rules.PowerAuto
}

func blamesDeployment(e rules.Evaluation) bool {
	return e.Verdict == rules.VerdictBreached && e.Attribution.Cause.MaxPower() >= rules.PowerAsk
}

func (r *Result) recordEvaluations(plan rules.Plan, evaluations []rules.Evaluation) {
	for _, e := range evaluations {
		if e.Sign == rules.SignNotJudged {
			delete(r.rules, e.RuleName)
			continue
		}
		c := r.rules[e.RuleName]
		if c == nil {
			spec, _ := plan.FindRule(e.RuleName)
			c = &ruleCoverage{isShadow: spec.EnforcementMode == rules.ModeShadow}
			r.rules[e.RuleName] = c
		}
		c.latest = rules.Evaluation{Verdict: e.Verdict, Reason: e.Reason}
		at := cmp.Or(e.EvaluatedInstant, r.DeployedAt)
		switch isStarting := !c.hadData && at.Sub(r.DeployedAt) <= maxPause; {
		case e.Verdict == rules.VerdictBlind, e.Verdict == rules.VerdictNoData && !isStarting:
			c.gap = gap{rules.TimeRange{From: cmp.Or(c.gap.From, at), To: at}, cmp.Or(c.gap.reason, e.Reason)}
		case e.Verdict != rules.VerdictNoData && !e.EvaluatedInstant.IsZero():
			c.hadData = true
		}
	}
}

// recordEntry takes an entry of the watch, or the one that opens the next.
func (r *Result) recordEntry(e watcher.Entry) {
	if r.Outcome != "" {
		return
	}
	r.entries = append(r.entries, e)
	r.recordBreaches(e.At, e.Evaluations)
	if e.Ruling != nil {
		r.recordRuling(e)
	}
	switch e.Kind {
	case watcher.EntryRollbackDecided:
		r.RollbackDecidedAt = e.At
		r.endWatch(watcher.PastWatch{WatchSeq: e.WatchSeq, Outcome: watcher.OutcomeRolledBack, ClosedAt: e.At})
	case watcher.EntryWatchOpened, watcher.EntryWatchClosed:
		past := e.Ledger.PastWatches[len(e.Ledger.PastWatches)-1]
		r.wasHealthy = past.Outcome == watcher.OutcomePassed || past.Outcome == watcher.OutcomeSuperseded && !past.IsUnproven && e.Ledger.History().IsHealthy(past.Version)
		if r.closeReason = past.Reason; past.Outcome == watcher.OutcomeSuperseded {
			r.closeReason = fmt.Sprintf("It was replaced after %s.", phrase.Duration(e.At.Sub(r.DeployedAt)))
		}
		r.endWatch(past)
	default:
	}
}

func (r *Result) recordBreaches(at time.Time, evaluations []rules.Evaluation) {
	for _, e := range evaluations {
		if blamesDeployment(e) && !r.mayBeGap(e) && r.BreachedAtByRule[e.RuleName].IsZero() {
			r.BreachedAtByRule[e.RuleName] = at
		}
	}
}

func (r *Result) recordRuling(e watcher.Entry) {
	ruling, cause := e.Ruling, e.Ruling.BreachAttribution()
	r.recordBreaches(e.At, ruling.Evaluations)
	reasons := slices.Concat(ruling.Reasons, cause.Reasons)
	for _, limit := range ruling.PowerLimits {
		if limit.MaxPower == ruling.Power && !slices.Contains(reasons, limit.Reason) {
			reasons = append(reasons, limit.Reason)
		}
	}
	r.Rulings = append(r.Rulings, Ruling{At: e.At, Power: ruling.Power, Rule: ruling.DecidingRuleName, Reasons: reasons})
	if !r.isAlarm(ruling) {
		return
	}
	if r.NotifiedAt.IsZero() {
		r.NotifiedAt, r.Reason = e.At, cmp.Or(reasons...)
		r.recordBlamingRule(ruling)
	}
	if r.BreachedAtByRule[ruling.DecidingRuleName].IsZero() {
		r.BreachedAtByRule[ruling.DecidingRuleName] = e.At
	}
	isAsking := ruling.Power == rules.PowerAsk || ruling.Power == rules.PowerVeto
	if isAsking && r.AskedAt.IsZero() {
		r.AskedAt = e.At
	}
}

func (r *Result) recordBlamingRule(ruling *authority.Ruling) {
	for _, e := range ruling.Evaluations {
		if e.RuleName == ruling.DecidingRuleName {
			r.blamingRule, _ = r.plan.FindRule(e.RuleName)
			r.blamingRule.Name, r.blamingEvaluation = e.RuleName, e // the watch may have gained it
		}
	}
}

// isAlarm counts every question, whatever its cause, because it costs people the same. A notice must blame the deployment.
func (r *Result) isAlarm(ruling *authority.Ruling) bool {
	switch {
	case ruling.Power != rules.PowerNotify:
		return ruling.Power >= rules.PowerAsk
	case ruling.IsForMissingData, len(ruling.BreachedRuleNames) == 1 && slices.ContainsFunc(ruling.Evaluations, r.mayBeGap):
		return false
	}
	return ruling.BreachAttribution().Cause.MaxPower() >= rules.PowerAsk
}

func (r *Result) endWatch(past watcher.PastWatch) {
	view := watcher.CompleteEndedWatchView(past.ToView(r.deployment.Event.LaneID()), r.entries)
	view.Evaluations = watcher.EvaluationsWithJournaledCurves(view.Evaluations, past.WatchSeq, r.entries)
	r.Outcome, r.Watch, r.entries = past.Outcome, &view, nil
}

func (r *Result) finish(wasStopped bool) Result {
	// A watch passes whatever its rules in shadow mode say. If it has no others, that alone proves nothing.
	areAllShadow := !slices.ContainsFunc(slices.Collect(maps.Values(r.rules)), func(c *ruleCoverage) bool { return !c.isShadow })
	for _, name := range slices.Sorted(maps.Keys(r.rules)) {
		switch c := r.rules[name]; {
		case c.isShadow && !areAllShadow:
		case c.gap.reason != "":
			r.Doubts = append(r.Doubts, fmt.Sprintf("%s has no data %s. %s", name, describePeriod(c.gap.TimeRange), c.gap.reason))
		case c.isShadow && c.latest.Verdict != rules.VerdictHealthy && !r.IsBad:
			r.Doubts = append(r.Doubts, fmt.Sprintf("%s is in shadow mode, and ended as %s. %s", name, c.latest.Verdict, c.latest.Reason))
		}
	}
	switch {
	case r.deployment.Doubt != "":
		r.Doubts = slices.Insert(r.Doubts, 0, r.deployment.Doubt)
	case r.Outcome == "" && wasStopped:
		r.Doubts = append(r.Doubts, "The replay stopped before its watch ended.")
	case r.Outcome == "" && r.entries == nil:
		r.Doubts = append(r.Doubts, "It would have been taken for a part of the deployment before it.")
	case r.Outcome == "":
		r.Doubts = append(r.Doubts, "Its watch hasn't ended yet.")
	}
	r.Reason, r.Grade = cmp.Or(r.Reason, r.closeReason), r.grade()
	return *r
}

func (r *Result) grade() Grade {
	switch isBlamed := !r.NotifiedAt.IsZero(); {
	case r.IsBad && isBlamed:
		return GradeCaught
	case r.IsBad && r.Outcome != "":
		return GradeMissed
	case isBlamed:
		return GradeFalseAlarm
	case r.wasHealthy && len(r.Doubts) == 0:
		return GradeHealthy
	}
	return GradeUnclear
}

// WasOnlyNotified reports whether a rule blamed the deployment, but there would have been no question and no rollback.
func (r Result) WasOnlyNotified() bool {
	return len(r.BreachedAtByRule) > 0 && r.AskedAt.IsZero() && r.RollbackDecidedAt.IsZero()
}
