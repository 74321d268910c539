package web

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/crypto/bcrypt"
	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"
)

const (
	// A client may try maxWrongPasswords for a user, and then one per wrongPasswordInterval.
	maxWrongPasswords     = 5
	wrongPasswordInterval = 10 * time.Second
	// wrongPasswordDelay hides that no hash is computed for a user who doesn't exist.
	wrongPasswordDelay = 500 * time.Millisecond
	// overLimitDelay is about as long as a hash takes. A password that has worked is accepted over the
	// limit too, which must not be a faster way to guess it.
	overLimitDelay       = 50 * time.Millisecond
	maxRememberedClients = 10_000
)

// ErrTooManyWrongPasswords refuses a client that is throttled for a user.
var ErrTooManyWrongPasswords = errors.New("too many wrong passwords: try again in " + wrongPasswordInterval.String())

// passwordLimiter answers wrong passwords before they reach exporter-toolkit, where all clients wait in
// one queue for their hashes. It counts by client and user, because clients may share an address.
type passwordLimiter struct {
	attempts *lru.Cache[clientAndUser, *passwordAttempts]
	hashing  sync.Mutex // passwords get one core at most
}

type clientAndUser struct {
	client     netip.Prefix
	userDigest [sha256.Size]byte
}

// passwordAttempts are those of one client for one user.
type passwordAttempts struct {
	oneAtATime     *semaphore.Weighted // protects the other fields
	wrongPasswords *rate.Limiter
	// lastWrong keeps a script with an outdated password from using up the limit.
	lastRight, lastWrong [sha256.Size]byte
}

func newPasswordLimiter() *passwordLimiter {
	attempts, _ := lru.New[clientAndUser, *passwordAttempts](maxRememberedClients) // fails only without a size
	return &passwordLimiter{attempts: attempts}
}

// check notes a right password in the request's sender.
func (l *passwordLimiter) check(r *http.Request, hashesByUser map[string]string) error {
	from := senderOf(r)
	user, password, _ := r.BasicAuth()
	status := l.checkPassword(r.Context(), l.getOrCreateAttempts(from.client, user), hashesByUser[user], password)
	if status == http.StatusOK {
		from.matchedPassword = digestPassword(hashesByUser[user], password)
		return nil
	}
	from.limiter.reportWrong("password", from.client)
	if status == http.StatusUnauthorized {
		return fmt.Errorf("%w: the user or password is wrong", ErrNoCredential)
	}
	time.Sleep(wrongPasswordDelay) // slows down clients that try again at once
	return ErrTooManyWrongPasswords
}

func (l *passwordLimiter) getOrCreateAttempts(client netip.Prefix, user string) *passwordAttempts {
	key := clientAndUser{client, sha256.Sum256([]byte(user))}
	if known, ok := l.attempts.Get(key); ok {
		return known
	}
	created := &passwordAttempts{oneAtATime: semaphore.NewWeighted(1), wrongPasswords: rate.NewLimiter(rate.Every(wrongPasswordInterval), maxWrongPasswords)}
	known, _, _ := l.attempts.PeekOrAdd(key, created)
	return cmp.Or(known, created)
}

// checkPassword returns an HTTP status. The hash is empty if the user doesn't exist. Its delays
// ignore ctx, or a client could skip them by disconnecting.
func (l *passwordLimiter) checkPassword(ctx context.Context, a *passwordAttempts, hash, password string) (status int) {
	if a.oneAtATime.Acquire(ctx, 1) != nil {
		return http.StatusTooManyRequests
	}
	defer a.oneAtATime.Release(1)
	started, digest := time.Now(), digestPassword(hash, password)
	switch {
	case digest == a.lastRight:
		return http.StatusOK
	case digest == a.lastWrong:
		return http.StatusUnauthorized
	case a.wrongPasswords.Tokens() < 1:
		time.Sleep(overLimitDelay)
		return http.StatusTooManyRequests
	case hash != "" && l.matchesHash(hash, password):
		a.lastRight = digest
		return http.StatusOK
	}
	a.lastWrong = digest
	a.wrongPasswords.Allow()
	time.Sleep(wrongPasswordDelay - time.Since(started))
	return http.StatusUnauthorized
}

func digestPassword(hash, password string) [sha256.Size]byte {
	return sha256.Sum256([]byte(hash + ":" + password))
}

func (l *passwordLimiter) matchesHash(hash, password string) bool {
	l.hashing.Lock()
	defer l.hashing.Unlock()
	return bcrypt.CompareHashAndPassword([]byte(hash), []byte(password)) == nil
}
