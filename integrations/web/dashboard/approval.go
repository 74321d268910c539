package dashboard

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// approvalPage shows a candidate under the path of a watch, so that the same links and forms answer its question.
type approvalPage struct {
	*watcher.Candidate
	Lane           rules.LaneID
	Viewer         Viewer
	VotePath       string
	QuestionSeq    uint64 // 0: there is nothing to answer
	Headline       string
	States, Facts  []string
	Buttons        []voteButton
	Links          []actions.Link
	IsWaitingOnYou bool
}

// findCandidateInLanes returns nil unless the number is that of a candidate.
func findCandidateInLanes(lanes []watcher.LaneView, number string) *watcher.Candidate {
	for _, lane := range lanes {
		for i, c := range lane.Candidates {
			if c.Seq != 0 && fmt.Sprint(c.Seq) == number {
				return &lane.Candidates[i]
			}
		}
	}
	return nil
}

func buildApprovalPage(r pageRequest, c *watcher.Candidate) page {
	name := c.Deployment.Service + " " + shortenVersion(c.Deployment.Version)
	p := approvalPage{
		Candidate: c, Lane: c.Deployment.LaneID(), Viewer: r.viewer, VotePath: fmt.Sprint(".", WatchPathPrefix, c.Seq), Headline: name + " is being prepared",
		Facts: messages.DescribeCandidateForVoters(*c), Links: actions.Message{Links: messages.LinksOfDeployment(c.Deployment, rules.Plan{})}.WebLinks(),
	}
	question := c.DefaultQuestionSeq(authority.ChoiceApprove)
	if r.viewer.OnlyQuestion != 0 {
		question, p.VotePath = r.viewer.OnlyQuestion, "."+r.URL.EscapedPath()
	}
	for _, a := range c.Approvals {
		p.States = append(p.States, a.DescribeState())
		if a.QuestionSeq != question {
			continue
		}
		p.QuestionSeq, p.Buttons = question, listApprovalButtons(*c, a, r.viewer.Person)
		if a.IsOpen() {
			p.Headline, p.IsWaitingOnYou = "Approve "+name+"?", len(p.Buttons) > 0
		}
	}
	if r.viewer.OnlyQuestion != 0 && p.QuestionSeq == 0 {
		p.States = append(p.States, "The approval request for this link is closed.")
	}
	if c.Override != nil && r.now.Before(c.Override.ExpiresAt) {
		p.States = append(p.States, c.Override.DescribeState())
	}
	return page{Title: p.Headline, UpdatesItself: true, templateName: "approval", content: p}
}

// listApprovalButtons goes by the people who were asked. Someone who came on call since can answer with the command.
func listApprovalButtons(c watcher.Candidate, a watcher.Approval, person string) []voteButton {
	return slices.DeleteFunc([]voteButton{
		{Choice: authority.ChoiceApprove, Label: "Approve", Effect: "phase " + a.PhaseName},
		{Choice: authority.ChoiceReject, Label: "Reject", Effect: "until you withdraw it"},
	}, func(b voteButton) bool {
		return c.CheckVoter(a, authority.Vote{Person: person, Choice: b.Choice}) != nil
	})
}

// openApproval is a line of the first page.
type openApproval struct {
	watcher.PendingApproval
	Lane rules.LaneID
}

func listOpenApprovals(lanes []watcher.LaneView) (open []openApproval) {
	for _, lane := range lanes {
		for _, a := range lane.PendingApprovals {
			if a.IsOpen() {
				open = append(open, openApproval{a, lane.Lane})
			}
		}
	}
	return open
}
