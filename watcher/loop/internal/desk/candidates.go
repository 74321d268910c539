package desk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// Prepare records news about a candidate, and returns the candidate afterwards. A repeat writes nothing. It returns
// watcher.ErrRefused if no plan covers the deployment, if another partition owns it, or if the candidate gets too large.
func (d *Desk) Prepare(ctx context.Context, p watcher.Preparation) (c watcher.Candidate, err error) {
	id := p.Deployment.LaneID()
	in, err := d.newCandidateInput(p.Deployment)
	if err != nil {
		return c, err
	}
	in.Preparation = &p
	err = d.cfg.Loop.Call(ctx, func(ctx context.Context) error {
		h := d.cfg.Lanes.Get(id)
		in.Version = h.CandidateName(in.Version)
		if err := h.CheckCandidateInput(in, d.cfg.Loop.Now()); err != nil {
			return fmt.Errorf("%w: %w", watcher.ErrRefused, err)
		}
		err := d.cfg.Apply(ctx, id, watcher.LaneInput{Candidate: &in})
		c, _ = h.FindCandidate(in.Version)
		if err != nil {
			return err
		}
		return d.passEvidenceToFormerLanes(ctx, p)
	})
	return c, err
}

// FindCandidate returns what is recorded about a version, without the approvals that the plan in force no longer accepts.
// If nothing is recorded, it returns the zero Candidate. Check IsSameBuild before you rely on it. It doesn't wait for the loop.
func (d *Desk) FindCandidate(_ context.Context, lane rules.LaneID, version string) (watcher.Candidate, error) {
	if err := d.cfg.Loop.Err(); err != nil {
		return watcher.Candidate{}, err
	}
	l, _ := d.cfg.Lanes.Snapshot(lane)
	c, isKnown := l.FindCandidate(l.CandidateName(version))
	if !isKnown {
		return c, nil
	}
	if plan := d.cfg.PlanForDeployment(c.Deployment); plan != nil {
		c = c.WithPreparation(watcher.Preparation{Deployment: c.Deployment}, *plan, d.cfg.Loop.Now())
	}
	return c, nil
}

func (d *Desk) newCandidateInput(deployment rules.Deployment) (watcher.CandidateInput, error) {
	plan := d.cfg.PlanForDeployment(deployment)
	if plan == nil {
		return watcher.CandidateInput{}, fmt.Errorf("%w: no plan covers %s, so nothing is recorded about %s", watcher.ErrRefused, deployment.LaneID(), deployment.Version)
	}
	if d.cfg.Partition != "" {
		if owner := cmp.Or(d.cfg.PartitionOfLane(deployment.LaneID()), d.cfg.Partition); owner != d.cfg.Partition {
			return watcher.CandidateInput{}, fmt.Errorf("%w: %s belongs to partition %s", watcher.ErrRefused, deployment.LaneID(), owner)
		}
	}
	return watcher.CandidateInput{Version: deployment.Version, Plan: *plan, OnCall: d.cfg.OnCallPeopleForPlan(*plan)}, nil
}

// findCandidateByRef finds a candidate by its number or, with a version or a question, by its service. It doesn't wait for the loop.
func (d *Desk) findCandidateByRef(ref watcher.WatchRef, question uint64) (found watcher.Candidate, err error) {
	var names []string
	named := d.cfg.Names().Resolve(rules.LaneID{Service: ref.NumberEventIDOrService, Environment: ref.Environment})
	ofService := watcher.WatchRef{NumberEventIDOrService: named.Service, Environment: named.Environment, CandidateVersion: ref.CandidateVersion}
	for l := range d.cfg.Lanes.Snapshots {
		for _, c := range l.Candidates {
			if c.Seq != 0 && (ref.NumberEventIDOrService == strconv.FormatUint(c.Seq, 10) || isCandidateOfServiceMeant(l, c, ofService, question)) {
				found, names = c, append(names, fmt.Sprintf("%d (%s in %s)", c.Seq, c.Deployment.Version, l.ID))
			}
		}
	}
	switch slices.Sort(names); {
	case len(names) > 1:
		return found, fmt.Errorf("%w: %q matches several releases: use the number %s", watcher.ErrRefused, ref.NumberEventIDOrService, rules.JoinOr(names))
	case len(names) == 1:
		return found, nil
	case ref.CandidateVersion == watcher.AnyCandidate && question != 0:
		return found, fmt.Errorf("%w: question %d is about no approval of %q", watcher.ErrNotFound, question, ref.NumberEventIDOrService)
	case ref.CandidateVersion == watcher.AnyCandidate:
		return found, fmt.Errorf("%w: no release of %q waits for an approval", watcher.ErrNotFound, ref.NumberEventIDOrService)
	}
	return found, fmt.Errorf("%w: %s %s isn't being prepared: run `bakewatch ready` for it first", watcher.ErrNotFound, ref.NumberEventIDOrService, ref.CandidateVersion)
}

func isCandidateOfServiceMeant(l *lanes.Snapshot, c watcher.Candidate, ref watcher.WatchRef, question uint64) bool {
	switch {
	case ref.NumberEventIDOrService != l.ID.Service || ref.Environment != "" && ref.Environment != l.ID.Environment:
		return false
	case ref.CandidateVersion != "" && ref.CandidateVersion != watcher.AnyCandidate:
		return l.CandidateName(ref.CandidateVersion) == c.Deployment.Version
	case question != 0:
		return slices.ContainsFunc(c.Approvals, func(a watcher.Approval) bool { return a.QuestionSeq == question })
	}
	return ref.CandidateVersion != "" && slices.ContainsFunc(l.ListPendingApprovals(), func(a watcher.PendingApproval) bool { return a.CandidateSeq == c.Seq })
}

// findCandidateOfVote returns nil if the vote is for a watch. An approval never is.
func (d *Desk) findCandidateOfVote(ref watcher.WatchRef, vote authority.Vote) (*watcher.Candidate, error) {
	if vote.Choice.IsAboutCandidate() {
		ref.CandidateVersion = cmp.Or(ref.CandidateVersion, watcher.AnyCandidate)
	}
	c, err := d.findCandidateByRef(ref, vote.QuestionSeq)
	switch {
	case err == nil:
		return &c, nil
	case ref.CandidateVersion != "":
		return nil, err
	}
	return nil, nil //nolint:nilnil // the vote is for a watch
}

// recordCandidateVote journals the vote, also if it doesn't count. The refusal is set if that is known already.
func (d *Desk) recordCandidateVote(ctx context.Context, c watcher.Candidate, vote authority.Vote, refusal error) (view watcher.WatchView, err error) {
	in, err := d.newCandidateInput(c.Deployment)
	if err != nil {
		return view, err
	}
	err = d.cfg.Loop.Call(ctx, func(ctx context.Context) error {
		h := d.cfg.Lanes.Get(c.Deployment.LaneID())
		vote.QuestionSeq, vote.At = cmp.Or(vote.QuestionSeq, c.DefaultQuestionSeq(vote.Choice)), d.cfg.Loop.Now()
		in.Vote, in.KnownVoteRefusal = &vote, refusal
		in.KnownVoteRefusal = h.CheckCandidateInput(in, vote.At)
		if err := d.cfg.Apply(ctx, h.ID, watcher.LaneInput{Candidate: &in}); err != nil {
			return err
		}
		after, _ := h.FindCandidate(in.Version)
		if last := after.LastVote; in.KnownVoteRefusal != nil || last == nil || last.Person != vote.Person || !last.At.Equal(vote.At) {
			return fmt.Errorf("%w: %w", watcher.ErrRefused, cmp.Or(in.KnownVoteRefusal, errors.New("the approval request has just changed")))
		}
		view = after.ToView(h.ID)
		return nil
	})
	return view, err
}
