package loop

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// logEntry writes every entry at the level debug. Above that, it tells the story: one line for each watch, decision and result.
func (o *Owner) logEntry(before, after *watcher.Lane, e watcher.Entry) {
	o.Logger.Debug("journal", entryLogFields(e)...)
	w := cmp.Or(after.OpenWatch, before.OpenWatch)
	if old := before.OpenWatch; old != nil && e.Kind == watcher.EntryWatchOpened {
		o.Logger.Info("the watch has ended", append(watchLogFields(e.Lane, old), "outcome", string(e.Outcome))...)
	}
	level, what := chooseLogLine(e)
	if what == "" || !o.Logger.Enabled(context.Background(), level) {
		return
	}
	fields := watchLogFields(e.Lane, w)
	if w == nil && e.Deployment != nil {
		fields = append(fields, "version", e.Deployment.Version)
	}
	if e.Kind == watcher.EntryWatchClosed {
		fields = append(fields, "outcome", string(e.Outcome))
	}
	if e.Kind != watcher.EntryWatchOpened {
		fields = append(fields, "details", messages.DescribeEntry(e))
	}
	o.Logger.Log(context.Background(), level, what, fields...) //nolint:sloglint // one of the constants below
}

// chooseLogLine returns "" for an entry that isn't part of the story.
func chooseLogLine(e watcher.Entry) (slog.Level, string) {
	switch {
	case e.Kind == watcher.EntryWatchOpened && e.ReopensWatchSeq != 0:
		return slog.LevelInfo, "reopened a watch for a rollback"
	case e.Kind == watcher.EntryWatchOpened:
		return slog.LevelInfo, "watching a deployment"
	case e.Kind == watcher.EntryRulingChanged && e.Ruling.Power >= rules.PowerAsk:
		return slog.LevelInfo, "asking whether to roll back"
	case e.Kind == watcher.EntryRulingChanged && e.Ruling.DecidingRuleName != "":
		return slog.LevelInfo, "not rolling back"
	case e.Kind == watcher.EntryRulingChanged:
		return slog.LevelInfo, "no rule is breached"
	case e.Kind == watcher.EntryVoted:
		return slog.LevelInfo, "a person has voted"
	case e.Kind == watcher.EntryRollbackDecided:
		return slog.LevelInfo, "decided to roll back"
	case e.Kind == watcher.EntryRollbackEnded && e.RollbackResult.Status == actions.ResultDone:
		return slog.LevelInfo, "the rollback is done"
	case e.Kind == watcher.EntryRollbackEnded && e.RollbackResult.Status == actions.ResultFailed:
		return slog.LevelWarn, "the rollback has failed"
	case e.Kind == watcher.EntryRollbackEnded:
		return slog.LevelWarn, "the result of the rollback is unknown"
	case e.Kind == watcher.EntryRollbackVerification && e.ServiceRecovered:
		return slog.LevelInfo, "the service has recovered"
	case e.Kind == watcher.EntryRollbackVerification:
		return slog.LevelWarn, "no recovery is confirmed"
	case e.Kind == watcher.EntryWatchClosed:
		return slog.LevelInfo, "the watch has ended"
	case e.NoteTopic == watcher.NoteTopicNoPlan:
		return slog.LevelInfo, "a deployment has no plan"
	case topic.Of(e.NoteTopic).MustBeUnderstood && e.Text != "": // such as a vote to keep, or a false alarm
		return slog.LevelInfo, "noted"
	}
	return slog.LevelDebug, ""
}

// watchLogFields takes nil for an entry outside a watch.
func watchLogFields(id rules.LaneID, w *watcher.Watch) []any {
	fields := []any{"service", id.Service, "environment", id.Environment}
	if id.FeatureFlag != "" {
		fields = append(fields, "flag", id.FeatureFlag)
	}
	if w == nil {
		return fields
	}
	return append(fields, "version", w.Deployment.Version, "target", watcher.ProposedTarget(w), "watch", w.Seq)
}

func entryLogFields(e watcher.Entry) []any {
	watch := e.WatchSeq
	if e.Kind == watcher.EntryWatchOpened {
		watch = e.Seq
	}
	line := []any{"kind", string(e.Kind), "service", e.Lane.Service, "environment", e.Lane.Environment, "watch", watch, "seq", e.Seq}
	for name, word := range map[string]string{"topic": string(e.NoteTopic), "outcome": string(e.Outcome)} {
		if word != "" {
			line = append(line, name, word)
		}
	}
	return line
}
