package daemon

import (
	"context"
	"errors"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

const (
	// logoutMaxDelay is how long another replica may still accept a session. It spares NATS a read for each request.
	logoutMaxDelay = time.Second
	// logoutClockMargin keeps a logout for a replica whose clock is behind.
	logoutClockMargin = 10 * time.Minute
	// maxKnownSessions is far more than people have open. One that is forgotten is read again.
	maxKnownSessions = 10_000
)

// logouts implements web.LogoutStore. Each logout is a fact that expires with its session.
type logouts struct {
	facts *nats.FactStore
	mu    sync.Mutex // keeps a slow read from undoing a logout
	known *lru.Cache[string, knownSession]
}

type knownSession struct {
	hasEnded bool
	readAt   time.Time
}

func newLogouts(facts *nats.FactStore) *logouts {
	known, _ := lru.New[string, knownSession](maxKnownSessions) // fails only without a size
	return &logouts{facts: facts, known: known}
}

// EndSession implements web.LogoutStore.
func (l *logouts) EndSession(ctx context.Context, id string, timeLeft time.Duration) error {
	if err := l.facts.PutExpiring(ctx, nats.FactKindLogout, id, nil, timeLeft+logoutClockMargin); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.known.Add(id, knownSession{hasEnded: true})
	return nil
}

// HasSessionEnded keeps its last answer while NATS gives none, so that people stay logged in.
func (l *logouts) HasSessionEnded(ctx context.Context, id string) (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	session, isKnown := l.known.Get(id)
	if session.hasEnded || time.Since(session.readAt) < logoutMaxDelay {
		return session.hasEnded, nil
	}
	if isKnown {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), logoutMaxDelay) // hanging up must not keep a session
		defer cancel()
	}
	switch _, err := l.facts.Get(ctx, nats.FactKindLogout, id); {
	case err == nil:
		session.hasEnded = true
	case !isKnown && !errors.Is(err, nats.ErrFactNotFound):
		return false, err
	}
	session.readAt = time.Now()
	l.known.Add(id, session)
	return session.hasEnded, nil
}
