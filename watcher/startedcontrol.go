package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/control/permit"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/controlduty"
)

// This file journals the controls that Bakewatch starts. Package controlduty has their steps.

// newControlStartNote is the intent: the loop starts nothing before the journal has it. If none may start, it says once why.
func newControlStartNote(l Lane, in LaneInput) (Entry, bool) {
	w, round := l.OpenWatch, in.EvaluationRound
	if !isControlWanted(l, in) || !permit.IsAskedFor(w.Plan, w.Deployment.Strategy) {
		return Entry{}, false
	}
	ruling, obstacle := l.rulingInput(in, round.Evaluations), ""
	for _, rule := range round.RulesWantingControl {
		obstacle = cmp.Or(findControlObstacle(l, in), permit.FindObstacleFor(ruling, rule), round.ControlObstacle)
		if obstacle == "" {
			return newControlIntent(l, rule, in.Now), true
		}
	}
	return Entry{Kind: EntryNoted, NoteTopic: controlduty.Barred, Text: "No control starts. " + obstacle}, w.ControlObstacle == ""
}

func isControlWanted(l Lane, in LaneInput) bool {
	return l.inputHasUsableEvaluations(in) && in.EvaluationRound.RulesWantingControl != nil && !l.Ledger.Control.IsOpen() && l.OpenWatch.Controls.AllowAnother()
}

func newControlIntent(l Lane, rule string, now time.Time) Entry {
	w := l.OpenWatch
	rollback, _ := w.Plan.RollbackForStrategy(w.Deployment.Strategy)
	run := control.Run{Key: idempotencyKey(l.ID, w, fmt.Sprint("control ", len(w.Controls))), Version: w.RollbackTarget.Version, StartedAt: now}
	reason := fmt.Sprintf("Rule %q sees a regression.", phrase.Rule(w.Plan, rule))
	duty := controlduty.Duty{Run: run, WatchSeq: w.Seq, Rollback: rollback, Notify: w.Plan.NotificationChannels}
	duty.Subject = actions.RollbackSubject{
		Service: l.ID.Service, Environment: l.ID.Environment, DeploymentStrategy: string(w.Deployment.Strategy), Slot: w.Deployment.Slot,
		FromVersion: w.Deployment.Version, TargetVersion: run.Version, WatchID: w.ID(), Reason: reason, KnownConfigurations: l.knownConfigurations(),
	}
	return Entry{Kind: EntryNoted, NoteTopic: controlduty.Starts, Control: &duty, Text: run.String() + " " + reason}
}

// findControlObstacle says why the open watch must have none now, or returns "".
func findControlObstacle(l Lane, in LaneInput) string {
	w := l.OpenWatch
	old := w.RollbackTarget.Version
	hasSameSeries := w.Plan.SeriesSelection.PodLabel == "" && w.VersionLabels.labelOf(old) == w.CurrentlyJudgedDeployment().Version
	switch {
	case w.RollbackDecision != nil:
		return "The rollback begins."
	case !w.KeptByVoteAt.IsZero(), w.Question != nil && w.Question.HasVoteForChoice(authority.ChoiceKeepVersion):
		return "Someone has voted to keep the version."
	case w.Controls.IsRunning() && w.Controls.Last().Version != old:
		return "A rollback would no longer go to " + w.Controls.Last().Version + "."
	case l.Ledger.isNamedAsFixed(old, w.Deployment):
		return "The release says that it fixes " + old + "."
	case hasSameSeries:
		return "The metrics don't tell " + old + " from this version."
	}
	return permit.FindObstacle(l.rulingInput(in, w.lastEvaluations(in)))
}

// newControlStepNote follows the lane's control until it is stopped, which may be after its watch.
func newControlStepNote(l Lane, in LaneInput) (Entry, bool) {
	if !l.Ledger.Control.IsOpen() {
		return Entry{}, false
	}
	duty := *l.Ledger.Control
	facts := controlduty.Facts{Now: in.Now, Report: in.Control, Obstacle: "Its watch has ended."}
	isOfOpenWatch := l.OpenWatch != nil && l.OpenWatch.Seq == duty.WatchSeq
	if isOfOpenWatch {
		facts.Obstacle = findControlObstacle(l, in)
	}
	if round := in.EvaluationRound; isOfOpenWatch && l.inputHasUsableEvaluations(in) && round.RulesWantingControl == nil { // or it has only just started
		facts.Evaluations, facts.IsRoundPartial = round.Evaluations, round.CatchingUp || !round.MetricsLostSince.IsZero()
	}
	step, isDue := controlduty.Next(duty.Run, facts)
	duty.Run = step.Run
	e := Entry{Kind: EntryNoted, NoteTopic: NoteTopic(step.Topic), Control: &duty, Text: step.Text}
	if !isOfOpenWatch {
		e.NotedEndedWatchSeq = duty.WatchSeq
	}
	if l.OpenWatch == nil {
		e.Plan = &rules.Plan{Service: l.ID.Service, NotificationChannels: duty.Notify}
	}
	return e, isDue
}

func applyControlNote(l *Lane, e Entry) {
	if e.Control == nil {
		return
	}
	run := e.Control.Run
	l.Ledger.Control = e.Control
	if i := slices.IndexFunc(l.Ledger.PastWatches, func(p PastWatch) bool { return p.WatchSeq == e.Control.WatchSeq }); i >= 0 {
		l.Ledger.PastWatches = slices.Clone(l.Ledger.PastWatches)
		l.Ledger.PastWatches[i].LateControl = &run
	}
	if l.OpenWatch == nil || l.OpenWatch.Seq != e.Control.WatchSeq {
		return
	}
	w := *l.OpenWatch
	isNews := !slices.ContainsFunc(w.Controls, func(known control.Run) bool { return known.Result == run.Result })
	w.owesControlRuling = w.owesControlRuling || isNews && run.Result.NeedsPeople()
	w.Controls, w.ControlObstacle = w.Controls.With(run), ""
	l.OpenWatch = &w
}

func (w *Watch) mustTellOfControl(r authority.Ruling) bool {
	isLeftToPeople := w.Controls.Last().Result.DoubtsTarget() || !r.ExpectedAutoRollback.IsPossible || guard.IsHeldByControl(r.DecidingEvaluation())
	return w.owesControlRuling && r.DecidingRuleName != "" && isLeftToPeople
}

// withDoubtOfControls leaves the rollback to people if its target has crashed, or has done worse.
func withDoubtOfControls(t authority.RollbackTarget, runs control.Runs) authority.RollbackTarget {
	if last := runs.Last(); last.Result.DoubtsTarget() && last.Version == t.Version {
		t.DoubtReason = strings.TrimSpace(last.Text + " " + t.DoubtReason)
	}
	return t
}
