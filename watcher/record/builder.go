package record

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/undo"
)

// RuleRecordBuilder builds the records of all rules from a journal's entries.
type RuleRecordBuilder struct {
	countedSince time.Time
	lanesByID    map[rules.LaneID]*laneHistory
}

// NewRuleRecordBuilder returns a builder that counts watches opened since then.
func NewRuleRecordBuilder(since time.Time) *RuleRecordBuilder {
	return &RuleRecordBuilder{countedSince: since, lanesByID: map[rules.LaneID]*laneHistory{}}
}

type laneHistory struct {
	returns       undo.Lane
	newestPlan    *watchedPlan // nil: no watch has opened
	openWatch     *watchHistory
	reopenedWatch *watchHistory   // the last one; nil: it isn't known
	watches       []*watchHistory // oldest first, including the open one
}

// watchOpening is what records need of a watch while it is open.
type watchOpening struct {
	deployment           *rules.Deployment
	plan                 *rules.Plan
	isRollbackDeployment bool
	wasRolledBackBefore  bool
	rollbackTarget       authority.RollbackTarget // of the current ruling
}

type watchHistory struct {
	laneHistory     *laneHistory
	watchSeq        uint64
	version         string
	deployedAt      time.Time
	openedAt        time.Time
	ruleDefinitions []ruleDefinition

	opening                 *watchOpening // nil once the watch has ended, to save memory
	breachesByRule          map[string]*ruleBreach
	rollbackDecisionMethod  string // as in watcher.RollbackDecision; empty if nothing was decided
	wasRolledBack           bool
	wasKeptByVotes          bool
	wasRolledBackByPeople   bool
	reopenedAsWatchSeq      uint64
	wasRolledBackLater      bool // by people, after the watch had ended
	wasReportedAsFalseAlarm bool // by a person
	endedAt                 time.Time
	outcome                 watcher.WatchOutcome // empty while it is open
}

// ruleBreach is the breach of one rule in one watch.
type ruleBreach struct {
	firstSeenAt          time.Time
	powerIfEnforced      rules.Power // that it would have if the rule were enforced
	hasRecovered         bool        // healthy in the last evaluation
	causedRollback       bool
	wasRollbackRequested bool // by a person, during the breach
}

// AddEntry adds the journal's next entry. It skips watches whose `opened` entry the journal has already
// dropped.
func (b *RuleRecordBuilder) AddEntry(e watcher.Entry) {
	if e.Kind == watcher.EntryBudgetCharged || e.Kind == watcher.EntryCandidatePrepared {
		return
	}
	l := b.lanesByID[e.Lane]
	if l == nil {
		l = &laneHistory{}
		b.lanesByID[e.Lane] = l
	}
	l.applyFeedback(e)
	l.applyLateRollback(e)
	if e.Kind == watcher.EntryWatchOpened {
		l.applyWatchOpenedEntry(e)
		return
	}
	if l.openWatch != nil {
		l.openWatch.applyEntry(e)
	}
	if e.Kind == watcher.EntryWatchClosed {
		l.openWatch = nil
	}
}

// applyWatchOpenedEntry also ends the open watch.
func (l *laneHistory) applyWatchOpenedEntry(e watcher.Entry) {
	if e.Deployment == nil || e.Plan == nil || e.ReopensWatchSeq != 0 {
		return
	}
	if l.openWatch != nil {
		l.openWatch.endWatch(e.At, e.Outcome)
	}
	l.newestPlan = newWatchedPlan(e, l.newestPlan)
	l.openWatch = &watchHistory{
		laneHistory: l, watchSeq: e.Seq, version: e.Deployment.Version, deployedAt: e.Deployment.OccurredAt, openedAt: e.At, ruleDefinitions: l.newestPlan.Definitions,
		opening: newWatchOpening(e), breachesByRule: map[string]*ruleBreach{},
	}
	l.watches = append(l.watches, l.openWatch)
}

func newWatchOpening(e watcher.Entry) *watchOpening {
	return &watchOpening{
		deployment: e.Deployment, plan: e.Plan, isRollbackDeployment: e.IsRollbackDeployment,
		wasRolledBackBefore: e.Ledger != nil && e.Ledger.IsBlamed(e.Deployment.Version) && !e.Ledger.MayGoBackOnceMore(*e.Deployment),
	}
}

// applyFeedback applies what people did, which may be about ended watches.
func (l *laneHistory) applyFeedback(e watcher.Entry) {
	back, isFalseAlarm := l.returns.AddEntry(e), e.NoteTopic == watcher.NoteTopicFalseAlarm
	if isFalseAlarm || len(back.RolledBack) > 0 && !back.ByBakewatch {
		for _, w := range l.watches {
			w.wasReportedAsFalseAlarm = w.wasReportedAsFalseAlarm || isFalseAlarm && w.hasNumber(e.NotedEndedWatchSeq)
			w.wasRolledBackByPeople = w.wasRolledBackByPeople || !w.wasRolledBack && slices.Contains(back.RolledBack, w.watchSeq)
		}
	}
}

// applyLateRollback counts the decision of a reopened watch for the watch that judged the version.
func (l *laneHistory) applyLateRollback(e watcher.Entry) {
	if e.Kind == watcher.EntryWatchOpened && e.ReopensWatchSeq != 0 {
		l.reopenedWatch = nil
		if i := slices.IndexFunc(l.watches, func(w *watchHistory) bool { return w.hasNumber(e.ReopensWatchSeq) }); i >= 0 {
			l.reopenedWatch = l.watches[i]
			l.reopenedWatch.reopenedAsWatchSeq = e.Seq
		}
	}
	w := l.reopenedWatch
	if w == nil || e.Kind != watcher.EntryRollbackDecided || e.WatchSeq != w.reopenedAsWatchSeq || e.Ruling == nil {
		return
	}
	if isHealthyPart := e.Ruling.Release != nil && e.Ruling.Release.IsHealthy; !isHealthyPart && w.rollbackDecisionMethod == "" {
		w.wasRolledBackLater, w.wasRolledBackByPeople = true, true
	}
}

func (w *watchHistory) hasNumber(seq uint64) bool {
	return seq != 0 && (seq == w.watchSeq || seq == w.reopenedAsWatchSeq)
}

func (w *watchHistory) applyEntry(e watcher.Entry) {
	switch e.Kind {
	case watcher.EntryRulingChanged, watcher.EntryRollbackDecided:
		if e.Ruling == nil {
			return
		}
		w.opening.rollbackTarget = e.Ruling.RollbackTarget
		if e.RollbackDecision != nil {
			w.rollbackDecisionMethod = e.RollbackDecision.DecisionMethod
		}
		w.updateBreaches(e, e.Ruling.Evaluations)
	case watcher.EntryVerdicts:
		w.updateBreaches(e, e.Evaluations)
	case watcher.EntryNoted:
		w.wasKeptByVotes = w.wasKeptByVotes || e.NoteTopic == watcher.NoteTopicVersionKeptByVotes
	case watcher.EntryRollbackEnded:
		w.wasRolledBack = w.wasRolledBack || e.RollbackResult != nil && e.RollbackResult.Status == actions.ResultDone
	case watcher.EntryWatchClosed:
		w.endWatch(e.At, e.Outcome)
	case watcher.EntryWatchOpened, watcher.EntryStepReported, watcher.EntryVoted, watcher.EntryRemindedOrEscalated, watcher.EntryBudgetCharged, watcher.EntryCandidatePrepared, watcher.EntryRollbackIntended, watcher.EntryRollbackVerification, watcher.EntryNotificationDeliveryEnded:
	}
}

func (w *watchHistory) endWatch(at time.Time, outcome watcher.WatchOutcome) {
	w.endedAt, w.outcome, w.opening = at, outcome, nil
}

// updateBreaches includes breaches of shadow rules, which rulings leave out if another rule is breached.
func (w *watchHistory) updateBreaches(e watcher.Entry, evaluations []rules.Evaluation) {
	for _, a := range evaluations {
		b := w.breachesByRule[a.RuleName]
		if b != nil {
			b.hasRecovered = a.Verdict == rules.VerdictHealthy
		}
		if a.Verdict != rules.VerdictBreached {
			continue
		}
		if b == nil {
			b = &ruleBreach{firstSeenAt: e.At}
			w.breachesByRule[a.RuleName] = b
		}
		b.powerIfEnforced = max(b.powerIfEnforced, authority.PowerIfRuleEnforced(w.rulingInput(e.At), a))
		b.wasRollbackRequested = b.wasRollbackRequested || e.Ruling != nil && e.Ruling.PersonRollbackRequest != nil
		b.causedRollback = b.causedRollback || e.Kind == watcher.EntryRollbackDecided && slices.Contains(e.Ruling.BreachedRuleNames, a.RuleName)
	}
}

// rulingInput leaves out the limits that say nothing about the rule: disarmed rollbacks, a spent budget
// and clock skew.
func (w *watchHistory) rulingInput(now time.Time) authority.RulingInput {
	o := w.opening
	return authority.RulingInput{
		Deployment: *o.deployment, Plan: *o.plan, RollbackTarget: o.rollbackTarget, Now: now, BarredVoters: o.plan.ListBarredVoters(*o.deployment),
		IsRollbackDeployment: o.isRollbackDeployment, WasRolledBackBefore: o.wasRolledBackBefore,
	}
}

// BuildRecords returns the records of the newest plans' rules, sorted by service and environment.
func (b *RuleRecordBuilder) BuildRecords(now time.Time) []RuleTrackRecord {
	return b.BuildRecordsSince(b.countedSince, now)
}

// BuildRecordsSince is BuildRecords for the watches that were opened since another time.
func (b *RuleRecordBuilder) BuildRecordsSince(since, now time.Time) []RuleTrackRecord {
	watchesByService, plansByService := map[rules.LaneID][]*watchHistory{}, map[rules.LaneID]*watchedPlan{}
	for lane, l := range b.lanesByID {
		id := lane.WithoutFeatureFlag()
		for _, w := range l.watches {
			if !w.openedAt.Before(since) {
				watchesByService[id] = append(watchesByService[id], w)
			}
		}
		if l.newestPlan.isNewerThan(plansByService[id]) {
			plansByService[id] = l.newestPlan
		}
	}
	records := []RuleTrackRecord{}
	for id, newest := range plansByService {
		watches := watchesByService[id]
		slices.SortFunc(watches, func(a, b *watchHistory) int { return cmp.Compare(a.watchSeq, b.watchSeq) })
		for i, rule := range newest.Rules {
			records = append(records, newRuleRecord(id, rule, listWatchesSinceRuleChange(watches, newest.Definitions[i]), now))
		}
	}
	slices.SortStableFunc(records, func(a, b RuleTrackRecord) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Environment, b.Environment))
	})
	return records
}

func newRuleRecord(lane rules.LaneID, spec watchedRule, watches []*watchHistory, now time.Time) RuleTrackRecord {
	r := RuleTrackRecord{
		Service: lane.Service, Environment: lane.Environment, RuleName: spec.Name,
		EnforcementMode: spec.Mode, Severity: spec.Severity, GrantedPower: spec.GrantedPower,
	}
	var found []time.Duration
	for _, w := range watches {
		r.WatchCount++
		if w.wasRolledBackLater && len(w.breachesByRule) == 0 && !w.wasReportedAsFalseAlarm {
			r.MissedCount++
		}
		breach := w.breachesByRule[spec.Name]
		if breach == nil {
			continue
		}
		found = append(found, breach.firstSeenAt.Sub(w.deployedAt))
		r.countBreach(w, breach, now)
	}
	r.AgreedBreachShare = estimateShare(r.AgreedBreachCount, r.AgreedBreachCount+r.DisagreedBreachCount)
	r.MedianDetectionTime = rules.Duration(medianDuration(found))
	r.PowerProposal = r.proposePowerChange()
	return r
}

func (r *RuleTrackRecord) countBreach(w *watchHistory, b *ruleBreach, now time.Time) {
	r.BreachedWatchCount++
	r.BreachCountsByPowerIfEnforced.addBreach(b.powerIfEnforced)
	if w.wasRolledBack && b.causedRollback {
		r.RollbackCount++
	}
	switch w.inferBreachFeedback(b, now) {
	case feedbackAgreedWithBreach:
		r.AgreedBreachCount++
	case feedbackDisagreedWithBreach:
		r.DisagreedBreachCount++
	case feedbackUnopposedRollback:
		r.UnopposedRollbackCount++
	case feedbackUnknown:
		r.BreachWithoutFeedbackCount++
	}
}

// listWatchesSinceRuleChange returns those of the watches, oldest first, since the rule's definition last changed.
func listWatchesSinceRuleChange(watches []*watchHistory, definition ruleDefinition) []*watchHistory {
	for i, w := range slices.Backward(watches) {
		if !slices.Contains(w.ruleDefinitions, definition) {
			return watches[i+1:]
		}
	}
	return watches
}

// medianDuration returns 0 without durations.
func medianDuration(all []time.Duration) time.Duration {
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return ((all[(len(all)-1)/2] + all[len(all)/2]) / 2).Round(time.Second)
}
