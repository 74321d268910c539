package git

import (
	"context"

	"github.com/bakewatch/bakewatch/integrations/git/internal/forge"
	"github.com/bakewatch/bakewatch/integrations/git/internal/repo"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/proposal"
)

// reportRefusedMerge tells each new reason once. It leaves the merge to people if trying again can't help.
func (x *executor) reportRefusedMerge(ctx context.Context, f *forge.Forge, r proposal.Request, pr forge.PullRequest, refusal *forge.RefusalError) proposal.Status {
	s, reason := r.Last, refusal.Reason
	hasReason := s != x.newOpenStatus(s, pr, "")
	isTold := phrase.QuotesButForFigures(s.Text, reason)
	switch {
	case isTold, refusal.IsUnsettled && hasReason:
		return s
	case refusal.IsUnsettled:
		return x.newDelayedStatus(s, reason)
	}
	stops := f.ReadMergeRules(ctx, x.newForgeDraft(r, s.Place.Branch)).Stops
	for _, stop := range stops {
		if !phrase.Quotes(reason, stop) {
			reason += ", and " + stop
		}
	}
	x.log.Warn("the pull request can't be merged", "service", x.subject.Service, "watch", x.subject.WatchID, "url", s.URL, "reason", reason)
	if refusal.WasTried && len(stops) > 0 {
		return x.newOpenStatus(s, pr, reason)
	}
	return x.newDelayedStatus(s, reason)
}

func (x *executor) newDelayedStatus(s proposal.Status, reason string) proposal.Status {
	return newStatus(s, proposal.Open, "The pull request back to %s can't be merged yet. It waits, because %s. Bakewatch keeps trying. Approve or merge it: %s", x.describeTarget(), reason, s.URL)
}

// reportRefusedPush returns a clause that follows "because".
func (x *executor) reportRefusedPush(err error) string {
	x.logRefusedPush(err)
	return "the push was refused: " + repo.QuoteRefusal(err)
}

func (x *executor) logRefusedPush(err error) {
	x.log.Warn("the push was refused", "service", x.subject.Service, "watch", x.subject.WatchID, "err", err)
}

// newForgeDraft describes the rollback's pull request as far as a host's rules can be checked ahead.
func (x *executor) newForgeDraft(r proposal.Request, base string) forge.Draft {
	commit := x.newCommit(draft{}, r)
	return forge.Draft{Head: x.nameBranch(r.Key), Base: base, Message: commit.Message, Email: commit.Email}
}
