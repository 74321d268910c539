package messages

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// newCandidateMessage pages only if the plan asks for it, because most releases can wait until the morning.
func newCandidateMessage(e watcher.Entry) (actions.Message, []actions.Audience) {
	c := e.NumberedCandidate()
	if c == nil || e.Plan == nil || e.NoteTopic == watcher.NoteTopicCandidateUpdated {
		return actions.Message{}, nil
	}
	m := newMessageWithCommonFields(nil, e)
	m.Topic, m.Version, m.Owner, m.Watch = string(e.NoteTopic), c.Deployment.Version, e.Plan.Owner, strconv.FormatUint(c.Seq, 10)
	m.Links = LinksOfDeployment(c.Deployment, *e.Plan)
	headline, rest := SplitFirstSentence(e.Text)
	m.Title, m.Lines = formatTitleWithDeployment(&m, ": %s", headline), rest
	a, isPending := c.FindUnapproved()
	switch {
	case e.NoteTopic == watcher.NoteTopicReleasePlanned:
		m.Watch = "" // its page is for voters
		return m, []actions.Audience{actions.AudienceStakeholders}
	case e.NoteTopic == watcher.NoteTopicApprovalAsked:
		m.Title, m.Lines = formatTitleWithDeployment(&m, ": Approve phase %q of the release?", a.PhaseName), DescribeCandidateForVoters(*c)
		m.Question = newApprovalQuestion(m.Watch, a)
	case e.NoteTopic == watcher.NoteTopicApprovalVoted && c.LastVote != nil: // a reason may have several sentences
		m.Title, m.Lines = formatTitleWithDeployment(&m, ": %s %s", c.LastVote.Person, watcher.DescribeVoteChoice(c.LastVote.Choice)), []string{e.Text}
	case e.NoteTopic == watcher.NoteTopicOverrideVoted && c.LastVote != nil:
		m.Level, m.Title, m.Lines = actions.LevelWarning, formatTitleWithDeployment(&m, ": %s voted to release it although it isn't ready", c.LastVote.Person), []string{e.Text}
	case isPending && a.IsOpen():
		m.Level, m.Question = actions.LevelWarning, newApprovalQuestion(m.Watch, a)
	default:
		m.Level = actions.LevelWarning
	}
	switch {
	case !PagesApprovers(e):
	case e.NoteTopic == watcher.NoteTopicApprovalAsked:
		m.Level, m.IncidentState = actions.LevelWarning, actions.AttentionNeeded
		return m, pageAndChatAudiences
	case !isPending || !a.IsOpen() || c.Override.Covers(rules.ConditionApprovals, e.At):
		m.IncidentState = actions.AttentionResolved
	}
	if m.Level == actions.LevelInfo && m.Question == nil {
		m.Rank = paging.Result
	}
	return m, chatAudienceOnly
}

// PagesApprovers reports whether the entry is about a candidate whose plan wants that.
func PagesApprovers(e watcher.Entry) bool {
	return e.Kind == watcher.EntryCandidatePrepared && e.Plan != nil && e.Plan.Ready != nil && e.Plan.Ready.PagesApprovers
}

func newApprovalQuestion(candidate string, a watcher.Approval) *actions.MessageQuestion {
	q := &actions.MessageQuestion{WatchID: candidate, QuestionSeq: a.QuestionSeq, Needs: a.RequiredVotesByGroup}
	for _, choice := range []authority.VoteChoice{authority.ChoiceApprove, authority.ChoiceReject} {
		q.Answers = append(q.Answers, actions.AnswerOption{Choice: string(choice), Command: fmt.Sprintf("bakewatch answer %s %s --question %d", candidate, choice, a.QuestionSeq)})
	}
	return q
}

// DescribeCandidateForVoters returns what people need to know to approve a release.
func DescribeCandidateForVoters(c watcher.Candidate) []string {
	d := c.Deployment
	lines := describeRelease(d)
	lines = appendLabelled(lines, "Changes", d.Changes...)
	lines = appendLabelled(lines, "Risks", d.Risks...)
	lines = appendLabelled(appendLabelled(lines, "Commit", d.Commit), "Artifact", d.Artifact)
	for _, r := range c.TestResults {
		result := "failed"
		if r.HasPassed {
			result = "passed"
		}
		lines = append(lines, fmt.Sprintf("The %s test %s%s.", strings.TrimSpace(string(r.Kind)+" "+r.Name), result, prefixNonEmpty(": ", strings.TrimSuffix(r.Summary, "."))))
	}
	if c.HasUnknownName {
		lines = append(lines, "The deployer or an author matches no known person, so each group gives one more vote if it can.")
	}
	if len(c.BarredVoters) == 0 {
		return append(lines, "It isn't known who deploys it, so each group gives one more vote if it can.")
	}
	return append(lines, rules.JoinAnd(c.BarredVoters)+" can't approve their own release.")
}

// describeRelease returns what the pipeline says about a release for everyone to read.
func describeRelease(d rules.Deployment) (lines []string) {
	lines = appendLabelled(lines, "Goal", d.Goal)
	if !d.PlannedAt.IsZero() {
		lines = appendLabelled(lines, "Planned for", d.PlannedAt.UTC().Format("Monday, 2 January 2006, 15:04 UTC"))
	}
	lines = appendLabelled(lines, "Notes", d.Notes)
	lines = appendLabelled(lines, "Known issues", d.KnownIssues...)
	lines = appendLabelled(lines, "For our teams", d.InstructionsByAudience[rules.AudienceInternal])
	lines = appendLabelled(lines, "For users", d.InstructionsByAudience[rules.AudienceUsers])
	return appendLabelled(lines, "Contact", d.ReleaseOwner)
}

// appendLabelled keeps the texts on one line, so that they can't pass for a line of Bakewatch's own.
func appendLabelled(lines []string, label string, texts ...string) []string {
	if text := actions.ToPrintableSingleLine(strings.Join(texts, "; ")); text != "" {
		return append(lines, label+": "+text)
	}
	return lines
}

// ChannelsOfApprovers returns the channels that would page the groups which the entry asks for an approval. If it may end
// their incidents, it returns those of all groups.
func ChannelsOfApprovers(e watcher.Entry) (channels []string) {
	if e.Candidate == nil || e.Plan == nil {
		return nil
	}
	ofGroups, ofPlan := e.Plan.PagingChannelsByGroup, e.Plan.NotificationChannels.PagingChannels
	switch a, _ := e.Candidate.FindUnapproved(); {
	case e.NoteTopic == watcher.NoteTopicApprovalAsked:
		for _, group := range slices.Sorted(maps.Keys(a.RequiredVotesByGroup)) {
			if channels = append(channels, ofGroups[group]...); len(ofGroups[group]) == 0 && PagesApprovers(e) {
				channels = append(channels, ofPlan...)
			}
		}
	case PagesApprovers(e):
		channels = slices.Concat(append(slices.Collect(maps.Values(ofGroups)), ofPlan)...)
	}
	return channels
}
