package watcher

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// The topics of `prepared` entries, besides NoteTopicVoteRefused.
const (
	NoteTopicCandidateUpdated NoteTopic = "candidate"       // its description, evidence or answer has changed
	NoteTopicApprovalAsked    NoteTopic = "approval-asked"  // people are asked to approve a phase
	NoteTopicApprovalVoted    NoteTopic = "approval-voted"  // approve, reject or withdraw
	NoteTopicApprovalVoided   NoteTopic = "approval-void"   // an update made votes or a question void
	NoteTopicOverrideVoted    NoteTopic = "override"        // a vote to override an answer
	NoteTopicReleasePlanned   NoteTopic = "release-planned" // the notice to stakeholders
)

// CandidateInput is a preparation or a vote.
type CandidateInput struct {
	Version     string
	Plan        rules.Plan
	OnCall      OnCallPeople
	Preparation *Preparation
	Vote        *authority.Vote
	// KnownVoteRefusal is set if the vote doesn't count, whatever the question says.
	KnownVoteRefusal error
}

// stakeholderNoticeRetryDelay keeps a pipeline that polls from repeating a failed notice at once.
const stakeholderNoticeRetryDelay = 10 * time.Minute

// CheckCandidateInput returns why the input is refused, or nil.
func (l Lane) CheckCandidateInput(in CandidateInput, now time.Time) error {
	c, _ := l.FindCandidate(in.Version)
	switch {
	case in.KnownVoteRefusal != nil:
		return in.KnownVoteRefusal
	case in.Vote != nil:
		_, err := c.withVote(*in.Vote, in.Plan, in.OnCall)
		return err
	case c.WithPreparation(*in.Preparation, in.Plan, now).isTooLarge():
		return fmt.Errorf("the description and evidence of %s would exceed %d KiB: shorten the texts and link to the rest", in.Version, maxCandidateDescriptionBytes>>10)
	}
	for _, r := range in.Preparation.Deployment.Evidence {
		if err := l.checkResultIsNew(c, in.Preparation.Deployment, r); err != nil {
			return err
		}
	}
	return nil
}

// newCandidateEntry records the input, and then asks and tells whom that makes due.
func (l Lane) newCandidateEntry(laneInput LaneInput) (Entry, bool) {
	in, now := laneInput.Candidate, laneInput.Now
	if in == nil {
		return Entry{}, false
	}
	c, _ := l.FindCandidate(in.Version)
	if in.Vote == nil || !isSameJSON(c.LastVote, in.Vote) {
		switch err := l.CheckCandidateInput(*in, now); {
		case err != nil && in.Vote != nil:
			e, ok := newVoteRefusalNote(l.refusedCandidateVotes, *in.Vote, err)
			e.Kind = EntryCandidatePrepared
			return e, ok
		case err != nil:
			return Entry{}, false
		case in.Vote != nil:
			return c.newVoteEntry(*in, now), true
		}
		if next := l.OpenWatch.withRenewedResults(c.WithPreparation(*in.Preparation, in.Plan, now), in.Preparation.Deployment.Evidence, now); !isSameJSON(next, c) {
			topic, text := describeCandidateUpdate(c, next)
			return next.toEntry(topic, text, in.Plan, now), true
		}
	}
	return c.newApprovalQuestionOrStakeholderNotice(*in, now)
}

func (c Candidate) newApprovalQuestionOrStakeholderNotice(in CandidateInput, now time.Time) (Entry, bool) {
	if !c.WasReadyRequested {
		return Entry{}, false
	}
	required := in.Plan.FindReadyRequirements(c.Deployment, now)
	if phase, isDue := c.findPhaseToAsk(required.Phases); isDue {
		a := c.newApproval(phase.RequiredVotesByGroup, in.Plan, in.OnCall)
		a.PhaseName = phase.Name
		c.Approvals = append(slices.Clip(c.Approvals), a)
		return c.withVotesCounted(in.Plan, now).toEntry(NoteTopicApprovalAsked, a.DescribeState(), in.Plan, now), true
	}
	n := c.StakeholderNotice
	isNoticeDue := n == nil || c.StakeholdersToldAt.IsZero() && !n.FailedAt.IsZero() && now.Sub(n.FailedAt) >= stakeholderNoticeRetryDelay
	return c.toEntry(NoteTopicReleasePlanned, "Telling stakeholders of the release.", in.Plan, now),
		isNoticeDue && c.lacksAtMostStakeholderNotice() && required.TellsStakeholdersBefore && len(in.Plan.NotificationChannels.StakeholderChannels) > 0
}

// lacksAtMostStakeholderNotice keeps stakeholders from hearing of a release that is refused, or not yet described.
func (c Candidate) lacksAtMostStakeholderNotice() bool {
	answer, wasAsked := c.LastAnswer()
	return wasAsked && !answer.IsGoingBack && !slices.ContainsFunc(answer.Conditions, func(r rules.ConditionResult) bool {
		return r.Blocks && r.Condition != rules.ConditionStakeholders
	})
}

// newVoteEntry takes a vote that counts.
func (c Candidate) newVoteEntry(in CandidateInput, now time.Time) Entry {
	c, _ = c.withVote(*in.Vote, in.Plan, in.OnCall)
	topic, text := NoteTopicApprovalVoted, DescribeVotes([]authority.Vote{*in.Vote})
	if in.Vote.Choice == authority.ChoiceOverride {
		topic, text = NoteTopicOverrideVoted, text+" "+c.Override.DescribeState()
	} else if a, ok := findFirst(c.Approvals, func(a Approval) bool { return a.QuestionSeq == in.Vote.QuestionSeq }); ok {
		text += " " + a.DescribeState()
	}
	return c.toEntry(topic, text, in.Plan, now)
}

// toEntry includes only what notifications and audits need of the plan.
func (c Candidate) toEntry(topic NoteTopic, text string, plan rules.Plan, now time.Time) Entry {
	c.ChangedAt = now
	return Entry{Kind: EntryCandidatePrepared, NoteTopic: topic, Text: text, Candidate: &c, Plan: &rules.Plan{
		Service: plan.Service, Owner: plan.Owner, Hash: plan.Hash, Bots: plan.Bots, Ready: plan.Ready,
		NotificationChannels: plan.NotificationChannels, PagingChannelsByGroup: plan.PagingChannelsByGroup,
	}}
}

func applyCandidateEntry(l *Lane, e Entry) {
	switch {
	case e.Vote != nil:
		l.refusedCandidateVotes = append(slices.Clip(l.refusedCandidateVotes), RefusedVote{*e.Vote, e.Text})
	case e.NoteTopic == NoteTopicApprovalAsked:
		l.refusedCandidateVotes = nil
	}
}

// describeCandidateUpdate says what is new, and what no longer counts because of it.
func describeCandidateUpdate(before, after Candidate) (NoteTopic, string) {
	var sentences, void []string
	if !before.IsSameBuild(after.exactDeployment()) {
		sentences = append(sentences, "It is now another commit or artifact, so its earlier evidence doesn't count.")
	}
	for _, r := range after.TestResults {
		if !slices.ContainsFunc(before.TestResults, func(old RecordedTestResult) bool { return isSameJSON(old, r) }) {
			sentences = append(sentences, fmt.Sprintf("The %s test %s.", strings.TrimSpace(string(r.Kind)+" "+r.Name), map[bool]string{true: "passed", false: "failed"}[r.HasPassed]))
		}
	}
	if added := after.BarredVoters[len(before.BarredVoters):]; len(added) > 0 {
		sentences = append(sentences, rules.JoinAnd(added)+" deployed or wrote it.")
	}
	if answer, ok := after.LastAnswer(); ok && answer.Seq == 0 {
		sentences = append(sentences, answer.Describe())
	}
	for _, old := range before.Approvals {
		if a, ok := after.FindApproval(old.PhaseName); !ok || len(a.Votes) < len(old.Votes) {
			void = append(void, fmt.Sprintf("Phase %q must be approved again.", old.PhaseName))
		}
	}
	if before.Override != nil && after.Override == nil {
		void = append(void, "The override no longer counts.")
	}
	switch {
	case len(void) > 0:
		return NoteTopicApprovalVoided, strings.Join(append(void, sentences...), " ")
	case len(sentences) == 0:
		return NoteTopicCandidateUpdated, "The release was described."
	}
	return NoteTopicCandidateUpdated, strings.Join(sentences, " ")
}
