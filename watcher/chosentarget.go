package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

// A person can choose another target than Bakewatch's. It holds for their request only, and needs what any request needs.

// maxOfferedVersions keeps a refusal short.
const maxOfferedVersions = 5

// ChooseCommand returns the command line that goes back to a version of the person's choice.
func ChooseCommand(watch uint64, from, to string) string {
	return fmt.Sprintf("bakewatch rollback %d --from %s --to %s --choose --reason …", watch, from, to)
}

// checkOrderedTarget leaves a missing target to the ruling, which says why there is none.
func checkOrderedTarget(l Lane, order PersonRequest, d rules.Deployment, own authority.RollbackTarget) error {
	if order.Target == "" || order.Target == own.Version {
		return nil
	}
	_, refusal := judgeChoice(l.Ledger, d, order.Target)
	switch {
	case order.ChoosesTarget && refusal != "":
		return fmt.Errorf("%w: %s %s can't be rolled back to %s. %s", ErrRefused, l.ID, order.Version, order.Target, refusal)
	case order.ChoosesTarget, own.Version == "" && refusal != "":
		return nil
	case refusal != "":
		return fmt.Errorf("%w: %s %s can only be rolled back to %s, not to %s. %s", ErrRefused, l.ID, order.Version, own.Version, order.Target, refusal)
	}
	return fmt.Errorf("%w: %s %s would be rolled back to %s, not to %s. %s", ErrRefused, l.ID, order.Version, cmp.Or(own.Version, "no version"), order.Target,
		strings.TrimSpace(own.Remark+" To go there anyway, add --choose"))
}

// judgeChoice returns the version as a target, or sentences that say why no one may choose it.
func judgeChoice(l Ledger, d rules.Deployment, version string) (chosen authority.RollbackTarget, refusal string) {
	if d.Strategy == rules.StrategyFeatureToggle {
		return chosen, "A flag can only be rolled back to off."
	}
	versions := l.withOldWatchesRecorded().listEarlierVersions(d)
	var offered []string
	for _, v := range versions {
		t := l.guardTarget(v.AsTarget(), d)
		why := cmp.Or(t.MissingReason, t.BelowRollbackFloorReason)
		if v.Name == version {
			return t, why
		}
		if why == "" && len(offered) < maxOfferedVersions {
			offered = append(offered, v.Name)
		}
	}
	refusal = cmp.Or(l.describeSuspicion(version), version+" isn't known to have served here before.")
	if len(offered) > 0 {
		refusal += " With --choose, you can name " + rules.JoinOr(offered) + "."
	}
	return chosen, refusal
}

// findChosenTarget is for an order that has passed checkOrderedTarget. It is zero if that is for Bakewatch's own target.
func findChosenTarget(l Lane, in LaneInput) (chosen authority.RollbackTarget, err error) {
	w, order := l.OpenWatch, in.RollbackRequest
	if !order.ChoosesTarget || !order.IsConfirmed || order.Target == w.RollbackTarget.Version {
		return chosen, nil
	}
	if in.Release != nil && in.Release.Reach.Coupling == release.Inseparable {
		return chosen, fmt.Errorf("%w: %s is only rolled back together with the rest of %s, so deploy %s yourself", ErrRefused, l.ID, in.Release.Reach.Name, order.Target)
	}
	chosen, _ = judgeChoice(l.Ledger, w.Deployment, order.Target)
	return chosen, nil
}

// checkMayChangeTarget returns why the person can't replace the open question by one about another target, or nil.
// That must drop no one else's vote, and only a person who could keep the version may put off a rollback by silence.
func checkMayChangeTarget(w *Watch, person string) error {
	q := w.Question
	asked := fmt.Sprintf("approval request %d is for a rollback to %s", q.QuestionSeq, w.Ruling.RollbackTarget.Version)
	others := slices.DeleteFunc(slices.Clone(q.Votes), func(v authority.Vote) bool { return v.Person == person || !q.IsPersonAsked(v.Person) })
	switch {
	case !q.IsPersonAsked(person):
		return fmt.Errorf("%w: %s, and only the people asked can choose another version", ErrRefused, asked)
	case len(others) > 0:
		return fmt.Errorf("%w: %s, and votes are for one target. %s Vote on that with `bakewatch answer`, or have them withdraw first", ErrRefused, asked, DescribeVotes(others))
	case w.maySilenceRollBack() && q.CheckMayKeepVersion(person) != nil:
		return fmt.Errorf("%w: %s, and only a person who may vote keep can stop its countdown", ErrRefused, asked)
	}
	return nil
}

// ProposedTarget returns the version that people are asked about or, without a question, the watch's own target.
func ProposedTarget(w *Watch) string {
	if w.Question != nil {
		return cmp.Or(chosenTargetOf(w.Ruling).Version, w.RollbackTarget.Version)
	}
	return w.RollbackTarget.Version
}

func chosenTargetOf(r *authority.Ruling) authority.RollbackTarget {
	return cmp.Or(r.PersonRollbackRequest, &authority.PersonRollbackRequest{}).ChosenTarget
}
