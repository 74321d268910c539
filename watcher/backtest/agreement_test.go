package backtest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/record"
	"github.com/bakewatch/bakewatch/watcher/report"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// story writes a journal with the real state machine.
type story struct {
	lane    watcher.Lane
	now     time.Time
	entries []watcher.Entry
}

// playStory reads "1 pass 2:started breach +3h 1": deployments with their steps, verdicts, and pauses. Rules only
// notify until "auto", and "done" ends a rollback.
func playStory(text string) []watcher.Entry {
	s, power := story{now: testStart, lane: watcher.Lane{ID: rules.LaneID{Service: "checkout", Environment: "production"}}}, rules.PowerNotify
	for i, word := range strings.Fields(text) {
		switch pause, _ := time.ParseDuration(word); {
		case pause > 0:
			s.now = s.now.Add(pause)
		case word == "auto":
			power = rules.PowerAuto
		case word == "flag":
			s.lane.ID.FeatureFlag = "search"
		case word == "pass":
			s.now = s.now.Add(time.Hour)
			s.evaluate(rules.VerdictHealthy)
		case word == "breach":
			s.evaluate(rules.VerdictBreached)
		case word == "recover":
			s.evaluate(rules.VerdictHealthy)
		case word == "blind":
			s.evaluate(rules.VerdictBlind)
		case word == "done":
			s.apply(watcher.LaneInput{RollbackResult: &actions.RollbackResult{IdempotencyKey: s.lane.OpenWatch.RollbackIntent.IdempotencyKey, Status: actions.ResultDone}})
		default:
			parts := strings.Split(word+":finished", ":")
			d := rules.Deployment{EventID: fmt.Sprint(i), Service: "checkout", Environment: "production", FeatureFlag: s.lane.ID.FeatureFlag, Version: parts[0], Step: rules.DeploymentStep(parts[1])}
			plan := watchertest.NewPlan(func(p *rules.Plan) { p.Authorities[0].Power = power })
			s.apply(watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: plan}})
		}
	}
	return s.entries
}

func (s *story) evaluate(v rules.Verdict) {
	if w := s.lane.OpenWatch; w != nil {
		e := rules.Evaluation{RuleName: "errors", Verdict: v, MaxPower: rules.PowerAuto, Reason: v.String(), EvaluatedInstant: s.now}
		s.apply(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: w.Seq, Evaluations: []rules.Evaluation{e}}})
	}
}

func (s *story) apply(in watcher.LaneInput) {
	in.Now, s.now = s.now, s.now.Add(time.Minute)
	for e, ok := s.lane.NextEntry(in); ok; e, ok = s.lane.NextEntry(in) {
		e.Seq = s.lane.LastEntrySeq + 1
		s.lane, s.entries = s.lane.WithEntryApplied(e), append(s.entries, e)
	}
}

func readJournal(entries []watcher.Entry) []Deployment {
	var j JournalReader
	for _, e := range entries {
		j.AddEntry(e)
	}
	return j.Deployments
}

func TestAJournalShowsWhatWasRolledBack(t *testing.T) {
	for name, c := range map[string]struct{ story, want string }{
		"back for a minute":                     {"a b a c", "a@0 b@1! a@2< c@3"},
		"back to a version that never passed":   {"a b c a", "a@0 b@1! c@2! a@3<"},
		"back to an unknown version":            {"a b z:rolled-back", "a@0 b@1! z@2<"},
		"a later step says so":                  {"a b z:started z:rolled-back", "a@0 b@1! z@2<"},
		"a second try of a version that passed": {"a b pass a b", "a@0 b@1! a@63< b@64"},
		"a week is in time":                     {"a b +167h59m a", "a@0 b@1! a@10081<"},
		"a minute more is too late":             {"a b +168h a", "a@0 b@1 a@10082<"},
		"cancelled without trouble":             {"a b:started b:cancelled c a", "a@0 b@1 c@3! a@4<"},
		"cancelled during a breach":             {"a b:started breach b:cancelled", "a@0 b@1!"},
		"cancelled once its data went missing":  {"a b:started breach blind +10m blind b:cancelled", "a@0 b@1!"},
		"cancelled after a recovery":            {"a b:started breach recover +10m recover b:cancelled", "a@0 b@1"},
		"by Bakewatch":                          {"a pass auto b breach done b", "a@0 b@62! a@64< b@65"},
		"a healthy flag is switched off":        {"flag off on pass off on", "off@0 on@1 off@63 on@64"},
		"a flag in trouble is switched off":     {"flag off on breach off", "off@0 on@1! off@3<"},
	} {
		if got := describeDeployments(readJournal(playStory(c.story))); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// countAgreed returns with how many breaches of the watches since a time people agreed.
func countAgreed(entries []watcher.Entry, since time.Time) int {
	b := record.NewRuleRecordBuilder(since)
	for _, e := range entries {
		b.AddEntry(e)
	}
	return b.BuildRecords(since)[0].AgreedBreachCount
}

func TestReplayRulesAndReportAgreeOnWhatPeopleRolledBack(t *testing.T) {
	counts := map[bool]int{}
	for seed := range uint64(100) {
		random, text := rand.New(rand.NewPCG(seed, 0)), ""
		ways := []string{"V breach", "V breach pass", "V breach pass", "V:rolled-back breach", "V:started breach V:rolled-back", "V:started breach V:cancelled"}
		isList := seed%2 == 0 // it has nothing that a list of times and versions can't say
		if isList {
			ways = ways[:3]
		}
		for range 10 {
			text += strings.ReplaceAll(ways[random.IntN(len(ways))], "V", fmt.Sprint("v", random.IntN(6)))
			text += []string{" ", " ", " +2m ", " +23h ", " +72h ", " +167h30m "}[random.IntN(6)]
		}
		entries := playStory(text)
		var history report.History
		for _, e := range entries {
			history.AddEntry(e)
		}
		replayed := sortAndMarkRollbacks(readJournal(entries))
		var list []Deployment
		for i, r := range history.ListLanes("")[0].Releases {
			list = append(list, Deployment{Event: rules.Deployment{Version: r.Version, OccurredAt: r.DeployedAt}})
			answers := []bool{replayed[i].isBad(), countAgreed(entries, r.DeployedAt) > countAgreed(entries, r.DeployedAt.Add(time.Second)), r.Remedy == report.RemedyRevert}
			if counts[answers[0]]++; slices.Contains(answers, !answers[0]) || replayed[i].isRollback() != r.IsRollback {
				t.Fatalf("seed %d: replay, rules and report say %v about deployment %d of %s", seed, answers, i, text)
			}
		}
		if got, want := describeDeployments(list), describeDeployments(replayed); isList && got != want {
			t.Fatalf("seed %d: the list has %s, the journal %s", seed, got, want)
		}
	}
	if counts[true] < 150 || counts[false] < 150 {
		t.Errorf("the histories are one-sided: %v", counts)
	}
}
