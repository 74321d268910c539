// Package pagers keeps the alerts that each pager has open. A pager has state: it drops a page whose key is open, and it may
// forget. So a message isn't just sent. It changes an incident, and the pager gets whatever it lacks of that.
//
// Start reading at Book.Deliver, then incident.apply.
package pagers

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/paging"
)

// Pager is a channel that keeps alerts.
type Pager struct {
	Name string
	paging.Policy
	// Notify sends one step of one alert.
	Notify   func(ctx context.Context, key string, m actions.Message) (receipt string, err error)
	LabelsOf func(actions.Message) map[string]string
}

// AsPager returns false for any other channel.
func AsPager(name string, n actions.Notifier) (Pager, bool) {
	own := actions.UnwrapTemplatedNotifier(n)
	withPolicy, isPager := own.(interface{ AlertPolicy() paging.Policy })
	if !isPager {
		return Pager{}, false
	}
	p := Pager{Name: name, Policy: withPolicy.AlertPolicy(), Notify: n.Notify, LabelsOf: func(actions.Message) map[string]string { return nil }}
	if withLabels, has := own.(interface {
		AlertLabels(actions.Message) map[string]string
	}); has {
		p.LabelsOf = withLabels.AlertLabels
	}
	return p, true
}

// Book has the incidents of all pagers. Its zero value stores nothing.
type Book struct {
	// Store lets the incidents of the journal outlast a restart.
	Store Store

	mu    sync.Mutex
	slots map[slotID]*slot
}

type slotID struct{ channel, subject string }

// slot is locked while its pager is called, so that a repeat can't overtake a resolve.
type slot struct {
	mu sync.Mutex
	incident
	isOfJournal bool
	isUnsaved   bool
}

// Delivery is what came of news.
type Delivery struct {
	// Receipt is empty if the pager had no need of it.
	Receipt string
	// HasPaged is false if it only ended or recorded something.
	HasPaged bool
}

// Deliver returns an error only if a page wasn't delivered, or the book not saved. Repeat makes up for all else.
// readEarlier is called if the book doesn't know the subject. It may be nil.
func (b *Book) Deliver(ctx context.Context, to Pager, n News, readEarlier func() ([]News, error)) (Delivery, error) {
	s, err := b.findSlot(to, n, readEarlier)
	if err != nil {
		return Delivery{}, err
	}
	if s == nil {
		return resolveUnknown(ctx, to, n), nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.apply(n, to) {
		s.isUnsaved = true
	}
	d, err := s.flush(ctx, to, n)
	return d, errors.Join(err, b.save(ctx, s))
}

// findSlot returns nil for news that neither opens nor ends anything.
func (b *Book) findSlot(to Pager, n News, readEarlier func() ([]News, error)) (*slot, error) {
	id := slotID{to.Name, n.subject()}
	if s := b.lookUp(id); s != nil {
		return s, nil
	}
	s := &slot{incident: incident{Channel: id.channel, Subject: id.subject}, isOfJournal: n.Seq != 0}
	if readEarlier != nil {
		earlier, err := readEarlier()
		if err != nil {
			return nil, err
		}
		s.recall(earlier, n, to)
	}
	if trial := s.incident; len(s.Alerts) == 0 && !trial.apply(n, to) {
		return nil, nil
	}
	return b.addIfMissing(s), nil
}

// recall takes the earlier news about the same subject as delivered.
func (s *slot) recall(earlier []News, now News, to Pager) {
	for _, n := range earlier {
		if n.Seq < now.Seq && n.subject() == s.Subject && s.apply(n, to) {
			s.isUnsaved = true
		}
	}
	s.Alerts = slices.DeleteFunc(s.Alerts, func(a *alert) bool { return !a.isOpen() })
	for _, a := range s.Alerts {
		a.IsSent, a.Receipt, a.Message.Cluster = true, "sent by an earlier release", now.Message.Cluster
	}
}

// resolveUnknown is for the end of a problem that an earlier release may have paged about. No watch's entries tell that.
// A pager that wants repeats ends its alerts by itself.
func resolveUnknown(ctx context.Context, to Pager, n News) Delivery {
	m := n.Message
	hasNoWatch := m.Watch == "" || n.isCandidate
	if m.IncidentState != actions.AttentionResolved || !hasNoWatch || !n.IsListed || to.RepeatsFor > 0 {
		return Delivery{}
	}
	receipt, _ := to.Notify(ctx, n.Key, m) // there is probably nothing to end
	return Delivery{Receipt: receipt}
}

func (b *Book) lookUp(id slotID) *slot {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.slots[id]
}

func (b *Book) addIfMissing(s *slot) *slot {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.slots == nil {
		b.slots = map[slotID]*slot{}
	}
	id := slotID{s.Channel, s.Subject}
	if b.slots[id] == nil {
		b.slots[id] = s
	}
	return b.slots[id]
}

// flush sends what the pager lacks, in order, so that the end of an alert comes before the next one with its key.
func (s *slot) flush(ctx context.Context, to Pager, n News) (d Delivery, pageErr error) {
	var blocking error
	for _, a := range s.Alerts {
		isOfNews := a.DeliveryKey == n.Key
		isPage := a.isOpen() && n.IsAddressed && a.Message.Watch == n.Message.Watch && (isOfNews || a.OpenedBy == n.Seq)
		err := blocking
		if !a.IsSent && blocking == nil {
			err = s.send(ctx, to, a)
		}
		if !a.IsSent && a.Step != paging.Record && actions.ClassifyError(err) != actions.ErrorClassPermanent {
			blocking = err
		}
		switch {
		case isPage && !a.IsSent:
			pageErr = err
		case isPage:
			d = Delivery{Receipt: a.Receipt, HasPaged: true}
		case isOfNews && a.IsSent && !d.HasPaged && a.Receipt != "":
			d.Receipt = a.Receipt
		}
	}
	s.Alerts = slices.DeleteFunc(s.Alerts, func(a *alert) bool { return a.IsSent && !a.isOpen() })
	return d, pageErr
}

// send gives up on anything but a page if the pager refuses it for good. A page waits for a corrected configuration.
func (s *slot) send(ctx context.Context, to Pager, a *alert) error {
	receipt, err := to.Notify(ctx, a.DeliveryKey, a.toMessage())
	isRefused := actions.ClassifyError(err) == actions.ErrorClassPermanent
	if err == nil {
		a.Receipt = receipt
	}
	if err == nil || isRefused && !a.isOpen() {
		a.IsSent, s.isUnsaved = true, true
	}
	return err
}

const (
	// maxDelay is how long a pager may be down. After that, its news is of no use.
	maxDelay = 24 * time.Hour
	// maxAlertAge is how long an alert can wait for its end.
	maxAlertAge = 30 * 24 * time.Hour
)

// Repeat sends a pager all that it lacks, and its open alerts again if it wants that. It stops at a pager that is down.
func (b *Book) Repeat(ctx context.Context, to Pager, now time.Time) error {
	var errs []error
	for _, s := range b.listSlots(to.Name) {
		err := b.repeat(ctx, s, to, now)
		errs = append(errs, err)
		if err != nil && actions.ClassifyError(err) != actions.ErrorClassPermanent {
			break
		}
	}
	return errors.Join(errs...)
}

func (b *Book) repeat(ctx context.Context, s *slot, to Pager, now time.Time) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Alerts = slices.DeleteFunc(s.Alerts, func(a *alert) bool { return a.hasExpired(to, now) })
	for _, a := range s.Alerts {
		switch {
		case err != nil && actions.ClassifyError(err) != actions.ErrorClassPermanent:
		case !a.IsSent:
			err = s.send(ctx, to, a)
		case to.RepeatsFor > 0:
			_, err = to.Notify(ctx, a.DeliveryKey, a.toMessage())
		}
	}
	s.Alerts = slices.DeleteFunc(s.Alerts, func(a *alert) bool { return a.IsSent && !a.isOpen() })
	if len(s.Alerts) == 0 && now.Sub(s.ChangedAt) > maxDelay {
		b.forget(func(other *slot) bool { return other == s })
	}
	return errors.Join(err, b.save(ctx, s))
}

func (a *alert) hasExpired(to Pager, now time.Time) bool {
	age := now.Sub(a.Message.At)
	switch {
	case to.RepeatsFor > 0:
		return age >= to.RepeatsFor
	case !a.IsSent:
		return age >= maxDelay
	}
	return age >= maxAlertAge
}

func (b *Book) listSlots(channel string) (slots []*slot) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for id, s := range b.slots {
		if id.channel == channel {
			slots = append(slots, s)
		}
	}
	return slots
}

func (b *Book) forget(isOver func(*slot) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for id, s := range b.slots {
		if isOver(s) {
			delete(b.slots, id)
		}
	}
}
