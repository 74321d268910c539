package dashboard

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/release/describe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// rollbackOrder is what a button would order.
type rollbackOrder struct {
	watcher.RollbackOffer
	NeedsVotes bool
	Company    string // the parts that go back too: " with worker 1.2"
}

// findOrderDuringBreach returns nil unless the page would suggest `bakewatch rollback`, and can say what that does.
func (w *shownWatch) findOrderDuringBreach() *rollbackOrder {
	ruling := w.RulingOrEmpty()
	switch {
	case w.State != stateBreached, w.LiveMismatch.AnnounceCommand != "", w.commandForRelease() != "":
		return nil
	case ruling.DecidingRuleName == "", ruling.PowerOnRequest < rules.PowerAsk:
		return nil
	case w.RollbackTarget == "", ruling.FallbackExecutorName != "": // an order that names versions never runs a fallback
		return nil
	}
	return &rollbackOrder{
		RollbackOffer: watcher.RollbackOffer{WatchSeq: w.WatchSeq, From: w.fullVersion, To: w.fullTarget},
		NeedsVotes:    ruling.PowerOnRequest < rules.PowerAuto,
		Company:       describe.Company(ruling.Release),
	}
}

// describeOrderDuringBreach names no number of votes, because the ruling has those of the breach, not of a request.
func (w *shownWatch) describeOrderDuringBreach(order *rollbackOrder) []string {
	ruling, start := w.RulingOrEmpty(), "The rollback starts at once."
	if order.NeedsVotes {
		start = "The rollback needs votes, and starts as soon as it has them. If you may vote, this is your vote."
	}
	return withoutEmpty(slices.Concat(
		[]string{w.Headline().Sentence + ".", ruling.RollbackTarget.DoubtReason, ruling.RollbackTarget.Remark},
		describe.Scope(ruling.Release),
		[]string{start + " Bakewatch then checks that the service is healthy, and quarantines " + w.Version + "."},
	)...)
}

// RollbackButton returns nil for a personal link, which allows no order, and for a viewer who can't give a name.
func (b watchBanner) RollbackButton() *rollbackOrder {
	canBeKnown := b.Viewer.Person != "" || b.Viewer.CanClaimName
	if !canBeKnown || b.Viewer.OnlyQuestion != 0 {
		return nil
	}
	return b.findOrderDuringBreach()
}

// ShowsCommand is false if a button does the same for this viewer.
func (b watchBanner) ShowsCommand() bool { return b.Viewer.Person == "" || b.RollbackButton() == nil }
