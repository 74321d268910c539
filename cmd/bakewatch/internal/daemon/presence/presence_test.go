package presence

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
	"testing/synctest"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

func createStore(dir string) error {
	files := fstest.MapFS{}
	for _, name := range []string{nats.JournalStreamName, nats.FactStreamName, nats.DefaultDeploymentStreamName, nats.DeadLetterStreamName} {
		files[streamFolder("", name)+"/msgs/1.blk"] = &fstest.MapFile{}
	}
	return os.CopyFS(dir, files)
}

func TestDaemonOutlivesItsStoreToTellOfIt(t *testing.T) {
	t.Parallel()
	errDisk := errors.New("disk error")
	for name, c := range map[string]struct {
		change func(dir string) error
		isLost bool
	}{
		"untouched":     {func(string) error { return nil }, false},
		"deleted":       {os.RemoveAll, true},
		"replaced":      {func(dir string) error { return errors.Join(os.Rename(dir, dir+".old"), createStore(dir)) }, true},
		"without facts": {func(dir string) error { return os.Remove(streamFolder(dir, nats.FactStreamName) + "/msgs/1.blk") }, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "store")
			created := createStore(dir)
			m := OfFolder(dir)
			if err := errors.Join(created, c.change(dir)); err != nil {
				t.Fatal(err)
			}
			exit := m.Run(t.Context(), func(context.Context) error { return errDisk })
			if (m.Check() != nil) != c.isLost || !errors.Is(exit, errDisk) {
				t.Errorf("%s: found %v, ended with %v", name, m.Check(), exit)
			}
		})
	}
}
