package messages

import (
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestPanicWhilePreparingAPlotCostsOnlyThePlot(t *testing.T) {
	t.Setenv(panics.FatalEnvVar, "0")
	withoutWatch := messageContext{Entry: watcher.Entry{Kind: watcher.EntryRollbackDecided}}
	if _, err := plotOfBreachedRule(actions.Message{}, withoutWatch).PNG(t.Context()); err == nil {
		t.Error("want an error for the channel to log")
	}
}
