package read

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// Cost is about what a server goes through for a service's requests and durations.
type Cost struct {
	Series int // at each evaluation
	// PastSamples are read once, if the server has a week. Tests that see few bad requests may ask for more.
	PastSamples int
}

// Cost is known once the first request is learned.
func (r *Reader) Cost() (c Cost) {
	for one := range r.all {
		s := one.service
		for about, size := range s.layout.sizes {
			if subject(about) == aboutNative {
				size.series /= countersOfNative
			}
			c.Series += size.series
			c.PastSamples += size.series * s.countPastInstants(subject(about))
		}
	}
	return c
}

func (s *service) countPastInstants(about subject) int {
	if s.Depth == NoPast {
		return 0
	}
	count := min(max(recentLength, s.Lookback)/s.Interval, maxRecentSteps)
	if s.Depth == RecentPast {
		return int(count)
	}
	count += picture.Day / max(time.Minute, s.Interval)
	if len(s.layout.namingOf(about).readable()) > 0 {
		count += picture.Day / s.Interval // increases by route take every scrape
	}
	if about != aboutBuckets {
		count += (picture.Week - picture.Day) / picture.CoarseRow
	}
	return int(count)
}
