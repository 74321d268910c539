package shop

import (
	"fmt"
	"log/slog"
	"strings"
)

// lineWriter gets one line at each write, as slog's handlers promise.
type lineWriter func(line string)

func (w lineWriter) Write(line []byte) (int, error) {
	w(strings.TrimSuffix(string(line), "\n"))
	return len(line), nil
}

// newAppLogger returns what the shop's own code logs with.
func (c Config) newAppLogger(version string) *slog.Logger {
	if c.OnLogLine == nil {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewJSONHandler(lineWriter(func(line string) { c.OnLogLine(version, line) }), nil))
}

// requestsPerOldError spaces an error that every version logs, and that fails no request.
const requestsPerOldError = 40

func (p *shopHandler) logError(n uint64, message, cause string) {
	p.appLog.Error(message, "customer", fmt.Sprintf("customer%d@example.com", n), "err", cause)
}

// findCauseOfFailure returns "" if the n-th request succeeds.
func (p *shopHandler) findCauseOfFailure(n uint64, hasCoupon bool) string {
	switch {
	case p.behavior.failsRequest(n):
		return `column "tax_id" does not exist`
	case hasCoupon && p.behavior == BehaviorCoupons:
		return `column "discount" does not exist`
	case p.shopHasOutage.Load() && BehaviorErrors.failsRequest(n):
		return "dial tcp 10.0.0.7:5432: connection refused"
	}
	return ""
}
