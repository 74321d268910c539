package lanes

import (
	"context"
	"maps"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/control/permit"
	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// State is a lane and the evidence about its open watch.
type State struct {
	*watcher.Lane                   // shared with snapshots: replace it to change it
	Index          int              // in Table.All
	IsForeign      bool             // another partition's: it is only read, for attribution
	Evaluator      *evaluate.Watch  // may be nil or outdated: see Current
	IdleUntil      time.Time        // ticks may skip it until then; every input and result resets it
	UnwrittenVotes []authority.Vote // forwarded ones, and votes to keep that the journal refused

	judged         *watcher.Watch // by Evaluator. A watch never changes, so it needs no second look
	placeholders   map[string]string
	build          func(rules.Plan) ([]rules.Rule, error)
	evaluatorCount int
}

// StartEvaluator starts the evidence about the deployment that the open watch judges.
func (h *State) StartEvaluator(build func(rules.Plan) ([]rules.Rule, error)) {
	h.build, h.placeholders = build, h.OpenWatch.CurrentlyJudgedDeployment().PlaceholderValues()
	h.Evaluator = evaluate.StartWatch(h.ID, h)
	h.evaluatorCount++
	h.follow()
}

// DropEvaluator frees the evidence.
func (h *State) DropEvaluator() { h.Evaluator, h.judged, h.placeholders = nil, nil, nil }

// Describe implements evaluate.Subject.
func (h *State) Describe() judge.Config {
	w := h.OpenWatch
	c := judge.Config{Plan: w.Plan, Deployment: w.CurrentlyJudgedDeployment(), Build: h.build, Startups: h.Ledger.StartupsOfHealthyVersions, VerifiesRollback: w.RollbackResult != nil}
	if c.VerifiesRollback && c.Deployment.OccurredAt.Equal(w.RollbackEndedAt) { // after a fallback, the same version is evaluated from its start
		c.BadUntil = w.RollbackEndedAt
		if w.Ruling.PersonRollbackRequest == nil {
			c.BreachedRules, c.HadStartedWell = w.Ruling.BreachedRuleNames, w.Ruling.BreachAttribution().BeganLater
		}
		c.CurveBeforeRollback = func(rule string) *rules.Curve { return watcher.CurveOfRule(rule, w.Ruling.Evaluations) }
	}
	switch rows := h.Ledger.History(); {
	case isRolledBack(w):
		c.RollbackBeganAt, c.DeployedAt, c.Totals = w.RollbackIntendedAt, w.Deployment.OccurredAt, rows.TotalsOf(w.Deployment.Version)
		if !c.VerifiesRollback { // only grave harm counts now, so nothing needs the time since the deployment
			c.Deployment.OccurredAt = w.RollbackIntendedAt
		}
	case !c.VerifiesRollback:
		c.EarlierTotals, c.BadUntil = rows.FindOpenTotals().OpenTotals, h.findEndOfBadVersion()
	}
	if !c.VerifiesRollback && permit.MayStart(w.Plan, w.Deployment.Strategy) {
		c.Controls = h.listControls
	}
	return c
}

func isRolledBack(w *watcher.Watch) bool {
	return w.RollbackIntent != nil && !w.RollbackIntent.RunsFallbackInsteadOfRollback
}

// IsRollbackRunning is false while a pull request waits, because nothing changes then.
func (h *State) IsRollbackRunning() bool {
	_, isUnfinished := h.UnfinishedRollbackGrant()
	return isUnfinished && isRolledBack(h.OpenWatch)
}

func (h *State) listControls() control.Runs {
	if h.OpenWatch == nil {
		return nil
	}
	return h.OpenWatch.Controls
}

// Current returns the evaluator if it is about the deployment that the watch judges now, or nil. A later event may have
// changed its slot, for example.
func (h *State) Current() *evaluate.Watch {
	switch w, e := h.OpenWatch, h.Evaluator; {
	case w == nil || e == nil:
		return nil
	case w == h.judged:
	case w.Seq == h.judged.Seq && e.VerifiesRollback == (w.RollbackResult != nil) && maps.Equal(h.placeholders, w.CurrentlyJudgedDeployment().PlaceholderValues()) &&
		hasSameStartAndLabel(w, h.judged):
		h.follow()
	default:
		return nil
	}
	return h.Evaluator
}

func hasSameStartAndLabel(a, b *watcher.Watch) bool {
	return a.Deployment.OccurredAt.Equal(b.Deployment.OccurredAt) && a.Plan.SeriesSelection.TellsVersionsApart() == b.Plan.SeriesSelection.TellsVersionsApart()
}

func (h *State) follow() {
	h.judged = h.OpenWatch
	rollout, accepted := h.judged.Rollout(), watcher.AcceptedCeilings(h.judged)
	if h.Evaluator.VerifiesRollback {
		rollout = rules.Rollout{EndedAt: h.judged.RollbackEndedAt}
		accepted = watcher.CeilingsOfVersion(h.Ledger, rules.Deployment{Version: h.Ledger.History().Expected().Version, OccurredAt: rollout.EndedAt})
	}
	if isRolledBack(h.judged) {
		h.Evaluator.FollowRollback(h.judged.RollbackIntendedAt)
	}
	h.Evaluator.FollowRollout(rollout)
	h.Evaluator.FollowAcceptances(accepted)
	h.Evaluator.FollowReports(h.judged.Reports())
	h.Evaluator.FollowFindings(h.judged.Callers, h.judged.OwnSigns)
}

// HasBegun reports whether the first evaluation of the open watch is due.
func (h *State) HasBegun(now time.Time) bool {
	return judge.GridOf(h.OpenWatch.Plan).HasBegun(h.OpenWatch.CurrentlyJudgedDeployment().OccurredAt, now)
}

// ApplyFunc journals what follows from an input, and starts the rollback that the lane may decide on. Failures are logged.
type ApplyFunc func(context.Context, rules.LaneID, watcher.LaneInput) error

// Input is an input and its lane.
type Input struct {
	Lane      rules.LaneID
	LaneInput watcher.LaneInput
}

// MaxConcurrentInputs is how many lanes wait for the journal together.
const MaxConcurrentInputs = 128
