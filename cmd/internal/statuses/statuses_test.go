package statuses

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/commitstatus"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestEveryOutcomeResolvesTheStatusWithoutFigures(t *testing.T) {
	states := map[watcher.WatchOutcome]commitstatus.State{
		"passed": "success", "kept": "success",
		"rolled-back": "failure", "rollback-failed": "failure", "unknown": "failure", "left": "failure",
		"undecided": "no-verdict", "superseded": "no-verdict", "cancelled": "no-verdict", "of-a-later-version": "no-verdict",
	}
	plain := regexp.MustCompile(`^[A-Za-z ,.:']{1,140}$`)
	for _, outcome := range append(watcher.AllWatchOutcomes(), "of-a-later-version") {
		j := newJournal(t).deploy("1", commitA).end(outcome)
		j.deliverEachAtOnce()
		if s := j.forge['a']; s.State != states[outcome] || !plain.MatchString(s.Description) || s.Context != "bakewatch/checkout (production)" {
			t.Errorf("%s: got %+v", outcome, s)
		}
	}
}

func TestCommitsShowTheirNewestDeployment(t *testing.T) {
	deploy := func(commit string) *journal { return newJournal(t).deploy("1", commit) }
	other := &rules.Deployment{Version: "other", Commit: commitB}
	flag := newJournal(t)
	flag.lane.ID.FeatureFlag = "new-cart"
	for name, c := range map[string]struct {
		*journal
		want string // the commit, its state and the linked watch
	}{
		"an open watch is pending":                {deploy("AAAAAAA"), "a pending/1"},
		"no commit is silent":                     {deploy("").pass(), ""},
		"a path is no commit":                     {deploy("aaaaaaa/../b").pass(), ""},
		"a flag is silent":                        {flag.deploy("on", commitA).pass(), ""},
		"the next deployment ends it":             {deploy(commitA).deploy("2", commitB), "a no-verdict/1, b pending/2"},
		"so does one without a commit":            {deploy(commitA).deploy("2", ""), "a no-verdict/1"},
		"the same commit stays pending":           {deploy(commitA).deploy("2", commitA[:7]), "a pending/2"},
		"a later step names the commit":           {deploy("").step("1", commitA), "a pending/1"},
		"commits are limited":                     {deploy("1111111").step("1", commitA).step("1", commitB).step("1", commitC).pass(), "1 success/1, a success/1, b success/1"},
		"a renaming step names it":                {deploy("").add(watcher.Entry{Kind: "step", Deployment: other, RenamedFrom: "1"}), "b pending/1"},
		"another tool names it":                   {deploy("").add(watcher.Entry{Kind: "step", Deployment: other, IsCompanionEvent: true}), "b pending/1"},
		"the rollback's commit doesn't fail":      {deploy("").decide().add(watcher.Entry{Kind: "step", Deployment: other, IsCompanionEvent: true}).end("rolled-back"), ""},
		"a rollback doesn't pass the bad commit":  {deploy(commitA).pass().deploy("2", commitB).goBack("1", commitB).pass(), "a success/1, b failure/3"},
		"a rollback to a known commit is watched": {deploy(commitA).pass().deploy("2", commitB).pass().goBack("1", commitA), "a pending/5, b failure/3"},
		"going forward again fails nothing":       {deploy(commitA).deploy("2", commitB).goBack("1", commitA).pass().goBack("2", commitB).pass(), "a success/3, b success/5"},
		"a later rollback corrects a pass":        {deploy("").step("1", commitA).pass().reopen(1).end("cancelled").reopen(4).rollBack(), "a failure/6"},
		"a reopened watch may change nothing":     {deploy(commitA).pass().reopen(1).end("cancelled"), "a success/1"},
		"a false alarm is no pass":                {deploy(commitA).rollBack().deploy("2", commitB).note(watcher.NoteTopicFalseAlarm, 1), "a no-verdict/1, b pending/4"},
		"a false alarm leaves a newer pass":       {deploy(commitA).rollBack().deploy("1", commitA).pass().note(watcher.NoteTopicFalseAlarm, 1), "a success/4"},
		"a summary ends the watch":                {deploy(commitA).add(deploy(commitA).lane.Summary(time.Time{})), "a no-verdict/1"},
	} {
		c.deliverEachAtOnce()
		var shown []string
		for _, commit := range slices.Sorted(maps.Keys(c.forge)) {
			shown = append(shown, fmt.Sprintf("%c %s%s", commit, c.forge[commit].State, c.forge[commit].URL))
		}
		if got := strings.Join(shown, ", "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAnUndoneRollbackHasFailed(t *testing.T) {
	j := newJournal(t).deploy("1", commitA).rollBack().note(watcher.NoteTopicRollbackUndone, 1)
	j.deliverEachAtOnce()
	if got := j.forge['a'].Description; got != "The rollback failed." {
		t.Error(got)
	}
}

func TestNothingBecomesPendingDuringARollback(t *testing.T) {
	j := newJournal(t).deploy("1", commitA).decide()
	if got := j.deliver(j.entries[0], len(j.entries)); got != nil {
		t.Error(got)
	}
}

func TestEveryEndingResolvesInAnyOrderOfDeliveries(t *testing.T) {
	for seed := range uint64(1000) {
		random := rand.New(rand.NewPCG(seed, 0))
		j := newJournal(t)
		for len(j.entries) < 15 || j.lane.OpenWatch != nil {
			j.addRandomEntry(random)
		}
		j.deliverEachAtOnce()
		want := maps.Clone(j.forge)
		clear(j.forge)
		j.deliverInRandomOrder(random)
		for commit, s := range want {
			got := j.forge[commit]
			got.Commit = s.Commit // either may be abbreviated
			if got != s || s.State == commitstatus.Pending || len(j.forge) != len(want) {
				t.Fatalf("seed %d: got %+v, and in order %+v", seed, j.forge, want)
			}
		}
	}
}

func (j *journal) addRandomEntry(random *rand.Rand) {
	commits, outcomes, past := []string{"", commitA, commitA[:7], commitB, commitC}, watcher.AllWatchOutcomes(), j.lane.Ledger.PastWatches
	version, commit := fmt.Sprint(random.IntN(3)), commits[random.IntN(len(commits))]
	isOpen := j.lane.OpenWatch != nil
	switch choice := random.IntN(8); {
	case choice == 0:
		j.deploy(version, commit)
	case choice == 1:
		j.goBack(version, commit)
	case choice == 2 && len(past) > 0:
		j.note(watcher.NoteTopicFalseAlarm, past[random.IntN(len(past))].WatchSeq)
	case choice == 3 && len(past) > 0 && !isOpen:
		j.reopen(past[random.IntN(len(past))].WatchSeq)
	case choice == 4 && isOpen:
		j.step(version, commit)
	case choice == 5 && isOpen:
		j.decide()
	case choice > 5 && isOpen:
		j.end(outcomes[random.IntN(len(outcomes))])
	}
}

// deliverInRandomOrder delivers each entry at least once, while the journal grows.
func (j *journal) deliverInRandomOrder(random *rand.Rand) {
	var waiting []watcher.Entry
	for i, e := range j.entries {
		waiting = append(waiting, e)
		for len(waiting) > 0 && (i == len(j.entries)-1 || random.IntN(2) == 0) {
			next := random.IntN(len(waiting))
			j.deliver(waiting[next], i+1)
			if random.IntN(4) > 0 {
				waiting = slices.Delete(waiting, next, next+1)
			}
		}
	}
}

func TestShadowModeAndFinalStatusesHoldNoPipeline(t *testing.T) {
	deploy := func(change func(*watcher.Entry)) *journal {
		j := newJournal(t).deploy("1", commitA)
		change(&j.entries[0])
		return j
	}
	asUsual := func(*watcher.Entry) {}
	inShadow := func(e *watcher.Entry) { e.Plan.Rules[0].EnforcementMode = rules.ModeShadow }
	byPipeline := func(e *watcher.Entry) { e.Deployment.EventID = "gitlab-pipeline-7" }
	for name, c := range map[string]struct {
		*journal
		want, wantFinal string
	}{
		"a pass":           {deploy(asUsual).pass(), "[pending success]", "[success]"},
		"no verdict":       {deploy(asUsual).end(watcher.OutcomeUndecided), "[pending no-verdict]", "[]"},
		"a false alarm":    {deploy(asUsual).rollBack().note(watcher.NoteTopicFalseAlarm, 1), "[pending failure no-verdict]", "[failure success]"},
		"shadow mode":      {deploy(inShadow).end(watcher.OutcomeUndecided), "[success success]", "[]"},
		"a pipeline event": {deploy(byPipeline).pass(), "[success]", "[success]"},
	} {
		var all, final []commitstatus.State
		for i, e := range c.entries {
			for _, s := range c.deliver(e, i+1) {
				all = append(all, s.State)
				if chosen, isFinal := s.IfFinal(); isFinal {
					final = append(final, chosen.State)
				}
				if strings.HasPrefix(s.Description, "Not enforced") != (name == "shadow mode") {
					t.Errorf("%s says %q", name, s.Description)
				}
			}
		}
		if fmt.Sprint(all) != c.want || fmt.Sprint(final) != c.wantFinal {
			t.Errorf("%s: got %v, and as final %v", name, all, final)
		}
	}
}
