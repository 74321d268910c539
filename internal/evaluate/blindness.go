package evaluate

import "time"

// blindness times how long a watch has been blind. It pauses while a rule reads its past or catches up, and only verdicts
// end it. Otherwise a server that answers now and then would put off the page, although nothing is judged.
type blindness struct {
	// limit is the plan's blind_for. After the page, the time starts anew, or each pause would lead to another.
	limit      time.Duration
	since      time.Time // zero: no rule is blind now
	earlier    time.Duration
	hasReached bool // the limit
}

func (b *blindness) follow(now time.Time, isBlind, awaitsVerdict bool) {
	switch {
	case isBlind:
		if b.since.IsZero() {
			b.since = now.Add(-b.earlier)
		}
		b.hasReached = now.Sub(b.since) >= b.limit
	case !awaitsVerdict, b.hasReached:
		*b = blindness{limit: b.limit}
	case !b.since.IsZero():
		b.earlier = now.Sub(b.since)
		b.since = time.Time{}
	}
}
