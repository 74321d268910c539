package releasetable

import (
	"encoding/csv"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

func TestUsersTextIsOneCellThatNoSpreadsheetRuns(t *testing.T) {
	piece := rapid.SampledFrom([]string{"=", "+", "-", "@", "＝", "cmd()", ";", ",", `"`, " ", "\t", "\r", "\n", "\x00", "a"})
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOfN(piece, 0, 6).Draw(t, "text"), "")
		r := &report.Release{
			Lane: rules.LaneID{Service: text, Environment: text, FeatureFlag: text}, Owner: text, Version: text, PreviousVersion: text, Symptom: text,
			Change: report.Change{Commit: text, Notes: text, DeployedBy: text},
		}
		var table strings.Builder
		if err := WriteCSV(&table, []*report.Release{r}, time.UTC); err != nil {
			t.Fatal(err)
		}
		rows, err := csv.NewReader(strings.NewReader(table.String())).ReadAll()
		if err != nil || len(rows) != 2 || strings.Count(table.String(), "\n") != 2 {
			t.Fatalf("%v: %q", err, &table)
		}
		bySemicolon := strings.Split(table.String(), ";")
		for _, cell := range append(rows[1], bySemicolon...) {
			if strings.IndexAny(strings.TrimLeft(cell, " \t\r\""), "=+-@＝") == 0 {
				t.Fatalf("%q is a formula in %q", cell, &table)
			}
		}
	})
}

func TestWhatWasNotMeasuredIsEmptyAndMakesASumALowerBound(t *testing.T) {
	at := time.Date(2026, 5, 1, 9, 0, 0, 0, time.UTC)
	uncounted := &report.Release{WatchSeq: 7, DeployedAt: at, Outcome: watcher.OutcomePassed, Remedy: report.RemedyFix, Change: report.Change{Notes: "=cmd()\nmore"}}
	var table strings.Builder
	if err := WriteCSV(&table, []*report.Release{uncounted}, time.UTC); err != nil {
		t.Fatal(err)
	}
	if want := "\n7,2026-05-01T09:00:00Z,,,,,,,,'=cmd(),,Needed a fix,true,,false,,,,false,"; !strings.Contains(table.String(), want) {
		t.Errorf("got %s", &table)
	}

	counted := report.Release{Outcome: watcher.OutcomeRolledBack, Remedy: report.RemedyRollback, DeployedAt: at, RecoveredAt: at.Add(4 * time.Minute)}
	const totals = `{"failed":{"from":"2026-05-01T09:00:00Z","until":"2026-05-01T09:03:00Z","bad":1357,"requests":7000}}`
	if err := json.Unmarshal([]byte(totals), &counted.Totals); err != nil {
		t.Fatal(err)
	}
	for want, releases := range map[string][]*report.Release{"": {uncounted}, "1,357": {&counted}, "1,357+": {uncounted, &counted}} {
		if got := Count(releases).FailedRequests.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	sum := Count([]*report.Release{uncounted, &counted, {IsFalseAlarm: true, Remedy: report.RemedyRollback, Outcome: watcher.OutcomeRolledBack}})
	if want := (Tally{3, 2, 1, 1, sum.FailedRequests, 4 * time.Minute, 1}); sum != want {
		t.Errorf("got %+v, want %+v", sum, want)
	}
}
