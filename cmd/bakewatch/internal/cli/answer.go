package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/earlypass"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func newAnswerQuestionCommand(p *Program) *cobra.Command {
	var ref watcher.WatchRef
	var vote authority.Vote
	cmd := &cobra.Command{
		Use:   "answer SERVICE|ID roll-back|keep|accept|looking|approve|reject|withdraw|unaccept",
		Short: "Answer whether to roll back, or approve a release",
		Long: `Vote on the open question:

  roll-back  roll back
  keep       keep the new version; this also stops a countdown
  accept     the change is intended: let it pass up to a ceiling, also after its rollback
  looking    give everyone 10 more minutes, once per question
  approve    approve a phase of a release that "bakewatch ready" asked about
  reject     stop that release until you withdraw your vote
  withdraw   withdraw your vote
  unaccept   revoke an acceptance

If the question changes before your vote arrives, the vote is refused.`,
		Example: `  bakewatch answer checkout roll-back --reason "customers can't pay"
  bakewatch answer checkout keep --reason "load test" --as ana
  bakewatch answer checkout accept --up-to 400ms --reason "new fraud check"
  bakewatch answer checkout approve --version 2.4.0`,
		Args:              cobra.MatchAll(requireExactArguments("SERVICE or ID", rules.JoinOr(listAnswerChoices())), checkVoteChoiceArgument),
		ValidArgsFunction: completeVoteChoiceArgument,
		RunE: p.toCobraRunFuncWithDaemon(func(ctx context.Context, daemon *daemonClient, args []string) error {
			ctx, cancel := withDaemonRequestTimeout(ctx)
			defer cancel()
			ref.NumberEventIDOrService, vote.Choice = args[0], authority.VoteChoice(args[1])
			return p.castVote(ctx, daemon.desk, ref, vote)
		}),
	}
	addEnvironmentFlag(cmd, &ref)
	p.addPersonIdentityFlags(cmd, &vote.Person)
	cmd.Flags().StringVar(&vote.Reason, "reason", "", "why; recorded in the journal")
	cmd.Flags().StringVar(&ref.CandidateVersion, "version", "", "the version to approve or accept (default: the one that waits)")
	cmd.Flags().StringVar(&vote.Terms.Rule, "rule", "", "the rule to accept (default: the one that decided)")
	cmd.Flags().StringVar(&vote.Terms.Route, "route", "", "accept only this route of the finding")
	cmd.Flags().StringVar(&vote.Terms.UpTo, "up-to", "", "the ceiling to accept, such as 400ms (default: as the message says)")
	cmd.Flags().Uint64Var(&vote.QuestionSeq, "question", 0, "number of the approval request (default: the open one)")
	return p.addConnectionFlags(cmd)
}

func listAnswerChoices() []authority.VoteChoice {
	return append(authority.AllVoteChoices(), authority.ChoiceAccept, authority.ChoiceUnaccept, authority.ChoiceApprove, authority.ChoiceReject)
}

func completeVoteChoiceArgument(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) != 1 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var choices []cobra.Completion
	for _, choice := range listAnswerChoices() {
		choices = append(choices, string(choice))
	}
	return choices, cobra.ShellCompDirectiveNoFileComp
}

func checkVoteChoiceArgument(_ *cobra.Command, args []string) error {
	if slices.Contains(listAnswerChoices(), authority.VoteChoice(args[1])) {
		return nil
	}
	return fmt.Errorf("unknown answer %q: use %s", args[1], rules.JoinOr(listAnswerChoices()))
}

// toVoteRunFunc casts the vote on what the first argument names. Flags fill ref and vote until it runs.
func (p *Program) toVoteRunFunc(ref *watcher.WatchRef, vote *authority.Vote) func(*cobra.Command, []string) error {
	return p.toCobraRunFuncWithDaemon(func(ctx context.Context, daemon *daemonClient, args []string) error {
		ctx, cancel := withDaemonRequestTimeout(ctx)
		defer cancel()
		ref.NumberEventIDOrService = args[0]
		return p.castVote(ctx, daemon.desk, *ref, *vote)
	})
}

func (p *Program) castVote(ctx context.Context, desk watcher.Desk, ref watcher.WatchRef, vote authority.Vote) error {
	by, err := p.resolveIdentityProof(vote.Person)
	if err != nil {
		return err
	}
	vote.Proof, vote.At = by, p.now().UTC()
	if vote.Choice.IsAboutCandidate() {
		ref.CandidateVersion = cmp.Or(ref.CandidateVersion, watcher.AnyCandidate)
	}
	if !vote.Choice.IsAboutFinding() && vote.Terms != (ceiling.Terms{}) {
		return fmt.Errorf("--rule, --route and --up-to are for accept, not for %s", vote.Choice)
	}
	if vote.Choice.IsAboutFinding() {
		vote.Terms.Version, ref.CandidateVersion = ref.CandidateVersion, ""
	} else if vote.QuestionSeq == 0 && vote.Choice != earlypass.Choice {
		asked, err := desk.ShowWatch(ctx, ref)
		if err != nil {
			return withErrorHint(err, "to see all services: bakewatch list")
		}
		switch c := asked.PreparedCandidate; {
		case c != nil:
			vote.QuestionSeq, ref = c.DefaultQuestionSeq(vote.Choice), watcher.WatchRef{NumberEventIDOrService: strconv.FormatUint(c.Seq, 10)}
		case asked.Question == nil && vote.Choice == authority.ChoiceWithdrawVote:
			return withErrorHint(fmt.Errorf("%s has no open approval request (%s)", ref.NumberEventIDOrService, describeWatchState(asked)), "to withdraw an approval or a rejection, add --version")
		case asked.Question == nil:
			return withErrorHint(fmt.Errorf("%s has no open approval request (%s)", ref.NumberEventIDOrService, describeWatchState(asked)), "for its state: bakewatch show %s", formatWatchRefArguments(ref))
		default:
			vote.QuestionSeq = asked.Question.QuestionSeq
		}
	}
	w, err := desk.RecordVote(ctx, ref, vote)
	switch {
	case err != nil && vote.Choice.IsAboutFinding():
		return p.withRefusalHint(err, "to see the finding: bakewatch show %s", formatWatchRefArguments(ref))
	case err != nil && vote.Choice == earlypass.Choice:
		return p.withRefusalHint(err, "for its state: bakewatch show %s", formatWatchRefArguments(ref))
	case err != nil:
		return p.withRefusalHint(err, "to see the open approval request: bakewatch show %s", formatWatchRefArguments(ref))
	case p.outputFormat == outputFormatJSON:
		return p.printJSON(w)
	}
	if number, err := strconv.ParseUint(ref.NumberEventIDOrService, 10, 64); err == nil && w.PreparedCandidate == nil && number != w.WatchSeq {
		ref = watcher.WatchRef{NumberEventIDOrService: strconv.FormatUint(w.WatchSeq, 10)} // a closed question has passed the vote on
	}
	p.printWatchSummary(w, formatWatchRefArguments(ref))
	return nil
}
