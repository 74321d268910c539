package git

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/git/internal/change"
	"github.com/bakewatch/bakewatch/integrations/git/internal/forge"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/versionname"
)

// followPullRequest closes a pull request that is no longer right, and merges it if it may.
func (x *executor) followPullRequest(ctx context.Context, r proposal.Request) (proposal.Status, error) {
	s := r.Last
	c, err := x.connect(ctx, s.Place.Repository)
	if err != nil || c.forge == nil {
		return s, cmp.Or(err, errNoForge)
	}
	found, findErr := x.findVersion(ctx, s.Place) // first, so that the merge itself isn't taken for a change by others
	pr, err := c.forge.Get(ctx, s.Number)
	if err != nil {
		return s, err
	}
	end, why := x.findReasonToClose(found, r.Withdraw)
	if s.Merges && pr.State == forge.Open && why+r.NeedsPeople == "" && findErr == nil {
		r.NeedsPeople, findErr = x.checkMerge(ctx, r)
	}
	switch {
	case pr.State != forge.Open:
	case why != "":
		if err := c.forge.Close(ctx, pr.Number, "Bakewatch closes this, because:\n\n"+forge.Quote(why)); errors.Is(err, forge.ErrMerged) {
			return s, nil // the next step sees the merge
		} else if err != nil {
			return s, err
		}
		_ = c.DeleteBranch(ctx, x.nameBranch(r.Key), s.Commit)
		s.Commit = ""
		if r.Sources != nil && why == r.Withdraw {
			why += ". That ends no hold: to deploy what Git names, resume Argo CD or Flux yourself"
		}
		return newStatus(s, end, "Bakewatch has closed its pull request, because %s. See %s", why, s.URL), nil
	case findErr != nil:
		return s, findErr
	case pr.HeadCommit != s.Commit && s.Merges:
		return x.newOpenStatus(s, pr, "its branch was changed"), nil
	case pr.HasConflict && s.Merges:
		return x.newOpenStatus(s, pr, "it has a conflict"), nil
	case r.NeedsPeople != "" && s.Merges:
		return x.newOpenStatus(s, pr, r.NeedsPeople), nil
	case s.Merges:
		pr, err = c.forge.Merge(ctx, pr)
		if refusal, is := errors.AsType[*forge.RefusalError](err); is {
			return x.reportRefusedMerge(ctx, c.forge, r, pr, refusal), nil
		}
		if errors.Is(err, forge.ErrNotMergeable) {
			return s, nil // the next step sees that it was closed or changed
		}
	}
	switch {
	case err != nil, pr.State == forge.Open:
		return s, err
	case pr.State == forge.Closed && why != "":
		return newStatus(s, end, "The pull request is closed, and %s. See %s", why, s.URL), nil
	case pr.State == forge.Closed:
		return newStatus(s, proposal.Closed, "The pull request was closed without a merge, so Git may still name %s. See %s", x.subject.FromVersion, s.URL), nil
	}
	_ = c.DeleteBranch(ctx, x.nameBranch(r.Key), s.Commit)
	s.Commit = pr.MergeCommit
	return newStatus(s, proposal.Agreed, "Git names %s again. The pull request %s was merged.", x.describeTarget(), s.URL), nil
}

func (x *executor) findReasonToClose(found change.Found, withdraw string) (proposal.State, string) {
	switch {
	case found.Version == "", isVersion(found, x.subject.FromVersion):
		return proposal.Withdrawn, withdraw
	case isVersion(found, x.subject.TargetVersion):
		return proposal.Agreed, fmt.Sprintf("Git names %s already", found.Version)
	}
	return proposal.Withdrawn, fmt.Sprintf("Git names %s now", formatVersion(found.Version))
}

// A forge needs a moment to find that a new pull request can be merged. That is no reason to wake anyone.
const (
	firstMergeTries = 10
	firstMergePause = time.Second
)

// mergeSoon leaves errors to the next step, because the pull request is open in any case.
func (x *executor) mergeSoon(ctx context.Context, r proposal.Request) proposal.Status {
	for range firstMergeTries {
		s, err := x.followPullRequest(ctx, r)
		switch {
		case err != nil:
			r.Last = x.newDelayedStatus(r.Last, "a call failed: "+err.Error())
		case s.State != proposal.Open || !s.Merges:
			return s
		default:
			r.Last = s
		}
		if limit, is := errors.AsType[*actions.Error](err); is && limit.RetryAfter > firstMergeTries*firstMergePause {
			break
		}
		select {
		case <-ctx.Done():
			return r.Last
		case <-time.After(firstMergePause):
		}
	}
	return r.Last
}

// lookForUndo notices image automation. It never writes a second time.
func (x *executor) lookForUndo(ctx context.Context, r proposal.Request) (proposal.Status, error) {
	if r.Withdraw != "" {
		return r.Last, nil
	}
	found, err := x.findVersion(ctx, r.Last.Place)
	if x.namesBadVersion(found) {
		return x.newUndoneStatus(r.Last), nil
	}
	return r.Last, err
}

// findVersion finds nothing if the version has left its place.
func (x *executor) findVersion(ctx context.Context, place proposal.Place) (change.Found, error) {
	if place.Path == "" {
		return change.Found{}, nil
	}
	c, err := x.borrow(ctx, place)
	if err != nil {
		return change.Found{}, err
	}
	found, isKnown := c.found[search{place, x.with.Key}]
	if !isKnown {
		found, err = change.Find(ctx, c.clone, change.Place{Paths: []string{place.Path}, Key: x.with.Key, Image: place.Image, Workload: place.Workload})
	}
	if isFromServer(err) {
		return change.Found{}, err
	}
	c.found[search{place, x.with.Key}] = found
	x.clones.keep(c)
	return found, nil
}

// namesBadVersion is false if both versions differ only in their configuration.
func (x *executor) namesBadVersion(found change.Found) bool {
	return isVersion(found, x.subject.FromVersion) && !isVersion(found, x.subject.TargetVersion)
}

func isVersion(found change.Found, announced string) bool {
	return versionname.MayMean(found.Version, announced)
}
