package audit_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// story is the journal of one rollback. Entries without a kind are left out, so early, middle and late are room for more.
type story struct {
	prepared, early, opened, asked, told, voted, middle, spent, decided, intended, done, late watcher.Entry
}

const (
	watchSeq, questionSeq = 3, 4

	auto, order, votes = watcher.DecidedAutomatically, watcher.DecidedByOrder, watcher.DecidedByVotes
	silence, countdown = watcher.DecidedByVoteTimeout, watcher.DecidedByVetoCountdown
)

func (s *story) audit() (found []string) {
	var entries []watcher.Entry
	for i, e := range []watcher.Entry{s.prepared, s.early, s.opened, s.asked, s.told, s.voted, s.middle, s.spent, s.decided, s.intended, s.done, s.late} {
		if e.Seq, e.Lane = uint64(i+1), watchertest.CheckoutLaneID; e.Kind != "" {
			entries = append(entries, e)
		}
	}
	for _, f := range audit.CheckEntries(entries).Findings {
		found = append(found, f.Description)
	}
	return found
}

func voteOf(person string, choice authority.VoteChoice) *authority.Vote {
	return &authority.Vote{QuestionSeq: questionSeq, Person: person, Choice: choice, Proof: authority.NewClaimedLocalNameProof(person)}
}

// newStory returns a journal without findings. ana has deployed, and ben and eve are on call with her.
func newStory(by string) *story {
	plan := watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout))
	clause, d := &plan.Authorities[0], rules.Deployment{Version: "2", DeployedBy: "ana"}
	clause.Power = map[string]rules.Power{auto: rules.PowerAuto, order: rules.PowerAuto, votes: rules.PowerAsk, silence: rules.PowerAsk, countdown: rules.PowerVeto}[by]
	one := map[string]int{"oncall": 1}
	plan.Ready, plan.UnattendedRollbackBudget = &rules.ReadySpec{}, &rules.UnattendedRollbackBudget{MaxUnattendedRollbacks: 1, Period: watchertest.Minutes(60)}
	plan.Ready.OverrideVotesByGroup = one
	ruling := authority.Ruling{
		Power: clause.Power, DecidingRuleName: "errors", MatchedAuthority: *clause, AskedPeopleByGroup: plan.PeopleByGroup,
		RollbackTarget: authority.RollbackTarget{Version: "1"}, Evaluations: []rules.Evaluation{{RuleName: "errors", Verdict: rules.VerdictBreached}},
	}
	s := &story{
		prepared: watcher.Entry{Kind: watcher.EntryCandidatePrepared, NoteTopic: watcher.NoteTopicOverrideVoted, Plan: plan, Candidate: &watcher.Candidate{
			Deployment: d,
			Approvals:  []watcher.Approval{{ApprovedAt: startTime, RequiredVotesByGroup: one, PeopleByGroup: plan.PeopleByGroup, Votes: []authority.Vote{*voteOf("ben", authority.ChoiceApprove)}}},
			Override:   &watcher.Override{AgreedAt: startTime, PeopleByGroup: plan.PeopleByGroup, Votes: []authority.Vote{*voteOf("ben", authority.ChoiceOverride)}},
		}},
		opened:   watcher.Entry{Kind: watcher.EntryWatchOpened, Plan: plan, Deployment: &d},
		asked:    watcher.Entry{Kind: watcher.EntryRulingChanged, At: startTime, Ruling: new(ruling)},
		told:     watcher.Entry{Kind: watcher.EntryNotificationDeliveryEnded, At: startTime, NotificationDelivery: &watcher.NotificationDelivery{NotifiedEntrySeq: questionSeq, Receipt: "1"}},
		spent:    charge(watchSeq, watchertest.CheckoutLaneID),
		decided:  watcher.Entry{Kind: watcher.EntryRollbackDecided, At: startTime.Add(10 * time.Minute), Ruling: new(ruling), RollbackDecision: &watcher.RollbackDecision{DecisionMethod: by}},
		intended: watcher.Entry{Kind: watcher.EntryRollbackIntended, RollbackIntent: &actions.RollbackIntent{ExecutorName: "tool", Subject: actions.RollbackSubject{TargetVersion: "1"}}},
		done:     watcher.Entry{Kind: watcher.EntryRollbackEnded, RollbackResult: &actions.RollbackResult{}},
	}
	switch by {
	case votes:
		s.vote("ben", authority.ChoiceRollBack)
	case order:
		s.decided.Order = voteOf("ben", authority.ChoiceRollBack)
	}
	return s
}

// follow makes the decision follow an automatic one of watch 1.
func (s *story) follow() {
	id := watchertest.CheckoutLaneID
	part := release.Part{Moves: true, Workload: release.Workload{Service: id.Service, Environment: id.Environment, From: "2", To: "1"}}
	s.early = watcher.Entry{
		Kind: watcher.EntryRollbackDecided, WatchSeq: 1, RollbackDecision: &watcher.RollbackDecision{DecisionMethod: auto},
		Ruling: &authority.Ruling{Power: rules.PowerAuto, Release: &release.Whole{Parts: []release.Part{part}}},
	}
	s.decided.RollbackDecision.DecisionMethod = watcher.DecidedWithRelease
	s.decided.Ruling.Release = &release.Whole{Lead: release.Ref{Lane: id, WatchSeq: 1}}
}

func (s *story) vote(person string, choice authority.VoteChoice) {
	s.voted = watcher.Entry{Kind: watcher.EntryVoted, Vote: voteOf(person, choice)}
}

func charge(watch uint64, lane rules.LaneID) watcher.Entry {
	return watcher.Entry{Kind: watcher.EntryBudgetCharged, At: startTime, BudgetCharge: &watcher.RollbackBudgetCharge{WatchSeq: watch, Lane: lane}}
}

func cancellation(person string) watcher.Entry {
	return watcher.Entry{Kind: watcher.EntryWatchClosed, Order: voteOf(person, authority.OrderCancelWatch)}
}

var (
	weakEvidence = []authority.PowerLimit{{Name: "evidence", MaxPower: rules.PowerAsk}}
	spentBudget  = []authority.PowerLimit{{Name: "budget", MaxPower: rules.PowerAsk, IsSafetyGuard: true}}
	escalation   = watcher.Entry{Kind: watcher.EntryRemindedOrEscalated, Reminder: &watcher.Reminder{Occasion: watcher.ReminderOnEscalation}}
)

var forgeries = []struct {
	by, want string
	edit     func(*story)
}{
	{auto, "has no ruling", func(s *story) { s.decided.Ruling = nil }},
	{auto, "no open watch", func(s *story) { s.middle.Kind = watcher.EntryWatchClosed }},
	{auto, "wasn't intended", func(s *story) { s.done.RollbackResult.IdempotencyKey = "other" }},
	{auto, "has already ended", func(s *story) { s.late = s.done }},
	{auto, "comes after the decision", func(s *story) { s.late = s.asked }},
	{auto, `"budget" allows only ask`, func(s *story) { s.decided.Ruling.PowerLimits = spentBudget }},
	{auto, "never decided", func(s *story) { s.decided.Kind = "" }},
	{auto, "already intended", func(s *story) { s.late = s.intended }},
	{auto, `to restore "0"`, func(s *story) { s.intended.RollbackIntent.Subject.TargetVersion = "0" }},
	{auto, "runs other", func(s *story) { s.intended.RollbackIntent.ExecutorName = "other" }},
	{votes, "instead of a rollback", func(s *story) { s.decided.Ruling.FallbackExecutorName = "banner" }},
	{auto, "wasn't charged", func(s *story) { s.spent.Kind = "" }},
	{silence, "service's rollback budget", func(s *story) { s.early = charge(1, watchertest.CheckoutLaneID) }},
	{auto, "budget of all services", func(s *story) {
		s.early, s.spent.BudgetCharge.OverallBudgetLimit = charge(1, rules.LaneID{}), &rules.OverallBudget{Limit: s.opened.Plan.UnattendedRollbackBudget}
	}},
	{auto, "as approved", func(s *story) { s.prepared.Candidate.Approvals[0].Votes[0].Person = "ana" }},
	{auto, "overrides", func(s *story) { s.prepared.Candidate.Override.Votes = nil }},
	{auto, "already has the decision", func(s *story) { s.late = s.decided }},
	{auto, "discovered version", func(s *story) { s.opened.DiscoveredVersion = "2" }},
	{order, "not of a person", func(s *story) { s.decided.Order.Proof.Subject = "" }},
	{order, "not of a person", func(s *story) { s.opened.Plan.Bots = rules.BotNames{"ben"} }},
	{auto, "which is unknown", func(s *story) { s.decided.RollbackDecision.DecisionMethod = "dice" }},
	{auto, "automatically with power ask", func(s *story) { s.decided.Ruling.Power = rules.PowerAsk }},
	{order, "no [[authority]]", func(s *story) { s.opened.Plan.Authorities[0].Power = rules.PowerAsk }},
	{auto, "a policy", func(s *story) {
		s.opened.Plan.PowerLimitPolicies = []rules.PowerLimitPolicy{{MaxPower: rules.PowerAsk}}
	}},
	{auto, "no rule was breached", func(s *story) { s.decided.Ruling.IsForMissingData = true }},
	{auto, "no rule was breached", func(s *story) { s.decided.Ruling.Evaluations = nil }},
	{countdown, "is blind", func(s *story) { s.decided.Ruling.Evaluations[0].Verdict = rules.VerdictBlind }},
	{votes, "by votes, but no question", func(s *story) { s.asked.Ruling.Power = rules.PowerNotify }},
	{votes, "Too few", func(s *story) { s.voted.Kind = "" }},
	{votes, "Too few", func(s *story) {
		s.middle.Kind, s.middle.Vote = watcher.EntryVoted, voteOf("ben", authority.ChoiceWithdrawVote)
	}},
	{votes, "Too few", func(s *story) { s.opened.Deployment.DeployedBy = "" }},
	{votes, "something else", func(s *story) { s.asked.Ruling.RollbackTarget.Version = "0" }},
	{votes, "easier", func(s *story) { s.opened.Plan.Authorities[0].RequiredVotesByGroup = map[string]int{"oncall": 2} }},
	{silence, "easier", func(s *story) { s.opened.Plan.Authorities[0].OnVoteTimeout = rules.KeepOnVoteTimeout }},
	{silence, "easier", func(s *story) { s.asked.Ruling.MatchedAuthority.VoteTimeout = 0 }},
	{silence, "on timeout, but no question", func(s *story) {
		s.middle.Kind, s.middle.NoteTopic = watcher.EntryNoted, watcher.NoteTopicVersionKeptByVotes
	}},
	{countdown, "countdown with power ask", func(s *story) { s.asked.Ruling.Power = rules.PowerAsk }},
	{silence, `lead to "keep"`, func(s *story) { s.asked.Ruling.MatchedAuthority.OnVoteTimeout = "" }},
	{silence, `lead to "keep"`, func(s *story) { s.asked.Ruling.FallbackExecutorName = "banner" }},
	{silence, "requires votes", func(s *story) { s.asked.Ruling.PowerLimits = weakEvidence }},
	{silence, "requires votes", func(s *story) { s.asked.Ruling.PowerLimits, s.asked.Ruling.SilenceNeedsEvidence = spentBudget, true }},
	{silence, "requires votes", func(s *story) { s.decided.Ruling.PowerLimits, s.asked.Ruling.SilenceNeedsEvidence = weakEvidence, true }},
	{silence, "0 of 1 escalations", func(s *story) { s.asked.Ruling.MatchedAuthority.Escalations = []rules.EscalationStep{{}} }},
	{silence, "1 of 0 escalations", func(s *story) { s.middle = escalation }},
	{countdown, "came from eve", func(s *story) { s.vote("eve", authority.ChoiceKeepVersion) }},
	{silence, "no delivery", func(s *story) { s.told.NotificationDelivery.Receipt = "" }},
	{silence, "1s before the deadline", func(s *story) { s.told.At = startTime.Add(time.Second) }},
	{silence, "1m0s before the deadline", func(s *story) { s.middle.Kind, s.middle.ClockStep = watcher.EntryNoted, time.Minute }},
	{votes, "isn't open", func(s *story) { s.voted.Vote.QuestionSeq++ }},
	{votes, "vote of zoe, who wasn't asked", func(s *story) { s.vote("zoe", authority.ChoiceRollBack) }},
	{silence, "vote of ana, who deployed", func(s *story) { s.vote("ana", authority.ChoiceKeepVersion) }},
	{votes, "vote of ben, whose identity", func(s *story) { s.voted.Vote.Proof.Method = "" }},
	{auto, "names zoe", func(s *story) {
		s.middle = watcher.Entry{Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicVoteRefused, Vote: &authority.Vote{Person: "zoe"}}
	}},
	{auto, "names none", func(s *story) { s.follow(); s.decided.Ruling.Release = nil }},
	{auto, "hasn't decided that", func(s *story) { s.follow(); s.early.Ruling.Release.Parts[0].To = "0" }},
	{auto, "is not reversible", func(s *story) { s.follow(); s.opened.Deployment.IsReversible = new(false) }},
	{votes, "of its own plan", (*story).follow},
	{auto, "doesn't say so", (*story).follow},
	{auto, "charged for a release", func(s *story) { s.decided.RollbackDecision.ChargedToWatchSeq = watchSeq }},
	{order, "no order confirmed the versions", func(s *story) { s.opened.ReopensWatchSeq = 1 }},
	{auto, "cancels the watch", func(s *story) { s.late = cancellation("ben") }},
	{silence, "from ana, who deployed", func(s *story) { s.middle = cancellation("ana") }},
	{silence, "from zoe, who wasn't asked", func(s *story) { s.middle = cancellation("zoe") }},
	{silence, "agreed to keep", func(s *story) {
		s.middle, s.opened.Plan.Authorities[0].RequiredVotesByGroup["oncall"] = cancellation("ben"), 2
	}},
}

func TestHonestJournalsHaveNoFindings(t *testing.T) {
	for _, by := range []string{auto, order, votes, silence, countdown} {
		if found := newStory(by).audit(); len(found) > 0 {
			t.Errorf("%s: %q", by, found)
		}
	}
}

func TestVotesAndDeadlinesOutlastOnlyARulingThatKeepsTheQuestion(t *testing.T) {
	for _, by := range []string{votes, silence, countdown} {
		for _, keeps := range []bool{true, false} {
			s := newStory(by)
			s.middle = s.asked
			s.middle.At, s.middle.KeepsQuestion = startTime.Add(time.Minute), keeps
			if found := s.audit(); keeps != (len(found) == 0) {
				t.Errorf("%s, keeps=%t: %q", by, keeps, found)
			}
		}
	}
}

func TestEveryFindingHasAJournalThatCausesIt(t *testing.T) {
	var caused []string
	for i, f := range forgeries {
		s := newStory(f.by)
		f.edit(s)
		wanted := slices.DeleteFunc(s.audit(), func(text string) bool { return !strings.Contains(text, f.want) })
		if caused = append(caused, wanted...); len(wanted) == 0 {
			t.Errorf("forgery %d: no %q in %q", i, f.want, s.audit())
		}
	}
	verb := regexp.MustCompile(`%[a-z]`)
	for _, format := range listFindingFormats(t) {
		if pattern := regexp.MustCompile("^" + verb.ReplaceAllString(regexp.QuoteMeta(format), ".*") + "$"); !slices.ContainsFunc(caused, pattern.MatchString) {
			t.Errorf("add a forgery that causes %q", format)
		}
	}
}

// listFindingFormats reads the calls of addFinding in the package's source.
func listFindingFormats(t *testing.T) (formats []string) {
	t.Helper()
	paths, _ := filepath.Glob("*.go")
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			call, isCall := node.(*ast.CallExpr)
			if !isCall {
				continue
			}
			if method, is := call.Fun.(*ast.SelectorExpr); !is || method.Sel.Name != "addFinding" {
				continue
			}
			literal, is := call.Args[1].(*ast.BasicLit)
			if !is {
				t.Fatalf("%s: the text of a finding must be a literal", path)
			}
			format, _ := strconv.Unquote(literal.Value)
			formats = append(formats, format)
		}
	}
	if len(formats) == 0 {
		t.Fatal("the source has no call of addFinding")
	}
	return formats
}
