package cli

import (
	"context"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/version"
	"github.com/bakewatch/bakewatch/watcher"
)

func (d *fakeDesk) FetchBuild(context.Context) (version.Build, error) {
	if d.isOlder {
		return version.Build{Version: "0.6.0", Revision: "46f58c76"}, nil
	}
	return version.Current(), nil
}

func TestARefusalSaysThatTheDaemonIsOlder(t *testing.T) {
	for _, c := range []struct {
		err             error
		isOlder, saysSo bool
	}{
		{watcher.ErrRefused, true, true},
		{watcher.ErrInvalidRequest, true, true},
		{watcher.ErrNotFound, true, false},
		{watcher.ErrRefused, false, false},
	} {
		b := newCLITest(t)
		b.fakeDesk.injectedErr, b.fakeDesk.isOlder = c.err, c.isOlder
		b.runAndExpectExitCode(exitCodeFailed, "disarm", "--reason", "outage", "--as", "ana")
		stderr := b.stderr.String()
		saysSo := strings.Contains(stderr, "too old for this command")
		namesBoth := strings.Contains(stderr, "it is 0.6.0 (revision 46f58c76), and this is "+version.Current().Version)
		if saysSo != c.saysSo || namesBoth != c.saysSo || !strings.Contains(stderr, c.err.Error()) {
			t.Errorf("%+v: %s", c, stderr)
		}
	}
}
