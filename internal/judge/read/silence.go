package read

import (
	"cmp"
	"fmt"

	"github.com/bakewatch/bakewatch/rules"
)

// This file says whether a step was measured. Series that have ended, up at 0 and counters that stand still are measurements.
// Series that only get no new sample are none, if nothing else on the server gets one either.

// In seconds, like the stamps of samples.
const (
	// assumedPace is Prometheus' default interval, and slowestPace the longest that it recommends.
	assumedPace, slowestPace = 60, 120
	// overdue is how late a sample must be until the server is asked. Queues flush sooner.
	overdue = 30
	// stallSpread is how long some senders go on after the first has stalled.
	stallSpread = 10
)

var errUnmeasured = rules.NewQueryError(rules.QueryResultPartial, "it has no new sample of any service")

// silence follows the time since the service's newest sample.
type silence struct {
	// newest is that sample's stamp, and seenAt when it arrived. pace is the time between two of one instance.
	newest, seenAt, pace float64
	// isAsked is only set while the service is silent, so a healthy one costs no query.
	isAsked bool
	// isOwn says that the server has had later samples of others, or can't tell.
	isOwn bool
	// isGap lasts until the service has had the time for a sample after resumedAt.
	isGap     bool
	resumedAt float64
}

// pulseFeeds each return one number, from the last sample of each series of one metric.
func (s *stream) pulseFeeds() (feeds []feed) {
	if !s.silence.isAsked {
		return nil
	}
	add := func(expr string) {
		note := func(one rules.Sample) { s.newestOfServer = max(s.newestOfServer, one.Value) }
		feeds = append(feeds, feed{topic: topic{subject: aboutPulse}, expr: expr, add: note, isAlone: true})
	}
	add("max(timestamp(up))")
	if s.layout.targetCount == 0 { // its metrics are pushed, so those of other services may be too
		own := s.all(s.mainSelector())
		if s.Requests == nil && s.Histogram != nil {
			own = own.part("_count")
		}
		add(fmt.Sprintf("max(timestamp(%s) unless %s)", selection{metric: own.metric}, own))
	}
	return feeds
}

// followSilence makes the whole step unknown during a gap.
func (s *stream) followSilence() {
	if s.isPast || s.isFixed || s.shift != 0 {
		return
	}
	q, now := &s.silence, unixSeconds(s.at)
	newest, pace := s.findNewestSample()
	switch {
	case newest > q.newest:
		*q = silence{newest: newest, seenAt: now, pace: min(slowestPace, cmp.Or(pace, q.pace, assumedPace))}
	case q.isAsked:
		q.hear(s.newestOfServer, now)
	case newest > 0 && !q.isOwn && now-q.seenAt >= q.pace+overdue:
		q.isAsked = true
	}
	if !q.isGap {
		return
	}
	for g := range s.wanted.each {
		fail(g.in(s.now), errUnmeasured)
	}
	s.now.Fleet.Err, s.now.Proxy.Err = errUnmeasured, errUnmeasured
}

// findNewestSample returns 0 for what the step doesn't show.
func (s *stream) findNewestSample() (newest, pace float64) {
	for _, t := range s.tables {
		for _, o := range t.owners {
			newest = max(newest, o.newStamp)
			if o.stamp > 0 {
				pace = max(pace, o.newStamp-o.stamp)
			}
		}
	}
	return newest, pace
}

// hear takes the stamp of the server's newest sample. It is 0 if there is none within the server's lookback.
func (q *silence) hear(ofServer, now float64) {
	hasGoneOn := ofServer > q.newest+q.pace+stallSpread
	switch {
	case q.isGap && hasGoneOn:
		q.resumedAt = cmp.Or(q.resumedAt, now)
		q.isGap = now-q.resumedAt < q.pace+overdue
	case q.isGap:
	case ofServer > 0 && !hasGoneOn:
		q.isGap = true
	default:
		q.isAsked, q.isOwn = false, true
	}
}
