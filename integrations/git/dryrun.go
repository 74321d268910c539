package git

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/integrations/git/internal/change"
	"github.com/bakewatch/bakewatch/integrations/git/internal/forge"
	"github.com/bakewatch/bakewatch/internal/proposal"
)

// writeCheckLifetime spares the forge's rate limit if many plans share a repository.
const writeCheckLifetime = time.Minute

// CheckRollback implements actions.RollbackChecker.
func (x *executor) CheckRollback(ctx context.Context) error {
	_, err := x.CheckProposal(ctx, nil)
	return err
}

// CheckProposal implements proposal.Proposer.
func (x *executor) CheckProposal(ctx context.Context, sources proposal.SourceFinder) (_ string, err error) {
	defer func() { err = classify(ctx, err) }()
	at, err := x.locate(ctx, sources, x.borrow)
	if err != nil {
		return "", err
	}
	defer x.clones.keep(at.checkout)
	if at.notFound != nil {
		return "", at.notFound
	}
	others, err := x.rehearse(ctx, at)
	if err != nil {
		return "", err
	}
	mode := x.with.Write
	action := map[writeMode]string{writePullRequest: "opens a pull request", writeMerge: "opens and merges a pull request", writePush: "pushes a commit"}[mode]
	if shared := cmp.Or(others.Foreign, at.describeChart(), at.found.SharedWith, at.describeOtherReader(at.found.Path)); shared != "" {
		mode, action = writePullRequest, "opens a pull request that people must merge, because "+shared
	}
	if mode != writePush && at.forge == nil {
		return "", fmt.Errorf("a rollback %s, but %w", action, errNoForge)
	}
	if len(others.Others) > 0 {
		action += ". It also moves " + others.String() + ", and the strictest of their plans holds"
	}
	found := fmt.Sprintf("%s:%d on %s of %s names %s", at.found.Path, at.found.Line, at.clone.Branch(), nameRepository(at.source.Repository), formatVersion(at.found.Version))
	check, err := at.checkWrite(ctx, mode, x.newSampleDraft(at))
	return found + ", and Bakewatch may write. A rollback " + check.qualify(mode, action), err
}

// sampleKey stands for the key of a rollback, which is part of its branch's name.
const sampleKey = "0123456789abcdef0123456789abcdef"

func (x *executor) newSampleDraft(at *location) forge.Draft {
	sample := *x
	sample.subject.FromVersion, sample.subject.TargetVersion = "the next version", at.found.Version
	return sample.newForgeDraft(proposal.Request{Key: sampleKey}, at.clone.Branch())
}

// writeCheck is a check that has found the right to write.
type writeCheck struct {
	at          time.Time
	push, merge forge.Rules
}

func (c *checkout) checkWrite(ctx context.Context, mode writeMode, draft forge.Draft) (writeCheck, error) {
	if last := c.canWrite[mode]; time.Since(last.at) < writeCheckLifetime {
		return last, nil
	}
	if err := c.CheckWrite(ctx); err != nil {
		return writeCheck{}, err
	}
	check, err := c.checkRules(ctx, mode, draft)
	if err == nil {
		check.at = time.Now()
		c.canWrite[mode] = check
	}
	return check, err
}

func (c *checkout) checkRules(ctx context.Context, mode writeMode, draft forge.Draft) (check writeCheck, err error) {
	if c.forge == nil {
		check.push.Doubts = []string{"Bakewatch couldn't read the branch's rules without a forge"}
		return check, nil
	}
	if err := c.forge.Check(ctx, draft.Base, mode == writePush); err != nil {
		return check, err
	}
	if mode == writePush {
		draft.Head = draft.Base
	}
	check.push = c.forge.ReadPushRules(ctx, draft)
	if len(check.push.Stops) > 0 {
		return check, fmt.Errorf("the rollback's push would be refused, because %s", strings.Join(check.push.Stops, ", and "))
	}
	if mode == writeMerge {
		check.merge = c.forge.ReadMergeRules(ctx, draft)
	}
	return check, nil
}

// qualify promises no more of an action than the host's rules allow.
func (c writeCheck) qualify(mode writeMode, action string) string {
	doubts := slices.Concat(c.push.Doubts, c.merge.Doubts)
	switch {
	case len(c.merge.Stops) > 0:
		action = "opens a pull request that people must merge, because " + strings.Join(c.merge.Stops, ", and ")
		doubts = c.push.Doubts
	case len(c.merge.Waits) > 0:
		action = "opens a pull request, and waits for " + strings.Join(c.merge.Waits, " and ") + " before it merges"
	case len(doubts) > 0 && mode == writeMerge:
		action = "opens a pull request, and tries to merge it"
	}
	if len(doubts) > 0 {
		action += ". That may be refused: " + strings.Join(slices.Compact(doubts), ", and ")
	}
	return action
}

// FindStuckGate implements proposal.GateChecker.
func (x *executor) FindStuckGate(ctx context.Context, sources proposal.SourceFinder) (string, error) {
	at, err := x.locate(ctx, sources, x.borrow)
	if err != nil {
		return "", classify(ctx, err)
	}
	defer x.clones.keep(at.checkout)
	return change.FindStuckGate(ctx, at.clone, at.search)
}
