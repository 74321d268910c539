package pages

import (
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Record adds an entry that the journal has acknowledged.
func (b *Book) Record(before, after *watcher.Lane, e watcher.Entry) {
	if e.Kind == watcher.EntryVerdicts {
		return
	}
	defer panics.Recover(nil) // a message must not stop a rollback
	b.lock()
	defer b.mu.Unlock()
	if before.OpenWatch != nil {
		b.apply(newEvent(before, e))
	}
	if after.OpenWatch != nil {
		b.memberOf(after.OpenWatch)
	}
}

// Restore adds the entries of a lane that was read from the journal. The pages of watches that have ended aren't among
// them, so they count as over. known is the lane's open watch until now, or nil.
func (b *Book) Restore(known *watcher.Watch, id rules.LaneID, entries []watcher.Entry) {
	defer panics.Recover(nil) // a message must not stop a rollback
	b.mu.Lock()
	defer b.mu.Unlock()
	lane := watcher.Lane{ID: id}
	for _, e := range entries {
		if e.Kind == watcher.EntryVerdicts {
			continue
		}
		if lane.OpenWatch != nil && e.MissingRequiredField() == "" {
			b.restored = append(b.restored, newEvent(&lane, e))
		}
		lane = lane.WithEntryApplied(e)
	}
	if lane.OpenWatch != nil {
		b.memberOf(lane.OpenWatch)
	}
	if known != nil && (lane.OpenWatch == nil || lane.OpenWatch.Seq != known.Seq) {
		b.restored = append(b.restored, event{seq: lane.LastEntrySeq, watch: known.Seq, leaves: stateOver, endsWatch: true})
	}
}

func (b *Book) memberOf(w *watcher.Watch) *member {
	m := b.members[w.Seq]
	if m == nil {
		m = &member{
			recipient: recipientOf(w), chats: joinSorted(w.Plan.NotificationChannels.ChatChannels),
			service: w.Deployment.Service, image: imageOf(w),
		}
		b.members[w.Seq] = m
	}
	return m
}

func (b *Book) apply(v event) {
	m := b.members[v.watch]
	if m == nil || v.seq <= m.lastSeq {
		return
	}
	m.lastSeq, m.hasChat = v.seq, m.hasChat || v.confirmsChat()
	m.hasPaged = m.hasPaged || v.isPage
	if v.isRuling {
		m.toldBy, m.isRuledOn = v.toldBy, v.role != roleAllClear
	}
	m.endOwnPage(v)
	switch {
	case v.role == roleTrouble:
		b.enterIncident(m, v)
		m.trouble, m.joined = v, m.findJoinedPage(v)
	case v.isRuling:
		m.incident, m.joined = nil, nil
	}
	if v.isPage && m.incident != nil && (v.role == roleTrouble || v.role == roleFollowUp && m.own == nil) {
		m.own = &page{watch: v.watch, seq: v.seq, at: v.at}
		m.incident.pages[m.trouble.terms] = m.own
	}
	b.applyToHarm(m, v)
	if v.endsWatch {
		delete(b.members, v.watch)
	}
}

func (m *member) endOwnPage(v event) {
	switch p := m.own; {
	case p == nil || p.state != stateOpen:
	case v.failsToDeliver(p):
		p.state, p.endedAt = stateOver, v.at
	case v.isRuling && v.pagedBy == v.watch && v.terms == m.trouble.terms, m.trouble.terms == termsOfRollback:
	default:
		p.state, p.endedAt = v.leaves, v.at
	}
}

func (m *member) findJoinedPage(v event) *page {
	if v.pagedBy == 0 || v.isPage {
		return nil
	}
	if m.harm.covers(v) {
		return m.harm.page
	}
	if p := m.incident.pages[v.terms]; p != nil {
		return p
	}
	return &page{watch: v.pagedBy, state: stateOver, endedAt: v.at}
}
