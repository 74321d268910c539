package ready_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/ready"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

var (
	testNow    = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)
	today      = rules.Calendar{DatesActiveAllDay: []string{"2026-11-23"}, MaxPowerWhileActive: rules.PowerAuto}
	tomorrow   = rules.Calendar{DatesActiveAllDay: []string{"2026-11-24"}, MaxPowerWhileActive: rules.PowerAuto}
	errRefused = actions.MarkErrorPermanent(errors.New("refused"))
	oneOfQA    = map[string]int{"qa": 1}
)

// world is what the daemon would make the facts from.
type world struct {
	ready.Facts
	lane    watcher.Lane
	staging watcher.Lane
	onCall  watcher.OnCallPeople
	guards  watcher.ActiveSafetyGuards
}

// newReadyWorld asks for every condition, and meets them all.
func newReadyWorld() *world {
	plan := watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout))
	plan.File, plan.Objective, plan.NotificationChannels.StakeholderChannels = "checkout.toml", 0.999, []string{"chat"}
	plan.Calendars = map[string]rules.Calendar{"releases": today, "office": today}
	plan.Ready = &rules.ReadySpec{
		Phases:          []rules.ReleasePhase{{Name: "test", RequiredTests: []rules.TestKind{rules.TestFunctional}, RequiredVotesByGroup: oneOfQA}},
		WindowCalendars: []string{"releases"}, WorkingHoursCalendars: []string{"office"}, TellsStakeholdersBefore: true, OverrideVotesByGroup: oneOfQA,
		Waves: [][]string{{"staging"}}, SoakDuration: watchertest.Minutes(60),
	}
	fine := ready.ProbeResult{Confirmed: "fine"}
	return &world{
		lane: watcher.Lane{ID: watchertest.CheckoutLaneID, Ledger: watcher.Ledger{LiveVersion: "1", HealthyVersions: []string{"1"}}},
		staging: watcher.Lane{ID: rules.LaneID{Service: "checkout", Environment: "staging"}, Ledger: watcher.Ledger{
			LiveVersion: "2", PastWatches: []watcher.PastWatch{{WatchSeq: 3, Version: "2", Outcome: watcher.OutcomePassed, ClosedAt: testNow.Add(-time.Hour)}},
		}},
		Facts: ready.Facts{
			Now: testNow, Plan: *plan, DegradedTime: new(time.Minute),
			Deployment: rules.Deployment{Service: "checkout", Environment: "production", Version: "2", Notes: "Faster.", KnownIssues: []string{"none"}},
			Candidate: watcher.Candidate{
				Seq: 7, StakeholdersToldAt: testNow,
				TestResults: []watcher.RecordedTestResult{{TestResult: rules.TestResult{Kind: rules.TestFunctional, HasPassed: true}}},
				Approvals:   []watcher.Approval{{PhaseName: "test", RequiredVotesByGroup: oneOfQA, ApprovedAt: testNow}},
			},
			Probes: ready.Probes{
				Executor: fine, RollbackTarget: fine, ChannelsByName: map[string]ready.ProbeResult{"chat": fine},
				Metrics: ready.Metrics{Evaluations: []rules.Evaluation{{RuleName: "errors", Verdict: rules.VerdictHealthy}}},
			},
		},
	}
}

func (w *world) decide(c rules.ReadyCondition) (watcher.ReadyAnswer, rules.ConditionResult) {
	event := &watcher.DeploymentEventWithPlan{Deployment: w.Deployment}
	if w.MissingPlanReason == "" {
		event.Plan = &w.Plan
	}
	w.Preview = w.lane.PreviewWatch(watcher.LaneInput{Now: w.Now, DeploymentEvent: event, OnCall: w.onCall, ActiveSafetyGuards: w.guards})
	w.Preview.Lanes = []*watcher.Lane{&w.lane, &w.staging}
	answer := ready.Decide(w.Facts)
	if i := slices.IndexFunc(answer.Conditions, func(r rules.ConditionResult) bool { return r.Condition == c }); i >= 0 {
		return answer, answer.Conditions[i]
	}
	return answer, rules.ConditionResult{}
}

func (w *world) demand(spec rules.ReadySpec) {
	w.Plan.PowerLimitPolicies = []rules.PowerLimitPolicy{{Name: "audit", MaxPower: rules.PowerAuto, Ready: &rules.ReadyPolicy{ReadySpec: spec}}}
}

func (w *world) startFreeze() {
	w.Plan.Calendars["holidays"] = rules.Calendar{DatesActiveAllDay: today.DatesActiveAllDay, IsReleaseFreeze: true}
}

func (w *world) setVerdict(v rules.Verdict) {
	w.Metrics.Evaluations[0].Verdict, w.Metrics.Evaluations[0].Reason = v, "Why."
}

// changesByText make a condition no or "can't tell", with a line that has the text.
type changesByText map[string]func(*world)

func forgetVersion(w *world)   { w.Deployment.Version = "" }
func losePrometheus(w *world)  { w.Metrics = ready.Metrics{Err: context.DeadlineExceeded} }
func forgetCandidate(w *world) { w.Candidate, w.IsCandidateUnknown = watcher.Candidate{}, true }

var casesByCondition = map[rules.ReadyCondition]struct{ no, unknown changesByText }{
	"target": {
		changesByText{
			"No earlier version": func(w *world) { w.lane.Ledger = watcher.Ledger{} },
			"1 is quarantined":   func(w *world) { w.lane.Ledger.QuarantinedVersions = []string{"1"} },
		},
		changesByText{"only known from the event": func(w *world) { w.lane.Ledger, w.Deployment.PreviousVersion = watcher.Ledger{}, "1" }},
	},
	"artifact": {
		changesByText{"refused": func(w *world) { w.RollbackTarget.Err = errRefused }},
		changesByText{
			"deadline":           func(w *world) { w.RollbackTarget.Err = context.DeadlineExceeded },
			"no rollback target": func(w *world) { w.lane.Ledger = watcher.Ledger{} },
		},
	},
	"executor": {
		changesByText{
			"refused":          func(w *world) { w.Executor.Err = errRefused },
			"no [[rollback]]":  func(w *world) { w.Plan.Rollbacks = nil },
			"disarmed: moving": func(w *world) { w.guards.DisarmedReason = "moving" },
			"It panicked.":     func(w *world) { w.lane.SuspendedReason = "It panicked." },
		},
		changesByText{
			"wasn't asked":   func(w *world) { w.Executor = ready.ProbeResult{} },
			"Add --strategy": func(w *world) { w.Plan.Rollbacks[0].DeploymentStrategies = []rules.DeploymentStrategy{"canary"} },
		},
	},
	"reversible": {
		changesByText{
			"event says": func(w *world) { w.Deployment.IsReversible = new(false) },
			"plan says": func(w *world) {
				w.Plan.Rollbacks[0].IsDeploymentReversible, w.Deployment.IsReversible = new(false), new(true)
			},
		},
		changesByText{"doesn't say": func(w *world) { w.Plan.Rollbacks[0].IsDeploymentReversible = nil }},
	},
	"quarantine": {
		changesByText{
			"2 was rolled back": func(w *world) { w.lane.Ledger.QuarantinedVersions = []string{"2"} },
			"2 may not be the cause": func(w *world) {
				w.lane.Ledger.QuarantinedVersions = []string{"2"}
				w.lane.Ledger.PastWatches = append(w.lane.Ledger.PastWatches, watcher.PastWatch{Version: "2", Outcome: watcher.OutcomeRolledBack, Recovery: serving.Unchanged})
			},
			"v2.0.0 was": func(w *world) { w.lane.Ledger.QuarantinedVersions, w.Deployment.Version = []string{"2.0.0"}, "v2.0.0" },
		},
		changesByText{"no version": forgetVersion},
	},
	"plan": {no: changesByText{ // the daemon always knows its plans
		"has errors": func(w *world) { w.IsPlanFileBroken = true },
		"No plan.":   func(w *world) { w.MissingPlanReason = "No plan." },
	}},
	"data": {
		changesByText{"Rule errors: Why.": func(w *world) { w.setVerdict(rules.VerdictNoData) }},
		changesByText{"deadline": losePrometheus, "Why.": func(w *world) { w.setVerdict(rules.VerdictBlind) }, "No rule": func(w *world) { w.Metrics = ready.Metrics{} }},
	},
	"health": {
		changesByText{
			"already breached": func(w *world) { w.setVerdict(rules.VerdictBreached) },
			"fails more often": func(w *world) { w.Metrics.IsWorseThanEarlier = new(true) },
			"being rolled back": func(w *world) {
				w.lane.OpenWatch = &watcher.Watch{Plan: &rules.Plan{}, Ruling: &authority.Ruling{}, Deployment: rules.Deployment{Version: "1"}, RollbackDecision: &watcher.RollbackDecision{}}
			},
		},
		changesByText{"missing": losePrometheus, "too little traffic": func(w *world) { w.setVerdict(rules.VerdictLowTraffic) }},
	},
	"error-budget": {
		changesByText{
			"for 44m. The objective of 99.9% allows 43m12s.":               func(w *world) { w.DegradedTime = new(44 * time.Minute) },
			"0.2% of requests failed. The objective of 99.9% allows 0.1%.": func(w *world) { w.FailedShare = new(0.002) },
		},
		changesByText{"no release": func(w *world) { w.DegradedTime = nil }, "deadline": func(w *world) { w.FailedShareErr = context.DeadlineExceeded }},
	},
	"on-call": {
		changesByText{
			"too few of them": func(w *world) { w.Deployment.DeployedBy, w.Deployment.Authors = "Ana", []string{"ben", "eve"} },
			"vote keep: no one": func(w *world) {
				w.onCall.PeopleByGroup, w.Deployment.DeployedBy = map[string][]string{"oncall": {"ana"}}, "ana"
			},
		},
		changesByText{"is unknown": func(w *world) { w.GroupsWithUnreadSchedule = []string{"oncall"} }},
	},
	"channels": {
		changesByText{"notify test chat": func(w *world) { w.ChannelsByName["chat"] = ready.ProbeResult{Err: errRefused} }},
		changesByText{"[channel.pager]": func(w *world) { w.Plan.PagingChannelsByGroup = map[string][]string{"oncall": {"pager"}} }},
	},
	"freeze": {no: changesByText{"Ask again on Tuesday, 2026-11-24, at 00:00 UTC.": (*world).startFreeze}}, // and its calendars
	"window": {
		changesByText{"Ask again on Tuesday": func(w *world) { w.Plan.Calendars["releases"] = tomorrow }},
		changesByText{"no [calendar.releases]": func(w *world) { delete(w.Plan.Calendars, "releases") }},
	},
	"working-hours": {
		changesByText{"would end outside": func(w *world) { w.Plan.BakeDuration = rules.Duration(12 * time.Hour) }},
		changesByText{"no [calendar.office]": func(w *world) { delete(w.Plan.Calendars, "office") }},
	},
	"evidence": {
		changesByText{"functional test failed": func(w *world) { w.Candidate.TestResults[0].HasPassed = false }},
		changesByText{"No functional test": func(w *world) { w.Candidate.TestResults[0].Kind = rules.TestSecurity }, "can't be read": forgetCandidate},
	},
	"approvals": {
		changesByText{
			"bakewatch answer 7": func(w *world) { w.Candidate.Approvals[0].ApprovedAt = time.Time{} },
			"rejected":           func(w *world) { w.Candidate.Approvals[0].RejectedAt = testNow },
			"by 2 of qa":         func(w *world) { w.Plan.Ready.Phases[0].RequiredVotesByGroup = map[string]int{"qa": 2} },
		},
		changesByText{"can't be read": forgetCandidate},
	},
	"notes": {
		changesByText{"no release notes": func(w *world) { w.Deployment.Notes = " " }},
		changesByText{"can't be read": func(w *world) { forgetCandidate(w); w.Deployment.Notes = "" }},
	},
	"known-issues": {
		changesByText{"aren't stated": func(w *world) { w.Deployment.KnownIssues = nil }},
		changesByText{"no version": func(w *world) { forgetVersion(w); w.Deployment.KnownIssues = nil }},
	},
	"elsewhere": {
		changesByText{"bakewatch false-alarm 3": (*world).rollBackInStaging},
		changesByText{"incomplete record in staging": func(w *world) { w.staging.Ledger.DamagedEntrySeq = 9 }},
	},
	"waves": {
		changesByText{
			"was rolled back in staging": (*world).rollBackInStaging,
			"hasn't been watched in qa":  func(w *world) { w.Plan.Ready.Waves = [][]string{{"staging", "qa"}} },
			"until 23 Nov 12:01":         func(w *world) { w.Plan.Ready.SoakDuration = watchertest.Minutes(61) },
			"deploy it there again": func(w *world) {
				w.staging.Ledger.LiveVersion, w.staging.Ledger.LiveSince = "3", testNow.Add(-time.Minute)
			},
		},
		changesByText{
			"incomplete record in staging": func(w *world) { w.staging.SuspendedReason = "Why." },
			"names no version":             func(w *world) { w.Deployment.Version = "" },
		},
	},
	"stakeholders": {
		changesByText{"wasn't delivered": func(w *world) {
			w.Candidate.StakeholdersToldAt, w.Candidate.StakeholderNotice = time.Time{}, &watcher.StakeholderNotice{FailedAt: testNow}
		}},
		changesByText{"once nothing else blocks": func(w *world) { w.Candidate.StakeholdersToldAt = time.Time{} }},
	},
}

func TestEveryConditionInEveryStateBlocksOrWarns(t *testing.T) {
	for _, group := range rules.ReadyConditionGroups {
		for _, c := range group.Conditions {
			if len(casesByCondition[c].no) == 0 {
				t.Errorf("%s has no cases", c)
			}
			for state, changes := range map[rules.ConditionState]changesByText{
				rules.ConditionMet: {".": func(*world) {}}, rules.ConditionNotMet: casesByCondition[c].no, rules.ConditionUnknown: casesByCondition[c].unknown,
			} {
				for text, change := range changes {
					checkConditionUnderEachSetting(t, c, state, text, change)
				}
			}
		}
	}
}

func checkConditionUnderEachSetting(t *testing.T, c rules.ReadyCondition, state rules.ConditionState, text string, change func(*world)) {
	only, others := []rules.ReadyCondition{c}, slices.DeleteFunc([]rules.ReadyCondition{"freeze", "quarantine"}, func(o rules.ReadyCondition) bool { return o == c })
	for setting, test := range map[string]struct {
		block, warn, demand []rules.ReadyCondition
		blocks              bool
	}{
		"default":                  {blocks: state == rules.ConditionNotMet && len(others) == 1},
		"warn":                     {warn: only},
		"block":                    {block: only, blocks: state != rules.ConditionMet},
		"warn, but policy demands": {warn: only, demand: only, blocks: state != rules.ConditionMet},
	} {
		t.Run(fmt.Sprintf("%s/%s/%s/%s", c, state, setting, text), func(t *testing.T) {
			w := newReadyWorld()
			w.Plan.Ready.BlockingConditions, w.Plan.Ready.WaivedConditions = test.block, slices.Concat(test.warn, others)
			w.demand(rules.ReadySpec{BlockingConditions: test.demand})
			change(w)
			answer, got := w.decide(c)
			if got.State != state || got.Blocks != test.blocks || answer.IsReady == test.blocks || !strings.Contains(got.Text, text) || (got.PolicyName != "") != (test.demand != nil) {
				t.Errorf("ready: %t, %+v", answer.IsReady, got)
			}
		})
	}
}

func TestNothingKnownIsNeverYes(t *testing.T) {
	w := newReadyWorld()
	answer := ready.Decide(ready.Facts{Now: w.Now, Plan: w.Plan, Deployment: rules.Deployment{Version: "2"}})
	for _, r := range answer.Conditions {
		isInPlanOrLane := slices.Contains([]rules.ReadyCondition{"reversible", "quarantine", "plan", "freeze", "window", "working-hours"}, r.Condition)
		if r.State == rules.ConditionMet && !isInPlanOrLane {
			t.Errorf("%+v", r)
		}
	}
	if !answer.IsReady {
		t.Error("a hotfix is stopped by default")
	}
}

func TestAnOverrideCoversOnlyWhatWasAgreed(t *testing.T) {
	for name, test := range map[string]struct {
		change  func(*world)
		isReady bool
	}{
		"agreed":              {func(*world) {}, true},
		"not yet agreed":      {func(w *world) { w.Candidate.Override.AgreedAt = time.Time{} }, false},
		"expired":             {func(w *world) { w.Now = testNow.Add(2 * time.Hour) }, false},
		"another no":          {func(w *world) { w.lane.Ledger.QuarantinedVersions = []string{"2"} }, false},
		"a policy demands it": {func(w *world) { w.demand(rules.ReadySpec{BlockingConditions: []rules.ReadyCondition{"freeze"}}) }, false},
	} {
		w := newReadyWorld()
		w.startFreeze()
		w.Candidate.Override = &watcher.Override{Conditions: []rules.ReadyCondition{"freeze"}, RequiredVotesByGroup: oneOfQA, AgreedAt: testNow, ExpiresAt: testNow.Add(time.Hour)}
		test.change(w)
		if answer, freeze := w.decide("freeze"); answer.IsReady != test.isReady || freeze.State != rules.ConditionNotMet || freeze.IsOverridden == freeze.Blocks {
			t.Errorf("%s: ready: %t, %+v", name, answer.IsReady, freeze)
		}
	}
}

func TestAPlanCannotDropADemandByLeavingOutASetting(t *testing.T) {
	for _, c := range []rules.ReadyCondition{"error-budget", "on-call", "stakeholders"} {
		w := newReadyWorld()
		w.Plan.Objective, w.Plan.Authorities, w.Plan.Ready, w.Candidate = 0, nil, nil, watcher.Candidate{}
		if _, got := w.decide(c); got.Condition != "" {
			t.Errorf("nothing asks for %+v", got)
		}
		w.demand(rules.ReadySpec{BlockingConditions: []rules.ReadyCondition{c}})
		if _, got := w.decide(c); !got.Blocks {
			t.Errorf("%s: %+v", c, got)
		}
		w.MissingPlanReason = "No plan."
		if _, got := w.decide(c); !got.Blocks {
			t.Errorf("%s without a plan: %+v", c, got)
		}
	}
}

func TestAContingencyStandsInForARollback(t *testing.T) {
	w := newReadyWorld()
	w.Deployment.IsReversible, w.Plan.Rollbacks[0].ExecutorNameIfRollbackImpossible = new(false), "maintenance"
	if _, got := w.decide("reversible"); got.State != rules.ConditionMet || !strings.Contains(got.Text, "maintenance") {
		t.Errorf("%+v", got)
	}
}

func TestTextsFromOutsideStayOnOneShortLine(t *testing.T) {
	w := newReadyWorld()
	w.Executor.Confirmed = "ok\nyes \x1b[31m%s" + strings.Repeat("x", 1e5)
	if _, got := w.decide("executor"); len(got.Text) > 500 || strings.ContainsAny(got.Text, "\n\x1b") || !strings.Contains(got.Text, "%s") {
		t.Errorf("%.600q", got.Text)
	}
}

func TestNothingBlocksGoingBackOneVersion(t *testing.T) {
	decided := &watcher.Watch{Plan: &rules.Plan{}, Ruling: &authority.Ruling{}, RollbackDecision: &watcher.RollbackDecision{}}
	decided.RollbackTarget.Version = "0"
	announceReturn := func(version string) func(*watcher.Lane) {
		return func(l *watcher.Lane) {
			l.OpenWatch = &watcher.Watch{Plan: &rules.Plan{}, Ruling: &authority.Ruling{}, IsRollbackDeployment: true, Deployment: rules.Deployment{Version: version}}
			l.Ledger.LiveVersion, l.Ledger.PastWatches = version, []watcher.PastWatch{{Version: "2", Outcome: watcher.OutcomePassed}}
		}
	}
	for name, test := range map[string]struct {
		version     string
		change      func(*watcher.Lane)
		isGoingBack bool
	}{
		"the healthy version before":   {"2", func(*watcher.Lane) {}, true},
		"announced before asking":      {"2", announceReturn("2"), true},
		"only called a rollback":       {"9", announceReturn("9"), false},
		"an older one":                 {"1", func(*watcher.Lane) {}, false},
		"the live one":                 {"3", func(*watcher.Lane) {}, false},
		"a new one":                    {"4", func(*watcher.Lane) {}, false},
		"a quarantined one":            {"2", func(l *watcher.Lane) { l.Ledger.QuarantinedVersions = []string{"2"} }, false},
		"across a migration":           {"2", func(l *watcher.Lane) { l.Ledger.RollbackFloorVersion, l.Ledger.RollbackFloorDeployedAt = "3", testNow }, false},
		"a decided rollback's target":  {"0", func(l *watcher.Lane) { l.OpenWatch = decided }, true},
		"another one, during that one": {"2", func(l *watcher.Lane) { l.OpenWatch = decided }, false},
	} {
		w := newReadyWorld()
		w.startFreeze()
		w.demand(rules.ReadySpec{BlockingConditions: []rules.ReadyCondition{"freeze"}})
		w.Deployment.Version, w.lane.Ledger = test.version, watcher.Ledger{LiveVersion: "3", HealthyVersions: []string{"1", "2", "3"}}
		test.change(&w.lane)
		if answer, freeze := w.decide("freeze"); answer.IsReady != test.isGoingBack || answer.IsGoingBack != test.isGoingBack || freeze.State != rules.ConditionNotMet {
			t.Errorf("%s: %+v", name, answer.Readiness)
		}
	}
}

func TestAnotherBuildWithTheOldNameIsNoRollback(t *testing.T) {
	const commit, other, digest = "4f2a9c1d", "beef9c1d", "@sha256:aaaa"
	for name, test := range map[string]struct {
		commit, artifact       string
		isDecided, isGoingBack bool
	}{
		"no build is named":                  {isGoingBack: true},
		"the same commit":                    {commit: commit, isGoingBack: true},
		"the same digest, at a later commit": {commit: other, artifact: "mirror/shop:2" + digest, isGoingBack: true},
		"decided, at a later commit":         {commit: other, isDecided: true, isGoingBack: true},
		"the same commit, another spelling":  {commit: commit, artifact: "mirror/shop:2", isGoingBack: true},
		"another commit":                     {commit: other},
		"the same tag, at another commit":    {commit: other, artifact: "shop:2"},
		"another digest":                     {commit: commit, artifact: "shop:2@sha256:bbbb"},
		"decided, but another digest":        {artifact: "shop:2@sha256:bbbb", isDecided: true},
		"the build that was in trouble":      {artifact: "shop:2@sha256:cccc"},
	} {
		w := newReadyWorld()
		w.startFreeze()
		w.Deployment.Commit, w.Deployment.Artifact = test.commit, test.artifact
		w.lane.Ledger = watcher.Ledger{LiveVersion: "3", HealthyVersions: []string{"2", "3"}, PastWatches: []watcher.PastWatch{
			{Version: "2", Outcome: watcher.OutcomeBreachedButLeftLive, Build: watcher.Build{Artifact: "shop:2@sha256:cccc"}},
			{Version: "2", Outcome: watcher.OutcomePassed, Build: watcher.Build{Commit: commit, Artifact: "shop:2" + digest}},
			{Version: "3", Outcome: watcher.OutcomePassed},
			{Version: "2", Outcome: watcher.OutcomeCancelled},
		}}
		if test.isDecided {
			w.lane.OpenWatch = &watcher.Watch{Plan: &rules.Plan{}, Ruling: &authority.Ruling{}, RollbackDecision: &watcher.RollbackDecision{}}
			w.lane.OpenWatch.RollbackTarget.Version = "2"
		}
		if answer, target := w.decide("target"); answer.IsReady != test.isGoingBack || strings.Contains(target.Text, "with commit "+commit) == test.isGoingBack {
			t.Errorf("%s: ready: %t, %+v", name, answer.IsReady, target)
		}
	}
}

func TestAGateThatFailsOpenGetsNoYesIfAPolicyForbidsThat(t *testing.T) {
	for i := range 4 {
		w := newReadyWorld()
		w.demand(rules.ReadySpec{})
		w.DoesGateFailOpen, w.Plan.PowerLimitPolicies[0].Ready.ForbidsFailOpen = i&1 != 0, i&2 != 0
		if answer, got := w.decide("fail-open"); answer.IsReady == (i == 3) || got.Blocks == answer.IsReady {
			t.Errorf("case %d: %+v", i, answer)
		}
	}
}

func TestAnExecutorThatCannotLookForArtifactsOnlyWarns(t *testing.T) {
	w := newReadyWorld()
	w.Plan.Ready.BlockingConditions, w.RollbackTarget = []rules.ReadyCondition{"artifact"}, ready.ProbeResult{Err: ready.ErrExecutorCannotFindTargets}
	if answer, got := w.decide("artifact"); !answer.IsReady || got.State != rules.ConditionUnknown {
		t.Errorf("%+v", got)
	}
}

func (w *world) rollBackInStaging() {
	w.staging.Ledger.PastWatches[0].Outcome = watcher.OutcomeRolledBack
}

func TestARollbackInAnotherNamespaceOnlyWarns(t *testing.T) {
	t.Parallel()
	for _, block := range [][]rules.ReadyCondition{nil, {rules.ConditionElsewhere}} {
		w := newReadyWorld()
		w.rollBackInStaging()
		w.staging.ID = rules.LaneID{Service: "checkout.shop-prod", Environment: "production"}
		w.Plan.Ready.BlockingConditions = block
		w.Preview = watcher.WatchPreview{Lanes: []*watcher.Lane{&w.lane}, Namesakes: []*watcher.Lane{&w.staging}}
		got := ready.Decide(w.Facts).Conditions
		if !slices.ContainsFunc(got, func(c rules.ConditionResult) bool {
			return c.State == rules.ConditionNotMet && !c.Blocks && strings.Contains(c.Text, "2 was rolled back in namespace shop-prod.")
		}) {
			t.Errorf("with block = %v: %+v", block, got)
		}
	}
}

func TestAFloatingImageIsNoTarget(t *testing.T) {
	t.Parallel()
	w := newReadyWorld()
	w.Deployment.FloatingVersions = []string{"1"}
	if _, got := w.decide("target"); !strings.Contains(got.Text, "No rollback can go to 1") {
		t.Errorf("got %+v", got)
	}
	if got := w.Preview.TargetAmong([]watcher.ServedVersion{{Name: "1", IsNamedByExecutor: true}}); got.Version != "" {
		t.Errorf("the search finds %+v", got)
	}
}

func TestOnlyNamedEnvironmentsBlockAndOnlyNewCode(t *testing.T) {
	block := []rules.ReadyCondition{rules.ConditionElsewhere}
	for name, test := range map[string]struct {
		named  string
		change func(*world)
		blocks bool
	}{
		"it is named":                       {"staging", func(*world) {}, true},
		"another is named":                  {"ohio", func(*world) {}, false},
		"a plan can't narrow a policy":      {"ohio", func(w *world) { w.demand(rules.ReadySpec{BlockingConditions: block}) }, true},
		"another configuration of new code": {"staging", func(w *world) { w.Deployment.Version = "2+config.a" }, true},
		"another configuration of what runs well": {"staging", func(w *world) {
			w.Deployment.Version, w.lane.Ledger = "2+config.a", watcher.Ledger{LiveVersion: "2", HealthyVersions: []string{"2"}}
		}, false},
		"the target of a rollback that failed": {"staging", func(w *world) {
			w.lane.Ledger.PastWatches = []watcher.PastWatch{{Version: "3", Outcome: watcher.OutcomeRollbackFailed, AttemptedRollbackTarget: "2"}}
		}, false},
	} {
		w := newReadyWorld()
		w.rollBackInStaging()
		w.Plan.Ready.BlockingConditions, w.Plan.Ready.Elsewhere = block, []string{test.named}
		test.change(w)
		if _, got := w.decide(rules.ConditionElsewhere); got.Blocks != test.blocks || got.State != rules.ConditionNotMet {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
