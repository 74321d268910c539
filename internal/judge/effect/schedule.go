package effect

import (
	"fmt"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// busyTime stands for the service's busy hours among the times of a plan.
	busyTime = "busy"
	// MaxLooks bounds the load on Prometheus, because each look reads some hours again.
	MaxLooks = 8
	// earliestLook is the first that can have seen something last.
	earliestLook = lasting + halfHour
	// settling lets the samples of a look's last minute arrive.
	settling = 2 * time.Minute
	// StaleAfter is how long after a deployment a look that was missed is still of use.
	StaleAfter = 2 * picture.Day
)

// TimesOf returns those of a plan. The default covers the first day, because each look reads the hours since the one before.
func TimesOf(plan *rules.Plan) []string {
	if plan.LaterLooks != nil {
		return plan.LaterLooks
	}
	return []string{"4h", "12h", "24h", busyTime}
}

// IsLate is for Look.IsLate.
func IsLate(until, now time.Time) bool { return now.Sub(until) > halfHour }

// CheckTime checks one of a plan's times.
func CheckTime(text string) error {
	after, err := model.ParseDuration(text)
	if text != busyTime && (err != nil || time.Duration(after) < earliestLook || time.Duration(after) > picture.Day) {
		return fmt.Errorf("%.40q is neither a time from 2h to 24h nor %q", text, busyTime)
	}
	return nil
}

// Schedule returns up to when a look should read now, or else when the next is due. Both are zero after the last.
// Looks that were missed become one.
func (r *Report) Schedule(times []string, deployedAt, now time.Time) (until, next time.Time) {
	for _, text := range times {
		end := r.BusyEnd
		if after, err := model.ParseDuration(text); err == nil {
			end = ceil(deployedAt.Add(time.Duration(after)), halfHour)
		}
		switch due := end.Add(settling); {
		case !end.After(r.LookedUntil) || now.Sub(deployedAt) > StaleAfter:
		case !due.After(now) && end.After(until):
			until = end
		case due.After(now) && (next.IsZero() || due.Before(next)):
			next = due
		}
	}
	return until, next
}
