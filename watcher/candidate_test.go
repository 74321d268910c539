package watcher_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// withTwoPhases wants a functional test and a vote of qa, and then one of product.
func withTwoPhases(p *rules.Plan) {
	p.PeopleByGroup = map[string][]string{"oncall": {"ben", "ana", "eve"}, "qa": {"quinn", "ana", "ci", "qi"}, "product": {"pat"}}
	p.Bots = rules.BotNames{"ci"}
	p.Ready = &rules.ReadySpec{OverrideVotesByGroup: map[string]int{"oncall": 2}, Phases: []rules.ReleasePhase{
		{Name: "test", RequiredTests: []rules.TestKind{rules.TestFunctional}, RequiredVotesByGroup: map[string]int{"qa": 1}},
		{Name: "acceptance", RequiredVotesByGroup: map[string]int{"product": 1}},
	}}
}

func withStakeholderNotices(p *rules.Plan) {
	p.Ready = &rules.ReadySpec{TellsStakeholdersBefore: true, TellsStakeholdersAtRelease: true}
	p.NotificationChannels.StakeholderChannels = []string{"mail"}
}

func withFunctionalTest(hasPassed bool) func(*rules.Deployment) {
	return func(d *rules.Deployment) {
		d.Evidence = append(d.Evidence, rules.TestResult{Kind: rules.TestFunctional, HasPassed: hasPassed, Summary: "212 tests"})
	}
}

func withBuildCommit(commit string) func(*rules.Deployment) {
	return func(d *rules.Deployment) { d.Commit = commit }
}

func withReleaseDescription(d *rules.Deployment) {
	d.Goal, d.Notes, d.KnownIssues, d.PlannedAt = "Pay with one click", "New button.\nNew icon.", []string{"Slow on old phones"}, time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)
	d.InstructionsByAudience = map[string]string{rules.AudienceUsers: "Reload the page"}
}

func (l *laneHarness) submitPreparation(p watcher.Preparation, version string, changes ...func(*rules.Deployment)) string {
	l.t.Helper()
	p.Deployment, p.SenderName = rules.Deployment{Service: "checkout", Environment: "production", Version: version, DeployedBy: "ana"}, "pipeline"
	for _, change := range changes {
		change(&p.Deployment)
	}
	return l.submitInput(watcher.LaneInput{Candidate: &watcher.CandidateInput{Version: version, Plan: *l.plan, Preparation: &p}})
}

func (l *laneHarness) askReady(version string, changes ...func(*rules.Deployment)) string {
	l.t.Helper()
	return l.submitPreparation(watcher.Preparation{IsReadyRequest: true}, version, changes...)
}

// recordNo records an answer in which these conditions block. A policy demands the release window.
func (l *laneHarness) recordNo(version string, blocking ...rules.ReadyCondition) string {
	answer := rules.Readiness{}
	for _, c := range blocking {
		answer.Conditions = append(answer.Conditions, rules.ConditionResult{Condition: c, State: rules.ConditionNotMet, Blocks: true, Text: l.now.String()})
		if c == rules.ConditionReleaseWindow {
			answer.Conditions[len(answer.Conditions)-1].PolicyName = "audit"
		}
	}
	return l.submitPreparation(watcher.Preparation{Answer: &answer}, version)
}

func (l *laneHarness) newCandidateVote(version, person string, choice authority.VoteChoice) *watcher.CandidateInput {
	l.advanceClock(time.Millisecond)
	return &watcher.CandidateInput{Version: version, Plan: *l.plan, Vote: &authority.Vote{
		QuestionSeq: l.candidate(version).DefaultQuestionSeq(choice), Person: person, Choice: choice, Reason: "checked", At: l.now, Proof: authority.NewClaimedLocalNameProof(person),
	}}
}

func (l *laneHarness) voteOnCandidate(version, person string, choice authority.VoteChoice) string {
	l.t.Helper()
	return l.submitInput(watcher.LaneInput{Candidate: l.newCandidateVote(version, person, choice)})
}

func (l *laneHarness) candidate(version string) watcher.Candidate {
	c, _ := l.FindCandidate(version)
	return c
}

func (l *laneHarness) approveBothPhases(version string, changes ...func(*rules.Deployment)) {
	l.askReady(version, append(changes, withFunctionalTest(true))...)
	l.voteOnCandidate(version, "quinn", authority.ChoiceApprove)
	l.voteOnCandidate(version, "pat", authority.ChoiceApprove)
}

func (l *laneHarness) approvedPhases(version string) string {
	var names []string
	for _, a := range l.candidate(version).Approvals {
		if !a.ApprovedAt.IsZero() {
			names = append(names, a.PhaseName)
		}
	}
	return strings.Join(names, " ")
}

func TestPhasesAreAskedInOrderOnceTheirTestsHavePassed(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
	assertGotAndWantPairs(t,
		l.submitPreparation(watcher.Preparation{}, "2.3.0", withFunctionalTest(true)), "candidate", // no one asked `ready`
		l.askReady("2.4.0"), "candidate",
		l.askReady("2.4.0"), "",
		l.voteOnCandidate("2.4.0", "quinn", authority.ChoiceApprove), "refused",
		l.submitPreparation(watcher.Preparation{}, "2.4.0", withFunctionalTest(false), withFunctionalTest(true)), "candidate approval-asked",
		l.askReady("2.4.0", withFunctionalTest(true)), "",
		l.voteOnCandidate("2.4.0", "pat", authority.ChoiceApprove), "refused",
		l.voteOnCandidate("2.4.0", "ana", authority.ChoiceApprove), "refused",
		l.voteOnCandidate("2.4.0", "ana", authority.ChoiceApprove), "",
		l.voteOnCandidate("2.4.0", "ci", authority.ChoiceApprove), "refused",
		l.voteOnCandidate("2.4.0", "quinn", authority.ChoiceKeepVersion), "refused",
		l.voteOnCandidate("2.4.0", "quinn", authority.ChoiceApprove), "approval-voted approval-asked",
		l.voteOnCandidate("2.4.0", "pat", authority.ChoiceApprove), "approval-voted",
		l.approvedPhases("2.4.0"), "test acceptance",
		l.approvedPhases("2.3.0"), "",
	)
}

func TestApprovalsHoldOnlyForWhatPeopleSaw(t *testing.T) {
	const commit, digest = "4f2a9c1d4f2a9c1d4f2a9c1d4f2a9c1d4f2a9c1d", "@sha256:aaaa"
	withArtifact := func(name string) func(*rules.Deployment) { return func(d *rules.Deployment) { d.Artifact = name } }
	for name, c := range map[string]struct {
		change       func(*rules.Deployment)
		wantApproved string
	}{
		"new notes":                      {withReleaseDescription, "test acceptance"},
		"the commit, abbreviated":        {withBuildCommit(commit[:8]), "test acceptance"},
		"the same digest in a mirror":    {withArtifact("mirror/shop:2.4.0" + digest), "test acceptance"},
		"another commit":                 {withBuildCommit("beef" + commit[4:]), ""},
		"another digest":                 {withArtifact("ours/shop:2.4.0@sha256:bbbb"), ""},
		"the tag in another registry":    {withArtifact("theirs/shop:2.4.0"), ""},
		"a failed test":                  {withFunctionalTest(false), ""},
		"the first approver deploys it":  {withDeployedBy("Quinn"), ""},
		"the second approver deploys it": {withDeployedBy("pat"), "test"},
	} {
		for way, submit := range map[string]func(*laneHarness){
			"request": func(l *laneHarness) { l.askReady("2.4.0", c.change) },
			"event":   func(l *laneHarness) { l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, c.change) },
		} {
			l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
			l.approveBothPhases("2.4.0", withBuildCommit(commit), withArtifact("ours/shop:2.4.0"+digest))
			if submit(l); l.approvedPhases("2.4.0") != c.wantApproved {
				t.Errorf("%s, by %s: approved are %q, want %q", name, way, l.approvedPhases("2.4.0"), c.wantApproved)
			}
		}
	}
}

func TestApprovalIsAskedAgainIfThePlanNeedsMoreVotes(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
	l.approveBothPhases("2.4.0")
	l.plan = watchertest.NewPlan(withTwoPhases, func(p *rules.Plan) { p.Ready.Phases[0].RequiredVotesByGroup["qa"] = 2 })
	assertGotAndWantPairs(t, l.askReady("2.4.0"), "approval-void approval-asked", l.approvedPhases("2.4.0"), "")
}

func TestOnlyItsVoterEndsARejection(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
	l.askReady("2.4.0", withFunctionalTest(true))
	l.voteOnCandidate("2.4.0", "qi", authority.ChoiceReject)
	l.askReady("2.4.0", withFunctionalTest(false), withDeployedBy("qi"))
	assertGotAndWantPairs(t,
		l.askReady("2.4.0", withFunctionalTest(true)), "candidate",
		l.voteOnCandidate("2.4.0", "quinn", authority.ChoiceApprove), "approval-voted",
		l.approvedPhases("2.4.0"), "",
		l.voteOnCandidate("2.4.0", "qi", authority.ChoiceWithdrawVote), "approval-voted approval-asked",
		l.approvedPhases("2.4.0"), "test",
	)
}

func TestAnotherBuildKeepsOnlyTheRejection(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
	l.askReady("2.4.0", withFunctionalTest(true), withBuildCommit("a"))
	l.voteOnCandidate("2.4.0", "qi", authority.ChoiceReject)
	l.voteOnCandidate("2.4.0", "quinn", authority.ChoiceApprove)
	l.askReady("2.4.0", withFunctionalTest(true), withBuildCommit("b"))
	assertGotAndWantPairs(t,
		l.candidate("2.4.0").Approvals[0].DescribeState(), `Phase "test" is rejected by qi.`,
		l.voteOnCandidate("2.4.0", "quinn", authority.ChoiceApprove), "refused", // the question showed the other build
		l.voteOnCandidate("2.4.0", "qi", authority.ChoiceWithdrawVote), "approval-voted approval-asked",
		l.approvedPhases("2.4.0"), "",
		l.voteOnCandidate("2.4.0", "quinn", authority.ChoiceApprove), "approval-voted approval-asked",
	)
}

func TestLedgerRemembersOnlyBuildsThatAPipelineCanNameAgain(t *testing.T) {
	const digest = "shop@sha256:aaaa"
	for name, test := range map[string]struct {
		asked, announced, want watcher.Build
	}{
		"the same in both":        {watcher.Build{Commit: "a"}, watcher.Build{Commit: "a"}, watcher.Build{Commit: "a"}},
		"only in the request":     {watcher.Build{Commit: "a"}, watcher.Build{}, watcher.Build{Commit: "a"}},
		"the commit of manifests": {watcher.Build{Commit: "a"}, watcher.Build{Commit: "b", Artifact: digest}, watcher.Build{Artifact: digest}},
	} {
		l := newLaneHarness(t, watchertest.NewPlan())
		l.askReady("2.4.0", withBuildCommit(test.asked.Commit))
		l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, func(d *rules.Deployment) { d.Commit, d.Artifact = test.announced.Commit, test.announced.Artifact })
		l.advanceClock(time.Hour).submitDeploymentEvent("2.5.0", rules.DeploymentFinished)
		if got := l.Ledger.PastWatches[0].Build; got != test.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestUnknownDeployerCostsAVoteThatNoLaterRequestTakesBack(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
	l.askReady("2.4.0", withFunctionalTest(true), withDeployedBy("ci"))
	l.askReady("2.4.0", withDeployedBy("made-up"))
	assertGotAndWantPairs(t,
		l.voteOnCandidate("2.4.0", "quinn", authority.ChoiceApprove), "approval-voted",
		l.voteOnCandidate("2.4.0", "qi", authority.ChoiceApprove), "approval-voted approval-asked",
	)
}

func TestWhoeverIsOnCallAtTheVoteMayApprove(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
	l.askReady("2.4.0", withFunctionalTest(true))
	voteDuringShiftOfZoe := func(person string) string {
		in := l.newCandidateVote("2.4.0", person, authority.ChoiceApprove)
		in.OnCall.PeopleByGroup = map[string][]string{"qa": {"zoe"}}
		return l.submitInput(watcher.LaneInput{Candidate: in})
	}
	assertGotAndWantPairs(t, voteDuringShiftOfZoe("quinn"), "refused", voteDuringShiftOfZoe("zoe"), "approval-voted approval-asked")
}

func TestOverrideCoversOnlyWhatBlockedAndExpires(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
	covers := func(c rules.ReadyCondition) string { return fmt.Sprint(l.candidate("2.4.0").Override.Covers(c, l.now)) }
	override := func(person string, changes ...func(*authority.Vote)) string {
		in := l.newCandidateVote("2.4.0", person, authority.ChoiceOverride)
		for _, change := range changes {
			change(in.Vote)
		}
		return l.submitInput(watcher.LaneInput{Candidate: in})
	}
	assertGotAndWantPairs(t,
		l.recordNo("2.4.0", rules.ConditionReleaseWindow), "candidate",
		override("ben"), "refused",
		l.recordNo("2.4.0", rules.ConditionNoFreeze, rules.ConditionReleaseWindow), "candidate",
		l.advanceClock(time.Second).recordNo("2.4.0", rules.ConditionNoFreeze, rules.ConditionReleaseWindow), "",
		override("ben", func(v *authority.Vote) { v.Reason = " " }), "refused",
		override("ben", func(v *authority.Vote) { v.QuestionSeq = 1 }), "refused",
		override("ana"), "refused",
		override("pat"), "refused",
		override("ben"), "override",
		override("ben"), "refused",
		covers(rules.ConditionNoFreeze), "false",
		override("eve"), "override",
		covers(rules.ConditionNoFreeze), "true",
		covers(rules.ConditionReleaseWindow), "false",
		covers(rules.ConditionNotQuarantined), "false",
	)
	agreed := l.candidate("2.4.0").Override
	if agreed.Covers(rules.ConditionNoFreeze, l.now.Add(watcher.OverrideDuration)) || agreed.Covers(rules.ConditionNoFreeze, l.now.Add(-time.Hour)) {
		t.Error("the override holds outside its time")
	}
	assertGotAndWantPairs(t,
		l.recordNo("2.4.0", rules.ConditionNoFreeze, rules.ConditionNotQuarantined), "candidate",
		override("ben"), "override",
		covers(rules.ConditionNotQuarantined), "false", // eve hasn't seen it
		override("eve"), "override",
		l.askReady("2.4.0", withFunctionalTest(false)), "approval-void",
		covers(rules.ConditionNoFreeze), "false",
	)
}

func TestWatchCarriesItsCandidateAndLaterEvidenceJoinsIt(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
	l.approveBothPhases("v2.4.0")
	l.deployAndPass("2.3.9")
	if l.submitDeploymentEvent("2.4.0", rules.DeploymentStarted); l.OpenWatch.Candidate == nil || len(l.OpenWatch.Candidate.Approvals) != 2 {
		t.Fatalf("the watch has the candidate %+v", l.OpenWatch.Candidate)
	}
	l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, func(d *rules.Deployment) {
		d.Evidence = []rules.TestResult{{Kind: rules.TestSecurity, HasPassed: true}}
	})
	if got := l.candidate("v2.4.0").TestResults; len(got) != 2 {
		t.Errorf("the evidence is %+v", got)
	}
	l.submitVerdicts(rules.VerdictBreached)
	l.endRollback(actions.ResultFailed)
	if l.OpenWatch != nil || len(l.Candidates) != 0 {
		t.Errorf("after a rollback, the lane keeps %+v", l.Candidates)
	}
}

func TestReleasedVersionNoLongerWaitsForItsApproval(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
	l.askReady("2.4.0", withFunctionalTest(true))
	before := l.ListPendingApprovals()
	if after := l.deployAndPass("2.4.0").ListPendingApprovals(); len(before) != 1 || len(after) != 0 {
		t.Errorf("before the release: %v, after it: %v", before, after)
	}
}

func TestCandidatesAreLimitedInNumberSizeAndAge(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
	l.approveBothPhases("2.4.0")
	for i := range 20 {
		l.askReady(fmt.Sprint("build-", i))
	}
	if len(l.Candidates) != 8 || l.approvedPhases("2.4.0") == "" {
		t.Errorf("the lane has %d candidates, and 2.4.0 has the approvals %q", len(l.Candidates), l.approvedPhases("2.4.0"))
	}
	hugeNotes := func(d *rules.Deployment) { d.Notes = strings.Repeat("x", 40_000) }
	assertGotAndWantPairs(t,
		l.askReady("2.4.0", hugeNotes), "",
		l.advanceClock(31*24*time.Hour).submitDeploymentEvent("2.4.0", rules.DeploymentFinished, hugeNotes), "opened",
		l.approvedPhases("2.4.0"), "test acceptance",
		fmt.Sprint(len(l.Candidates), len(l.candidate("2.4.0").Deployment.Notes)), "1 0",
	)
}

func TestStakeholdersAreToldOnceAndAgainOnlyAfterAFailure(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withStakeholderNotices))
	deliver := func(d watcher.NotificationDelivery) string {
		d.Channel, d.NotifiedEntrySeq = "mail", l.candidate("2.4.0").StakeholderNotice.Seq
		l.submitInput(watcher.LaneInput{NotificationDelivery: &d})
		return fmt.Sprint(!l.candidate("2.4.0").StakeholdersToldAt.IsZero())
	}
	assertGotAndWantPairs(t,
		l.askReady("2.4.0"), "candidate",
		l.recordNo("2.4.0", rules.ConditionNoFreeze, rules.ConditionStakeholders), "candidate",
		l.recordNo("2.4.0", rules.ConditionStakeholders), "candidate release-planned",
		deliver(watcher.NotificationDelivery{FailureReason: "550"}), "false",
		l.askReady("2.4.0"), "",
		l.advanceClock(10*time.Minute).askReady("2.4.0"), "release-planned",
		deliver(watcher.NotificationDelivery{Receipt: "250"}), "true",
		l.advanceClock(time.Hour).askReady("2.4.0"), "",
	)
}

func TestDamagedEntryAboutACandidateVoidsApprovalsButLeavesTheWatch(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
	l.submitDeploymentEvent("2.3.9", rules.DeploymentFinished)
	l.approveBothPhases("2.4.0")
	if after := l.WithEntryApplied(watcher.Entry{Kind: watcher.EntryCandidatePrepared, UnreadableReason: "cut"}); after.OpenWatch == nil || len(after.Candidates) > 0 {
		t.Errorf("the lane is %+v", after)
	}
}

func TestAuditFindsApprovalsAndOverridesWithoutAuthority(t *testing.T) {
	for name, forge := range map[string]func(*watcher.Candidate){
		"no votes":          func(c *watcher.Candidate) { c.Approvals[0].Votes = nil },
		"by the deployer":   func(c *watcher.Candidate) { c.Approvals[0].Votes[0].Person = "ana" },
		"by another group":  func(c *watcher.Candidate) { c.Approvals[0].Votes[0].Person = "pat" },
		"a single override": func(c *watcher.Candidate) { c.Override.Votes = c.Override.Votes[:1] },
	} {
		l := newLaneHarness(t, watchertest.NewPlan(withTwoPhases))
		l.approveBothPhases("2.4.0")
		l.recordNo("2.4.0", rules.ConditionNoFreeze)
		l.voteOnCandidate("2.4.0", "ben", authority.ChoiceOverride)
		l.voteOnCandidate("2.4.0", "eve", authority.ChoiceOverride)
		honest := audit.CheckEntries(slices.Clone(l.entries))
		forge(l.entries[len(l.entries)-1].Candidate)
		if forged := audit.CheckEntries(l.entries); len(honest.Findings) > 0 || honest.AcceptedVoteCount != 4 || len(forged.Findings) != 1 {
			t.Errorf("%s: honest: %+v, forged: %+v", name, honest, forged)
		}
	}
}

func assertGotAndWantPairs(t *testing.T, pairs ...string) {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i] != pairs[i+1] {
			t.Errorf("step %d: got %q, want %q", i/2+1, pairs[i], pairs[i+1])
		}
	}
}
