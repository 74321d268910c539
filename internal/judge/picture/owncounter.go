package picture

import (
	"fmt"
	"strconv"
)

// OwnCounter is what a team's rule counts instead of the service's requests, such as payments. The zero value stands for those requests.
type OwnCounter struct {
	Metric, Rule string
	// MayBeRequests says that it stands for them if their own counter has no series, as in a worker.
	MayBeRequests bool
	// AreRetries says that the requests are the service's, and that the bad ones are tried again.
	AreRetries bool
}

// IsSet is false for the service's requests.
func (c OwnCounter) IsSet() bool { return c.Metric != "" }

// Nouns returns what all events are called, and the bad ones.
func (c OwnCounter) Nouns() (all, bad string) {
	switch {
	case c.AreRetries:
		return "attempts", "retries"
	case !c.IsSet():
		return "requests", "errors"
	}
	return c.Metric, strconv.Quote(c.Rule)
}

// Verb says what the bad events do.
func (c OwnCounter) Verb() string {
	switch {
	case c.AreRetries:
		return "are retried"
	case !c.IsSet():
		return "fail"
	}
	return "count as " + strconv.Quote(c.Rule)
}

// Describe returns a clause, such as `20% of requests fail` or `20% of payments_total count as "declined-cards"`.
func (c OwnCounter) Describe(part string) string {
	all, _ := c.Nouns()
	return fmt.Sprintf("%s of %s %s", part, all, c.Verb())
}
