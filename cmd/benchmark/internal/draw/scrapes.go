package draw

import (
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/watcher/replay"
)

// requestCounts are counters that no restart resets.
type requestCounts struct {
	total, failed float64
	buckets       [len(harness.Edges)]float64
}

func (c *requestCounts) add(more requestCounts) {
	c.total += more.total
	c.failed += more.failed
	for i, count := range more.buckets {
		c.buckets[i] += count
	}
}

// indicator says which requests are bad.
type indicator func(requestCounts) replay.EventCounts

func countErrors(c requestCounts) replay.EventCounts {
	return replay.EventCounts{Total: c.total, Bad: c.failed}
}

func countSlowerThan(bucket int) indicator {
	return func(c requestCounts) replay.EventCounts {
		return replay.EventCounts{Total: c.total, Bad: c.total - c.buckets[bucket]}
	}
}

// Scrapes are what peers read of a release: the same requests and scrapes as Bakewatch. Like a mesh, they leave out
// probes, which fail while a healthy instance starts.
type Scrapes struct {
	world *world
	users map[int]experience
	usual requestCounts         // before the deployment
	fresh map[int]requestCounts // of the new version, at each evaluation
}

// Scrape plays the watched service without a control.
func (r Release) Scrape() Scrapes {
	w := newWorld(r)
	s := Scrapes{world: w, users: map[int]experience{}, fresh: map[int]requestCounts{}}
	own := w.newJob(watched, w.service, &harness.Store{})
	for t := -w.service.past(); t <= w.endsAt(); t += tick {
		s.users[t] = own.serve(t)
		if t == usualUntil {
			s.usual = own.sumScraped(oldVersion)
		}
		if t > 0 && t%scrapeInterval == 0 {
			s.fresh[t] = own.sumScraped(newVersion)
		}
	}
	return s
}

// usualUntil is before the earliest distraction.
const usualUntil = -15 * minute

func (j *job) sumScraped(version string) (sum requestCounts) {
	for _, p := range j.targets {
		if p.version == version {
			sum.add(p.scraped)
		}
	}
	return sum
}

// increase is that of PromQL for the new version, without extrapolation.
func (s Scrapes) increase(count indicator, t, window int) replay.EventCounts {
	return count(s.fresh[t]).Minus(count(s.fresh[t-window]))
}

func (s Scrapes) usualShare(count indicator) float64 {
	share, _ := count(s.usual).BadShare()
	return share
}

// evaluationAfter gives peers the same clock as the daemon.
func evaluationAfter(t int) int { return t - t%scrapeInterval + scrapeInterval }
