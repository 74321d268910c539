// Package pages makes one cause one page for each owner. The first watch pages, and the entries of the others name it
// instead. Whether a watch pages again is for package attention to say.
// It never shares a vote or changes a ruling. Its state is a fold of the journal.
//
// Start reading at Book.Join.
package pages

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/attention"
)

const (
	// A watch joins an incident within maxPause of the one before it, and within maxAge of the first.
	maxPause = 5 * time.Minute
	maxAge   = 30 * time.Minute
	// grace is how long a watch stays quiet after the page that it joined is over. Services recover one after the other.
	grace = 2 * time.Minute
)

// incident is one cause, for one recipient.
type incident struct {
	cause           cause
	firstAt, lastAt time.Time
	pages           map[string]*page // the latest, by its terms
}

type page struct {
	watch, seq  uint64
	state       state
	at, endedAt time.Time
}

// member is an open watch.
type member struct {
	recipient recipient
	chats     string
	service   string
	image     release.NewImage
	lastSeq   uint64
	hasChat   bool // a chat has confirmed a message, or has left out the first
	incident  *incident
	trouble   event
	own       *page // nil: it has never paged
	joined    *page // by its last ruling
	harm      *harm
	hasPaged  bool
	isRuledOn bool   // it is breached, or going back
	toldBy    uint64 // the lead that tells of its last ruling
}

// Book knows who was paged about what. Several lanes may use it at once.
type Book struct {
	mu        sync.Mutex
	members   map[uint64]*member
	incidents map[recipient][]*incident
	harms     map[recipient][]*harm // those whose own watch has paged
	restored  []event               // not applied yet, because lanes are loaded in any order
}

// NewBook returns an empty book.
func NewBook() *Book {
	return &Book{members: map[uint64]*member{}, incidents: map[recipient][]*incident{}, harms: map[recipient][]*harm{}}
}

func (b *Book) lock() {
	b.mu.Lock()
	slices.SortFunc(b.restored, func(x, y event) int { return cmp.Compare(x.seq, y.seq) })
	for _, v := range b.restored {
		b.apply(v)
	}
	b.restored = nil
}

// Join marks an entry that needs no page of its own. Call Record once it is written, or else Forget.
func (b *Book) Join(before *watcher.Lane, e *watcher.Entry) {
	defer panics.Recover(nil) // a message must not stop a rollback
	w := before.OpenWatch
	if w == nil {
		return
	}
	e.IsToldByLead = b.isToldByLead(w, *e)
	b.joinPage(before, e)
	b.nameSameImage(w, e)
}

func (b *Book) joinPage(before *watcher.Lane, e *watcher.Entry) {
	w, v := before.OpenWatch, newEvent(before, *e)
	if !v.isPage && e.JoinedQuestion == nil {
		return
	}
	b.lock()
	defer b.mu.Unlock()
	m := b.memberOf(w)
	p := b.findPage(m, v)
	isQuestion := e.Reminder != nil || e.Kind == watcher.EntryRulingChanged && e.Ruling.Power >= rules.PowerAsk
	switch {
	case len(w.Plan.NotificationChannels.ChatChannels) == 0: // it would be told nowhere else
		if v.role == roleGraveHarm && p != nil && p.watch == w.Seq {
			e.PagedByWatchSeq = w.Seq
		}
		return
	case e.JoinedQuestion != nil:
		asker := b.members[e.JoinedQuestion.WatchSeq]
		isOutage := e.Ruling.BreachAttribution().SharedOutage != nil // the asker's page may be older, and about one service
		if p == nil && asker != nil && (asker.recipient != m.recipient || isOutage) {
			e.PagesOwner = true
		}
	case p != nil && p.watch == w.Seq && e.TellsOfControl: // its page about grave harm may have promised a rollback
	case p != nil && (m.hasChat || !isQuestion): // a deadline starts with a confirmed delivery
		e.PagedByWatchSeq = p.watch
	}
	if p == nil && v.terms == termsOfRollback { // one vote decides for many lanes, which write at the same time
		b.enterIncident(m, v).pages[v.terms] = &page{watch: v.watch}
	}
}

// Forget takes back the page of an entry that wasn't written.
func (b *Book) Forget(e watcher.Entry) {
	b.lock()
	defer b.mu.Unlock()
	if m := b.members[e.WatchSeq]; m != nil && m.incident != nil {
		if p := m.incident.pages[termsOfRollback]; p != nil && p.watch == e.WatchSeq && p.seq == 0 {
			delete(m.incident.pages, termsOfRollback)
		}
	}
}

// findPage returns the page that stands for the event, or nil. Whoever was paged about a watch hears how it goes on.
func (b *Book) findPage(m *member, v event) *page {
	switch {
	case v.role == roleGraveHarm:
		return b.findPageOfHarm(m, v)
	case m.harm.covers(v):
		return m.harm.page
	case v.terms == termsOfRollback && m.own == nil && m.isCoveredByJoinedPage(v):
		return m.joined
	case v.role == roleTrouble:
		return b.findPageOfTrouble(m, v)
	case m.own != nil || m.incident == nil:
		return nil
	case v.role == roleAllClear:
		return m.joined
	}
	p := m.incident.pages[m.trouble.terms]
	if p != nil && (p.state == stateOpen || p.state == stateRolledBack && m.trouble.rollsBackUnanswered && !v.endsWatch) {
		return p
	}
	return nil
}

// isCoveredByJoinedPage is false once the watch has turned out to have another cause than that page.
func (m *member) isCoveredByJoinedPage(v event) bool {
	return m.joined != nil && m.joined.state == stateOpen && m.joined.watch != v.watch && m.staysInIncident(v)
}

// staysInIncident is true if only more of the watch's rules are breached.
func (m *member) staysInIncident(v event) bool {
	return m.incident != nil && m.incident.cause.outside == v.cause.outside && (m.own != nil || m.trouble.cause.hasLikeOnset(v.cause))
}

func (b *Book) findPageOfTrouble(m *member, v event) *page {
	in := b.findIncident(m, v)
	if in == nil {
		return nil
	}
	switch p := in.pages[v.terms]; {
	case p == nil || p.state != stateOpen:
		return nil
	case p.watch == v.watch, m.own != nil && m.own.state == stateOpen:
		return nil
	default:
		return p
	}
}

func (b *Book) findIncident(m *member, v event) *incident {
	if m.staysInIncident(v) {
		return m.incident
	}
	for _, in := range b.incidents[m.recipient] {
		if in.isRecent(v.at) && in.cause.mayBe(v.cause) {
			return in
		}
	}
	return nil
}

func (in *incident) isRecent(now time.Time) bool {
	return now.Sub(in.lastAt).Abs() <= maxPause && now.Sub(in.firstAt) <= maxAge
}

func (b *Book) enterIncident(m *member, v event) *incident {
	in := b.findIncident(m, v)
	if in == nil {
		in = &incident{cause: v.cause, firstAt: v.at, pages: map[string]*page{}}
		recent := slices.DeleteFunc(b.incidents[m.recipient], func(old *incident) bool { return !old.isRecent(v.at) })
		b.incidents[m.recipient] = append(recent, in)
	}
	if m.incident != in {
		m.incident, in.lastAt = in, v.at
	}
	return in
}

// Complete tells a watch that the page which it joined is over. Silence then says nothing about its question, and a breach
// that goes on needs a page of its own.
func (b *Book) Complete(w *watcher.Watch, in *watcher.LaneInput) {
	if w.Ruling.Power == rules.PowerNone && !w.HasGraveHarm() || w.RollbackDecision != nil {
		return
	}
	b.lock()
	defer b.mu.Unlock()
	m := b.members[w.Seq]
	if m == nil {
		return
	}
	in.IsGraveHarmPageDue = m.harm.isPageDue(w.Seq, in.Now)
	switch {
	case w.Ruling.Power == rules.PowerNone || m.joined == nil || m.joined.watch == w.Seq || watcher.IsPageOfEarlierRelease(w, m.joined.watch):
	case w.Question != nil:
		if w.LinkedQuestion == nil && m.joined.state == stateOver && attention.RollsBackOnSilence(w.Ruling) {
			in.JoinedQuestionState = watcher.JoinedQuestionWithdrawn
		}
	case m.incident != nil && w.LinkedQuestion == nil:
		p := cmp.Or(m.incident.pages[m.trouble.terms], m.joined)
		in.IsPageDue = p.watch != w.Seq && p.state != stateOpen && in.Now.Sub(p.endedAt) >= grace
	}
}
