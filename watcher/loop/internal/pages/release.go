package pages

import (
	"cmp"
	"slices"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// findLead returns the watch whose question or decision covers the ruling, or 0.
func findLead(e watcher.Entry) uint64 {
	if e.Ruling == nil || e.Ruling.Release == nil {
		return 0
	}
	follows := e.RollbackDecision != nil && e.RollbackDecision.DecisionMethod == watcher.DecidedWithRelease
	isAsked := slices.ContainsFunc(e.Ruling.PowerLimits, func(l authority.PowerLimit) bool { return l.Name == release.AskedLimit })
	if !follows && !isAsked {
		return 0
	}
	return e.Ruling.Release.Lead.WatchSeq
}

// isToldByLead reports whether an entry needs no message, because the lead of its release tells the same people.
// Whoever was paged about a watch hears how it goes on.
func (b *Book) isToldByLead(w *watcher.Watch, e watcher.Entry) bool {
	leadSeq := findLead(e)
	if leadSeq == 0 && !isSummedUp(w, e) {
		return false
	}
	b.lock()
	defer b.mu.Unlock()
	m := b.memberOf(w)
	if leadSeq == 0 {
		return m.toldBy != 0 && !m.hasPaged
	}
	lead := b.members[leadSeq]
	return lead != nil && lead.recipient == m.recipient && lead.chats == m.chats && !m.hasPaged && !w.HasPagedAboutLostMetrics
}

// isSummedUp reports whether the note at the end of a release's rollback says what this entry of a follower says.
func isSummedUp(w *watcher.Watch, e watcher.Entry) bool {
	whole := w.Ruling.Release
	if whole == nil || w.RollbackDecision == nil {
		return false
	}
	switch {
	case e.Kind == watcher.EntryRollbackEnded, e.ServiceRecovered, e.NoteTopic == watcher.NoteTopicRollbackInterrupted:
		return true
	case e.Kind == watcher.EntryWatchClosed:
		return w.RollbackUndoneText == ""
	case e.NoteTopic == watcher.NoteTopicRollbackStalled, e.NoteTopic == watcher.NoteTopicRollbackStuck:
		return whole.IsHealthy
	}
	return e.Proposal != nil && whole.Coupling == release.Inseparable // one pull request moves them all
}

// nameSameImage names the services that share the watch's image in its page, and the healthy ones when it has recovered.
func (b *Book) nameSameImage(w *watcher.Watch, e *watcher.Entry) {
	ruling := cmp.Or(e.Ruling, w.Ruling)
	isFirstNews := e.Ruling != nil && len(ruling.BreachedRuleNames) > 0 && e.PagedByWatchSeq == 0
	isNamed := ruling.Release != nil && (len(ruling.Release.Parts) > 0 || ruling.Release.Lead.WatchSeq != 0 || ruling.Release.ToolStep() != "")
	if isNamed || !isFirstNews && !e.ServiceRecovered {
		return
	}
	b.lock()
	defer b.mu.Unlock()
	m := b.memberOf(w)
	if e.ServiceRecovered && m.own == nil {
		return
	}
	for _, other := range b.members {
		if other != m && m.image.CameWith(other.image) && (isFirstNews || !other.isRuledOn) {
			e.SameImage = append(e.SameImage, other.service)
		}
	}
	slices.Sort(e.SameImage)
}

// imageOf is zero for a plan that opts out.
func imageOf(w *watcher.Watch) release.NewImage {
	if w.Plan.Release == rules.ReleaseAlone {
		return release.NewImage{}
	}
	return release.NewImageOf(w.Deployment)
}
