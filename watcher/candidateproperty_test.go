package watcher_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// candidateModel is what the test has sent about one version.
type candidateModel struct {
	commit    string
	hasPassed bool
	barred    []string
	approvers []string // who sent approve since the build changed or the test failed
}

func TestNoPreparationOrVoteApprovesWithoutQuorumOrChangesAWatch(t *testing.T) {
	plan := watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), withTwoPhases)
	people := []string{"quinn", "quinn", "pat", "pat", "qi", "ana", "ci", "ben", "mallory"}
	choices := []authority.VoteChoice{"approve", "approve", "approve", "approve", "reject", "withdraw", "override", "keep", "roll-back"}
	rapid.Check(t, func(rt *rapid.T) {
		// The control lane gets the same events and evaluations, but nothing about candidates.
		l, control, models := newLaneHarness(t, plan), newLaneHarness(t, plan), map[string]*candidateModel{"2.4.0": {}, "2.5.0": {}}
		l.t, control.t = rt, rt
		playOnBoth := func(play func(*laneHarness) string) {
			control.now = l.now
			if got, want := strings.TrimSuffix(play(l), " not-ready"), play(control); got != want {
				rt.Fatalf("with candidates, the entries are %q instead of %q", got, want)
			}
		}
		playOnBoth(func(l *laneHarness) string { l.deployAndPass("2.3.9"); return "" })
		for range rapid.IntRange(5, 30).Draw(rt, "steps") {
			version := rapid.SampledFrom([]string{"2.4.0", "2.4.0", "2.4.0", "2.5.0"}).Draw(rt, "version")
			person, m, before := rapid.SampledFrom(people).Draw(rt, "person"), models[version], l.OpenWatch
			step := rapid.SampledFrom([]string{"vote", "vote", "vote", "vote", "ready", "ready", "no", "deploy", "judge"}).Draw(rt, "step")
			switch step {
			case "ready":
				commit, hasPassed := rapid.SampledFrom([]string{"a", "a", "a", "b"}).Draw(rt, "commit"), rapid.IntRange(0, 2).Draw(rt, "result") != 1
				deployer := rapid.SampledFrom([]string{"ana", "ana", "ana", "ci", "quinn"}).Draw(rt, "deployer")
				l.askReady(version, withBuildCommit(commit), withFunctionalTest(hasPassed), withDeployedBy(deployer))
				m.barred = append(m.barred, deployer)
				if commit != m.commit || !hasPassed {
					m.approvers = nil
				}
				m.commit, m.hasPassed = commit, hasPassed
			case "vote":
				choice := rapid.SampledFrom(choices).Draw(rt, "choice")
				in := l.newCandidateVote(version, person, choice)
				if before != nil && before.Question != nil && rapid.Bool().Draw(rt, "names the rollback's question") {
					in.Vote.QuestionSeq = before.Question.QuestionSeq
					if choice.IsAboutCandidate() && before.CheckVote(*in.Vote) == nil {
						rt.Fatalf("a question about a rollback accepts %q", choice)
					}
				} else if choice == authority.ChoiceApprove {
					m.approvers = append(m.approvers, person)
				}
				l.submitInput(watcher.LaneInput{Candidate: in})
			case "no":
				l.recordNo(version, rules.ConditionNoFreeze)
			case "deploy":
				playOnBoth(func(l *laneHarness) string { return l.submitDeploymentEvent(version, rules.DeploymentFinished) })
			case "judge":
				verdict := rapid.SampledFrom([]rules.Verdict{rules.VerdictHealthy, rules.VerdictBreached}).Draw(rt, "verdict")
				l.advanceClock(16 * time.Minute)
				playOnBoth(func(l *laneHarness) string { return l.submitVerdicts(verdict) })
				if l.OpenWatch != nil && l.OpenWatch.Question != nil && person == "ben" {
					playOnBoth(func(l *laneHarness) string {
						vote := authority.Vote{QuestionSeq: l.OpenWatch.Question.QuestionSeq, Person: "ben", Choice: authority.ChoiceRollBack, At: l.now, Proof: authority.NewClaimedLocalNameProof("ben")}
						return l.submitInput(watcher.LaneInput{Vote: &vote}) + l.endRollback(actions.ResultFailed)
					})
				}
			}
			if step != "deploy" && step != "judge" && !reflect.DeepEqual(l.OpenWatch, before) {
				rt.Fatalf("%s changed the watch", step)
			}
			for version, m := range models {
				c, isKnown := l.FindCandidate(version)
				if assertApprovalsHaveQuorum(rt, c, *m, plan); !isKnown {
					*m = candidateModel{}
				}
			}
		}
		start := 0
		for i, e := range l.entries {
			if e.Kind == watcher.EntryWatchOpened || e.Kind == watcher.EntryWatchClosed {
				start = i
			}
		}
		assertSameLane(rt, "after a restart", watcher.RebuildLane(l.ID, l.entries[start:]), l.Lane)
		if findings := audit.CheckEntries(l.entries).Findings; len(findings) > 0 {
			rt.Fatalf("the audit finds %v", findings)
		}
	})
}

func assertApprovalsHaveQuorum(t *rapid.T, c watcher.Candidate, m candidateModel, plan *rules.Plan) {
	for i, a := range c.Approvals {
		if a.ApprovedAt.IsZero() {
			continue
		}
		members := plan.PeopleByGroup[map[string]string{"test": "qa", "acceptance": "product"}[a.PhaseName]]
		hasEligibleApprover := slices.ContainsFunc(m.approvers, func(person string) bool {
			return slices.Contains(members, person) && !slices.Contains(m.barred, person) && person != "ci"
		})
		if !m.hasPassed || !hasEligibleApprover || a.PhaseName == "acceptance" && (i == 0 || c.Approvals[0].ApprovedAt.IsZero()) {
			t.Fatalf("phase %s is approved after %+v: %+v", a.PhaseName, m, c)
		}
	}
}
