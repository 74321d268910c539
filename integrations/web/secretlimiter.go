package web

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/time/rate"
)

const (
	// A client may send maxWrongSecrets, and then one per wrongPasswordInterval.
	maxWrongSecrets = 10
	// Beyond that, it gets one answer per guessInterval. Requests that would wait longer than maxGuessWait are refused.
	guessInterval = 20 * time.Millisecond
	maxGuessWait  = 2 * time.Second
	// A secret of minLongSecretBytes can't be guessed, so it needn't wait behind a stranger with the same address.
	minLongSecretBytes = 16
)

// ErrTooManyWrongSecrets replaces the reason of a refusal while the client's address is throttled.
var ErrTooManyWrongSecrets = errors.New("too many wrong tokens or secrets came from this address")

// secretLimiter throttles, logs and counts wrong tokens, signatures and passwords of sources.
type secretLimiter struct {
	cfg     ServerConfig
	clients *lru.Cache[netip.Prefix, *guessLimits]
	logging *rate.Limiter
}

type guessLimits struct{ wrongSecrets, turns *rate.Limiter }

func newSecretLimiter(cfg ServerConfig) *secretLimiter {
	clients, _ := lru.New[netip.Prefix, *guessLimits](maxRememberedClients) // fails only without a size
	return &secretLimiter{cfg, clients, rate.NewLimiter(1, 100)}
}

// reportWrong is also for the passwords of people. It logs no name, which may be a password in the wrong field.
func (l *secretLimiter) reportWrong(kind string, client netip.Prefix) {
	if l.cfg.OnWrongSecret != nil {
		l.cfg.OnWrongSecret(kind)
	}
	if l.cfg.Log != nil && l.logging.Allow() {
		l.cfg.Log.Warn("wrong token or password", "kind", kind, "client", client)
	}
}

// admit takes the length of the secret that the client has proven, or 0.
func (l *secretLimiter) admit(client netip.Prefix, provenBytes int) bool {
	limits, isKnown := l.clients.Get(client)
	if provenBytes > 0 && (!isKnown || provenBytes >= minLongSecretBytes || limits.wrongSecrets.Tokens() >= 1) {
		return true
	}
	if !isKnown {
		created := &guessLimits{rate.NewLimiter(rate.Every(wrongPasswordInterval), maxWrongSecrets), rate.NewLimiter(rate.Every(guessInterval), 1)}
		known, _, _ := l.clients.PeekOrAdd(client, created)
		limits = cmp.Or(known, created)
	}
	if provenBytes == 0 {
		l.reportWrong("token", client)
		if limits.wrongSecrets.Allow() {
			return true
		}
	}
	// Right and wrong guesses wait alike, and hanging up doesn't free a turn.
	ctx, cancel := context.WithTimeout(context.Background(), maxGuessWait)
	defer cancel()
	return limits.turns.Wait(ctx) == nil && provenBytes > 0
}

// sender is what the server knows about who sent a request.
type sender struct {
	limiter *secretLimiter
	client  netip.Prefix
	pattern string // of the route that it asks for
	// isAtPrivateDaemon is only set for a request without a credential. Being local then counts as one.
	isAtPrivateDaemon bool
	secret            EventSecret // which it was recognized by, if any
	// matchedPassword spares a second bcrypt, which would keep a core busy for a command that polls.
	matchedPassword [sha256.Size]byte
	// A request counts once, however often it is checked.
	isCounted, isThrottled bool
}

type senderKey struct{}

func senderOf(r *http.Request) *sender {
	s, _ := r.Context().Value(senderKey{}).(*sender)
	return cmp.Or(s, &sender{})
}

func (s *sender) hasPassword() bool { return s.matchedPassword != [sha256.Size]byte{} }

// throttle takes the same number as admit.
func (s *sender) throttle(provenBytes int) error {
	if s == nil || s.limiter == nil {
		return nil
	}
	if !s.isCounted {
		s.isCounted, s.isThrottled = true, !s.limiter.admit(s.client, provenBytes)
	}
	if s.isThrottled {
		return ErrTooManyWrongSecrets
	}
	return nil
}

func setRetryAfter(w http.ResponseWriter) {
	w.Header().Set("Retry-After", fmt.Sprint(wrongPasswordInterval.Seconds()))
}
