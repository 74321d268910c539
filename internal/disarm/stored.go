package disarm

import (
	"regexp"
	"strings"
	"time"
)

// orderText takes "load test (ana, until 2026-01-12 16:00 UTC)" apart.
var orderText = regexp.MustCompile(`(?s)^(?:(.*) )?\((.*?)(?:, until ([^,()]*))?\)$`)

// ParseOrder undoes Order.String, because journals up to 0.5.0 have only that text. In doubt, the order never expires.
// It returns nil if rollbacks were armed, or disarmed by the local file, which is no order.
func ParseOrder(text string, at time.Time) *Order {
	isByFile := strings.HasSuffix(text, ", until bakewatch arm --local)") || strings.HasSuffix(text, " exists but can't be read")
	if text == "" || isByFile {
		return nil
	}
	order := &Order{Reason: text, DisarmedAt: at}
	parts := orderText.FindStringSubmatch(text)
	if parts == nil {
		return order
	}
	order.Reason, order.DisarmedBy = parts[1], parts[2]
	if until, err := time.Parse(timeLayout, parts[3]); err == nil {
		order.ExpiresAt = until.Add(time.Minute - 1) // the text has no seconds
	}
	return order
}
