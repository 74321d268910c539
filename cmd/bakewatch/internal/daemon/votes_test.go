package daemon

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/integrations/slack"
	"github.com/bakewatch/bakewatch/integrations/slack/slacktest"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

type testVoterRole string

const (
	voterRoleAskedToVote    testVoterRole = "a person who is asked"
	voterRoleInOtherGroup   testVoterRole = "a member of another group"
	voterRoleWithoutGroup   testVoterRole = "a person in no group"
	voterRoleDeployer       testVoterRole = "the deployer"
	voterRoleChangeAuthor   testVoterRole = "an author"
	voterRoleWithoutAccount testVoterRole = "a person who may not use this transport"
	voterRoleUnknownPerson  testVoterRole = "an unknown person"
)

var testVoterNamesByRole = map[testVoterRole]string{voterRoleAskedToVote: "ben", voterRoleInOtherGroup: "zoe", voterRoleWithoutGroup: "kim", voterRoleDeployer: "ana", voterRoleChangeAuthor: "eve", voterRoleWithoutAccount: "dan", voterRoleUnknownPerson: "mallory"}

type testQuestionState string

const (
	questionStateNeverAsked           testQuestionState = "never asked"
	questionStateOpen                 testQuestionState = "open"
	questionStateReplaced             testQuestionState = "replaced by another question"
	questionStateAnsweredWithRollBack testQuestionState = "decided by votes"
	questionStateAnsweredWithKeep     testQuestionState = "answered with keep"
	questionStateWithdrawn            testQuestionState = "withdrawn"
	questionStateExpired              testQuestionState = "expired"
	questionStateWatchClosed          testQuestionState = "of a closed watch"
	questionStateAlreadyVotedOn       testQuestionState = "with a vote of the same person"
	questionStateOneKeepMissing       testQuestionState = "with all but one vote to keep"
	questionStateCountdown            testQuestionState = "a countdown"
)

var allTestQuestionStates = []testQuestionState{questionStateNeverAsked, questionStateOpen, questionStateReplaced, questionStateAnsweredWithRollBack, questionStateAnsweredWithKeep, questionStateWithdrawn, questionStateExpired, questionStateWatchClosed, questionStateAlreadyVotedOn}

var (
	errTestVoteAfterWatchEnded     = errors.New("has ended")
	errTestVoteWithoutOpenQuestion = errors.New("no question is open")
)

// expectedErrorForIdentifiedVoter returns why a vote of an identified person doesn't count, or nil. The rules are
// the same for all transports.
func expectedErrorForIdentifiedVoter(who testVoterRole, question testQuestionState, choice authority.VoteChoice) error {
	switch {
	case question == questionStateWatchClosed:
		return errTestVoteAfterWatchEnded
	case question != questionStateOpen && question != questionStateReplaced && question != questionStateAlreadyVotedOn:
		return errTestVoteWithoutOpenQuestion
	case question == questionStateReplaced:
		return authority.ErrVoteForOtherQuestion
	case who == voterRoleInOtherGroup || who == voterRoleWithoutGroup || who == voterRoleUnknownPerson:
		return authority.ErrVoterNotAsked
	case (who == voterRoleDeployer || who == voterRoleChangeAuthor) && choice == authority.ChoiceKeepVersion:
		return authority.ErrVoterBarred
	case question == questionStateAlreadyVotedOn && choice == authority.ChoiceMoreVotingTime:
		return authority.ErrMoreTimeAlreadyAsked
	case question == questionStateAlreadyVotedOn && who == voterRoleAskedToVote:
		return authority.ErrAlreadyVoted
	}
	return nil
}

// testVoterIdentityStatus is how well a voter's identity is proven.
type testVoterIdentityStatus int

const (
	identityStatusProven                     testVoterIdentityStatus = iota
	identityStatusKnownToExternalServiceOnly                         // there is no [person.NAME]
	identityStatusUnproven
	identityStatusRejected         // refused before the vote is read
	identityStatusRejectedNoMetric // the same, but not by Bakewatch, so it isn't counted
)

type testVoteTransport struct {
	name                       string
	authMethod                 authority.AuthMethod
	voteChoiceToSend           authority.VoteChoice
	votesWithoutNamingQuestion bool // the vote names no question
	hidesResult                bool // the voter isn't told the result
	// identityStatusByRole lists the exceptions. All others are identityStatusProven.
	identityStatusByRole map[testVoterRole]testVoterIdentityStatus
	// expectedErrorTextOverrideByRole are the errors shown to people who aren't identified, if not the usual one.
	expectedErrorTextOverrideByRole map[testVoterRole]string
	sendVote                        func(t *testing.T, c voteTestCase) (counted bool, told string)
}

// voteTestCase is one vote on a question of its own.
type voteTestCase struct {
	testVoteTransport
	testVoterRole
	testQuestionState
	watchSeq, questionSeq uint64
	lastSeqBeforeVote     uint64
	disarmDuration        rules.Duration
	endedWatchSeq         uint64 // an earlier watch of the lane, for a false alarm report
}

func (c voteTestCase) String() string {
	return fmt.Sprintf("%s: %s, question %s", c.name, c.testVoterRole, c.testQuestionState)
}

// journaledTestVote is how the journal records a vote, such as "voted ben slack". It is empty if there is
// no record.
type journaledTestVote struct{ summary, refusalReason string }

func (c voteTestCase) expectedResult() (counted bool, written journaledTestVote, told string) {
	question := c.testQuestionState
	if c.votesWithoutNamingQuestion && question == questionStateReplaced {
		question = questionStateOpen
	}
	isLateCommand := question == questionStateExpired && c.voteChoiceToSend == authority.ChoiceRollBack && c.authMethod != authority.AuthSlack && c.authMethod != authority.AuthSignedLink
	if isLateCommand && c.identityStatusByRole[c.testVoterRole] == identityStatusProven && expectedErrorForIdentifiedVoter(c.testVoterRole, questionStateOpen, c.voteChoiceToSend) == nil {
		question = questionStateOpen // it is an order, and the first vote on that
	}
	switch c.identityStatusByRole[c.testVoterRole] {
	case identityStatusProven:
		switch err := expectedErrorForIdentifiedVoter(c.testVoterRole, question, c.voteChoiceToSend); {
		case err == nil:
			return true, journaledTestVote{summary: "voted " + testVoterNamesByRole[c.testVoterRole] + " " + string(c.authMethod)}, ""
		case errors.Is(err, errTestVoteAfterWatchEnded):
			return false, journaledTestVote{}, err.Error()
		default:
			return false, journaledTestVote{"refused " + testVoterNamesByRole[c.testVoterRole] + " " + string(c.authMethod), err.Error()}, err.Error()
		}
	case identityStatusKnownToExternalServiceOnly:
		written = journaledTestVote{anonymousRefusalSummaryPrefix + string(c.authMethod), authority.ErrIdentityNotProven.Error()}
	case identityStatusUnproven:
		written = journaledTestVote{anonymousRefusalSummaryPrefix, "identity isn't proven"}
	case identityStatusRejected, identityStatusRejectedNoMetric:
	}
	if question != questionStateOpen && question != questionStateAlreadyVotedOn {
		written = journaledTestVote{}
	}
	told = c.expectedErrorTextOverrideByRole[c.testVoterRole]
	if told == "" {
		told = authority.ErrIdentityNotProven.Error()
	}
	return false, written, told
}

// anonymousRefusalSummaryPrefix starts the record of a refused vote without a person.
const anonymousRefusalSummaryPrefix = "refused  "

func extractJournaledTestVotes(e watcher.Entry) []journaledTestVote {
	switch {
	case e.Kind == watcher.EntryVoted:
		return []journaledTestVote{{summary: "voted " + e.Vote.Person + " " + string(e.Vote.Proof.Method)}}
	case e.NoteTopic == watcher.NoteTopicVoteRefused:
		return []journaledTestVote{{"refused " + e.Vote.Person + " " + string(e.Vote.Proof.Method), e.Text}}
	}
	return nil
}

// The test covers every transport, role and state of a question. The same rules apply to all of
// them, refused votes are in the journal, and voters are told why.
func TestVotingRulesAreTheSameForAllTransports(t *testing.T) {
	unproven := map[string]int{} // by the kind of daemon
	playVoteCases(t, voteTestCasesForTransports, func(t *testing.T, p *voteTestDaemon) {
		for _, c := range p.voteCases {
			p.castAndCheckVote(t, c)
		}
		entries := p.readJournal(t)
		for _, c := range p.voteCases {
			c.checkVoteInJournal(t, entries)
		}
		unproven[t.Name()] += p.checkAuditAndRefusedVoteCounts(t, entries)
		p.checkRefusedRequestCount(t)
	})
	for name, count := range unproven {
		if count == 0 {
			t.Errorf("%s: no unproven vote was audited", name)
		}
	}
}

func (p *voteTestDaemon) castAndCheckVote(t *testing.T, c voteTestCase) {
	t.Helper()
	counts, _, says := c.expectedResult()
	if counted, told := c.sendVote(t, c); counted != counts || !c.hidesResult && !strings.Contains(told, says) {
		t.Errorf("%s: counted %t, response %q; want %t, %q", c, counted, told, counts, says)
	}
}

func (c voteTestCase) checkVoteInJournal(t *testing.T, entries []watcher.Entry) {
	t.Helper()
	_, want, _ := c.expectedResult()
	var got []journaledTestVote
	for _, e := range entries {
		if e.WatchSeq == c.watchSeq && e.Seq > c.lastSeqBeforeVote {
			got = append(got, extractJournaledTestVotes(e)...)
		}
	}
	switch {
	case len(got) == 0 && want == journaledTestVote{}:
	case len(got) != 1 || got[0].summary != want.summary || !strings.Contains(got[0].refusalReason, want.refusalReason):
		t.Errorf("%s: journal %q, want %q", c, got, want)
	case want.summary == anonymousRefusalSummaryPrefix && strings.Contains(got[0].refusalReason, testVoterNamesByRole[c.testVoterRole]):
		t.Errorf("%s: the journal names an unidentified person: %q", c, got)
	}
}

func (p *voteTestDaemon) checkAuditAndRefusedVoteCounts(t *testing.T, entries []watcher.Entry) (unproved int) {
	t.Helper()
	result, broken := audit.CheckEntries(entries), watchertest.FindInvariantViolations(watchertest.RunResult{Entries: entries})
	if len(result.Findings) > 0 || len(broken) > 0 {
		t.Errorf("findings: %v; violated invariants: %v", result.Findings, broken)
	}
	refused := 0
	for _, c := range p.voteCases {
		_, written, _ := c.expectedResult()
		if strings.HasPrefix(written.summary, "refused") {
			refused++
		}
		if strings.HasPrefix(written.summary, anonymousRefusalSummaryPrefix) {
			unproved++
		}
	}
	if result.RefusedVoteCount != refused || result.UnprovenVoteCount != unproved || refused == 0 {
		t.Errorf("audited %d refused and %d unproven votes, want %d and %d", result.RefusedVoteCount, result.UnprovenVoteCount, refused, unproved)
	}
	return unproved
}

// checkRefusedRequestCount expects that every vote of an unidentified person is counted.
func (p *voteTestDaemon) checkRefusedRequestCount(t *testing.T) {
	t.Helper()
	want := 0
	for _, c := range p.voteCases {
		if how := c.identityStatusByRole[c.testVoterRole]; how == identityStatusKnownToExternalServiceOnly || how == identityStatusUnproven || how == identityStatusRejected {
			want++
		}
	}
	if got := p.refusedRequestCount(t); got != want {
		t.Errorf("%d refused requests counted, want %d", got, want)
	}
}

func (p *voteTestDaemon) refusedRequestCount(t *testing.T) (n int) {
	t.Helper()
	families, err := p.metrics.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == "bakewatch_requests_refused_total" {
				n += int(m.GetCounter().GetValue())
			}
		}
	}
	return n
}

func TestUnsignedCallbacksAreCounted(t *testing.T) {
	p := &voteTestDaemon{slackWorkspace: slacktest.StartFakeWorkspace(t)}
	p.startWithQuestionsForVoteCases(t, newTestLocalTrustDaemonTOML(p.slackWorkspace.URL))
	for i, path := range []string{slack.InteractionCallbackPath, pagerduty.WebhookPath} {
		status, told := p.sendPOST(t, path, contentTypeJSON, "{}", func(*http.Request) {})
		if n := p.refusedRequestCount(t); status != http.StatusUnauthorized || n != i+1 {
			t.Errorf("%s: %d %s; %d counted", path, status, told, n)
		}
	}
}

// voteTestCasesForTransports combines all transports, roles and states.
func voteTestCasesForTransports(transports []testVoteTransport) (cells []voteTestCase) {
	for _, with := range transports {
		for who := range testVoterNamesByRole {
			for _, question := range allTestQuestionStates {
				cells = append(cells, voteTestCase{testVoteTransport: with, testVoterRole: who, testQuestionState: question})
			}
			if keep := with; with.voteChoiceToSend == authority.ChoiceRollBack && (who == voterRoleDeployer || who == voterRoleChangeAuthor || who == voterRoleAskedToVote) {
				keep.name, keep.voteChoiceToSend = with.name+", keep", authority.ChoiceKeepVersion
				cells = append(cells, voteTestCase{testVoteTransport: keep, testVoterRole: who, testQuestionState: questionStateOpen})
			}
		}
	}
	slices.SortFunc(cells, func(a, b voteTestCase) int { return strings.Compare(a.String(), b.String()) })
	return cells
}
