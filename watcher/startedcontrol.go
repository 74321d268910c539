package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/control/permit"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/controlduty"
)

// This file journals the controls that Bakewatch starts. Package controlduty has their steps.

// newControlStartNote is the intent. The loop starts nothing before the journal has it.
func newControlStartNote(l Lane, in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if !l.inputHasUsableEvaluations(in) || in.EvaluationRound.RulesWantingControl == nil {
		return Entry{}, false
	}
	if l.Ledger.Control.IsOpen() || !w.Controls.AllowAnother() || findControlObstacle(l, in) != "" {
		return Entry{}, false
	}
	ruling := l.rulingInput(in, in.EvaluationRound.Evaluations)
	i := slices.IndexFunc(in.EvaluationRound.RulesWantingControl, func(rule string) bool { return permit.FindObstacleFor(ruling, rule) == "" })
	if i < 0 {
		return Entry{}, false
	}
	rollback, _ := w.Plan.RollbackForStrategy(w.Deployment.Strategy)
	run := control.Run{Key: idempotencyKey(l.ID, w, fmt.Sprint("control ", len(w.Controls))), Version: ruling.RollbackTarget.Version, StartedAt: in.Now}
	reason := fmt.Sprintf("Rule %q sees trouble.", in.EvaluationRound.RulesWantingControl[i])
	duty := controlduty.Duty{Run: run, WatchSeq: w.Seq, Rollback: rollback, Notify: w.Plan.NotificationChannels}
	duty.Subject = actions.RollbackSubject{
		Service: l.ID.Service, Environment: l.ID.Environment, DeploymentStrategy: string(w.Deployment.Strategy), Slot: w.Deployment.Slot,
		FromVersion: w.Deployment.Version, TargetVersion: run.Version, WatchID: w.ID(), Reason: reason, KnownConfigurations: l.knownConfigurations(),
	}
	return Entry{Kind: EntryNoted, NoteTopic: controlduty.Starts, Control: &duty, Text: run.String() + " " + reason}, true
}

// findControlObstacle says why the open watch must have none now, or returns "".
func findControlObstacle(l Lane, in LaneInput) string {
	w := l.OpenWatch
	old := w.RollbackTarget.Version
	hasSameSeries := w.Plan.SeriesSelection.PodLabel == "" && w.VersionLabels.labelOf(withoutConfiguration(old)) == w.CurrentlyJudgedDeployment().Version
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
	l.Ledger.Control = e.Control
	if l.OpenWatch == nil || l.OpenWatch.Seq != e.Control.WatchSeq {
		return
	}
	w, run := *l.OpenWatch, e.Control.Run
	earlier := slices.DeleteFunc(slices.Clone(w.Controls), func(known control.Run) bool { return known.Key == run.Key })
	isNews := e.NoteTopic == controlduty.Ends && run.Result.NeedsPeople() && run.Result != earlier.Last().Result
	w.Controls = slices.Concat(earlier, control.Runs{run})
	w.owesControlRuling = w.owesControlRuling || isNews && w.IsBreached()
	l.OpenWatch = &w
}

// withDoubtOfControls leaves the rollback to people if its target has crashed, or has done worse.
func withDoubtOfControls(t authority.RollbackTarget, runs control.Runs) authority.RollbackTarget {
	if last := runs.Last(); last.Result.DoubtsTarget() && last.Version == t.Version {
		t.DoubtReason = strings.TrimSpace(last.Text + " " + t.DoubtReason)
	}
	return t
}

// withEndOfWatch completes the runs of a watch that has ended before its control.
func withEndOfWatch(runs control.Runs, ended WatchView) control.Runs {
	runs = slices.Clone(runs)
	for i, run := range runs {
		runs[i].EndedAt = cmp.Or(run.EndedAt, ended.ClosedAt)
		runs[i].Text = cmp.Or(run.Text, "The control has ended with its watch.")
	}
	return runs
}
