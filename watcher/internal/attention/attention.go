// Package attention decides who is told about an incident: the pager, or only chat. It is pure.
//
// Pages follow what people must do, and not each change of a ruling. Decide gets the news and what they were told before,
// which is a fold of the journal, so it lasts across restarts and takeovers. The loop's package pages then joins the
// pages of watches that have one cause.
package attention

import (
	"cmp"
	"time"
)

const (
	// imminent is how soon a rollback must be due for its own page to be the first.
	imminent, imminentIfOnce = time.Minute, 2 * time.Minute
	// decisionDelay is how long after its time the evaluation comes that decides.
	decisionDelay = 30 * time.Second
	// promiseGrace is how late a rollback may be before people must hear of that. They were told a minute, and no second.
	promiseGrace = 2 * time.Minute
)

// Kind is what news is about.
type Kind uint8

// The kinds of news. All other messages need no memory: a rollback, its failure and blindness always page.
const (
	Other Kind = iota
	Ruling
	Forecast // of the same ruling
	Reminder
	GraveHarm
	End     // of the watch, without a pass or a rollback
	Settled // the trouble is over, or people have decided
)

// News is one entry of a watch.
type News struct {
	Kind Kind
	Seq  uint64
	At   time.Time
	// NeedsPerson is true if it would page as the first news of its incident.
	NeedsPerson bool
	// Question has the terms and the target of what is asked; empty: nothing is.
	Question string
	// ChangesTask is true if no earlier page can stand for it: new votes are needed, or a question is off for good.
	ChangesTask bool
	// MissesWork says that requests have stopped, which no page about errors or latency tells.
	MissesWork bool
	// HasFindings says that it is about a scan. Those stay when the trouble of an earlier page is over.
	HasFindings bool
	// Inherited names its rules if a rollback would keep all their trouble: old findings, or an exceeded limit. One page tells that.
	Inherited string
	// RollbackAt is when Bakewatch rolls back by itself; zero: that isn't known. MayRollBack says that it still could.
	RollbackAt  time.Time
	MayRollBack bool
	HarmGoesOn  bool
	IsOver      bool // by current figures
	HasChat     bool
	// PagesOnce is the plan's page_once. IsKnownRollback marks one that people have decided on, or whose trouble has paged.
	PagesOnce, IsKnownRollback bool
}

// Told is what the pager has got about an incident. The zero value is nothing.
type Told struct {
	// PageSeq is the entry of the last page.
	PageSeq uint64
	// DeliveredAt is when a pager last confirmed one.
	DeliveredAt time.Time
	MissesWork  bool
	HasFindings bool
	// Inherited outlasts the incident.
	Inherited string

	Question            string
	QuestionPageSeq     uint64
	IsQuestionDelivered bool

	// ExpectsRollback is true once a page has promised one. A lull takes PromisedAt away, and the next forecast renews it.
	ExpectsRollback bool
	PromisedAt      time.Time
	// HeldUntil is when news that was held back goes out.
	HeldUntil time.Time
	// IsHeldForTrouble makes it wait until its trouble is back, too.
	IsHeldForTrouble bool
}

// LeftPage is a page about trouble that outlasts its watch.
type LeftPage struct {
	Watch uint64    `json:"watch"`
	At    time.Time `json:"at"`
	Rule  string    `json:"rule"`
	Level float64   `json:"level"`
	// IsOfOldLimit says that the rule's limit was exceeded before that release too. The page then stands only for that, but for any time.
	IsOfOldLimit bool `json:"old_limit,omitempty"`
}

// Route is where news goes. Chat gets all of it.
type Route uint8

// The routes.
const (
	Page   Route = iota
	Chat         // no one is needed, or not yet
	Repeat       // chat, because an earlier page stands for it
)

// Decide says who is told.
func Decide(n News, told Told) Route {
	switch {
	case told.hasInherited(n):
		return Chat
	case n.IsOver && n.HasChat && !n.ChangesTask:
		return Chat
	case n.IsKnownRollback && n.PagesOnce && n.HasChat:
		return Chat
	case n.Kind == Other, n.Kind == Settled, n.Kind == Reminder, n.Kind == GraveHarm, !n.HasChat:
		return Page
	case told.isPromiseBroken(n), n.ChangesTask:
		return Page
	case !n.NeedsPerson:
		return Chat
	case told.standsFor(n):
		return Repeat
	case n.isImminent() && !told.IsHeldPageDue(n.At):
		return Chat
	}
	return Page
}

func (t Told) hasInherited(n News) bool { return n.Inherited != "" && n.Inherited == t.Inherited }

func (t Told) standsFor(n News) bool {
	if n.HasFindings && !t.HasFindings {
		return false
	}
	if n.Question != "" {
		return n.Question == t.Question
	}
	return t.PageSeq != 0 && (t.MissesWork || !n.MissesWork)
}

func (n News) isImminent() bool { return IsImminent(n.RollbackAt, n.At, n.PagesOnce) }

// IsImminent reports whether a rollback is due so soon that no one is asked. Its time may be zero.
func IsImminent(rollbackAt, now time.Time, pagesOnce bool) bool {
	soon := imminent
	if pagesOnce {
		soon = imminentIfOnce
	}
	return !rollbackAt.IsZero() && rollbackAt.Sub(now) <= soon
}

// isPromiseBroken is true if people may have gone back to sleep, and the rollback doesn't come.
func (t Told) isPromiseBroken(n News) bool {
	return t.ExpectsRollback && n.HarmGoesOn && (!n.MayRollBack || t.IsRollbackOverdue(n.At))
}

// IsRollbackOverdue reports whether a promised time is clearly over.
func (t Told) IsRollbackOverdue(now time.Time) bool {
	return !t.PromisedAt.IsZero() && !now.Before(t.PromisedAt.Add(promiseGrace))
}

// IsHeldPageDue reports whether the rollback that a page waited for hasn't begun.
func (t Told) IsHeldPageDue(now time.Time) bool {
	return !t.HeldUntil.IsZero() && !now.Before(t.HeldUntil)
}

// After returns what people know once the news has taken its route.
func (t Told) After(n News, route Route) Told {
	if n.Kind == Ruling || n.Kind == Reminder {
		t.IsHeldForTrouble = false
	}
	switch {
	case t.hasInherited(n):
		return t
	case n.IsOver && route == Chat && (n.Kind != Ruling || n.NeedsPerson && !t.standsFor(n)):
		t.HeldUntil, t.IsHeldForTrouble = n.At, true
		if n.Kind == Other { // people haven't heard that their question has ended
			t.Question = ""
		}
	case n.Kind == Other:
		return t
	case n.Kind == Settled:
		return Told{Inherited: t.Inherited}
	case route == Page:
		t = t.afterPage(n)
	case route == Chat && n.Kind == Ruling && n.NeedsPerson && !n.IsOver && !n.isImminent(): // it waits for the vote of whoever has asked
		t.HeldUntil = n.At.Add(decisionDelay)
	case route == Chat && n.Kind == Ruling && n.NeedsPerson && !n.IsOver:
		t.HeldUntil = cmp.Or(t.HeldUntil, n.RollbackAt.Add(decisionDelay))
	case n.Kind == Ruling, n.Kind == Reminder:
		t.HeldUntil = time.Time{}
	}
	if t.ExpectsRollback {
		t.PromisedAt = cmp.Or(t.PromisedAt, n.RollbackAt)
	}
	if !n.HarmGoesOn || t.IsRollbackOverdue(n.At) && n.Kind == Forecast {
		t.PromisedAt = time.Time{}
	}
	return t
}

func (t Told) afterPage(n News) Told {
	t.PageSeq, t.MissesWork = n.Seq, t.MissesWork || n.MissesWork
	t.HasFindings, t.Inherited = t.HasFindings || n.HasFindings, cmp.Or(n.Inherited, t.Inherited)
	t.ExpectsRollback, t.PromisedAt = !n.RollbackAt.IsZero(), n.RollbackAt
	if n.Kind != GraveHarm { // that shows no question, so a held one is still owed
		t.HeldUntil = time.Time{}
	}
	if n.Kind == Ruling || n.Kind == Reminder && (n.Question != t.Question || !t.IsQuestionDelivered) {
		t.Question, t.QuestionPageSeq, t.IsQuestionDelivered = n.Question, n.Seq, false
	}
	return t
}

// AfterDelivery notes that a pager has confirmed the entry's page.
func (t Told) AfterDelivery(seq uint64, at time.Time) Told {
	if seq == t.PageSeq {
		t.DeliveredAt = at
	}
	t.IsQuestionDelivered = t.IsQuestionDelivered || seq == t.QuestionPageSeq
	return t
}

// AfterFailure forgets a page that a pager has given up on, so that the next news pages again. Another pager may have its promise.
func (t Told) AfterFailure(seq uint64) Told {
	if seq == t.PageSeq {
		t.PageSeq, t.MissesWork = 0, false
		t.HasFindings, t.Inherited = false, ""
	}
	if seq == t.QuestionPageSeq {
		t.Question, t.IsQuestionDelivered = "", false
	}
	return t
}
