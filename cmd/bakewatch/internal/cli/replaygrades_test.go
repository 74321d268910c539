package cli

import (
	"fmt"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/watcher/backtest"
)

func TestReplayCallsOnlyTroubleThatEndsWithAReleaseACatch(t *testing.T) {
	skipSlowReplay(t)
	t.Parallel()
	const usual = 0.002
	for name, c := range testsize.Cases(map[string]struct {
		versions []pastVersion
		want     backtest.Grade
	}{
		"fixed within the bake":   {[]pastVersion{{"1.1", 120, 132, 0.3}, {"1.2", 132, 180, usual}}, backtest.GradeCaught},
		"fixed after hours":       {[]pastVersion{{"1.1", 120, 400, 0.05}, {"1.2", 400, 440, usual}}, backtest.GradeCaught},
		"fixed at the second try": {[]pastVersion{{"1.1", 120, 160, 0.3}, {"1.2", 160, 200, 0.3}, {"1.3", 200, 240, usual}}, backtest.GradeCaught},
		"it ends by itself":       {[]pastVersion{{"1.1", 120, 135, 0.3}, {"1.1", 135, 180, usual}, {"1.2", 180, 220, usual}}, backtest.GradeFalseAlarm},
		"it outlasts the version": {[]pastVersion{{"1.1", 120, 160, 0.3}, {"1.2", 160, 172, 0.3}, {"1.2", 172, 220, usual}}, backtest.GradeFalseAlarm},
		"it becomes the usual":    {[]pastVersion{{"1.1", 120, 1700, 0.05}, {"1.2", 1700, 1740, 0.05}}, backtest.GradeFalseAlarm},
		"it ends just before":     {[]pastVersion{{"1.1", 120, 150, 0.3}, {"1.1", 150, 154, usual}, {"1.2", 154, 190, usual}}, backtest.GradeFalseAlarm},
	}) {
		t.Run(name, func(t *testing.T) {
			r := newReplayTest(t, "http://127.0.0.1:1")
			got := r.replayAfterGoodHours(c.versions, c.versions[len(c.versions)-1].to)
			if got.Grade != c.want || got.IsBad != (c.want == backtest.GradeCaught) {
				t.Errorf("want %s, got\n%s", c.want, r.stdout.String())
			}
		})
	}
}

func TestReplayCountsAQuestionAboutSeriesThatEndAsAFalseAlarm(t *testing.T) {
	skipSlowReplay(t)
	r := newReplayTest(t, "http://127.0.0.1:1")
	got := r.replayAfterGoodHours([]pastVersion{{"1.1", 120, 130, 0.002}}, 240)
	if got.Grade != backtest.GradeFalseAlarm || got.AskedAt.IsZero() || !got.HasPaged || got.BreachedAtByRule["work"].IsZero() {
		t.Error(r.stdout.String())
	}
}

// replayAfterGoodHours returns the result of the first version.
func (r replayTest) replayAfterGoodHours(versions []pastVersion, minutes int) backtest.Result {
	writePastMetrics(r.T, r.metricsFile, append(versions, shopVersions[0]))
	until := pastStart.Add(time.Duration(minutes) * time.Minute).Format(time.RFC3339)
	r.replayFile("--enforce", "--format", "json", "--since", fmt.Sprint(minutes, "m"), "--until", until)
	return decodeStdoutJSON[backtest.Report](r.cliTest).Deployments[0]
}
