package loop_test

import (
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func logOfARollback(t *testing.T, level slog.Level) (log string, entryCount int) {
	t.Helper()
	var out strings.Builder
	s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"3"}}, plan: watchertest.NewPlan()}
	s.modifyConfigOfEveryReplica = func(c *loop.Config) {
		c.Logger = slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: level}))
	}
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndPass("1")
		s.deployAndAnnounce("2")
		s.deployAndAnnounce("3")
		s.advanceFakeTime(time.Hour)
	})
	return out.String(), s.journal.entryCount()
}

func TestTheLogHasOneLineForEachWatchDecisionAndResult(t *testing.T) {
	log, _ := logOfARollback(t, slog.LevelInfo)
	got := regexp.MustCompile(`(?m)time=\S+ level=INFO msg=| environment=production| watch=\d+| details=.*$`).ReplaceAllString(log, "")
	const want = `"watching a deployment" service=checkout version=1 target=""
"the watch has ended" service=checkout version=1 target="" outcome=passed
"watching a deployment" service=checkout version=2 target=1
"the watch has ended" service=checkout version=2 target=1 outcome=superseded
"watching a deployment" service=checkout version=3 target=1
"decided to roll back" service=checkout version=3 target=1
"the rollback is done" service=checkout version=3 target=1
"the service has recovered" service=checkout version=3 target=1
"the watch has ended" service=checkout version=3 target=1 outcome=rolled-back
`
	if got != want {
		t.Errorf("got\n%s", got)
	}
}

func TestTheDebugLogHasEveryEntryOfALane(t *testing.T) {
	log, entryCount := logOfARollback(t, slog.LevelDebug)
	lines := regexp.MustCompile(`msg=journal kind=\w+ service=checkout environment=production watch=\d+ seq=\d+`).FindAllString(log, -1)
	if len(lines) != entryCount {
		t.Errorf("got %d lines for %d entries", len(lines), entryCount)
	}
}
