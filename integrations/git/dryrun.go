package git

import (
	"cmp"
	"context"
	"fmt"
	"time"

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
	foreign, err := x.describeForeignVersion(ctx, at, nil)
	if err != nil {
		return "", err
	}
	mode := x.with.Write
	action := map[writeMode]string{writePullRequest: "opens a pull request", writeMerge: "opens and merges a pull request", writePush: "pushes a commit"}[mode]
	if shared := cmp.Or(foreign, at.found.SharedWith, at.describeOtherReader(at.found.Path)); shared != "" {
		mode, action = writePullRequest, "opens a pull request that people must merge, because "+shared
	}
	if mode != writePush && at.forge == nil {
		return "", fmt.Errorf("a rollback %s, but %w", action, errNoForge)
	}
	found := fmt.Sprintf("%s:%d on %s of %s names %s", at.found.Path, at.found.Line, at.clone.Branch(), nameRepository(at.source.Repository), formatVersion(at.found.Version))
	return found + ", and Bakewatch may write. A rollback " + action, at.checkWrite(ctx, mode)
}

func (c *checkout) checkWrite(ctx context.Context, mode writeMode) error {
	if time.Since(c.canWrite[mode]) < writeCheckLifetime {
		return nil
	}
	err := c.CheckWrite(ctx)
	if err == nil && c.forge != nil {
		err = c.forge.Check(ctx, c.clone.Branch(), mode == writePush)
	}
	if err == nil {
		c.canWrite[mode] = time.Now()
	}
	return err
}
