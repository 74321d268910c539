package pagers

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"time"
)

// Store keeps the latest value of each key for a time.
type Store interface {
	Put(ctx context.Context, key string, value []byte, ttl time.Duration) error
	List(ctx context.Context) ([][]byte, error)
}

// saveTimeout is apart from that of the delivery, which a slow pager may have used up.
const saveTimeout = 5 * time.Second

// save also keeps an incident without alerts, for as long as one of its pages may be tried again.
func (b *Book) save(ctx context.Context, s *slot) error {
	if b.Store == nil || !s.isOfJournal || !s.isUnsaved {
		return nil
	}
	value, err := json.Marshal(s.incident)
	if err != nil {
		return fmt.Errorf("encode the alerts of %s: %w", s.Channel, err)
	}
	ttl := maxAlertAge
	if len(s.Alerts) == 0 {
		ttl = maxDelay
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTimeout)
	defer cancel()
	err = b.Store.Put(ctx, fmt.Sprintf("%x", sha256.Sum256([]byte(s.Channel+"\n"+s.Subject))), value, ttl)
	s.isUnsaved = err != nil
	return err
}

// Load adds the stored incidents that the book doesn't have. It skips unreadable ones, which their watch's entries then replace.
func (b *Book) Load(ctx context.Context) error {
	values, err := b.Store.List(ctx)
	for _, value := range values {
		s := &slot{isOfJournal: true}
		if json.Unmarshal(value, &s.incident) == nil && !s.isDamaged() {
			b.addIfMissing(s)
		}
	}
	return err
}

func (in *incident) isDamaged() bool {
	for _, a := range in.Alerts {
		if a == nil {
			return true
		}
	}
	return false
}

// Unload leaves the incidents of the journal to the replica that is active next.
func (b *Book) Unload() {
	b.forget(func(s *slot) bool { return s.isOfJournal })
}
