package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// A person can roll back the live version after its watch has ended. The order names both versions, and reopens the
// watch. From there on it takes the path of a request during a bake.

// RollbackOffer says what an order to roll back the live version would do, now that its watch has ended.
type RollbackOffer struct {
	WatchSeq   uint64    `json:"watch"` // the version's last watch
	From       string    `json:"from"`
	To         string    `json:"to,omitempty"`
	DeployedAt time.Time `json:"deployed,omitzero"`
	// RequiredVotesByGroup is empty if the rollback starts at once.
	RequiredVotesByGroup map[string]int `json:"needs,omitempty"`
	// Doubt speaks against the target, in full sentences.
	Doubt string `json:"doubt,omitempty"`
	// Remark names the versions that it skips.
	Remark string `json:"remark,omitempty"`
	// IsRetry means that a rollback of this deployment was tried before. Only an order that names WatchSeq tries again.
	IsRetry bool `json:"retry,omitempty"`
	// Refusal says why the order would be refused now, in full sentences.
	Refusal string `json:"refusal,omitempty"`
}

// IsOpen reports whether the order would be taken. The offer may be nil.
func (o *RollbackOffer) IsOpen() bool { return o != nil && o.Refusal == "" }

// Command returns the command line that gives the order without a prompt.
func (o RollbackOffer) Command() string {
	return fmt.Sprintf("bakewatch rollback %d --from %s --to %s --reason …", o.WatchSeq, o.From, o.To)
}

// DescribeEffects returns what a person should know before confirming the order.
func (o RollbackOffer) DescribeEffects() (sentences []string) {
	if o.IsRetry {
		sentences = append(sentences, "An earlier rollback of it didn't succeed.")
	}
	if o.Doubt != "" {
		sentences = append(sentences, o.Doubt)
	}
	if o.Remark != "" {
		sentences = append(sentences, o.Remark)
	}
	start := "The rollback starts at once."
	if len(o.RequiredVotesByGroup) > 0 {
		start = "The rollback needs " + rules.DescribeRequiredVotes(o.RequiredVotesByGroup) + ". If you may vote, this is your vote."
	}
	return append(sentences, start+" Bakewatch then checks that the service is healthy, and quarantines "+o.From+".")
}

// OfferRollback is for a lane that has recalled the watch that FindWatchToReopen returns.
func (l Lane) OfferRollback(past PastWatch, in LaneInput) RollbackOffer {
	ended := l.LastWatched()
	target := l.Ledger.weighLateTrouble(l.Ledger.guardTarget(ended.RollbackTarget, ended.Deployment), past.Version, in.Serving)
	offer := RollbackOffer{
		WatchSeq: past.WatchSeq, From: past.Version, To: target.Version, DeployedAt: ended.Deployment.OccurredAt,
		Doubt: target.DoubtReason, Remark: target.Remark, IsRetry: past.AttemptedRollbackTarget != "",
	}
	in.RollbackRequest = &PersonRequest{Version: offer.From, Target: offer.To, NamedWatchSeq: past.WatchSeq, IsConfirmed: true}
	switch ruling, err := l.rulingOnRollbackRequest(in); {
	case err != nil:
		offer.Refusal = DescribeRefusal(err)
	case ruling.Power < rules.PowerAuto:
		offer.RequiredVotesByGroup = ruling.MatchedAuthority.RequiredVotesByGroup
	}
	return offer
}

// DescribeRefusal returns an error that wraps ErrRefused as sentences.
func DescribeRefusal(err error) string {
	return strings.TrimSuffix(strings.TrimPrefix(err.Error(), ErrRefused.Error()+": "), ".") + "."
}

// FindWatchToReopen returns the last watch of the live version, or why no order can reopen one. It is for a lane
// without an open watch.
func (l Lane) FindWatchToReopen() (PastWatch, error) {
	l.Ledger = withAdoptedWatch(l.Ledger)
	live := l.Ledger.LastKnownLiveVersion()
	if live != l.Ledger.expectedVersion() {
		return PastWatch{}, fmt.Errorf("%w: %s %s was announced, but the executor last saw %s live. If that is right: %s",
			ErrRefused, l.ID, l.Ledger.expectedVersion(), live, AnnounceCommand(l.ID, live))
	}
	if last := l.newestWatch(time.Time{}); last.mayStillServe() && last.AttemptedRollbackTarget == live {
		return last, nil
	}
	for _, past := range slices.Backward(l.Ledger.PastWatches) {
		if past.AttemptedRollbackTarget == live {
			return PastWatch{}, fmt.Errorf("%w: %s %s was already rolled back to %s (watch %d), and a rollback is never itself rolled back",
				ErrRefused, l.ID, past.Version, live, past.WatchSeq)
		}
		isDeployedAgain := l.Ledger.History().Expected().IsUnwatched && l.Ledger.LiveSince.After(past.ClosedAt)
		if past.Version != live || isDeployedAgain {
			continue
		}
		if past.Outcome == OutcomeCancelled && l.Ledger.History().Expected().IsUnwatched && past.AttemptedRollbackTarget == "" {
			return PastWatch{}, fmt.Errorf("%w: %s %s may no longer run: %s", ErrRefused, l.ID, live, past.Reason)
		}
		return past, nil
	}
	if live == "" {
		return PastWatch{}, fmt.Errorf("%w: no version of %s is known to be live", ErrRefused, l.ID)
	}
	return PastWatch{}, fmt.Errorf("%w: %s runs %s, which was never watched, so Bakewatch knows no way back. To watch it: %s --retry",
		ErrRefused, l.ID, live, AnnounceCommand(l.ID, live))
}

// CheckConfirmedOrder returns why an order that names both versions doesn't fit the lane as it is now, or nil.
func (l Lane) CheckConfirmedOrder(order PersonRequest) error {
	if w := l.OpenWatch; w != nil {
		return l.checkOrderDuringWatch(order)
	}
	past, err := l.FindWatchToReopen()
	if err != nil {
		return err
	}
	if err := l.checkOrderMeans(order, past); err != nil {
		return err
	}
	switch ended := l.LastWatched(); {
	case past.AttemptedRollbackTarget != "" && order.NamedWatchSeq != past.WatchSeq:
		again := RollbackOffer{WatchSeq: past.WatchSeq, From: past.Version, To: past.AttemptedRollbackTarget}
		return fmt.Errorf("%w: the rollback of %s %s was already tried in watch %d. %s To try again: %s", ErrRefused, l.ID, past.Version, past.WatchSeq, past.Reason, again.Command())
	case ended == nil || ended.WatchSeq != past.WatchSeq:
		return fmt.Errorf("%w: watch %d of %s couldn't be read from the journal: try again", ErrRefused, past.WatchSeq, l.ID)
	default:
		return checkOrderedTarget(l, order, ended.Deployment, ended.RollbackTarget)
	}
}

func (l Lane) checkOrderDuringWatch(order PersonRequest) error {
	w := l.OpenWatch
	switch {
	case w.RollbackIntent == nil || w.RollbackIntent.RunsFallbackInsteadOfRollback:
	case w.RollbackResult == nil:
		return fmt.Errorf("%w: %s %s is already being rolled back to %s (watch %d)", ErrRefused, l.ID, w.Deployment.Version, w.RollbackIntent.Subject.TargetVersion, w.Seq)
	case w.HasRollbackOrFallbackSucceeded():
		return fmt.Errorf("%w: %s %s was already rolled back to %s (watch %d)", ErrRefused, l.ID, w.Deployment.Version, w.RollbackIntent.Subject.TargetVersion, w.Seq)
	}
	watched := PastWatch{WatchSeq: w.Seq, EventID: w.Deployment.EventID, Version: w.Deployment.Version}
	return cmp.Or(l.checkOrderMeans(order, watched), checkOrderedTarget(l, order, w.Deployment, w.RollbackTarget))
}

// checkOrderMeans keeps an old order from hitting a later deployment, even one of the same version.
func (l Lane) checkOrderMeans(order PersonRequest, live PastWatch) error {
	isOfLiveDeployment := func(p PastWatch) bool { return p.WatchSeq == order.NamedWatchSeq && live.continues(p) }
	switch {
	case order.Version != live.Version:
		return fmt.Errorf("%w: %s runs %s by now, not %s", ErrRefused, l.ID, live.Version, order.Version)
	case order.NamedWatchSeq != 0 && !isOfLiveDeployment(live) && !slices.ContainsFunc(withAdoptedWatch(l.Ledger).PastWatches, isOfLiveDeployment):
		return fmt.Errorf("%w: watch %d is about another deployment. %s %s belongs to watch %d", ErrRefused, order.NamedWatchSeq, l.ID, live.Version, live.WatchSeq)
	}
	return nil
}

// FindLaterRollback returns the watch that reopened an ended one and decided to roll back, or 0.
func (l Lane) FindLaterRollback(watch uint64) uint64 {
	all := l.Ledger.PastWatches
	if l.OpenWatch != nil {
		all = append(slices.Clip(all), l.newestWatch(time.Time{}))
	}
	i := slices.IndexFunc(all, func(p PastWatch) bool { return p.WatchSeq == watch })
	for j := len(all) - 1; i >= 0 && j > i; j-- {
		if all[j].continues(all[i]) && all[j].AttemptedRollbackTarget != "" {
			return all[j].WatchSeq
		}
	}
	return 0
}

// continues reports whether both watches are about one deployment.
func (p PastWatch) continues(earlier PastWatch) bool {
	return p.EventID == earlier.EventID && p.Version == earlier.Version
}

// newRefusedLateOrderNote journals a known person's refused order while no watch is open.
func (l Lane) newRefusedLateOrderNote(in LaneInput) (Entry, bool) {
	if l.OpenWatch != nil || in.Vote == nil || in.KnownVoteRefusal == nil || in.Vote.Person == "" {
		return Entry{}, false
	}
	_, isLateAnswer := FindLateAnswer(&l, *in.Vote)
	isObjection := isLateAnswer && in.Vote.Choice == authority.ChoiceKeepVersion
	if !isLateOrder(in.Vote.Choice) && !isObjection {
		return Entry{}, false
	}
	return newVoteRefusalNote(l.refusedLateOrders, *in.Vote, in.KnownVoteRefusal)
}

// FindLateAnswer returns the rollback that a vote is about, if it answers the last watch's question after its time. As an order, that
// is checked like any other.
func FindLateAnswer(l *Lane, v authority.Vote) (RollbackOffer, bool) {
	last := l.newestWatch(v.At)
	if w := l.OpenWatch; w != nil && w.RollbackDecision == nil {
		last.Lapsed = w.lapsed
	}
	return RollbackOffer{WatchSeq: last.WatchSeq, From: last.Version, To: last.Lapsed.Target}, last.Lapsed.IsAnsweredBy(v)
}

// isLateOrder is true for what people can ask for after a watch.
func isLateOrder(c authority.VoteChoice) bool {
	return c == authority.OrderRequestRollback || c.IsAboutFinding()
}

func applyRefusedLateOrder(l *Lane, e Entry) {
	if l.OpenWatch == nil && e.NoteTopic == NoteTopicVoteRefused && e.Vote != nil {
		l.Ledger = l.Ledger.withLastWatch(func(p *PastWatch) { p.Lapsed = p.Lapsed.After(*e.Vote) })
		l.refusedLateOrders = append(slices.Clip(l.refusedLateOrders), RefusedVote{*e.Vote, e.Text})
	}
}

// maxBadPeriodBeforeLateRollback is how much of the time before such a rollback baselines leave out. The version may
// have been live for weeks, and rules need some of the last day to compare with.
const maxBadPeriodBeforeLateRollback = 12 * time.Hour

// badPeriodStart returns since when a version counts as bad whose watch was reopened.
func badPeriodStart(deployedAt, reopenedAt time.Time) time.Time {
	if earliest := reopenedAt.Add(-maxBadPeriodBeforeLateRollback); deployedAt.Before(earliest) {
		return earliest
	}
	return deployedAt
}
