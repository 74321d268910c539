package cli

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

func newOverrideCommand(p *Program) *cobra.Command {
	var ref watcher.WatchRef
	vote := authority.Vote{Choice: authority.ChoiceOverride}
	cmd := &cobra.Command{
		Use:   "override SERVICE|NUMBER --reason WHY",
		Short: "Override a failed pre-deployment check",
		Long: `Vote to override the last answer of "bakewatch ready". It takes the people that override in the
plan's [ready] names, except the deployer and the authors.

It covers what blocked in that answer, for 4 hours. It never covers what a policy demands.`,
		Example: `  bakewatch override checkout --version 2.4.1 --reason "fixes the outage"`,
		Args:    requireExactArguments("SERVICE or NUMBER"),
		PreRunE: func(_ *cobra.Command, args []string) error {
			if _, err := strconv.ParseUint(args[0], 10, 64); err != nil && ref.CandidateVersion == "" || vote.Reason == "" {
				return errors.New("override needs --reason, and with a service --version")
			}
			return nil
		},
		RunE: p.toVoteRunFunc(&ref, &vote),
	}
	addEnvironmentFlag(cmd, &ref)
	p.addPersonIdentityFlags(cmd, &vote.Person)
	cmd.Flags().StringVar(&ref.CandidateVersion, "version", "", "the version to let go; not needed with the number that ready prints")
	cmd.Flags().StringVar(&vote.Reason, "reason", "", "why; recorded in the journal")
	return p.addConnectionFlags(cmd)
}

// summarizeCandidate says where a release stands, and how to answer.
func (s watchSummarizer) summarizeCandidate() watchSummary {
	c := s.PreparedCandidate
	summary := watchSummary{headline: s.formatWatchSubject() + " is being prepared."}
	for _, a := range c.Approvals {
		summary.details = append(summary.details, a.DescribeState())
	}
	if c.Override != nil && s.Now.Before(c.Override.ExpiresAt) {
		summary.details = append(summary.details, c.Override.DescribeState())
	}
	if a, ok := c.FindUnapproved(); ok && a.IsOpen() {
		summary.details = append(summary.details, messages.DescribeCandidateForVoters(*c)...)
		for _, choice := range []authority.VoteChoice{authority.ChoiceApprove, authority.ChoiceReject} {
			summary.suggestedCommands = append(summary.suggestedCommands, suggestedCommand{"To " + string(choice), fmt.Sprintf("bakewatch answer %d %s --question %d", c.Seq, choice, a.QuestionSeq)})
		}
	}
	return summary
}

func formatPendingApproval(a watcher.PendingApproval) string {
	return a.Version + ": " + a.DescribeState() + " See: bakewatch show " + strconv.FormatUint(a.CandidateSeq, 10) + "."
}
