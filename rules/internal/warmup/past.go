package warmup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	week = 7 * 24 * time.Hour
	// period is how exactly the search finds starts. Those of one period count as one occasion.
	period = 30 * time.Minute
	// Past reads the latest periods with starts, and those with the most, which are deployments.
	latestPeriods, largestPeriods = 4, 4
	maxStartsPerPeriod            = 50
	// A start is followed for so many minutes.
	minMinutes, maxMinutes = 8, 25
)

// Past reads how instances started in the week before a deployment.
type Past struct {
	source     *Source
	arm        promql.ComparisonArm
	end        time.Time
	isSearched bool
	unread     []time.Time // the ends of periods
	occasions  [][]*start
	// Err says why some starts are unknown.
	Err error
}

// start is an instance's first minutes with traffic.
type start struct {
	at      time.Time
	minutes []counts
}

// NewPast has read nothing yet.
func (s *Source) NewPast(d rules.Deployment) *Past {
	return &Past{source: s, arm: promql.WholeServiceArm(d), end: d.OccurredAt.Add(-rules.MaxDeployAnnouncementDelay).Truncate(10 * time.Minute)}
}

// NextRequest returns what to query next.
func (p *Past) NextRequest() (rules.BaselineRequest, bool) {
	s := p.source
	if !p.isSearched {
		before := p.arm
		before.TimeOffset = rules.Duration(period)
		now, then := s.Total(p.arm, s.labels()), s.Total(before, s.labels())
		started := fmt.Sprintf("count(%[1]s unless %[1]s >= %[2]s)", now, then)
		return rules.BaselineRequest{Queries: s.optionalQueries(p.arm, started), From: p.end.Add(period - week), To: p.end, Step: period}, true
	}
	if len(p.unread) == 0 {
		return rules.BaselineRequest{}, false
	}
	to := p.unread[0]
	return rules.BaselineRequest{Queries: s.Queries(p.arm), From: to.Add(-period), To: to.Add(min(maxMinutes*time.Minute, p.end.Sub(to))), Step: time.Minute}, true
}

// Learn takes the results of NextRequest. It gives up at the first that has failed.
func (p *Past) Learn(results []rules.QueryResult, excluded []rules.TimeRange) {
	request, _ := p.NextRequest()
	switch i := slices.IndexFunc(results, func(r rules.QueryResult) bool { return r.Err != nil }); {
	case i >= 0:
		p.Err, p.unread = results[i].Err, nil
	case !p.isSearched:
		p.choosePeriods(request.From, results)
	default:
		bad := rules.PeriodsOfBadVersions(excluded)
		starts := slices.DeleteFunc(p.findStarts(request.From, results), func(s *start) bool {
			return len(s.minutes) < minMinutes || rules.TimeRange{From: s.at, To: s.at.Add(minMinutes * time.Minute)}.OverlapsAny(bad)
		})
		p.occasions, p.unread = append(p.occasions, starts), p.unread[1:]
	}
	p.isSearched = true
}

func (p *Past) choosePeriods(from time.Time, results []rules.QueryResult) {
	var found []int
	for i, r := range slices.Backward(results) {
		if len(r.Samples) > 0 {
			found = append(found, i)
		}
	}
	slices.SortStableFunc(found[min(len(found), latestPeriods):], func(a, b int) int {
		return cmp.Compare(results[b].Samples[0].Value, results[a].Samples[0].Value)
	})
	for _, i := range found[:min(len(found), latestPeriods+largestPeriods)] {
		p.unread = append(p.unread, from.Add(time.Duration(i)*period))
	}
}

func (p *Past) findStarts(from time.Time, minutes []rules.QueryResult) (starts []*start) {
	last, open := map[string]reading{}, map[string]*start{}
	for minute, result := range minutes {
		names, readings := p.source.read(result)
		since := time.Duration(minute) * time.Minute
		for _, name := range names {
			before, isKnown := last[name]
			now := readings[name]
			if last[name] = now; !isKnown || now.isResetSince(before) {
				if before, open[name] = (reading{}), nil; minute > 0 && since <= period && len(starts) < maxStartsPerPeriod {
					open[name] = &start{at: from.Add(since)}
					starts = append(starts, open[name])
				}
			}
			if s := open[name]; s != nil && now.total > before.total {
				s.minutes = append(s.minutes, p.source.increase(before, now))
			}
		}
	}
	for _, s := range starts {
		s.trim()
	}
	return starts
}

// trim drops a trickle before the real traffic. It drops all of an old counter that Prometheus only began to see.
func (s *start) trim() {
	const factor = 10
	events := func(c counts) float64 { return max(c[0].Total, c[1].Total, c[2].Total) }
	if len(s.minutes) < minMinutes {
		return
	}
	usual := events(s.minutes[len(s.minutes)-2])
	if events(s.minutes[0]) > factor*usual {
		s.minutes = nil
		return
	}
	s.minutes = s.minutes[slices.IndexFunc(s.minutes, func(c counts) bool { return factor*events(c) >= usual }):]
	s.minutes = s.minutes[:min(len(s.minutes), maxMinutes)]
}
