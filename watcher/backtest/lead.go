package backtest

import (
	"slices"
	"time"
)

// A short return and a failed scrape both hide a version for minutes. Only in a return does another one take its load.
const (
	// A version leads with these shares of the load now, and of the load before.
	minLeadShare, minShareOfEarlierLoad = 0.8, 0.6
	// maxStrayShare is more than one instance of three gets.
	maxStrayShare = 0.4
	// With fewer requests per second, their shares are chance, so instances count.
	minRateForShares = 0.25
)

type load struct{ requests, instances float64 }

// countInstances counts a ReplicaSet as one, because its value is a time.
func (t *timeline) countInstances(value float64) float64 {
	if t.isOfReplicaSets {
		return 1
	}
	return value
}

// loadBefore returns the highest load of the minutes up to an instant, because scrapes may have failed in some.
func (t *timeline) loadBefore(i int) (peak load) {
	for _, l := range t.loads[max(0, i-int(maxPause/searchStep)) : i+1] {
		peak = load{max(peak.requests, l.requests), max(peak.instances, l.instances)}
	}
	return peak
}

// followLead starts a new span if the version had stopped for more than an instant, and now takes the load back from a newer one.
func (t *timeline) followLead(at time.Time, v *versionState, own load) {
	s, now, before := v.span, t.loads[len(t.loads)-1], t.loadBefore(len(t.loads)-1)
	share, shareOfEarlier := own.instances/now.instances, own.instances/before.instances
	if before.requests >= minRateForShares {
		share, shareOfEarlier = own.requests/max(now.requests, minRateForShares), own.requests/before.requests
	}
	if s.peakShare = max(s.peakShare, shareOfEarlier); share < minLeadShare || shareOfEarlier < minShareOfEarlierLoad && !t.isOfReplicaSets {
		return
	}
	if l := t.leader; l != nil && l.from.After(s.from) && l.ledAt.After(s.pausedAt) && s.resumedAt.Sub(s.pausedAt) > 2*searchStep && at.Sub(s.resumedAt) <= maxPause {
		v.span = &versionSpan{version: s.version, from: s.resumedAt, followsData: true}
		if t.spans, s.to = append(t.spans, v.span), s.pausedAt; s.lastServed.After(s.to) {
			s.lastServed = s.to
		}
	}
	t.leader, v.span.ledAt = v.span, at
}

// hasStopped reports whether a version without requests would have got some by now. Its series only linger then.
func (v *versionState) hasStopped(totalPerSecond float64) bool {
	isMissed := v.requestsOfOthers >= minRequestsToCallIdle || v.span.to.Sub(v.span.ledAt) <= maxPause && totalPerSecond >= minRateForShares
	return isMissed && !v.span.lastServed.IsZero()
}

// wasUnscraped reports whether the span's requests went missing with it, and no other version has appeared since.
func (t *timeline) wasUnscraped(s *versionSpan) bool {
	before := t.loadBefore(s.lastLoad).requests
	return s == t.spans[len(t.spans)-1] && !s.ledAt.IsZero() && before >= minRateForShares &&
		!slices.ContainsFunc(t.loads[s.lastLoad+1:len(t.loads)-1], func(l load) bool { return l.requests >= minShareOfEarlierLoad*before })
}

// isStray reports whether an older version only showed up beside the live one, as a forgotten instance does.
func (t *timeline) isStray(s, live *versionSpan) bool {
	first := slices.IndexFunc(t.spans, func(o *versionSpan) bool { return o.version == s.version || o.version == live.version })
	isBeside := t.spans[first].version != live.version && !live.to.Before(s.from)
	return isBeside && !t.isOfReplicaSets && s.ledAt.IsZero() && (s.peakShare < maxStrayShare || live.to.After(s.to))
}
