package wire

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// These refusals end with the limit. A client has no other way to learn the server's own.
const (
	codeTooManyUnacked jetstream.ErrorCode = 10121
	codeIdleTooLong    jetstream.ErrorCode = 10153
)

// CreateWithinLimits creates a consumer, and asks for less as long as the server, the account or the stream names a
// lower limit.
func CreateWithinLimits(cfg jetstream.ConsumerConfig, create func(jetstream.ConsumerConfig) (jetstream.Consumer, error)) (jetstream.Consumer, error) {
	for {
		consumer, err := create(cfg)
		refusal, isRefused := errors.AsType[*jetstream.APIError](err)
		if !isRefused {
			return consumer, err
		}
		limit := refusal.Description[strings.LastIndex(refusal.Description, " ")+1:]
		count, _ := strconv.Atoi(limit)
		idle, _ := time.ParseDuration(limit)
		switch {
		case refusal.ErrorCode == codeTooManyUnacked && isLower(count, cfg.MaxAckPending):
			cfg.MaxAckPending = count
		case refusal.ErrorCode == codeIdleTooLong && isLower(idle, cfg.InactiveThreshold):
			cfg.InactiveThreshold = idle
		default:
			return nil, err
		}
	}
}

// LimitBatch returns how many of the wanted messages one pull may ask for. The client hides the refusal of more.
func LimitBatch(consumer jetstream.Consumer, wanted int) int {
	if limit := consumer.CachedInfo().Config.MaxRequestBatch; isLower(limit, wanted) {
		return limit
	}
	return wanted
}

func isLower[T int | time.Duration](limit, wanted T) bool { return 0 < limit && limit < wanted }
