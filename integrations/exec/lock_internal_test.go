//go:build unix

package exec

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"testing"
)

func TestLockOutlastsARestart(t *testing.T) {
	store := t.TempDir() + "/locks"
	lockingIn := func(dir string) *executor {
		return &executor{executorFactory: &executorFactory{lockDir: dir, log: slog.New(slog.DiscardHandler)}}
	}
	for name, c := range map[string]struct {
		before, after string
		emptiesTmp    bool
	}{
		"that empties the temporary folder":   {before: store, after: store, emptiesTmp: true},
		"that is an upgrade":                  {after: store},
		"that is a downgrade":                 {before: store},
		"with a folder that can't be written": {before: os.DevNull + "/locks", after: os.DevNull + "/locks"},
	} {
		t.Run(name, func(t *testing.T) {
			impatient, cancel := context.WithCancel(t.Context())
			cancel()
			held, _ := lockingIn(c.before).takeLocks(t.Context(), name)
			if c.emptiesTmp {
				t.Setenv("TMPDIR", t.TempDir())
			}
			if err := lockingIn(c.after).WaitForEarlierCall(impatient, name); !errors.Is(err, errRollbackStillRunning) {
				t.Errorf("while the script runs: %v", err)
			}
			releaseLocks(held, false)
			if err := lockingIn(c.after).WaitForEarlierCall(impatient, name); err != nil {
				t.Errorf("after it: %v", err)
			}
		})
	}
}
