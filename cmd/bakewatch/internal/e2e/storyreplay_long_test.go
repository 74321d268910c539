//go:build long

package e2e

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/backtest"
)

// maxLiveRulingDelay allows for a busy machine, on which the daemon misses evaluations and catches up.
const maxLiveRulingDelay = 15 * time.Second

// expectSameRulingsInReplayInStory is the command "replayed". No one votes in a replay, so it compares up to the first vote.
func expectSameRulingsInReplayInStory(ts *testscript.TestScript, _ bool, _ []string) {
	live, votedAt := readLiveRulings(ts)
	ts.Check(ts.Exec("bakewatch", "replay", "--from", "journal", "--since", "9m", "--format", "json"))
	var report backtest.Report
	ts.Check(json.Unmarshal([]byte(ts.ReadFile("stdout")), &report))
	if len(report.Deployments) == 0 {
		ts.Fatalf("the replay found no deployment")
	}
	for _, d := range report.Deployments {
		want, got := live[d.Service+" "+d.Version], d.Rulings
		for len(want) > max(1, len(got)) && precedesBaseline(want[0]) {
			want = want[1:]
		}
		for len(got) > len(want) && !votedAt.IsZero() && got[len(got)-1].At.After(votedAt) {
			got = got[:len(got)-1]
		}
		if len(got) != len(want) {
			ts.Fatalf("%s: the daemon ruled %v, the replay %v", d.Title(), want, got)
		}
		for i := range want {
			ts.Logf("%s by %s: live at %s, replayed at %s", want[i].Power, want[i].Rule, want[i].At, got[i].At)
			if got[i].Power != want[i].Power || got[i].Rule != want[i].Rule || want[i].At.Sub(got[i].At).Abs() > maxLiveRulingDelay {
				ts.Fatalf("%s: the daemon ruled %v, the replay %v", d.Title(), want[i], got[i])
			}
		}
	}
}

// precedesBaseline reports whether the daemon told people of a broken limit while it still read the past. In a replay, that takes no time.
func precedesBaseline(r backtest.Ruling) bool {
	return r.Power <= rules.PowerAsk && strings.Contains(strings.Join(r.Reasons, " "), "It is unknown whether the limit was kept")
}

// readLiveRulings returns the rulings by service and version.
func readLiveRulings(ts *testscript.TestScript) (rulings map[string][]backtest.Ruling, firstVoteAt time.Time) {
	ctx := storyStateOfScript(ts).Context()
	connection, err := nats.ConfigForDaemonUsingStoreDir(ts.MkAbs("store"))
	ts.Check(err)
	conn, err := nats.StartOrConnectWithoutStreamCheck(ctx, connection)
	ts.Check(err)
	defer conn.RawConn().Close()
	journal, err := conn.Journal(ctx)
	ts.Check(err)

	rulings, names := map[string][]backtest.Ruling{}, map[uint64]string{}
	_, err = journal.Verify(ctx, func(e watcher.Entry) {
		switch {
		case !firstVoteAt.IsZero():
		case e.Kind == watcher.EntryVoted:
			firstVoteAt = e.At
		case e.Kind == watcher.EntryWatchOpened:
			names[e.Seq] = e.Lane.Service + " " + e.Deployment.Version
		case e.Ruling != nil:
			rulings[names[e.WatchSeq]] = append(rulings[names[e.WatchSeq]], backtest.Ruling{At: e.At, Power: e.Ruling.Power, Rule: e.Ruling.DecidingRuleName, Reasons: e.Ruling.Reasons})
		}
	})
	ts.Check(err)
	return rulings, firstVoteAt
}
