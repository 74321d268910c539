package readyprobe

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
)

const (
	// callTimeout is longer than MaxWait, so that the next request gets the answer of a slow server.
	callTimeout    = 10 * time.Second
	answerLifetime = 10 * time.Second
	// failedShareLifetime spares Prometheus, which reads a month for it.
	failedShareLifetime = 5 * time.Minute

	// A burst has room for the pipelines of one large release. Callers without a login get a fraction of that.
	trustedCallsPerSecond   = 20
	trustedBurst            = 200
	untrustedCallsPerSecond = 2
	untrustedBurst          = 40
)

var (
	errLate         = errors.New("no answer within " + MaxWait.String() + ". Ask again in a moment")
	errTooManyCalls = errors.New("not asked, because too many requests arrive. Ask again in a moment")
)

// limits guard other servers against requests that all differ. The zero value is ready to use.
type limits struct {
	once               sync.Once
	trusted, untrusted *rate.Limiter
}

func (l *limits) admit(isTrusted bool) error {
	l.once.Do(func() {
		l.trusted = rate.NewLimiter(trustedCallsPerSecond, trustedBurst)
		l.untrusted = rate.NewLimiter(untrustedCallsPerSecond, untrustedBurst)
	})
	limiter := l.untrusted
	if isTrusted {
		limiter = l.trusted
	}
	if !limiter.Allow() {
		return errTooManyCalls
	}
	return nil
}

// keepFor shares the answer for lifetime. A call that failed quickly is cheap to repeat, so it lasts only for answerLifetime.
func keepFor[T any](ctx context.Context, lifetime time.Duration, ask func(context.Context) (T, error)) func() probe.Answer[T] {
	return func() probe.Answer[T] {
		answer := probe.AskDetached(ctx, callTimeout, ask)
		answer.Lifetime = lifetime
		if answer.Err != nil && answer.Took < MaxWait {
			answer.Lifetime = answerLifetime
		}
		return answer
	}
}
